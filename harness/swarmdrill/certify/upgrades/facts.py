"""What is known of a swarm before it is upgraded: a lab's, or somebody's own, which is only ever asked."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from swarmdrill.base import trace
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.certify.stage.cast import leading
from swarmdrill.swarm.api import questions
from swarmdrill.swarm.api.lists import NETWORKS, NODES, SERVICES
from swarmdrill.swarm.cluster import Cluster

ASK_SECONDS = 30
Documents = Sequence[Mapping[str, Any]]


@dataclass(frozen=True)
class SwarmFacts:
    """Nodes, services and networks as the engine's API has them.

    `asked` is what the engine that was asked says of itself; None for a lab's, whose machines are nobody's.
    """

    nodes: Documents
    services: Documents
    networks: Documents
    asked: Mapping[str, Any] | None = None


def of_context(docker: str, context: str) -> SwarmFacts:
    """Ask the manager that a context of the docker client leads to, by GET alone. Raises UsageProblem."""

    def ask(resource: str) -> Any:
        try:
            answer = questions.get_by_context(docker, context, resource, timeout=ASK_SECONDS)
        except (questions.NoAnswer, OSError) as problem:
            raise UsageProblem(said("context {name}: {problem}", name=context, problem=problem)) from None
        if answer.refused:
            raise UsageProblem(said("context {name}: {problem}", name=context, problem=answer.refused))
        return answer.document

    return SwarmFacts(ask("/nodes"), ask("/services"), ask("/networks"), ask("/info"))


def of_lab(cluster: Cluster) -> SwarmFacts:
    """The same of a lab, on which the user's stack runs."""
    engine, why = leading(cluster).engine, said("read what is checked before an upgrade")
    with trace.private():
        listed = [engine.listed(kind.whole, why=why).documents() for kind in (NODES, SERVICES, NETWORKS)]
    nodes, services, networks = listed
    return SwarmFacts(nodes, services, networks)
