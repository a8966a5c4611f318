"""The checks of node ids and of the ingress network after an upgrade step."""

from collections.abc import Iterator

import pytest

from fakes.clock import FakeClock
from fakes.simulator.deviations import Deviation
from fakes.simulator.lab import simulated_lab
from fakes.verdict_checks.patches import simulated_environment
from swarmdrill._internal.commands.upgrade.comparison import Membership
from swarmdrill._internal.members import upgrade


@pytest.fixture(autouse=True)
def _simulated_environment(fake_time: FakeClock) -> Iterator[None]:
    with simulated_environment(fake_time):
        yield


def upgrade_two_managers(time: FakeClock, *deviations: Deviation) -> tuple[str, str | None]:
    """Upgrade two of three simulated managers. Return the problems with node names and with the ingress network.

    An empty text means no problem. `deviations` are the ways in which the simulated Docker misbehaves.
    """
    world, cluster = simulated_lab(time, managers=3, workers=0)
    world.deviations.update(deviations)
    membership = Membership.read(cluster)
    upgraded = cluster.managers[:2]
    for machine in upgraded:
        upgrade.upgrade_manager(cluster, machine, "28.5.2")
    return membership.describe_misnamed_nodes(), membership.describe_missing_ingress(upgraded)


def test_unchanged_membership_has_no_problem(fake_time: FakeClock) -> None:
    name_problem, ingress_problem = upgrade_two_managers(fake_time)
    assert name_problem == ""
    assert ingress_problem == ""


def test_node_without_ingress_is_reported(fake_time: FakeClock) -> None:
    name_problem, ingress_problem = upgrade_two_managers(fake_time, Deviation.INGRESS_IS_LOST)
    assert name_problem == ""
    assert "manager2: network" in str(ingress_problem)
    assert "not joined" in str(ingress_problem)


def test_node_with_another_nodes_name_is_reported(fake_time: FakeClock) -> None:
    name_problem, ingress_problem = upgrade_two_managers(fake_time, Deviation.NAMES_ARE_MIXED)
    assert "the node ID of manager2 is listed for manager1" in name_problem
    assert ingress_problem == ""


def test_missing_node_is_reported_but_one_that_never_had_ingress_is_not(fake_time: FakeClock) -> None:
    _, cluster = simulated_lab(fake_time, managers=3, workers=0)
    membership = Membership(
        cluster, hostname_by_id={"another id": "worker1"}, ingress_network_id="", ingress_members=()
    )
    assert membership.describe_misnamed_nodes() == "worker1 is not a member of the swarm"
    assert membership.describe_missing_ingress(cluster.managers) is None
