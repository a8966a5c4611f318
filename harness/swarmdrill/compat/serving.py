"""Legacy API: check services' images, probes and tasks. Superseded by `judge.checks` and `pipeline.preflight`.

An idle service is one that should always have a task, but has none.
"""

from collections.abc import Mapping, Sequence

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.lab.swarm.api.lists import SERVICES
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import EngineError, EngineRefused
from swarmdrill._internal.lab.workload.services import RunningContainers, read_running_containers
from swarmdrill._internal.lab.workload.stuck_networks import read_task_errors
from swarmdrill._internal.pipeline.monitoring.probe_counts import find_probe_errors
from swarmdrill._internal.pipeline.request.compose_file import ComposeFile
from swarmdrill._internal.pipeline.request.drill_file import LoadedDrill
from swarmdrill._internal.pipeline.request.image_archives import require_loadable

TIMETABLE_SECONDS = 60  # a restart delay this long marks a scheduled job, which need not have a running task


def all_run(cluster: Cluster) -> Answer[RunningContainers]:
    """Check once that every service has a task, and every task that should run has a container on its node."""
    answer = _read_running_and_idle(cluster)
    if not isinstance(answer, Done):
        return answer
    running, idle = answer.value
    missing = running.desired_task_ids - {each.task_id for each in running.containers}
    if not missing and not idle:
        return Done(running)
    explanations = [_explain_idle_service(cluster, name) for name in idle]
    return NotYet(join_messages(explanations, if_empty=message("{n} tasks are starting", n=len(missing))))


def none_idle(cluster: Cluster) -> Answer[None]:
    """Check once that each of the user's long-running services has a running task."""
    answer = _read_running_and_idle(cluster)
    if not isinstance(answer, Done):
        return answer
    _, all_idle = answer.value
    idle = [name for name in all_idle if not name.startswith(OWN_PREFIX)]
    return NotYet(join_messages(_explain_idle_service(cluster, name) for name in idle)) if idle else Done(None)


def _read_running_and_idle(cluster: Cluster) -> Answer[tuple[RunningContainers, list[str]]]:
    answer = read_running_containers(cluster, cluster.managers[0])
    if not isinstance(answer, Done):
        return answer
    running = answer.value
    try:
        idle = [name for name in _long_running_services(cluster) if not running.placement(name)]
        return Done((running, idle))
    except EngineRefused as problem:  # the leader has changed since
        return NotYet(problem.message)


def _long_running_services(cluster: Cluster) -> list[str]:
    why = message("list the services")
    names = []
    with trace.hiding_command_output():
        services = cluster.client.listed(SERVICES.full_documents, why=why).documents()
    for each in services:
        spec = each["Spec"]
        policy = spec["TaskTemplate"].get("RestartPolicy") or {}
        is_scheduled_job = policy.get("Delay", 0) >= TIMETABLE_SECONDS * 10**9  # in nanoseconds
        always_restarts = policy.get("Condition", "any") == "any" and not is_scheduled_job
        wants_tasks = "Global" in spec["Mode"] or spec["Mode"].get("Replicated", {}).get("Replicas", 0)
        if wants_tasks and always_restarts:
            names.append(spec["Name"])
    return names


def _explain_idle_service(cluster: Cluster, service: str) -> Message:
    try:
        errors = read_task_errors(cluster.managers[0], service)
    except EngineError as problem:
        return problem.message
    why = next(iter(errors.values()), "")
    if not why:
        return message("{s} is starting", s=service)
    return message("{service} is not running: {why}", service=service, why=why)


def require_images(drill: LoadedDrill, stacks: Mapping[str, ComposeFile], known: Sequence[str]) -> None:
    """Raise UsageProblem for a service without an image, or with an image that the machines cannot obtain.

    `known` lists the nodes' images when registry access is off; if it is empty, any image is accepted.
    """
    require_loadable(map(drill.resolve_path, drill.drill.images))
    for compose in stacks.values():
        for name, service in compose.services.items():
            where = ("services", name, "image")
            if not service.get("image"):
                raise compose.file.error_at(where, message("service {name} has no image", name=name))
            image = compose.expand_variables(service["image"])
            may_supply_images = drill.drill.images or drill.drill.prepare
            if known and not may_supply_images and image not in known:
                problem = message(
                    "registry access is off, and the nodes have only {known:,}: list an archive of {image} under"
                    " images: in the drill, or use --registry",
                    known=known,
                    image=image,
                )
                raise compose.file.error_at(where, problem)


def require_reachable(drill: LoadedDrill, stacks: Mapping[str, ComposeFile], *, mesh: str) -> None:
    """Raise UsageProblem for the first probe that cannot pass. `mesh` is why the lab has no ingress mesh, or ""."""
    for problem in find_probe_errors(drill, stacks, no_mesh_reason=mesh):
        raise UsageProblem(problem)
