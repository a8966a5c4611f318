"""Whether a node meets the placement constraints of a service.

Source: SwarmKit manager/constraint/constraint.go (Parse, NodeMatches).
"""

import ipaddress
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from swarmdrill.backup.inspector.objects import StoredObject

_NODE_LABEL, _ENGINE_LABEL = "node.labels.", "engine.labels."


@dataclass(frozen=True)
class EngineTraits:
    """The platform and labels that a node's engine reports."""

    os: str
    architecture: str
    labels: Mapping[str, str]


def meets(node: StoredObject, engine: EngineTraits | None, constraints: Sequence[str]) -> bool | None:
    """Whether the node meets all constraints; None where that depends on its `engine`, and that is not known."""
    answers = [_meets(node, engine, each) for each in constraints]
    if False in answers:
        return False
    return None if None in answers else True


def _meets(node: StoredObject, engine: EngineTraits | None, constraint: str) -> bool | None:
    operator = "==" if "==" in constraint else "!="
    key, _, value = (part.strip() for part in constraint.partition(operator))
    name, wanted = key.lower(), operator == "=="
    if name == "node.ip":
        return _is_within(str(node.details["address"]), value) is wanted
    own = {"node.id": node.id, "node.hostname": node.name, "node.role": str(node.details["role"])}
    if name.startswith(_NODE_LABEL):
        own[name] = node.labels.get(key[len(_NODE_LABEL) :], "")
    elif name.startswith(_ENGINE_LABEL) or name in ("node.platform.os", "node.platform.arch"):
        if engine is None:
            return None
        own[name] = engine.labels.get(key[len(_ENGINE_LABEL) :], "")
        own |= {"node.platform.os": engine.os, "node.platform.arch": engine.architecture}
    # No node meets a key that SwarmKit does not know, whatever the operator is.
    return name in own and (own[name].casefold() == value.casefold()) is wanted


def _is_within(address: str, network: str) -> bool | None:
    """None where `network` is neither an address nor a network: then neither operator matches."""
    try:
        wanted = ipaddress.ip_network(network, strict=False)
    except ValueError:
        return None
    try:
        return ipaddress.ip_address(address) in wanted
    except ValueError:
        return False
