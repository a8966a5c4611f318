"""Read a running swarm through a Docker context."""

from functools import partial

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts
from swarmdrill._internal.lab.swarm.api.lists import CLUSTER_VOLUMES
from swarmdrill._internal.pipeline.swarm_snapshot import query_context


def read_context(docker: str, context: str) -> SwarmFacts:
    """Query the context's manager, with GET requests only. Raises UsageProblem."""
    get = partial(query_context, docker, context)
    volumes = CLUSTER_VOLUMES.extract_documents(get(CLUSTER_VOLUMES.resource))
    return SwarmFacts(
        nodes=get("/nodes"),
        services=get("/services"),
        networks=get("/networks"),
        docker_info=get("/info"),
        source=message("context {context}", context=context),
        cluster_volume_names=[each["Name"] for each in volumes],
        cluster_volumes=volumes,
    )
