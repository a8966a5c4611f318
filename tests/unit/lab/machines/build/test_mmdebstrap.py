"""mmdebstrap gets the host's proxy, and runs in the user's login group."""

import grp
import os
import pwd
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.programs import Shim, only_shims
from swarmdrill._internal.lab.machines.build.mmdebstrap import OPTIONS_VARIABLE, adapt_to_host

PROXY = 'Acquire::http::Proxy "http://me:sesame@proxy.example";'
BUILD = ["env", "TMPDIR=/a b", "mmdebstrap", "trixie"]


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    monkeypatch.setattr(os, "geteuid", lambda: 1000)
    monkeypatch.setattr(os, "getegid", lambda: 1000)
    monkeypatch.setattr(pwd, "getpwuid", lambda _: SimpleNamespace(pw_gid=1000))
    monkeypatch.setattr(grp, "getgrgid", lambda _: SimpleNamespace(gr_name="ada"))
    return only_shims(tmp_path / "bin", monkeypatch)


def test_proxy_is_passed_outside_the_command_line(shim: Shim) -> None:
    shim("apt-config", f"echo 'W: Unable to read a file' >&2; echo '{PROXY}'")
    command, variables = adapt_to_host(BUILD)
    assert variables == {OPTIONS_VARIABLE: PROXY}
    assert OPTIONS_VARIABLE in command[3]
    assert "sesame" not in " ".join(command)


def test_errors_of_apt_are_not_silenced(shim: Shim) -> None:
    assert adapt_to_host([*BUILD, "--quiet"]) == (BUILD, {})


def test_only_mmdebstrap_leaves_the_group_that_newgrp_gave(shim: Shim, monkeypatch: pytest.MonkeyPatch) -> None:
    shim("sg", "true")
    assert adapt_to_host(BUILD) == (BUILD, {})
    monkeypatch.setattr(os, "getegid", lambda: 102)
    script = "exec setpriv --pdeathsig=KILL env 'TMPDIR=/a b' mmdebstrap trixie"
    assert adapt_to_host(BUILD) == (["sg", "ada", "-c", script], {})
    assert adapt_to_host(["docker", "import"]) == (["docker", "import"], {})
