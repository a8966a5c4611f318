"""Setup raises the inotify instance limit, or prints the command if it lacks permission.

`apt.root_prefix` returns the prefix for commands that need root: () for root, sudo, or None without privileges.
"""

from pathlib import Path

import pytest

from fakes.programs import only_shims
from swarmdrill._internal.host import inotify
from swarmdrill._internal.host.setup import apt, steps
from swarmdrill._internal.host.setup.engine import raise_inotify_limit


@pytest.fixture(autouse=True)
def default_limit(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The kernel's usual limit."""
    monkeypatch.setattr(inotify, "LIMIT_FILE", tmp_path / "limit")
    inotify.LIMIT_FILE.write_text("128\n")


def test_root_raises_the_limit(monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]) -> None:
    monkeypatch.setattr(apt, "root_prefix", lambda: ())
    raise_inotify_limit()
    assert inotify.instance_limit() == inotify.RECOMMENDED_LIMIT
    assert "until the next reboot" in capsys.readouterr().out


def test_user_with_sudo_raises_the_limit(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    # The fake sudo gets `sh -c COMMAND`, and runs the command.
    write_fake_program = only_shims(tmp_path / "bin", monkeypatch)
    sudo = write_fake_program("sudo", 'eval "$3"')
    monkeypatch.setattr(apt, "root_prefix", lambda: (str(sudo),))
    raise_inotify_limit()
    assert inotify.instance_limit() == inotify.RECOMMENDED_LIMIT


def test_unprivileged_user_is_shown_the_command(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(apt, "root_prefix", lambda: None)
    with pytest.raises(steps.StepFailed, match="sudo sh -c 'echo 1024 > "):
        raise_inotify_limit()
    assert inotify.instance_limit() == 128


def test_failed_write_is_a_failed_step(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(apt, "root_prefix", lambda: ())
    monkeypatch.setattr(inotify, "LIMIT_FILE", tmp_path / "absent" / "limit")
    with pytest.raises(steps.StepFailed, match="No such file or directory"):
        raise_inotify_limit()
