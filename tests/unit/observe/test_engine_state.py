"""What an engine is read from: its processes, its own word, its log."""

import json

import pytest

from pretended.cluster import cluster, machine
from pretended.engine import PretendedEngine
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.machines.ssh import Completed
from swarmdrill.observe.engine_state import PANIC, SwarmState, disagreements, processes, wait_engine_failure
from swarmdrill.swarm.logs import LogMark

LOGS = {
    "manager1": 'level=panic msg="tocommit(9) is out of range"',
    "manager2": 'level=warning msg="message to an unrecognized member ID"',
    "manager3": 'level=info msg="became leader"',
}


def ends(status: int, stdout: str = "", stderr: str = "") -> Completed:
    return Completed(status, stdout, stderr, 0.0)


class TestProcesses:
    def test_are_ids(self) -> None:
        assert processes(machine("manager1", run=lambda _: ends(0, "17\n18\n"))) == (17, 18)

    def test_there_are_none_where_none_is_found(self) -> None:
        assert processes(machine("manager1", run=lambda _: ends(1))) == ()

    def test_a_machine_that_cannot_tell_says_nothing_of_the_engine(self) -> None:
        with pytest.raises(LabBroken, match="manager1 cannot list its processes: no /proc"):
            processes(machine("manager1", run=lambda _: ends(3, stderr="no /proc")))


def test_each_log_says_whether_it_disagrees() -> None:
    machines = {name: machine(name, run=lambda _, text=text: ends(0, text)) for name, text in LOGS.items()}
    found = disagreements(LogMark(dict.fromkeys(machines.values(), 0)))
    assert found == {"manager1": (PANIC,), "manager2": ("unrecognized member",), "manager3": ()}


class TestFailure:
    """Of the log only what follows the mark counts: what was there is another start's."""

    LINE = 'level=error msg="cannot read the WAL"\n'

    def wait(self, *, position: int) -> str:
        def run(line: str) -> Completed:
            return ends(0, self.LINE[int(line.rpartition("+")[2]) - 1 :])

        engine = PretendedEngine("manager1")
        engine.knows("info", json.dumps({"LocalNodeState": "active", "Error": ""}))
        victim = machine("manager1", engine, run)
        return wait_engine_failure(cluster(victim), victim, LogMark({victim: position}), "WAL")

    def test_is_a_line_since_the_mark(self) -> None:
        assert "cannot read the WAL" in self.wait(position=0)

    def test_is_no_line_of_before(self) -> None:
        with pytest.raises(ConditionNotMet, match="manager1 fails with a WAL error"):
            self.wait(position=len(self.LINE))


@pytest.mark.parametrize(
    ("state", "word", "holds"),
    [("error", "WAL", True), ("error", "", True), ("error", "decrypt", False), ("locked", "WAL", False)],
)
def test_a_state_says_a_word(state: str, word: str, holds: bool) -> None:
    assert SwarmState("manager1", "error", "can't read the WAL").says(state, word) is holds
