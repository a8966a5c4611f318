"""Reading an engine's processes, swarm state and log."""

import json

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.observe.engine_state import (
    PANIC_SIGN,
    SwarmState,
    dockerd_pids,
    find_divergence_signs,
    wait_engine_failure,
)

LOGS = {
    "manager1": 'level=panic msg="tocommit(9) is out of range"',
    "manager2": 'level=warning msg="message to an unrecognized member ID"',
    "manager3": 'level=info msg="became leader"',
}


def completed(status: int, stdout: str = "", stderr: str = "") -> CommandResult:
    return CommandResult(status, stdout, stderr, 0.0)


class TestProcesses:
    def test_returns_pids(self) -> None:
        assert dockerd_pids(machine("manager1", run=lambda _: completed(0, "17\n18\n"))) == (17, 18)

    def test_is_empty_without_a_match(self) -> None:
        assert dockerd_pids(machine("manager1", run=lambda _: completed(1))) == ()

    def test_pgrep_failure_is_a_broken_lab(self) -> None:
        with pytest.raises(LabBroken, match="manager1 cannot list its processes: no /proc"):
            dockerd_pids(machine("manager1", run=lambda _: completed(3, stderr="no /proc")))


def test_signs_of_divergence_are_found_per_machine() -> None:
    machines = {name: machine(name, run=lambda _, text=text: completed(0, text)) for name, text in LOGS.items()}
    # A `LogMark` has the byte offset from which each log is read.
    signs = find_divergence_signs(LogMark(dict.fromkeys(machines.values(), 0)))
    assert signs == {"manager1": (PANIC_SIGN,), "manager2": ("unrecognized member",), "manager3": ()}


class TestFailure:
    """Only log lines after the mark count, because earlier ones belong to another start."""

    LINE = 'level=error msg="cannot read the WAL"\n'

    def wait_for_wal_error(self, *, position: int) -> str:
        """Wait for a WAL error on an engine whose log is `LINE`, with the mark at the byte offset `position`."""

        def run(line: str) -> CommandResult:
            # The command ends in `+N`, which tells `tail` to start at byte N.
            _, _, first_byte = line.rpartition("+")
            return completed(0, self.LINE[int(first_byte) - 1 :])

        engine = FakeEngine("manager1")
        engine.set_reply("info", json.dumps({"LocalNodeState": "active", "Error": ""}))
        manager = machine("manager1", engine, run)
        return wait_engine_failure(cluster(manager), manager, LogMark({manager: position}), "WAL")

    def test_error_after_the_mark_is_found(self) -> None:
        assert "cannot read the WAL" in self.wait_for_wal_error(position=0)

    def test_error_before_the_mark_is_ignored(self) -> None:
        with pytest.raises(ConditionNotMet, match="manager1 fails with a WAL error"):
            self.wait_for_wal_error(position=len(self.LINE))


@pytest.mark.parametrize(
    ("state", "error_text", "is_match"),
    [("error", "WAL", True), ("error", "", True), ("error", "decrypt", False), ("locked", "WAL", False)],
    ids=["state and text", "state only", "other text", "other state"],
)
def test_swarm_state_is_matched_by_state_and_error_text(state: str, error_text: str, is_match: bool) -> None:
    assert SwarmState("manager1", state="error", error="can't read the WAL").matches(state, error_text) is is_match
