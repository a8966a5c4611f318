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
    engine.set_rows("node ls", *rows)
    return machine("manager1", engine)


@pytest.mark.parametrize(
    ("manager2_status", "is_only_manager"),
    [("Down", True), ("Unknown", True), ("Ready", False), ("Down Unreachable", False), ("Unknown Reachable", False)],
)
def test_only_manager_condition_requires_other_nodes_to_be_absent_and_not_managers(
    manager2_status: str, is_only_manager: bool
) -> None:
    answer = conditions.poll_only_manager(manager_listing(manager1="Ready Leader", manager2=manager2_status))
    assert isinstance(answer, Done) is is_only_manager


@pytest.mark.parametrize(
    ("manager1_status", "manager2_status", "has_changed"),
    [("Leader", "Reachable", False), ("Reachable", "Leader", True), ("Reachable", "Reachable", False)],
)
def test_leader_change_requires_a_different_leader(
    manager1_status: str, manager2_status: str, has_changed: bool
) -> None:
    manager = manager_listing(manager1=f"Ready {manager1_status}", manager2=f"Ready {manager2_status}")
    assert isinstance(conditions.poll_new_leader(manager, former_leader=machine("manager1")), Done) is has_changed


def test_no_other_leader_condition_holds_if_a_manager_follows_the_expected_leader() -> None:
    follower = manager_listing(manager1="Ready Reachable", manager2="Ready Leader")
    answer = conditions.poll_no_other_leader(cluster(follower), leader=machine("manager2"), machines=[follower])
    assert isinstance(answer, Done)


def test_no_other_leader_condition_fails_if_a_manager_leads_a_swarm_of_its_own() -> None:
    rival = manager_listing(manager1="Ready Leader", manager2="Unknown")
    answer = conditions.poll_no_other_leader(cluster(rival), leader=machine("manager2"), machines=[rival])
    assert isinstance(answer, NotYet)


def test_conditions_are_not_met_without_a_leader() -> None:
    engine = FakeEngine("manager1")
    engine.fail_with("Error response from daemon: The swarm does not have a leader.")
    manager = machine("manager1", engine)
    assert isinstance(conditions.poll_only_manager(manager), NotYet)
    assert isinstance(conditions.poll_new_leader(manager, machine("manager2")), NotYet)
