"""`read_task_errors`: the reason why a service has no running task on a machine."""

import pytest

from fakes.cluster import machine
from fakes.engine import FakeEngine
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.lab.workload.stuck_networks import read_task_errors


def task(node: str, state: str, error: str = "", *, desired: str = "Shutdown") -> dict[str, str]:
    """A row of `docker service ps`, which puts quotation marks around an error."""
    return {"Node": node, "CurrentState": f"{state} 3 seconds ago", "DesiredState": desired, "Error": error}


def test_newest_error_is_returned_for_machines_without_a_running_task() -> None:
    """A manager groups tasks by machine and lists the newest first."""
    engine = FakeEngine("manager1")
    engine.set_rows(
        "service ps",
        task("worker1", "Rejected", '"file exists"', desired="Ready"),
        task("worker1", "Rejected", '"conflicts with existing route"'),
        task("manager2", "Running", desired="Running"),
        task("manager2", "Failed", '"No such container"'),
        task("manager1", "Starting", desired="Running"),
        task("manager1", "Rejected", '"file exists"'),
    )
    errors = read_task_errors(machine("manager1", engine), "web")
    assert list(errors.items()) == [("manager1", "file exists"), ("worker1", "file exists")]


def test_managers_refusal_raises() -> None:
    engine = FakeEngine("manager1")
    engine.set_reply("service ps", (1, "Error response from daemon: The swarm does not have a leader."))
    with pytest.raises(EngineRefused):
        read_task_errors(machine("manager1", engine), "web")
