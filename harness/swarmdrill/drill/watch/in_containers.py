"""A probe that is a command: run in a container of its service, wherever one is."""

from collections.abc import Collection

from swarmdrill.base.messages import said
from swarmdrill.drill.request.drill_file import Probe
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.replies import EngineError, short
from swarmdrill.workload.services import containers


def run(cluster: Cluster, probe: Probe, services: Collection[str]) -> tuple[str, bool]:
    """Why the answer is no good, empty where it is; and whether it was run in any container of these `services`.

    Raises LabBroken where a machine cannot be reached.
    """
    why = said("run a probe in {service}", service=str(probe.service))
    problem, has_run = f"no container of {probe.service} runs", False
    for machine in cluster.machines:
        try:
            for each in [each for each in containers(machine) if each.service in services]:
                words = ("exec", each.container, "sh", "-c", str(probe.exec))
                # What people look at in a container is often a secret.
                reply = machine.engine.docker(*words, why=why, recorded=False)
                if reply.done and probe.is_good(reply.stdout):
                    return "", True
                answers = "returned unexpected output" if reply.done else f"says {short(reply.stderr)}"
                problem, has_run = f"{each.container[:12]} on {machine.name} {answers}", True
        except EngineError as error:
            problem = f"{machine.name} says {short(error.stderr)}"
    return problem, has_run
