"""Define the interface of a provider: the backend, such as Docker or libvirt, that runs a lab's machines."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, ClassVar, Protocol, runtime_checkable

from swarmdrill._internal.base.messages import NO_MESSAGE, Message
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines.build.releases import EngineRelease
from swarmdrill._internal.lab.machines.capabilities import ProviderReport


@dataclass(frozen=True)
class Label:
    """The lab id and directory recorded on a resource, such as a container, network, volume or machine."""

    lab: str
    directory: str
    resource_name: str
    exclusion_reason: Message = NO_MESSAGE  # why the resource is not part of the lab despite the label; else empty


class Hypervisor(Protocol):
    """Snapshots and power control of virtual machines. A snapshot includes disk and memory."""

    def snapshots(self, lab: str, machine: str) -> list[str]:
        """Return the names of the machine's snapshots. Raises LabBroken."""

    def save(self, lab: str, name: str, machines: Sequence[str]) -> None:
        """Pause all the machines, snapshot each as `name`, and resume them. Raises LabBroken."""

    def restore(self, lab: str, name: str, machines: Sequence[str]) -> None:
        """Revert all the machines to the snapshot before any of them resumes. Raises LabBroken."""

    def forget(self, lab: str, name: str, machines: Sequence[str]) -> None:
        """Delete the machines' snapshots called `name`. Raises LabBroken."""

    def cut_power(self, lab: str, machines: Sequence[str]) -> None:
        """Power the machines off without a shutdown. Raises LabBroken."""

    def power_on(self, lab: str, machines: Sequence[str]) -> None:
        """Start `machines`; returns before they have booted. Raises LabBroken."""


@runtime_checkable
class RestartingProvider(Protocol):
    """A provider that must help its machines to come back from a reboot."""

    def restart_after_reboot(self, lab: str, machines: Sequence[str], *, enabled: bool) -> None:
        """Set whether a machine that reboots itself starts again. Raises LabBroken."""

    def read_ssh_ports(self, lab: str) -> Mapping[str, int]:
        """Return the ssh port of each running machine, which a reboot can change. Raises LabBroken."""


class Provider(Protocol):
    """Creates and removes lab machines on a host. Its resources are labelled with their lab's id and directory."""

    name: ClassVar[str]  # the value of `--provider`
    # The Ruby file with `SwarmdrillMachines.define`, which defines a machine for Vagrant, and `.went_away` for cleanup.
    definition: ClassVar[Path]
    host: Host

    def __init__(self, host: Host) -> None:
        """Store the host without probing it, so that creating a provider is instant."""

    @property
    def service(self) -> str:
        """The backend's identifier, such as an engine's address. Hosts that share a backend return the same value."""

    @property
    def hypervisor(self) -> Hypervisor | None:
        """The hypervisor, or None if the machines are not virtual machines."""

    def can(self, need: str) -> tuple[bool, str]:
        """Return whether the machines have a capability (`capabilities.NEEDS`), and the reason.

        An unknown capability is unsupported. Starts nothing.
        """

    def report(self) -> ProviderReport:
        """Return the provider's status for `swarmdrill doctor`. Starts nothing."""

    def versions(self) -> Mapping[str, str]:
        """Return the versions of the software that runs the machines, by name; "" for any that is missing."""

    def answers(self) -> bool:
        """Whether the backend is running and can be queried for labs. Starts nothing."""

    def require(self) -> None:
        """Raise UsageProblem, with a remedy, unless the host can run machines."""

    def require_room(self, machines: int) -> None:
        """Raise UsageProblem unless the host has disk and memory for that many machines."""

    def pace(self) -> float:
        """Return the factor for all timeouts: how much slower these machines are than ordinary ones."""

    def prepare(self, release: EngineRelease) -> str:
        """Build the release's image or box if necessary, and return its name.

        Raises UsageProblem if a tool is missing, and LabBroken if the build fails.
        """

    def digests(self) -> Mapping[str, str]:
        """Return `sha256:` and 64 hex digits for each built image or box, by engine version. Raises LabBroken."""

    def claim_network(self, lab: str, directory: Path, subnet: str) -> tuple[str, str]:
        """Create the lab's network and return its name and subnet. `subnet` is a /24 or "auto".

        Raises UsageProblem if the requested subnet is taken, and LabBroken if none is free.
        """

    def machine_options(self, lab: str, directory: Path, made_from: str) -> Mapping[str, Any]:
        """Return the JSON-serialisable Vagrantfile options for machines that boot the image or box `made_from`."""

    def labels(self) -> Sequence[Label]:
        """Return the lab labels of all resources on the host. A label does not prove ownership (see `ownership`)."""

    def last_words(self, lab: str) -> Mapping[str, str]:
        """Return the last output of each of the lab's machines that exited by itself, by name. Raises LabBroken."""

    def remove_disks(self, lab: str, machines: Sequence[str]) -> None:
        """Remove the disks of machines that Vagrant has destroyed, which would otherwise be reused."""

    def remove_lab(self, lab: str, directory: str | None) -> None:
        """Remove the lab's resources in any state, except those of another `directory`, if given. Raises LabBroken."""

    def remove_built(self) -> Sequence[Message]:
        """Remove everything that `prepare` built on the host, and return a message for each item that was kept.

        Items are recognised by names that only swarmdrill uses. Items in use are kept.
        """
