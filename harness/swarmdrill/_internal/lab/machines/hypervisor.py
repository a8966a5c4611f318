"""Take snapshots of a lab's virtual machines, and control their power."""

from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.provider import Hypervisor


@dataclass(frozen=True)
class LabHypervisor:
    """The hypervisor of one lab. Snapshots are always listed live, because a stored list could be stale."""

    lab: Lab

    @property
    def is_available(self) -> bool:
        return registry.provider_of_lab(self.lab).hypervisor is not None

    def has_snapshot(self, name: str, machines: Sequence[str]) -> bool:
        """Whether every machine has a snapshot of that name; False without a hypervisor."""
        return self.is_available and all(name in names for names in self._snapshots_by_machine(machines).values())

    def save(self, name: str, machines: Sequence[str]) -> None:
        """Snapshot the machines, replacing any snapshot of that name. Raises LabBroken."""
        to_replace = [machine for machine, names in self._snapshots_by_machine(machines).items() if name in names]
        self._require_hypervisor().forget(self.lab.id, name, to_replace)  # deletes the old snapshots
        self._require_hypervisor().save(self.lab.id, name, machines)

    def restore(self, name: str, machines: Sequence[str]) -> None:
        """Revert all the machines to a snapshot before any of them resumes. Raises LabBroken."""
        self._require_hypervisor().restore(self.lab.id, name, machines)

    def delete_snapshots_except(self, name: str, machines: Sequence[str]) -> None:
        """Delete every snapshot of `machines` except those called `name`. Raises LabBroken."""
        snapshots = self._snapshots_by_machine(machines)
        all_names: set[str] = set().union(*snapshots.values())
        for other in all_names - {name}:
            machines_with_it = [machine for machine in machines if other in snapshots[machine]]
            self._require_hypervisor().forget(self.lab.id, other, machines_with_it)

    def cut_power(self, machines: Sequence[str]) -> None:
        """Power the machines off without a shutdown. Raises LabBroken."""
        self._require_hypervisor().cut_power(self.lab.id, machines)

    def power_on(self, machines: Sequence[str]) -> None:
        """Start `machines`; returns before they have booted. Raises LabBroken."""
        self._require_hypervisor().power_on(self.lab.id, machines)

    def _snapshots_by_machine(self, machines: Sequence[str]) -> dict[str, list[str]]:
        return {machine: self._require_hypervisor().snapshots(self.lab.id, machine) for machine in machines}

    def _require_hypervisor(self) -> Hypervisor:
        provider = registry.provider_of_lab(self.lab)
        if provider.hypervisor is None:
            problem = message("provider {provider} has no hypervisor; use --provider=libvirt", provider=provider.name)
            raise UsageProblem(problem)
        return provider.hypervisor
