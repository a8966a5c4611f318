"""Find the hosts to which services are pinned, and whose role in production is only a guess."""

from collections.abc import Collection, Iterator, Mapping

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.loading import interpolated_nodes
from swarmdrill._internal.request.stacks.resolved import Model


def find_guessed_nodes(services: Collection[Model], nodes: placement.Nodes) -> list[str]:
    """Return the nodes that a service is pinned to, unless a `node.role` constraint shows their role."""
    pinned, known = set[str](), set[str]()
    for service in filter(placement.host_selectors, services):
        eligible = placement.eligible_nodes(service, nodes)
        pinned.update(eligible)
        if placement.names_role(service):
            known.update(eligible)
    return sorted(pinned - known)


def describe_guessed_roles(drill: Drill, stacks: Mapping[str, ComposeFile]) -> Iterator[Message]:
    """Yield an assumption for each such entry of `lab.nodes`. One with a `role` or an `address` is no guess."""
    unconfirmed = {name: each for name, each in drill.lab.nodes.items() if not (each.role or each.address)}
    if not unconfirmed:
        return
    nodes = placement.lab_nodes(placement.MAX_MANAGERS, placement.MAX_WORKERS, interpolated_nodes(drill, stacks))
    services = [each for stack in stacks.values() for each in stack.services.values()]
    for name in find_guessed_nodes(services, {name: each for name, each in nodes.items() if name in unconfirmed}):
        entry = unconfirmed[name]  # as written, because the values of variables may be private
        role = name.rstrip("0123456789")
        attributes = [f"{key}={value}" for key, value in (entry.labels | entry.attributes).items()]
        if attributes and not entry.hostname:
            yield message("assumes that the host with {attributes:,} is a {role}", attributes=attributes, role=role)
        else:
            yield message("assumes that {host} is a {role}", host=entry.hostname or name, role=role)
