"""An observation finds a leader that the lab set up as a worker."""

import time

import pytest

from fakes.cluster import machine
from fakes.engine import FakeEngine
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.observe.observer import _read_machine


def read_worker(engine, *, has_raft_log):
    """Return worker1's report. Its shell prints the time, that dockerd runs, and the status of the test for a log."""
    output = f"{time.time()}\n0\n{0 if has_raft_log else 1}\n\n"
    return _read_machine(machine("worker1", engine, run=lambda _: CommandResult(0, output, "", 0.0))).report


@pytest.mark.parametrize(("has_raft_log", "leader"), [(True, "w1"), (False, "")])
def test_worker_is_asked_for_the_leader_if_it_has_a_raft_log(has_raft_log, leader):
    engine = FakeEngine("worker1")
    engine.set_rows("node ls", {"ID": "w1", "Hostname": "worker1", "ManagerStatus": "Leader"})
    assert read_worker(engine, has_raft_log=has_raft_log).leader == leader


def test_worker_with_a_leftover_raft_log_has_no_error():
    engine = FakeEngine("worker1")
    engine.fail_with("Error response from daemon: This node is not a swarm manager.")
    report = read_worker(engine, has_raft_log=True)
    assert (report.leader, report.error) == ("", "")
