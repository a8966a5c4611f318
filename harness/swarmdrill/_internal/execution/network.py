"""Isolate a drill's lab from other networks, and report what its nodes tried to reach."""

import json
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt, Destination, IsolatingProvider, gateway_address
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.provider import Provider
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.image_names import LOCAL_REGISTRY
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LabSection
from swarmdrill._internal.request.stacks.file_servers import FILE_SERVER_PORTS, list_remote_volumes
from swarmdrill._internal.request.stacks.images import registry_of

# Maps each host name in `lab.allow` to its addresses. It exists in the lab's directory once the firewall is up.
_ALLOWED_NAMES_FILE = "allowed-names.json"
_MAX_LISTED = 20
ALLOW_LIST_ADVICE = message("To permit a test destination, add it to lab.allow.")
_FILE_SERVER_ADVICE = message(
    "Keep file servers blocked: a lab that reaches production's storage can destroy its data."
)
# DNS lookups that are not worth reporting: Docker itself looks up services that are down, and images' registries.
_ROUTINE_LOOKUP = re.compile(rf"[^.]*|tasks\.[^.]*|(tasks\.)?{OWN_PREFIX}.*|.*\.arpa|(registry-1\.)?docker\.io")


def why_isolation_unsupported(section: LabSection, provider: Provider) -> Message:
    """Say why the provider cannot isolate the lab as requested; empty if it can."""
    if section.is_isolated and not isinstance(provider, IsolatingProvider):
        return message(
            "{name} cannot isolate a lab. Use another provider, or set lab.network: open.", name=provider.name
        )
    if section.allow and isinstance(provider, IsolatingProvider) and not provider.has_firewall:
        return message("{name} labs have no outbound route. Remove lab.allow, or use containers.", name=provider.name)
    return NO_MESSAGE


def isolate(section: LabSection, lab: Lab) -> None:
    """Isolate the lab, once, if the drill asks for it. Raises UsageProblem or LabBroken if that is not possible."""
    if not section.is_isolated or (lab.directory / _ALLOWED_NAMES_FILE).exists():
        return
    provider = registry.provider_of_lab(lab)
    plan = lab.plan()
    why = why_isolation_unsupported(section, provider)
    if why or not isinstance(provider, IsolatingProvider):
        raise UsageProblem(why)
    destinations = [Destination.parse(each) for each in section.allow]
    addresses = {each.host: each.resolve(gateway_address(plan)) for each in destinations}
    allowed = [replace(each, host=address) for each in destinations for address in addresses[each.host]]
    with trace.phase("isolate the lab's network"):
        provider.isolate(plan, lab.directory, allowed)
    if provider.has_firewall:
        addresses_by_name = {each.host: addresses[each.host] for each in destinations if each.is_hostname}
        (lab.directory / _ALLOWED_NAMES_FILE).write_text(json.dumps(addresses_by_name), encoding="utf-8")


def configure_name_resolution(lab: Lab, machine: Machine) -> None:
    """Let a node resolve the allowed names, and send its other lookups to the firewall, which records them."""
    file = lab.directory / _ALLOWED_NAMES_FILE
    if file.exists():
        names = json.loads(file.read_text(encoding="utf-8"))
        hosts = "".join(f"{address} {name}\n" for name, addresses in names.items() for address in addresses)
        gateway = gateway_address(lab.plan())
        machine.shell.quietly(f"cat >> /etc/hosts; echo nameserver {gateway} > /etc/resolv.conf", hosts)


def describe_blocked_connections(lab: Lab, stacks: Mapping[str, ComposeFile]) -> list[Message]:
    """Describe what the firewall blocked, one line per target. Raises LabBroken if it did not stay in place."""
    if not (lab.directory / _ALLOWED_NAMES_FILE).exists():
        return []
    provider = registry.provider_of_lab(lab)
    if not isinstance(provider, IsolatingProvider):
        return []
    plan = lab.plan()
    sources: dict[str, set[str]] = {}  # the names of the nodes that tried to reach each target
    node_names = {node.address: node.name for node in plan.nodes}
    images = (str(service.get("image")) for stack in stacks.values() for service in stack.services.values())
    registries = {registry_of(image).partition(":")[0] for image in images} | {LOCAL_REGISTRY}
    attempts = provider.blocked(plan)
    for attempt in attempts:
        is_routine_name = _ROUTINE_LOOKUP.fullmatch(attempt.target) or attempt.target in registries
        if not (attempt.protocol == "dns" and is_routine_name):
            source = node_names.get(attempt.source, attempt.source)
            sources.setdefault(f"{attempt.target} ({attempt.protocol})", set()).add(source)
    lines = [message("blocked: {target} from {nodes:,}", target=each, nodes=sorted(sources[each])) for each in sources]
    if len(lines) > _MAX_LISTED:
        lines[_MAX_LISTED:] = [message("blocked: {count} more destinations", count=len(lines) - _MAX_LISTED)]
    return [*lines, advise_on_blocked(attempts, stacks)] if lines else []


def advise_on_blocked(attempts: Sequence[BlockedAttempt], stacks: Mapping[str, ComposeFile]) -> Message:
    """Suggest `lab.allow`, unless that could open the lab to a file server."""
    servers = {each.server for each in list_remote_volumes(stacks, as_written=True)}
    for attempt in attempts:
        host, _, port = attempt.target.lower().partition(":")
        if host in servers or (port.isdecimal() and int(port) in FILE_SERVER_PORTS):
            return _FILE_SERVER_ADVICE
    return ALLOW_LIST_ADVICE
