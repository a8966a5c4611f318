"""`leader-changed` ends with the same leader whoever wins the elections, and reports a lab that cannot get there."""

from collections.abc import Iterator
from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from fakes.simulator.drill_lab import drill_lab
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.commands.certify.faults import leader_fault
from swarmdrill._internal.lab.swarm.views import ManagerView, NodeView


@pytest.fixture
def lab(fake_time, tmp_path, monkeypatch) -> Iterator[SimpleNamespace]:
    """A context on three simulated managers. `winners` are those of the next elections, and then manager2 wins."""
    with drill_lab(fake_time, tmp_path) as (world, cluster):
        winners: list[str] = []

        def depose(*_: object) -> None:  # the simulator has no firewall
            winner = winners.pop(0) if winners else "manager2"
            world.raft.order.sort(key=lambda name: (name != winner, name))
            cluster.change_leader()

        monkeypatch.setattr(leader_fault, "_depose", depose)
        monitor = SimpleNamespace(pause_writes=nullcontext)
        yield SimpleNamespace(cluster=cluster, monitor=monitor, refresh_roles=lambda: None, winners=winners)


@pytest.mark.parametrize("detour", [[], ["manager2"], ["manager2", "manager1"]])
def test_last_manager_leads_until_the_fault_is_undone(lab, detour):
    lab.winners += [*detour, "manager3", "manager2", "manager1"]
    (inject,) = leader_fault.plan_leader_change(lab)
    with inject() as injection:
        assert lab.cluster.leader().name == injection.leader == "manager3"
    injection.undo()
    assert (lab.cluster.leader().name, lab.winners) == ("manager1", [])


def test_manager_that_never_wins_breaks_the_lab(lab):
    (inject,) = leader_fault.plan_leader_change(lab)
    with pytest.raises(LabBroken, match="manager3 has not won any election"), inject():
        pass


def test_node_that_is_marked_down_breaks_the_lab(lab, monkeypatch):
    node = NodeView("id", "worker1", "down", "active", "", is_leader=False)
    monkeypatch.setattr(leader_fault, "read_manager_view", lambda _: ManagerView("manager2", (node,)))
    with pytest.raises(LabBroken, match="marked worker1 as down"):
        leader_fault._poll_nodes_reported(lab.cluster.managers[1])
