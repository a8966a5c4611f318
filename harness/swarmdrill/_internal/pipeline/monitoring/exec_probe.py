"""Run an `exec` probe, the user's test command, in a container of its service on any node."""

from collections.abc import Collection

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.text import strip_control_characters
from swarmdrill._internal.execution.error_lines import quote_output
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import DaemonError, short_error
from swarmdrill._internal.lab.workload.services import list_task_containers
from swarmdrill._internal.request.drill_file import Probe


def run(cluster: Cluster, probe: Probe, services: Collection[str]) -> tuple[str, bool]:
    """Try each container of `services` until one passes. Raises LabBroken.

    Return the last error (empty after a pass), and whether the probe ran in any container.
    """
    why = message("run a probe in {service}", service=str(probe.service))
    last_error, has_run = f"no container of {probe.service} runs", False
    for machine in cluster.machines:
        try:
            containers = [each for each in list_task_containers(machine) if each.service in services]
            for container in containers:
                argv = ("exec", container.container_id, "sh", "-c", str(probe.exec))
                with trace.recording_only(f"# {probe.name}"):
                    reply = machine.engine.docker(*argv, why=why)
                if reply.succeeded and probe.accepts_response(reply.stdout):
                    return "", True
                error = short_error(quote_output(strip_control_characters(reply.stderr)))
                failure = "returned unexpected output" if reply.succeeded else f"says {error}"
                last_error, has_run = f"{container.container_id[:12]} on {machine.name} {failure}", True
        except DaemonError as refusal:
            last_error = f"{machine.name} says {short_error(quote_output(refusal.stderr))}"
    return last_error, has_run
