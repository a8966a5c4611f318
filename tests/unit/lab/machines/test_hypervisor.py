"""Snapshot management through `LabHypervisor`, with a fake hypervisor."""

from collections.abc import Sequence
from pathlib import Path
from typing import cast

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines.hypervisor import LabHypervisor
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.libvirt.provider import Libvirt, LibvirtHypervisor
from swarmdrill._internal.lab.machines.libvirt.virsh import Virsh
from swarmdrill._internal.lab.machines.plan import Plan

MACHINES = ("manager1", "manager2")


class FakeHypervisor:
    """Stores each machine's snapshot names."""

    def __init__(self) -> None:
        self.snapshots_by_machine: dict[str, list[str]] = {machine: [] for machine in MACHINES}

    def snapshots(self, lab: str, machine: str) -> list[str]:
        return list(self.snapshots_by_machine[machine])

    def save(self, lab: str, name: str, machines: Sequence[str]) -> None:
        for machine in machines:
            assert name not in self.snapshots_by_machine[machine], "libvirt refuses duplicate snapshot names"
            self.snapshots_by_machine[machine].append(name)

    def forget(self, lab: str, name: str, machines: Sequence[str]) -> None:
        for machine in machines:
            self.snapshots_by_machine[machine].remove(name)


@pytest.fixture
def snapshots_by_machine(monkeypatch: pytest.MonkeyPatch) -> dict[str, list[str]]:
    fake = FakeHypervisor()
    monkeypatch.setattr(Libvirt, "hypervisor", fake)
    return fake.snapshots_by_machine


@pytest.fixture
def hypervisor(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> LabHypervisor:
    plan = Plan(
        id="x",
        provider=Libvirt.name,
        engine="x",
        network="x",
        subnet="x",
        registry=False,
        pace=1.0,
        machine={},
        nodes=(),
    )
    monkeypatch.setattr(Lab, "plan", lambda _: plan)
    return LabHypervisor(Lab(tmp_path / "run-1"))


def test_snapshot_exists_only_if_every_machine_has_it(
    hypervisor: LabHypervisor, snapshots_by_machine: dict[str, list[str]]
) -> None:
    hypervisor.save("golden", MACHINES)
    assert hypervisor.has_snapshot("golden", MACHINES)
    snapshots_by_machine["manager2"].clear()  # as if the machine was recreated
    assert not hypervisor.has_snapshot("golden", MACHINES)


def test_saving_again_replaces_the_snapshot(
    hypervisor: LabHypervisor, snapshots_by_machine: dict[str, list[str]]
) -> None:
    hypervisor.save("golden", MACHINES[:1])
    hypervisor.save("golden", MACHINES)
    assert snapshots_by_machine == {"manager1": ["golden"], "manager2": ["golden"]}


def test_pruning_deletes_every_snapshot_except_the_named_one(
    hypervisor: LabHypervisor, snapshots_by_machine: dict[str, list[str]]
) -> None:
    snapshots_by_machine |= {"manager1": ["golden", "before"], "manager2": ["golden", "later"]}
    hypervisor.delete_snapshots_except("golden", MACHINES)
    assert snapshots_by_machine == {"manager1": ["golden"], "manager2": ["golden"]}


def test_machines_resume_after_a_failed_snapshot() -> None:
    """The second machine fails to suspend, so only the first is resumed."""
    paused: set[str] = set()

    def virsh(verb: str, *arguments: str, timeout: float = 0) -> str:
        del timeout
        domain = arguments[0]
        if verb == "suspend":
            if domain.endswith("manager2"):
                raise LabBroken(message("cannot suspend"))
            paused.add(domain)
        elif verb == "list":
            return "\n".join(paused)
        elif verb == "resume":
            paused.remove(domain)
        return ""

    with pytest.raises(LabBroken, match="cannot suspend"):
        LibvirtHypervisor(cast(Virsh, virsh)).save("lab", "golden", MACHINES)
    assert paused == set()
