"""Isolate a drill's lab from other networks, and report what its nodes tried to reach."""

import re
from collections.abc import Collection, Mapping, Sequence

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.lab.machines import network_policy, registry
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt, IsolatingProvider, gateway_address
from swarmdrill._internal.lab.machines.lab import Lab
from swarmdrill._internal.lab.machines.provider import Provider
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.image_names import LOCAL_REGISTRY
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks.file_servers import FILE_SERVER_PORTS, list_remote_volumes
from swarmdrill._internal.request.stacks.images import registry_of

_MAX_LISTED = 20
ALLOW_LIST_ADVICE = message("To permit a test destination, add it to lab.allow. To open the lab, add --network=open.")
OPEN_LAB_ADVICE = message("The lab is isolated. To let it reach your network, add --network=open.")
_FILE_SERVER_ADVICE = message(
    "Keep file servers blocked: a lab that reaches production's storage can destroy its data."
)
# DNS lookups that are not worth reporting: Docker itself looks up services that are down, and images' registries.
_ROUTINE_LOOKUP = re.compile(rf"[^.]*|tasks\.[^.]*|(tasks\.)?{OWN_PREFIX}.*|.*\.arpa|(registry-1\.)?docker\.io")


def require_supported(drill: LoadedDrill, provider: Provider) -> None:
    """Raise UsageProblem if the provider cannot isolate the lab as the drill requires."""
    if not drill.needs_isolation:
        return
    if not network_policy.require_isolating_provider(provider).has_firewall and drill.spec.lab.allow:
        text = message("{name} labs have no outbound route. Remove lab.allow, or use containers.", name=provider.name)
        raise UsageProblem(text)


def isolate(drill: LoadedDrill, lab: Lab) -> None:
    """Make sure that the lab is isolated as the drill requires, with its allow-list. Raises UsageProblem, LabBroken."""
    allow = drill.spec.lab.allow
    if drill.needs_isolation and not network_policy.enforces(lab, allow):
        with trace.phase("isolate the lab's network"):
            network_policy.isolate(lab, allow)


def configure_name_resolution(lab: Lab, machine: Machine) -> None:
    """Let a node resolve the allowed names, and send its other lookups to the firewall, which records them."""
    if network_policy.has_firewall(lab):
        names = network_policy.read_allowed_names(lab)
        hosts = "".join(f"{address} {name}\n" for name, addresses in names.items() for address in addresses)
        gateway = gateway_address(lab.plan())
        machine.shell.quietly(f"cat >> /etc/hosts; echo nameserver {gateway} > /etc/resolv.conf", hosts)


def read_blocked(lab: Lab) -> Sequence[BlockedAttempt]:
    """Return what the lab's firewall has blocked, if it has one. Raises LabBroken if that did not stay in place."""
    if not network_policy.has_firewall(lab):
        return []
    provider = registry.provider_of_lab(lab)
    return provider.blocked(lab.plan()) if isinstance(provider, IsolatingProvider) else []


def is_routine(attempt: BlockedAttempt, stacks: Mapping[str, ComposeFile], more_images: Collection[str] = ()) -> bool:
    """Return whether it is a lookup that Docker itself makes, as for the registry of one of the images."""
    images = (str(service.get("image")) for stack in stacks.values() for service in stack.services.values())
    registries = {registry_of(image).partition(":")[0] for image in (*images, *more_images)} | {LOCAL_REGISTRY}
    return attempt.protocol == "dns" and bool(_ROUTINE_LOOKUP.fullmatch(attempt.target) or attempt.target in registries)


def choose_advice(drill: LoadedDrill) -> Message:
    """Return how a drill file permits a blocked connection. A lab that runs `deploy` steps cannot be opened."""
    return message("To permit a test server, add it to lab.allow.") if drill.spec.deploy else ALLOW_LIST_ADVICE


def describe_blocked_connections(
    lab: Lab, stacks: Mapping[str, ComposeFile], advice: Message = ALLOW_LIST_ADVICE, more_images: Collection[str] = ()
) -> list[Message]:
    """Describe what the firewall blocked, one line per target, and add `advice` on how to permit it.

    Docker's own lookups of the registries of the stacks' images, and of `more_images`, are left out.
    Raises LabBroken if the firewall did not stay in place.
    """
    attempts = read_blocked(lab)
    if not attempts:
        return []
    sources: dict[str, set[str]] = {}  # the names of the nodes that tried to reach each target
    node_names = {node.address: node.name for node in lab.plan().nodes}
    for attempt in attempts:
        if not is_routine(attempt, stacks, more_images):
            source = node_names.get(attempt.source, attempt.source)
            sources.setdefault(f"{attempt.target} ({attempt.protocol})", set()).add(source)
    lines = [message("blocked: {target} from {nodes:,}", target=each, nodes=sorted(sources[each])) for each in sources]
    if len(lines) > _MAX_LISTED:
        lines[_MAX_LISTED:] = [message("blocked: {count} more destinations", count=len(lines) - _MAX_LISTED)]
    if lines:
        lines.append(advise_on_blocked(attempts, stacks, advice))
    return [line.with_kind(NoteKind.BLOCKED) for line in lines]


def advise_on_blocked(
    attempts: Sequence[BlockedAttempt], stacks: Mapping[str, ComposeFile], advice: Message = ALLOW_LIST_ADVICE
) -> Message:
    """Return `advice`, unless following it could open the lab to a file server."""
    servers = {each.server for each in list_remote_volumes(stacks, as_written=True)}
    for attempt in attempts:
        host, _, port = attempt.target.lower().partition(":")
        if host in servers or (port.isdecimal() and int(port) in FILE_SERVER_PORTS):
            return _FILE_SERVER_ADVICE
    return advice
