"""A step survives a lost connection, and its result is read when the machine answers again."""

from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.pipeline.execution.background import run_script

REBOOTED = "the machine rebooted while it ran"


class FlakyMachine:
    """A machine that answers with these step states in turn, repeating the last. None means unreachable.

    An answer such as "running inactive uploaded started 0" has systemd's overall state, the state of the step's unit,
    whether the script was uploaded and started, and its exit status. Parts that do not apply are left out.
    """

    def __init__(self, *answers: str | None) -> None:
        self._answers, self._last = iter(answers), answers[-1]
        self.killed = False
        self.shell = SimpleNamespace(quietly=self._quietly, clock=Clock())
        self.remote = SimpleNamespace(ssh_config=Path(__file__))

    def _quietly(self, line: str, timeout: float = 0) -> str:
        if line.startswith("tail"):
            return "printed"
        answer = next(self._answers, self._last)
        if answer is None:
            raise MachineUnreachable(message("no route to host"))
        return answer

    def run(self, line: str, *, check: bool) -> None:
        self._quietly(line)
        self.killed = True


@pytest.mark.parametrize(
    ("answers", "status", "problem"),
    [
        (("running inactive uploaded started 0",), 0, ""),
        ((None, None, "running activating uploaded started", "running inactive uploaded started 0"), 0, ""),
        ((None, "degraded failed uploaded started 7"), 7, ""),
        ((None, "uploaded started", "running inactive uploaded started 0"), 0, ""),
        (("running activating uploaded started", "running inactive uploaded started 0"), 0, ""),
        (("running failed uploaded started",), 1, "its shell was killed"),
        ((None, None, "running failed uploaded started"), 1, "its shell was killed"),
        ((None, "running activating uploaded started"), None, "timed out after 20 s"),
        ((None, "stopping failed uploaded started", None, "starting inactive", "running inactive"), 1, REBOOTED),
        (("stopping failed uploaded started", None, "running inactive"), 1, REBOOTED),
        (("stopping inactive uploaded started 0", None, "running inactive 0"), 0, ""),
        (("stopping inactive uploaded started 0", None, "starting inactive"), None, "timed out after 20 s"),
    ],
    ids=[
        *("stays connected", "passes while disconnected", "fails while disconnected", "systemd does not answer yet"),
        *("systemctl returns early", "killed while connected", "killed while disconnected", "times out"),
        *("rebooted while disconnected", "killed by a reboot", "asks for a reboot", "the boot never finishes"),
    ],
)
def test_step_result_is_read_after_reconnecting(
    answers: tuple[str | None, ...], status: int | None, problem: str
) -> None:
    machine: Any = FlakyMachine(*answers)
    exit_status, why, output = run_script(machine, "1", 20)
    assert (exit_status, str(why), output) == (status, problem, "printed")
    assert machine.killed == (status is None)


def test_step_that_never_began_is_a_lab_failure() -> None:
    with pytest.raises(MachineUnreachable):
        run_script(FlakyMachine(None, "running inactive uploaded"), "1", 20)  # type: ignore[arg-type]


def test_step_that_systemd_cannot_start_is_a_lab_failure() -> None:
    with pytest.raises(LabBroken, match="systemd did not start"):
        run_script(FlakyMachine("degraded failed uploaded"), "1", 20)  # type: ignore[arg-type]


def test_a_machine_that_never_comes_back_is_lost(fake_time: Iterator[None]) -> None:
    with pytest.raises(MachineUnreachable):
        run_script(FlakyMachine(None), "1", 20)  # type: ignore[arg-type]


def test_wait_ends_at_once_when_the_lab_is_removed(tmp_path):
    machine = FlakyMachine(None)
    machine.remote.ssh_config = tmp_path / "removed-lab" / "ssh-config"
    with pytest.raises(MachineUnreachable, match="no route to host"):
        run_script(machine, "1", 20)
