"""Describe a swarm in the one format that every preflight check and risk rule reads, whatever its source."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.request.stacks.constraints import HOSTNAME, LABEL_PREFIX, ROLE, Constraint

Document = Mapping[str, Any]
Documents = Sequence[Document]
LAB_SOURCE = message("lab")


@dataclass(frozen=True)
class SwarmFacts:
    """A swarm's objects in Engine API format, read from one source: a lab, Docker context, Compose file or backups."""

    nodes: Documents
    services: Documents
    networks: Documents
    docker_info: Document | None = None  # the `/info` response, if the source is a Docker context
    source: str = LAB_SOURCE  # the source's name, for reports
    cluster_volume_names: Sequence[str] = ()
    backups: Sequence[Inspection] = ()  # empty unless the source is a set of backups
    backups_agree: bool = True  # whether those backups can be restored together
    unresolved_settings: Sequence[str] = ()  # the Compose settings that depend on an unset variable
    cluster_volumes: Documents = ()
    state_bytes: int | None = None  # the size of the swarm's objects in a Raft snapshot; known only from backups
    services_with_env_file: Sequence[str] = ()  # in a Compose file, whose other files are not read
    external_volumes: Sequence[str] = ()  # in a Compose file, which does not have their settings
    pinned_services: Sequence[str] = ()  # in a Compose file, those that only one of the drill's nodes can run

    @property
    def is_unreadable(self) -> bool:
        """Whether the source is a set of backups that are all damaged."""
        return bool(self.backups) and not self.nodes

    def is_pinned(self, service: Document) -> bool | None:
        """Whether at most one node can run the service; None if that depends on unknown nodes."""
        parsed = map(Constraint.parse, constraints(service))
        equality_keys = {each.key for each in parsed if each.operator == "=="}
        if equality_keys & {"node.id", HOSTNAME} or service["Spec"].get("Name") in self.pinned_services:
            return True
        if not self.nodes:
            return None if equality_keys else False
        eligible_nodes = [node for node in self.nodes if satisfies_constraints(node, constraints(service))]
        return len(eligible_nodes) <= 1


def lookup(document: Any, path: str) -> Any:
    """Return the value at a dotted path, or None. The API omits empty fields or sets them to null."""
    for key in path.split("."):
        document = (document or {}).get(key)
    return document


def constraints(service: Document) -> Sequence[str]:
    return lookup(service, "Spec.TaskTemplate.Placement.Constraints") or ()


def subnets(network: Document) -> list[str]:
    return [pool["Subnet"] for pool in lookup(network, "IPAM.Config") or () if pool.get("Subnet")]


def engine_version(node: Document) -> str:
    """Return a node's Docker version; empty if the node has never reported."""
    return lookup(node, "Description.Engine.EngineVersion") or ""


def satisfies_constraints(node: Document, required: Sequence[str]) -> bool:
    return all(_satisfies_constraint(node, Constraint.parse(each)) for each in required)


def _satisfies_constraint(node: Document, constraint: Constraint) -> bool:
    path = {"node.id": "ID", HOSTNAME: "Description.Hostname", ROLE: "Spec.Role"}.get(constraint.key)
    actual = lookup(node, path) if path else None
    for prefix, labels_path in ((LABEL_PREFIX, "Spec.Labels"), ("engine.labels.", "Description.Engine.Labels")):
        if constraint.key.startswith(prefix):
            actual = (lookup(node, labels_path) or {}).get(constraint.key.removeprefix(prefix), "")
    # Take other constraints (platform, IP address) as met, so that they never make a service look pinned.
    return actual is None or constraint.accepts(actual)
