"""Define the capabilities (`Need`) of a provider's machines. Scenarios require them; `swarmdrill doctor` shows them."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, Protocol, get_args

from swarmdrill._internal.base.messages import message

Need = Literal["snapshots", "service VIPs and ingress", "own kernel and clock", "disk of its own", "change of engine"]
NEEDS: tuple[Need, ...] = get_args(Need)
SNAPSHOTS: Final = "snapshots"
SERVICE_VIPS: Final = "service VIPs and ingress"
OWN_CLOCK: Final = "own kernel and clock"
ENGINE_CHANGE: Final = "change of engine"
OWN_DISK: Final = "disk of its own"
CAPABILITY_LABELS: Mapping[str, str] = {
    SNAPSHOTS: message("snapshots"),
    SERVICE_VIPS: message("service VIPs and ingress"),
    OWN_CLOCK: message("own kernel and clock"),
    ENGINE_CHANGE: message("change of engine"),
    OWN_DISK: message("disk of its own"),
}
UNSUPPORTED_REASON = message("this provider does not support it")  # for a capability unknown to a provider


@dataclass(frozen=True)
class ProviderReport:
    """A provider's status on this host, for `swarmdrill doctor`."""

    name: str
    usable: bool
    capabilities: Mapping[str, tuple[bool, str]] = field(default_factory=dict)  # by name: (is supported, why)
    reason: str = ""  # why the provider is unusable; may be empty if it is usable


class CapabilitySource(Protocol):
    def can(self, need: str) -> tuple[bool, str]:
        """Return whether the machines have the capability, and the reason."""


def abilities(provider: CapabilitySource) -> dict[str, tuple[bool, str]]:
    """Return, by capability name, whether the provider has the capability and the reason."""
    return {need: provider.can(need) for need in NEEDS}


def describe_missing_capabilities(provider: CapabilitySource, needs: Sequence[str]) -> str:
    """Describe the `needs` that the provider lacks, with reasons; empty if it meets them all."""
    answers = {need: provider.can(need) for need in needs}
    return "; ".join(f"{need}: {why}" for need, (is_supported, why) in answers.items() if not is_supported)


def virtual_machine_capability(need: str) -> tuple[bool, str]:
    return {
        SERVICE_VIPS: (True, message("the machines' own kernel has IPVS")),
        SNAPSHOTS: (True, message("a snapshot captures the disk and memory of all machines at once")),
        OWN_CLOCK: (True, message("separate for each machine")),
        OWN_DISK: (True, message("separate for each machine")),
        ENGINE_CHANGE: (False, message("the engine and its state are on the same disk")),
    }.get(need, (False, UNSUPPORTED_REASON))
