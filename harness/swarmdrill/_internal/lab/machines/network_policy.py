"""Apply the `network` setting to a lab: isolate it, or refuse a lab that must be isolated and cannot be."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.build import releases
from swarmdrill._internal.lab.machines.containers import firewall
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.isolation import Destination, IsolatingProvider, gateway_address
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.planning import prepare_engine
from swarmdrill._internal.lab.machines.provider import Provider

# The allow-list in force, and the addresses of its host names. It is in the directory of a lab that has a firewall.
_FIREWALL_FILE = "firewall.json"
_OPEN_ADVICE = message(
    "To run it with access to your network, production included, add --network=open or set SWARMDRILL_NETWORK=open."
)


def require_isolating_provider(provider: Provider) -> IsolatingProvider:
    """Return the provider. Raises UsageProblem if it cannot isolate a lab on any host."""
    if not isinstance(provider, IsolatingProvider):
        raise UsageProblem(message("{name} cannot isolate a lab. {advice}", name=provider.name, advice=_OPEN_ADVICE))
    return provider


def require_isolating_host(settings: Settings) -> None:
    """Raise UsageProblem if the settings ask for an isolated lab, and this host cannot isolate one. Boots nothing."""
    if not settings.is_isolated:
        return
    provider = registry.selected_provider(settings)
    require_isolating_provider(provider)
    if isinstance(provider, Containers):
        image = prepare_engine(provider, releases.find_release(settings.engine))
        if error := firewall.probe(provider.host, image):
            raise UsageProblem(_describe_failure(error))


def require_same_network(lab: Lab, settings: Settings) -> None:
    """Raise UsageProblem if an existing lab is open and the settings ask for an isolated one, or the reverse."""
    if lab.plan().is_isolated == settings.is_isolated:
        return
    name = lab.directory.name
    if settings.is_isolated:
        raise UsageProblem(
            message("Lab '{lab}' is not isolated. Run `swarmdrill down` first, or add --network=open.", lab=name)
        )
    raise UsageProblem(message("Lab '{lab}' is isolated. To open it, run `swarmdrill down` first.", lab=name))


def isolate(lab: Lab, allow: Sequence[str] = ()) -> None:
    """Block a lab's traffic to anything but the `allow` entries. This replaces its earlier rules, without a gap.

    Raises UsageProblem if the provider cannot isolate a lab or an entry does not resolve, and else LabBroken.
    """
    provider = require_isolating_provider(registry.provider_of_lab(lab))
    plan = lab.plan()
    allowed, addresses_by_name = [], {}
    for destination in map(Destination.parse, allow):
        addresses = destination.resolve(gateway_address(plan))
        allowed += [replace(destination, host=address) for address in addresses]
        if destination.is_hostname:
            addresses_by_name[destination.host] = addresses
    record = lab.directory / _FIREWALL_FILE
    record.unlink(missing_ok=True)
    try:
        provider.isolate(plan, lab.directory, allowed)
    except LabBroken as problem:
        raise LabBroken(_describe_failure(problem.message)) from None
    if provider.has_firewall:
        record.write_text(json.dumps({"allow": list(allow), "names": addresses_by_name}), encoding="utf-8")


def isolate_if_possible(lab: Lab) -> None:
    """Isolate a lab that may also run without isolation. If that fails, record the reason."""
    try:
        isolate(lab)
    except (UsageProblem, LabBroken) as problem:
        trace.observe(message("the lab is not isolated"), problem.message)


def has_firewall(lab: Lab) -> bool:
    return (lab.directory / _FIREWALL_FILE).exists()


def enforces(lab: Lab, allow: Sequence[str]) -> bool:
    """Whether the lab has a firewall with exactly this allow-list."""
    return has_firewall(lab) and json.loads((lab.directory / _FIREWALL_FILE).read_bytes())["allow"] == list(allow)


def read_allowed_names(lab: Lab) -> Mapping[str, Sequence[str]]:
    """Return the addresses of each host name that the lab's firewall allows."""
    names: Mapping[str, Sequence[str]] = json.loads((lab.directory / _FIREWALL_FILE).read_bytes())["names"]
    return names


def _describe_failure(why: Message | str) -> Message:
    return message("This host cannot isolate a lab: {why}\n{advice}", why=why, advice=_OPEN_ADVICE)
