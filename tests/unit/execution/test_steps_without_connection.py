"""A step survives a lost connection, and its result is read when the machine answers again.

A step is one of the user's shell scripts, which runs on a machine as a systemd unit. `run_script` returns its exit
status, what interrupted it (if anything), and its output:

- A step that times out is killed, and has the status None.
- A step that ends without an exit status counts as status 1. The uploaded script is stored only in memory, which shows
  what happened: if it is still there, its shell was killed; if it is gone, the machine rebooted.
"""

from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.execution.background import run_script
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable

REBOOTED = "the machine rebooted while it ran"

# A machine's answers when it is asked for a step's state. Each has these words, of which some may be left out:
# - systemd's overall state: starting, running, degraded or stopping;
# - the state of the step's unit: activating (while the script runs), inactive or failed;
# - "uploaded" and "started", if the script has got that far since the last boot;
# - the script's exit status, which is also stored on disk and so survives a reboot.
UNREACHABLE = None
STEP_NOT_STARTED = "running inactive uploaded"
STEP_FAILED_TO_START = "degraded failed uploaded"
STEP_RUNNING = "running activating uploaded started"
STEP_EXITED_0 = "running inactive uploaded started 0"
STEP_EXITED_7 = "degraded failed uploaded started 7"
STEP_KILLED = "running failed uploaded started"  # no exit status, but the script is still in memory, so no reboot
SYSTEMD_SILENT = "uploaded started"  # systemd reports neither of its two states
SHUTTING_DOWN_STEP_KILLED = "stopping failed uploaded started"
SHUTTING_DOWN_STEP_EXITED_0 = "stopping inactive uploaded started 0"
BOOTING = "starting inactive"
BOOTED_WITHOUT_STATUS = "running inactive"  # "uploaded" is gone, so the machine has rebooted
BOOTED_WITH_STATUS_0 = "running inactive 0"


class FlakyMachine:
    """A machine that gives these answers about the step's state in turn, repeating the last."""

    def __init__(self, *answers: str | None) -> None:
        self._answers = iter(answers)
        self._last_answer = answers[-1]
        self.step_was_killed = False
        self.shell = SimpleNamespace(quietly=self._answer, clock=Clock())  # `quietly` runs a command
        self.remote = SimpleNamespace(ssh_config=Path(__file__))  # any existing file shows that the lab still exists

    def _answer(self, line: str, timeout: float = 0) -> str:
        if line.startswith("tail"):  # reads the step's output
            return "printed"
        answer = next(self._answers, self._last_answer)
        if answer is None:  # that is, UNREACHABLE
            raise MachineUnreachable(message("no route to host"))
        return answer

    def run(self, line: str, *, check: bool) -> None:
        """Accept the command that kills a step after its timeout."""
        self._answer(line)
        self.step_was_killed = True


@pytest.mark.parametrize(
    ("answers", "status", "expected_interruption"),
    [
        pytest.param((STEP_EXITED_0,), 0, "", id="stays connected"),
        pytest.param(
            (UNREACHABLE, UNREACHABLE, STEP_RUNNING, STEP_EXITED_0),
            0,
            "",
            id="passes while disconnected",
        ),
        pytest.param((UNREACHABLE, STEP_EXITED_7), 7, "", id="fails while disconnected"),
        pytest.param((UNREACHABLE, SYSTEMD_SILENT, STEP_EXITED_0), 0, "", id="systemd does not answer yet"),
        pytest.param(
            (STEP_RUNNING, STEP_EXITED_0),
            0,
            "",
            id="systemctl returns early",
        ),
        pytest.param((STEP_KILLED,), 1, "its shell was killed", id="killed while connected"),
        pytest.param(
            (UNREACHABLE, UNREACHABLE, STEP_KILLED), 1, "its shell was killed", id="killed while disconnected"
        ),
        pytest.param((UNREACHABLE, STEP_RUNNING), None, "timed out after 20 s", id="times out"),
        pytest.param(
            (UNREACHABLE, SHUTTING_DOWN_STEP_KILLED, UNREACHABLE, BOOTING, BOOTED_WITHOUT_STATUS),
            1,
            REBOOTED,
            id="rebooted while disconnected",
        ),
        pytest.param(
            (SHUTTING_DOWN_STEP_KILLED, UNREACHABLE, BOOTED_WITHOUT_STATUS), 1, REBOOTED, id="killed by a reboot"
        ),
        # The script exits with 0 and reboots the machine. Its step ends only when the boot has finished.
        pytest.param((SHUTTING_DOWN_STEP_EXITED_0, UNREACHABLE, BOOTED_WITH_STATUS_0), 0, "", id="asks for a reboot"),
        pytest.param(
            (SHUTTING_DOWN_STEP_EXITED_0, UNREACHABLE, BOOTING),
            None,
            "timed out after 20 s",
            id="the boot never finishes",
        ),
    ],
)
def test_step_result_is_read_after_reconnecting(
    answers: tuple[str | None, ...], status: int | None, expected_interruption: str
) -> None:
    """The machine gives `answers` in turn, one to each request for the step's state, and then repeats the last."""
    machine: Any = FlakyMachine(*answers)
    exit_status, interruption, output = run_script(machine, name="1", timeout=20)
    assert exit_status == status
    assert str(interruption) == expected_interruption
    assert output == "printed"
    has_timed_out = status is None
    assert machine.step_was_killed == has_timed_out


def test_step_that_never_began_is_a_lab_failure() -> None:
    with pytest.raises(MachineUnreachable):
        # The connection broke before the script started, so the script cannot be the cause.
        run_script(FlakyMachine(UNREACHABLE, STEP_NOT_STARTED), name="1", timeout=20)  # type: ignore[arg-type]


def test_step_that_systemd_cannot_start_is_a_lab_failure() -> None:
    with pytest.raises(LabBroken, match="systemd did not start"):
        run_script(FlakyMachine(STEP_FAILED_TO_START), name="1", timeout=20)  # type: ignore[arg-type]


def test_machine_that_never_reconnects_is_unreachable(fake_time: Iterator[None]) -> None:
    with pytest.raises(MachineUnreachable):
        run_script(FlakyMachine(UNREACHABLE), name="1", timeout=20)  # type: ignore[arg-type]


def test_wait_ends_at_once_when_the_lab_is_removed(tmp_path):
    """Ctrl-C removes the lab's directory, which holds the SSH configuration. Polling must then stop."""
    machine = FlakyMachine(UNREACHABLE)
    machine.remote.ssh_config = tmp_path / "removed-lab" / "ssh-config"
    with pytest.raises(MachineUnreachable, match="no route to host"):
        run_script(machine, name="1", timeout=20)
