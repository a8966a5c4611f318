"""A manager's join counts as working (`swarm_works_with`) only if the leader lasts and the new manager is reachable."""

import json
from collections.abc import Iterator
from itertools import chain, repeat

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.replies import EngineSilent
from swarmdrill._internal.scenario_support import joining

CannedReply = str | tuple[int, str]  # the output, or an exit status and an error
NO_LEADER = (1, "Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader.")
DEADLINE_EXCEEDED = (
    1,
    "Error response from daemon: rpc error: code = DeadlineExceeded desc = context deadline exceeded",
)


def node_list(*managers: tuple[str, str]) -> str:
    """Return the output of `docker node ls` for managers given as (name, manager status)."""
    row = {"Status": "Ready", "Availability": "Active"}
    return "".join(
        json.dumps({"ID": str(number), "Hostname": name, "ManagerStatus": status, **row}) + "\n"
        for number, (name, status) in enumerate(managers)
    )


def check_join(*answers: CannedReply) -> tuple[bool, str]:
    """Check manager2's swarm with manager3 as the newcomer. manager2 gives `answers` in turn, repeating the last.

    Return whether the swarm works, and the evidence for that.
    """
    replies: Iterator[CannedReply] = chain(answers, repeat(answers[-1]))
    engine = FakeEngine("manager2")
    engine.set_reply("node ls", lambda _: next(replies))
    log = "raft.node: 5d8f is starting a new election at term 3"

    def read_log(command: str) -> CommandResult:
        """The check notes the size of dockerd's log, and later reads what was added. Size 0 makes all of `log` new."""
        asks_for_size = command.endswith("wc -c")
        return CommandResult(exit_status=0, stdout="0" if asks_for_size else log, stderr="", duration=0.0)

    manager = machine("manager2", engine, run=read_log)
    return joining.swarm_works_with(cluster(manager, clock=Clock(1)), manager, new_manager=machine("manager3"))


LEADER = ("manager2", "Leader")


def test_join_fails_if_quorum_is_lost_after_the_newcomer_was_reachable() -> None:
    """The first node list looks healthy, so the check must keep watching.

    A real leader lasted 13 s after such a join: tools/runs/20261217T203510Z-docker-26.1.5-f3b262.json.gz.
    """
    is_working, evidence = check_join(node_list(LEADER, ("manager3", "Reachable")), DEADLINE_EXCEEDED, NO_LEADER)
    assert not is_working
    assert "won 0" in evidence  # the number of elections that manager2 won


@pytest.mark.parametrize(
    "stale_entries",
    [[], [("manager3", "")], [("manager3", "Unreachable")]],
    ids=["no stale entry", "stale worker entry", "stale manager entry"],
)
def test_join_works_with_a_stable_leader_and_a_reachable_newcomer(stale_entries: list[tuple[str, str]]) -> None:
    is_working, evidence = check_join(node_list(LEADER, *stale_entries, ("manager3", "Reachable")))
    assert is_working
    assert evidence.endswith("manager3 ready reachable")


@pytest.mark.parametrize(
    "others",
    [[], [("manager3", "Unreachable")], [("manager1", "Reachable")]],
    ids=["not listed", "unreachable", "only another manager is reachable"],
)
def test_join_fails_if_the_newcomer_never_becomes_reachable(others: list[tuple[str, str]]) -> None:
    is_working, evidence = check_join(node_list(LEADER, *others))
    assert not is_working
    assert "timed out waiting until manager3 is a reachable manager" in evidence


def test_silent_manager_raises_instead_of_giving_a_verdict() -> None:
    with pytest.raises(EngineSilent):
        check_join((1, "Cannot connect to the Docker daemon at unix:///var/run/docker.sock"))
