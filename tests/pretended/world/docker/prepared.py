"""A task's container is killed, and the next one is created, but not started before the engine's next start."""

from dataclasses import replace

from pretended.world.docker.client import Call, command
from pretended.world.identity import hex_of
from pretended.world.orchestrator import SERVICE


@command("kill")
def kill(call: Call) -> str:
    for id_ in call.words:
        killed = call.daemon.containers.pop(id_)
        call.daemon.prepared[killed.labels[SERVICE]] = replace(killed, id=hex_of("after", id_)), call.daemon.starts
    return "\n".join(call.words)
