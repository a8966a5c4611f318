"""Machines get temporary IP addresses for the duration of a `with` block, and lose them even if the block raises."""

from typing import cast

import pytest

from fakes import cluster as fake
from fakes.engine import FakeEngine
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.members.membership import join_with_token
from swarmdrill._internal.scenario_support import address_faults

ADDRESS_OFFSET = 100  # moves manager1 from .11 to .111


@pytest.fixture
def cluster() -> Cluster:
    return fake.cluster(fake.machine("manager1", address="10.213.0.11"), fake.machine("worker1", address="10.213.0.21"))


class TestTemporaryAddresses:
    def test_cluster_has_the_new_addresses_inside_the_block(self, cluster: Cluster) -> None:
        with address_faults.offset_addresses(cluster, cluster.managers, ADDRESS_OFFSET) as readdressed:
            assert [machine.address for machine in readdressed.machines] == ["10.213.0.111", "10.213.0.21"]
            assert [machine.name for machine in readdressed.managers] == ["manager1"]
        assert cluster.managers[0].address == "10.213.0.11"

    def test_readdressed_machine_equals_the_original_and_is_joined_at_the_new_address(self, cluster: Cluster) -> None:
        """Commands still reach the same machine; only the address that other nodes use differs."""
        (original,) = cluster.managers
        readdressed_cluster = cluster.with_addresses({"manager1": "10.213.0.111"})
        (readdressed,) = readdressed_cluster.managers
        assert original == readdressed
        assert len({original, readdressed}) == 1
        assert readdressed_cluster.machines.index(original) == 0
        assert readdressed.engine is original.engine
        join_with_token(readdressed_cluster.workers[0], "token", via_manager=readdressed)
        (command,) = cast(FakeEngine, cluster.workers[0].engine).shell_commands
        assert command.endswith("--token token 10.213.0.111:2377")

    def test_machines_with_different_names_are_not_equal(self, cluster: Cluster) -> None:
        first, second = cluster.machines
        assert first != second
        assert first != first.name

    def test_addresses_are_removed_when_the_block_raises(self, cluster: Cluster) -> None:
        with (
            pytest.raises(ZeroDivisionError),
            address_faults.offset_addresses(cluster, cluster.managers, ADDRESS_OFFSET),
        ):
            raise ZeroDivisionError
        add_command, delete_command = cast(fake.FakeRemote, cluster.managers[0].remote).commands
        assert "ip address add 10.213.0.111/24" in add_command
        assert "ip address delete 10.213.0.111/24" in delete_command
