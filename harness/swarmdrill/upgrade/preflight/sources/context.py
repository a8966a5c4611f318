"""Read a running swarm through a Docker context."""

from functools import partial

from swarmdrill.base.messages import said
from swarmdrill.drill.live import ask_context
from swarmdrill.swarm.api.lists import CLUSTER_VOLUMES
from swarmdrill.upgrade.preflight.facts import SwarmFacts


def read_context(docker: str, context: str) -> SwarmFacts:
    """Query the context's manager, with GET requests only. Raises UsageProblem."""
    ask = partial(ask_context, docker, context)
    volumes = [each["Name"] for each in CLUSTER_VOLUMES.of(ask(CLUSTER_VOLUMES.resource))]
    of = said("context {context}", context=context)
    return SwarmFacts(ask("/nodes"), ask("/services"), ask("/networks"), ask("/info"), of, volumes)
