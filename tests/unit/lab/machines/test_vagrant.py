"""The error after a Vagrant failure shows the end of its log and the output of any machine that exited."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from fakes.hosts import ENGINE, host
from fakes.programs import only_shims
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines import vagrant
from swarmdrill._internal.lab.machines.containers.provider import Containers


@pytest.fixture
def lab(tmp_path: Path) -> Any:
    return SimpleNamespace(
        id="run-7-c0ffee",
        directory=tmp_path,
        vagrant_log=tmp_path / "vagrant.log",
        vagrant_data_directory=tmp_path / "vagrant",
        process_token="m4rk",
        ssh_config=tmp_path / "ssh-config",
        plan=lambda: SimpleNamespace(provider="docker", subnet="10.213.7.0/24", docker_host=ENGINE),
    )


def test_error_includes_the_last_output_of_an_exited_machine(
    lab: Any, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # Fake programs: Docker lists manager2 as exited, and prints its log.
    shim = only_shims(tmp_path / "bin", monkeypatch)
    shim("vagrant", "exit 1")
    shim(
        "docker",
        'case "$*" in *status=exited*) echo swarmdrill-run-7-c0ffee-manager2 ;;\n'
        '*" logs --tail=10 swarmdrill-run-7-c0ffee-manager2") echo mount: bad superblock >&2 ;; esac',
    )
    # `last_words` returns the last output of each exited machine.
    assert Containers(host()).last_words(lab.id) == {"swarmdrill-run-7-c0ffee-manager2": "mount: bad superblock"}
    monkeypatch.setattr(vagrant, "environment", lambda _: {})

    def fail_like_vagrant_up(_: object) -> None:
        # Vagrant's error is followed by a long Ruby backtrace, which must not be shown.
        lab.vagrant_log.write_text(
            "The container started either never left the state\n" + 40 * "/lib/warden.rb:48:in `call'\n"
        )
        raise vagrant.ProgramFailed(1, "vagrant up")

    timeout_seconds = 5
    with pytest.raises(LabBroken) as broken:
        vagrant._run_vagrant(lab, Clock(), timeout_seconds, "up", fail_like_vagrant_up)
    assert str(broken.value).splitlines()[1:] == [
        "The container started either never left the state",
        "swarmdrill-run-7-c0ffee-manager2 exited; its last output:",
        "mount: bad superblock",
    ]
