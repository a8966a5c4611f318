"""Create and update services, and check on the machines themselves where their tasks run.

`via_manager` is the manager to query. An orphan is a running container whose task should not run. Timeouts marked
"scaled" are multiplied by the lab's time scale.
"""

import shlex
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import chain

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, done_if
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, TASKS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine, engine_of
from swarmdrill._internal.lab.swarm.replies import DaemonError, Reply
from swarmdrill._internal.lab.workload import image_supply, options
from swarmdrill._internal.lab.workload.options import FileMount, MountReplacement

PLACEMENT_SECONDS = 90
# The number of a service's containers by machine name. Machines with none are left out.
Placement = Mapping[str, int]


def create(
    machine: Engine | Machine,
    name: str,
    *,
    replicas: int | None = None,
    is_global: bool = False,
    networks: Sequence[str] = (),
    port: int | None = None,
    environment: Mapping[str, str] | None = None,
    secrets: Sequence[FileMount] = (),
    configs: Sequence[FileMount] = (),
    constraints: Sequence[str] = (),
    restarted: bool = True,
    restart_delay: int | None = None,
    oom_score: int | None = None,
    labels: Mapping[str, str] | None = None,
    only_on_failure: bool = False,
    image: str = "nginx",
    volume: str = "",
) -> None:
    """Create a service, by default with one nginx task. Raises EngineRefused.

    `port` is the ingress port for the containers' port 80. `volume` is mounted at /data. A task that ends is replaced
    after `restart_delay` seconds, unless `restarted` is false, or `only_on_failure` is true and it exited with 0.
    `oom_score` sets --oom-score-adj (Docker 27.0 and later).

    It uses the machine's docker client, because python-on-whales 0.81.0 cannot name a service.
    """
    restart_condition = ["on-failure"] if only_on_failure else []  # without the option, Docker's default is "any"
    if not restarted:
        restart_condition = ["none"]
    arguments = [
        *options.mode_options(replicas, is_global=is_global),
        *options.repeat_option("secret", secrets),
        *options.repeat_option("config", configs),
        *options.repeat_option("network", networks),
        *options.repeat_option("mount", [f"source={volume},target=/data"] if volume else []),
        *options.repeat_option("constraint", constraints),
        *options.repeat_option("publish", [] if port is None else [f"{port}:80"]),
        *options.key_value_options("env", environment),
        *options.key_value_options("label", labels),
        *options.repeat_option("restart-condition", restart_condition),
        *options.repeat_option("restart-delay", [] if restart_delay is None else [f"{restart_delay}s"]),
        *options.repeat_option("oom-score-adj", [] if oom_score is None else [oom_score]),
    ]
    image_supply.request_image(image)
    line = shlex.join(["service", "create", "--detach", "--no-resolve-image", "--name", name, *arguments, image])
    engine_of(machine).typed(line, why=message("create service {name}", name=name)).or_raise()


def read_oom_score(machine: Machine, name: str) -> int:
    """Return a service's OOM score adjustment, or 0 if it has none. Raises EngineRefused."""
    why = message("read the OOM score adjustment of {name}", name=name)
    specs = [service["Spec"] for service in listing.inspect_objects(machine.engine, "service", why=why)]
    (template,) = (spec["TaskTemplate"] for spec in specs if spec["Name"] == name)
    return int(template["ContainerSpec"].get("OomScoreAdj", 0))


def remove(machine: Engine | Machine, name: str) -> None:
    """Run `docker service rm`. Raises EngineRefused."""
    engine_of(machine).typed(f"service rm {name}", why=message("remove service {name}", name=name)).or_raise()


def update(
    machine: Engine | Machine, name: str, *, replicas: int | None = None, environment: Mapping[str, str] | None = None
) -> Reply:
    """Set a service's replica count and add environment variables. Return the engine's reply."""
    return _update(machine, name, *options.mode_options(replicas), *options.key_value_options("env-add", environment))


def rotate_secret_and_config(
    machine: Machine, name: str, *, secret: MountReplacement, config: MountReplacement
) -> Reply:
    """Replace one secret and one config of a service in a single update, and return the engine's reply."""
    arguments = (*options.replacement_options("secret", secret), *options.replacement_options("config", config))
    return _update(machine, name, *arguments)


def rebalance(machine: Machine, name: str) -> Reply:
    """Recreate all tasks of a service at once, so that the scheduler rebalances them."""
    return _update(machine, name, "--force", "--update-parallelism", "0")


def _update(machine: Engine | Machine, name: str, *arguments: str) -> Reply:
    line = shlex.join(["service", "update", "--detach", "--no-resolve-image", *arguments, name])
    return engine_of(machine).typed(line)


def roll_back(machine: Machine, name: str) -> Reply:
    return machine.engine.typed(f"service rollback --detach {name}")


@dataclass(frozen=True)
class TaskContainer:
    """A task's container that its own engine reports as running, regardless of what managers list."""

    machine: str
    container_id: str
    service: str
    task_id: str


def list_task_containers(machine: Machine) -> tuple[TaskContainer, ...]:
    """Return the running task containers of the machine's own engine. Raises DaemonSilent if Docker is down."""
    label_filter = {"label": "com.docker.swarm.task.id"}
    rows = machine.engine.listed(CONTAINERS, label_filter, why=message("list the node's task containers")).rows()
    return tuple(TaskContainer(machine.name, each["ID"], each["Service"], each["Task"]) for each in rows)


def short_ids(ids: Iterable[str]) -> tuple[str, ...]:
    return tuple(each[:12] for each in ids)


def list_desired_task_ids(machine: Machine) -> frozenset[str]:
    """Return the ids of all tasks whose desired state is running. Raises EngineRefused if there is no leader."""
    state_filter = {"desired-state": "running"}
    why = message("list the tasks that should run")
    return frozenset(each["ID"] for each in machine.engine.listed(TASKS, state_filter, why=why).rows())


@dataclass(frozen=True)
class RunningContainers:
    """The task containers that actually run, and the ids of the tasks whose desired state is running.

    The task states that a manager lists are not used, because right after a restore they are those of the backup.
    """

    containers: tuple[TaskContainer, ...]
    desired_task_ids: frozenset[str]

    def placement(self, service: str) -> Placement:
        """Count the service's containers by machine, for tasks that should run."""
        desired = (each for each in self.containers if each.task_id in self.desired_task_ids)
        return Counter(each.machine for each in desired if each.service == service)

    @property
    def orphans(self) -> tuple[TaskContainer, ...]:
        return tuple(container for container in self.containers if container.task_id not in self.desired_task_ids)


def read_running_containers(cluster: Cluster, via_manager: Machine) -> Answer[RunningContainers]:
    """Read the running containers from every engine and the desired tasks from the manager.

    Returns `NotYet` if one cannot answer. Engines that the scenario stopped are skipped: a request would start them.
    """
    outage_faults = {InjectedFault.ENGINE, InjectedFault.POWER}  # `machine.taken` has a machine's injected faults
    online = [machine for machine in cluster.machines if machine.taken.isdisjoint(outage_faults)]
    # Read the containers first, so that a task that starts between the two reads does not look orphaned.
    answers = cluster.on_each(_containers_or_error, online).values()
    if errors := [each for each in answers if isinstance(each, Message)]:
        return NotYet(join_messages(errors))
    try:
        desired_tasks = list_desired_task_ids(via_manager)
    except DaemonError as problem:
        return NotYet(problem.message)
    containers_per_machine = [answer for answer in answers if not isinstance(answer, Message)]
    return Done(RunningContainers(tuple(chain.from_iterable(containers_per_machine)), desired_tasks))


def _containers_or_error(machine: Machine) -> tuple[TaskContainer, ...] | Message:
    try:
        return list_task_containers(machine)
    except DaemonError as problem:
        return problem.message


def poll_placement(
    cluster: Cluster, via_manager: Machine, name: str, predicate: Callable[[Placement], bool]
) -> Answer[Message]:
    answer = read_running_containers(cluster, via_manager)
    if not isinstance(answer, Done):
        return answer
    placement = answer.value.placement(name)
    return done_if(_describe_placement(placement), holds=predicate(placement))


def wait_for_placement(
    cluster: Cluster, via_manager: Machine, name: str, description: Message, predicate: Callable[[Placement], bool]
) -> Message:
    """Wait up to 90 s (scaled) until `predicate` accepts the service's placement, and describe it.

    `description` names the expected placement for reports, such as "on every machine". Raises ConditionNotMet.
    """
    what = message("containers of {name}: {what}", name=name, what=description)
    return cluster.wait(what, partial(poll_placement, cluster, via_manager, name, predicate), seconds=PLACEMENT_SECONDS)


def stop_containers(cluster: Cluster, *names: str) -> None:
    """Run `docker stop` on every running container of these services. Raises DaemonError."""
    for machine in cluster.machines:
        if ids := [each.container_id for each in list_task_containers(machine) if each.service in names]:
            machine.engine.docker("stop", *ids).or_raise()


def verify_stays_down(cluster: Cluster, via_manager: Machine, name: str) -> Message:
    """Check that no task of the service runs for three default restart delays. Raises ConditionNotMet."""
    poll_down = partial(poll_placement, cluster, via_manager, name, lambda placement: not placement)
    return cluster.require_stable(message("{name} stays down", name=name), poll_down, seconds=15)


def run_global_service(cluster: Cluster, via_manager: Machine, name: str) -> None:
    """Create a global service and wait as `wait_everywhere` does. Raises EngineRefused or ConditionNotMet."""
    create(via_manager, name, is_global=True)
    wait_everywhere(cluster, via_manager, name)


def wait_everywhere(cluster: Cluster, via_manager: Machine, name: str) -> Message:
    """Wait until every machine runs the service; return the placement. Raises ConditionNotMet after 90 s (scaled)."""
    names = {machine.name for machine in cluster.machines}
    description = message("on every machine")
    return wait_for_placement(cluster, via_manager, name, description, lambda placement: set(placement) == names)


def _describe_placement(placement: Placement) -> Message:
    tasks = [message("{number} on {machine}", number=count, machine=node) for node, count in sorted(placement.items())]
    return message("{tasks:,}", tasks=tasks) if tasks else message("nothing runs")


def orphaned_containers(cluster: Cluster, via_manager: Machine) -> tuple[TaskContainer, ...]:
    """Return the running containers whose tasks should not run. Raises ConditionNotMet after 90 s (scaled)."""
    what = message("every node lists its containers")
    return cluster.wait(what, partial(read_running_containers, cluster, via_manager), seconds=PLACEMENT_SECONDS).orphans


def poll_no_orphans(cluster: Cluster, via_manager: Machine) -> Answer[Message]:
    answer = read_running_containers(cluster, via_manager)
    if not isinstance(answer, Done):
        return answer
    if orphans := answer.value.orphans:
        names = [message("{service} on {machine}", service=each.service, machine=each.machine) for each in orphans]
        return NotYet(message("orphaned containers: {containers:,}", containers=names))
    return Done(message("{number} tasks and no orphaned containers", number=len(answer.value.desired_task_ids)))


def wait_for_no_orphans(cluster: Cluster, via_manager: Machine) -> Message:
    """Wait until no machine runs an orphan, and return a summary. Raises ConditionNotMet after 90 s (scaled)."""
    what = message("each container belongs to a task that should run")
    return cluster.wait(what, partial(poll_no_orphans, cluster, via_manager), seconds=PLACEMENT_SECONDS)
