"""A step survives a lost connection, and its result is read when the machine answers again.

A step is one of the user's shell scripts, which runs on a machine as a systemd unit. If it ends without an exit status,
it counts as status 1. The script is stored in memory: if it is still "uploaded", its shell was killed, and otherwise
the machine rebooted. A step that times out has the status None, and is killed.
"""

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

    An answer such as "running inactive uploaded started 0" has these words, of which some may be left out:
    - systemd's overall state: starting, running, degraded or stopping;
    - the state of the step's unit: activating (while the script runs), inactive or failed;
    - "uploaded" and "started", if the script has got that far since the last boot;
    - the script's exit status.
    """

    def __init__(self, *answers: str | None) -> None:
        self._answers = iter(answers)
        self._last_answer = answers[-1]
        self.killed = False
        self.shell = SimpleNamespace(quietly=self._answer, clock=Clock())
        self.remote = SimpleNamespace(ssh_config=Path(__file__))

    def _answer(self, line: str, timeout: float = 0) -> str:
        if line.startswith("tail"):  # reads the step's output
            return "printed"
        answer = next(self._answers, self._last_answer)
        if answer is None:
            raise MachineUnreachable(message("no route to host"))
        return answer

    def run(self, line: str, *, check: bool) -> None:
        """Accept the command that kills a step after its timeout."""
        self._answer(line)
        self.killed = True


@pytest.mark.parametrize(
    ("answers", "status", "problem"),
    [
        pytest.param(("running inactive uploaded started 0",), 0, "", id="stays connected"),
        pytest.param(
            (None, None, "running activating uploaded started", "running inactive uploaded started 0"),
            0,
            "",
            id="passes while disconnected",
        ),
        pytest.param((None, "degraded failed uploaded started 7"), 7, "", id="fails while disconnected"),
        pytest.param(
            (None, "uploaded started", "running inactive uploaded started 0"), 0, "", id="systemd does not answer yet"
        ),
        pytest.param(
            ("running activating uploaded started", "running inactive uploaded started 0"),
            0,
            "",
            id="systemctl returns early",
        ),
        pytest.param(("running failed uploaded started",), 1, "its shell was killed", id="killed while connected"),
        pytest.param(
            (None, None, "running failed uploaded started"), 1, "its shell was killed", id="killed while disconnected"
        ),
        pytest.param((None, "running activating uploaded started"), None, "timed out after 20 s", id="times out"),
        pytest.param(
            (None, "stopping failed uploaded started", None, "starting inactive", "running inactive"),
            1,
            REBOOTED,
            id="rebooted while disconnected",
        ),
        pytest.param(
            ("stopping failed uploaded started", None, "running inactive"), 1, REBOOTED, id="killed by a reboot"
        ),
        pytest.param(
            ("stopping inactive uploaded started 0", None, "running inactive 0"), 0, "", id="asks for a reboot"
        ),
        pytest.param(
            ("stopping inactive uploaded started 0", None, "starting inactive"),
            None,
            "timed out after 20 s",
            id="the boot never finishes",
        ),
    ],
)
def test_step_result_is_read_after_reconnecting(
    answers: tuple[str | None, ...], status: int | None, problem: str
) -> None:
    machine: Any = FlakyMachine(*answers)
    exit_status, interruption, output = run_script(machine, name="1", timeout=20)
    assert exit_status == status
    assert str(interruption) == problem
    assert output == "printed"
    has_timed_out = status is None
    assert machine.killed == has_timed_out


def test_step_that_never_began_is_a_lab_failure() -> None:
    with pytest.raises(MachineUnreachable):
        run_script(FlakyMachine(None, "running inactive uploaded"), name="1", timeout=20)  # type: ignore[arg-type]


def test_step_that_systemd_cannot_start_is_a_lab_failure() -> None:
    with pytest.raises(LabBroken, match="systemd did not start"):
        run_script(FlakyMachine("degraded failed uploaded"), name="1", timeout=20)  # type: ignore[arg-type]


def test_machine_that_never_reconnects_is_unreachable(fake_time: Iterator[None]) -> None:
    with pytest.raises(MachineUnreachable):
        run_script(FlakyMachine(None), name="1", timeout=20)  # type: ignore[arg-type]


def test_wait_ends_at_once_when_the_lab_is_removed(tmp_path):
    """Ctrl-C removes the lab's directory, which holds the SSH configuration. Polling must then stop."""
    machine = FlakyMachine(None)
    machine.remote.ssh_config = tmp_path / "removed-lab" / "ssh-config"
    with pytest.raises(MachineUnreachable, match="no route to host"):
        run_script(machine, name="1", timeout=20)
