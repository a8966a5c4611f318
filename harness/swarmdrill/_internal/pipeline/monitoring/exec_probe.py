"""Run an `exec` probe, the user's test command, in a container of its service on any node."""

from collections.abc import Collection

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import DaemonError, short_error
from swarmdrill._internal.lab.workload.services import list_task_containers
from swarmdrill._internal.pipeline.request.drill_file import Probe


def run(cluster: Cluster, probe: Probe, services: Collection[str]) -> tuple[str, bool]:
    """Return the probe's error (empty if it passed), and whether it ran in any container. Raises LabBroken."""
    why = message("run a probe in {service}", service=str(probe.service))
    problem, has_run = f"no container of {probe.service} runs", False
    for machine in cluster.machines:
        try:
            containers = [each for each in list_task_containers(machine) if each.service in services]
            for container in containers:
                argv = ("exec", container.container_id, "sh", "-c", str(probe.exec))
                # Do not record the output, which may be a secret.
                reply = machine.engine.docker(*argv, why=why, recorded=False)
                if reply.succeeded and probe.accepts_response(reply.stdout):
                    return "", True
                failure = "returned unexpected output" if reply.succeeded else f"says {short_error(reply.stderr)}"
                problem, has_run = f"{container.container_id[:12]} on {machine.name} {failure}", True
        except DaemonError as error:
            problem = f"{machine.name} says {short_error(error.stderr)}"
    return problem, has_run
