"""What is known of a swarm before it is upgraded: a lab's, or somebody's own, which is only ever asked."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from swarmdrill.backup.inspector.inspection import Inspection
from swarmdrill.backup.inspector.objects import ObjectKind
from swarmdrill.base import trace
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.drill.live import ask_context
from swarmdrill.drill.stage.cast import leading
from swarmdrill.swarm.api.lists import CLUSTER_VOLUMES, NETWORKS, NODES, SERVICES
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine

Documents = Sequence[Mapping[str, Any]]
_LAB = said("lab")


@dataclass(frozen=True)
class SwarmFacts:
    """Nodes, services and networks as the engine's API has them.

    `asked` is what the engine that was asked says of itself; None for a lab's, whose machines are nobody's.
    `of` says where they are from. `volumes` has the names of cluster volumes, `backups` those that all was read from;
    they `agree` where restoring all of them leads to one state.
    """

    nodes: Documents
    services: Documents
    networks: Documents
    asked: Mapping[str, Any] | None = None
    of: str = _LAB
    volumes: Sequence[str] = ()
    backups: Sequence[Inspection] = ()
    agree: bool = True


def of_context(docker: str, context: str) -> SwarmFacts:
    """Ask the manager that a context of the docker client leads to, by GET alone. Raises UsageProblem."""
    ask = partial(ask_context, docker, context)
    volumes = [each["Name"] for each in CLUSTER_VOLUMES.of(ask(CLUSTER_VOLUMES.resource))]
    of = said("context {context}", context=context)
    return SwarmFacts(ask("/nodes"), ask("/services"), ask("/networks"), ask("/info"), of, volumes)


def of_backups(backups: Sequence[Inspection]) -> SwarmFacts:
    """The swarm as the newest of these backups has it. It has no nodes where all are damaged.

    Raises UsageProblem where what they hold cannot be read for another reason, such as a missing key.
    """
    states = [each.state for each in backups if each.state]
    if not states and any(each.fatal for each in backups):
        return SwarmFacts((), (), (), of=said("backup"), backups=backups)
    if not states:
        why = [said("{backup}: {why:,}", backup=each.name, why=[one.what for one in each.findings]) for each in backups]
        raise UsageProblem(said("what the backup holds cannot be read: {why:;}", why=why))
    state = max(states, key=lambda each: each.index)
    nodes = [
        {
            "Spec": {"Role": each.details["role"], "Availability": each.details["availability"]},
            "Status": {"State": each.details["state"]},
            "Description": {"Hostname": each.name, "Engine": {"EngineVersion": each.details["engine"]}},
            # Who is reachable is stored nowhere; a manager that the others had not heard of for long is down.
            "ManagerStatus": {"Reachability": "unreachable" if each.details["state"] == "down" else "reachable"},
        }
        for each in state.of_kind(ObjectKind.NODE)
    ]
    services = [
        {"Spec": {"Name": each.name, "Mode": {"Replicated": {"Replicas": each.details.get("replicas")}}}}
        for each in state.of_kind(ObjectKind.SERVICE)
    ]
    networks = [
        {"Name": each.name, "IPAM": {"Config": [{"Subnet": one} for one in str(each.details["subnets"]).split(", ")]}}
        for each in state.of_kind(ObjectKind.NETWORK)
    ]
    volumes = [each.name for each in state.of_kind(ObjectKind.VOLUME)]
    return SwarmFacts(nodes, services, networks, of=said("backup"), volumes=volumes, backups=backups)


def of_lab(cluster: Cluster) -> SwarmFacts:
    """The same of a lab, on which the user's stack runs."""
    leader, why = leading(cluster), said("read what is checked before an upgrade")
    with trace.private():
        listed = [leader.engine.listed(kind.whole, why=why).documents() for kind in (NODES, SERVICES, NETWORKS)]
    nodes, services, networks = listed
    return SwarmFacts(nodes, services, networks, volumes=cluster_volumes(leader))


def cluster_volumes(manager: Machine) -> list[str]:
    """The names of those that it lists; an engine that does not know the kind lists none."""
    return [each["Name"] for each in manager.engine.listed(CLUSTER_VOLUMES, why=said("list volumes")).rows()]
