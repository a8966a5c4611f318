"""Wait conditions on a manager's node list: being the only manager, and a change of leader."""

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.waiting import Done, NotYet
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.members import conditions


def manager_listing(**members: str) -> Machine:
    """Return a fake manager1 that lists these members, each given as its `docker node ls` status and manager status.

    For example, "Ready Leader" is the leader, "Down Unreachable" a lost manager, and "Down" alone a lost worker.
    """
    engine = FakeEngine("manager1")
    rows = []
    for name, description in members.items():
        state, _, manager = description.partition(" ")
        node = {"ID": name, "Hostname": name, "Status": state, "Availability": "Active", "ManagerStatus": manager}
        rows.append(node)
    engine.lists("node ls", *rows)
    return machine("manager1", engine)


# `other` describes manager2, and `alone` is whether manager1 then counts as the only manager.
@pytest.mark.parametrize(
    ("other", "alone"),
    [("Down", True), ("Unknown", True), ("Ready", False), ("Down Unreachable", False), ("Unknown Reachable", False)],
)
def test_only_manager_condition_requires_other_nodes_to_be_absent_and_not_managers(other: str, alone: bool) -> None:
    answer = conditions.poll_only_manager(manager_listing(manager1="Ready Leader", manager2=other))
    assert isinstance(answer, Done) is alone


# `first` and `second` are the manager statuses of manager1, which was the leader before, and of manager2.
@pytest.mark.parametrize(
    ("first", "second", "has_changed"),
    [("Leader", "Reachable", False), ("Reachable", "Leader", True), ("Reachable", "Reachable", False)],
)
def test_leader_change_requires_a_different_leader(first: str, second: str, has_changed: bool) -> None:
    manager = manager_listing(manager1=f"Ready {first}", manager2=f"Ready {second}")
    assert isinstance(conditions.poll_new_leader(manager, machine("manager1")), Done) is has_changed


@pytest.mark.parametrize(
    ("status", "is_separate"),
    [("Ready Leader", True), ("Ready Reachable", False)],
    ids=["a swarm of its own", "the same one"],
)
def test_a_manager_that_names_another_leader_has_a_swarm_of_its_own(status: str, is_separate: bool) -> None:
    # The swarm's leader is manager2. manager1 has come back, and either follows manager2 or lists itself as leader.
    returned = manager_listing(manager1=status, manager2="Ready Leader" if status == "Ready Reachable" else "Unknown")
    answer = conditions.poll_no_other_leader(cluster(returned), machine("manager2"), [returned])
    assert isinstance(answer, Done) is not is_separate


def test_conditions_are_not_met_without_a_leader() -> None:
    engine = FakeEngine("manager1")
    engine.fails("Error response from daemon: The swarm does not have a leader.")
    manager = machine("manager1", engine)
    assert isinstance(conditions.poll_only_manager(manager), NotYet)
    assert isinstance(conditions.poll_new_leader(manager, machine("manager2")), NotYet)
