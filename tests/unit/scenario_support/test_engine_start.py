"""The outcomes of an engine's start: ready, panicked, or running with a swarm error."""

import json

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.scenario_support.engine_start import EngineStartResult, wait_for_start_outcome

PANIC = 'level=panic msg="tocommit(9) is out of range" module=raft\n'
NODE = {"ID": "n1", "Hostname": "manager1", "Status": "Ready", "Availability": "Active"}


def start_outcome(*, alive: bool, log: str = "", error: str = "", leads: bool = True) -> EngineStartResult:
    """Return the start outcome of a fake engine. `alive` is whether dockerd runs; `error` is its swarm error."""

    def run(line: str) -> CommandResult:
        if not line.startswith("pgrep"):
            return CommandResult(exit_status=0, stdout=log, stderr="", duration=0.0)
        if alive:
            return CommandResult(exit_status=0, stdout="17\n", stderr="", duration=0.0)  # the PID of dockerd
        return CommandResult(exit_status=1, stdout="", stderr="", duration=0.0)

    engine = FakeEngine("manager1")
    engine.set_reply("info", json.dumps({"LocalNodeState": "error" if error else "active", "Error": error}))
    engine.set_rows("node ls", {**NODE, "ManagerStatus": "Leader" if leads else "Unreachable"})
    manager = machine("manager1", engine, run)
    return wait_for_start_outcome(cluster(manager), manager, LogMark({manager: 0}))


def test_ready_engine_has_neither_panic_nor_error() -> None:
    """A panic in the log does not count if the engine is running and has a leader."""
    result = start_outcome(alive=True, log=PANIC)
    assert not result.failed
    assert result == EngineStartResult()


def test_exited_engine_reports_its_last_panic() -> None:
    result = start_outcome(alive=False, log=f'level=panic msg="another"\n{PANIC}')
    assert result.failed
    assert result.panic == "tocommit(9) is out of range"
    assert result.error == ""


def test_swarm_error_is_not_a_panic() -> None:
    result = start_outcome(alive=True, error="cannot read the list of tasks")
    assert result.failed
    assert result.panic == ""
    assert "manager1 reports swarm state error: cannot read the list of tasks" in result.describe()


@pytest.mark.parametrize(
    ("alive", "why"), [(False, "is not running"), (True, "leader none")], ids=["exited", "no leader"]
)
def test_wait_times_out_without_a_leader_panic_or_swarm_error(alive: bool, why: str) -> None:
    with pytest.raises(ConditionNotMet, match=why):
        start_outcome(alive=alive, leads=False)
