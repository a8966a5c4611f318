"""Services made by command, and where their tasks run: as the machines themselves say."""

import shlex
from collections import Counter
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet, once
from swarmdrill.swarm import listing
from swarmdrill.swarm.api.lists import CONTAINERS, TASKS
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine, Taken
from swarmdrill.swarm.replies import EngineError, Reply
from swarmdrill.workload import options
from swarmdrill.workload.options import Exchange, Mounted

PLACED_SECONDS = 90
# How many containers of a service each machine runs, by machine name; a machine without any is not in it.
Placement = Mapping[str, int]


def create(
    machine: Machine,
    name: str,
    *,
    replicas: int | None = None,
    everywhere: bool = False,
    networks: Sequence[str] = (),
    port: int | None = None,
    environment: Mapping[str, str] | None = None,
    secrets: Sequence[Mounted] = (),
    configs: Sequence[Mounted] = (),
    constraints: Sequence[str] = (),
    restarted: bool = True,
    restart_delay: int | None = None,
    oom_score: int | None = None,
    labels: Mapping[str, str] | None = None,
    only_on_failure: bool = False,
    image: str = "nginx",
    volume: str = "",
) -> None:
    """`docker service create`, by default of nginx. A `volume` is mounted at /data.

    It has one task, so many `replicas`, or one task on every machine; one that ends or fails has a successor where the
    service is `restarted`, after `restart_delay` seconds. Its port 80 is published at `port` of the ingress mesh.
    With `only_on_failure`, a task that exits 0 is not replaced.
    `oom_score` is how willingly the kernel ends its tasks for want of memory (--oom-score-adj, since Docker 27.0).
    Raises EngineRefused. Typed on the machine, since python-on-whales 0.81.0 cannot name a service.
    """
    words = [
        *options.tasks(replicas, everywhere=everywhere),
        *options.each("secret", secrets),
        *options.each("config", configs),
        *options.each("network", networks),
        *options.each("mount", [f"source={volume},target=/data"] if volume else []),
        *options.each("constraint", constraints),
        *options.each("publish", [] if port is None else [f"{port}:80"]),
        *options.variables("env", environment),
        *options.variables("label", labels),
        *options.each("restart-condition", ["none"] if not restarted else ["on-failure"] if only_on_failure else []),
        *options.each("restart-delay", [] if restart_delay is None else [f"{restart_delay}s"]),
        *options.each("oom-score-adj", [] if oom_score is None else [oom_score]),
    ]
    line = shlex.join(["service", "create", "--detach", "--no-resolve-image", "--name", name, *words, image])
    machine.engine.typed(line, why=said("create service {name}", name=name)).or_raise()


def oom_score(machine: Machine, name: str) -> int:
    """The `oom_score` that a manager knows of a service, 0 where it knows none. Raises EngineRefused."""
    why = said("read the OOM score adjustment of {name}", name=name)
    specs = [found["Spec"] for found in listing.details(machine.engine, "service", why=why)]
    (template,) = (spec["TaskTemplate"] for spec in specs if spec["Name"] == name)
    return int(template["ContainerSpec"].get("OomScoreAdj", 0))


def remove(machine: Machine, name: str) -> None:
    """`docker service rm`. Raises EngineRefused."""
    machine.engine.typed(f"service rm {name}", why=said("remove service {name}", name=name)).or_raise()


def update(
    machine: Machine, name: str, *, replicas: int | None = None, environment: Mapping[str, str] | None = None
) -> Reply:
    """`docker service update` to so many replicas, and with more environment variables."""
    return _update(machine, name, *options.tasks(replicas), *options.variables("env-add", environment))


def rotate(machine: Machine, name: str, *, secret: Exchange, config: Exchange) -> Reply:
    """`docker service update` with another secret and another config in the place of those that it has."""
    return _update(machine, name, *options.exchanged("secret", secret), *options.exchanged("config", config))


def spread(machine: Machine, name: str) -> Reply:
    """`docker service update --force`, all tasks at once: each is made anew, wherever there is most room."""
    return _update(machine, name, "--force", "--update-parallelism", "0")


def _update(machine: Machine, name: str, *words: str) -> Reply:
    return machine.engine.typed(shlex.join(["service", "update", "--detach", "--no-resolve-image", *words, name]))


def roll_back(machine: Machine, name: str) -> Reply:
    """`docker service rollback`: the service is what it was before its last update."""
    return machine.engine.typed(f"service rollback --detach {name}")


@dataclass(frozen=True)
class TaskContainer:
    """A container of a task that a machine itself says is running, whatever any manager knows of it."""

    machine: str
    container: str
    service: str
    task: str


def containers(machine: Machine) -> tuple[TaskContainer, ...]:
    """Every running container of a task on the machine, asked of its own engine. Raises EngineSilent without one."""
    of_tasks = {"label": "com.docker.swarm.task.id"}
    found = machine.engine.listed(CONTAINERS, of_tasks, why=said("list the node's task containers")).rows()
    return tuple(TaskContainer(machine.name, each["ID"], each["Service"], each["Task"]) for each in found)


def short_ids(ids: Iterable[str]) -> tuple[str, ...]:
    """Ids of containers, as docker prints them."""
    return tuple(each[:12] for each in ids)


def wanted_tasks(machine: Machine) -> frozenset[str]:
    """Ids of all tasks that should run, as this manager says. Raises EngineRefused where it has no leader."""
    wanted, why = {"desired-state": "running"}, said("list the tasks that should run")
    return frozenset(each["ID"] for each in machine.engine.listed(TASKS, wanted, why=why).rows())


@dataclass(frozen=True)
class Running:
    """The containers of tasks that the machines themselves run, and the ids of the tasks that a manager wants to run.

    What a manager lists as running is no evidence: right after a restore that list is the backup's.
    """

    containers: tuple[TaskContainer, ...]
    tasks: frozenset[str]

    def placement(self, service: str) -> Placement:
        """Where containers of the service run for tasks that should run."""
        return Counter(one.machine for one in self.containers if one.service == service and one.task in self.tasks)

    @property
    def unwanted(self) -> tuple[TaskContainer, ...]:
        """The containers that run for a task that should not."""
        return tuple(one for one in self.containers if one.task not in self.tasks)


def what_runs(cluster: Cluster, through: Machine) -> Answer[Running]:
    """What runs, asked of each machine's own engine; not yet, where one of them or the manager `through` cannot tell.

    An engine that the scenario has taken is not asked: a request at its socket would start it again.
    """
    there = [machine for machine in cluster.machines if not machine.taken & {Taken.ENGINE, Taken.POWER}]
    # The containers first: what is started between the two questions is not taken for one too many.
    told = cluster.on_each(_told, there).values()
    if silent := [each for each in told if isinstance(each, Message)]:
        return NotYet(in_turn(silent))
    try:
        wanted = wanted_tasks(through)
    except EngineError as problem:
        return NotYet(problem.message)
    return Done(Running(tuple(one for each in told if not isinstance(each, Message) for one in each), wanted))


def _told(machine: Machine) -> tuple[TaskContainer, ...] | Message:
    try:
        return containers(machine)
    except EngineError as problem:
        return problem.message


def placed(cluster: Cluster, through: Machine, name: str, holds: Callable[[Placement], bool]) -> Answer[Message]:
    """Where the machines themselves run containers for the service's tasks `holds`."""
    found = what_runs(cluster, through)
    if not isinstance(found, Done):
        return found
    placement = found.value.placement(name)
    return once(_describe(placement), holds=holds(placement))


def wait_placed(
    cluster: Cluster, through: Machine, name: str, what: Message, holds: Callable[[Placement], bool]
) -> Message:
    """Wait until containers of the service run where they should; return where they run.

    Each machine's own engine is asked what it runs, the manager `through` only which tasks should run (`what_runs`).

    Args:
        cluster: the machines that are asked; its clock scales the wait.
        through: the manager that knows which tasks should run.
        name: the service.
        what: is waited for, in words: "on every machine".
        holds: whether a placement, the number of containers by machine name, is the right one.

    Raises:
        ConditionNotMet: with the last placement, after 90 s (scaled).
    """
    return cluster.wait(
        said("containers of {name}: {what}", name=name, what=what),
        partial(placed, cluster, through, name, holds),
        seconds=PLACED_SECONDS,
    )


def stop_containers(cluster: Cluster, *names: str) -> None:
    """Run `docker stop` on every running container of these services. Raises EngineError."""
    for machine in cluster.machines:
        if ids := [each.container for each in containers(machine) if each.service in names]:
            machine.engine.docker("stop", *ids).or_raise()


def stays_down(cluster: Cluster, through: Machine, name: str) -> Message:
    """Check that no task of the service runs for three default restart delays. Raises ConditionNotMet."""
    is_down = partial(placed, cluster, through, name, lambda found: not found)
    return cluster.stays(said("{name} stays down", name=name), is_down, seconds=15)


def run_everywhere(cluster: Cluster, through: Machine, name: str) -> None:
    """Create a service with a task on every machine; wait until all run.

    Raises EngineRefused, or ConditionNotMet with the last placement after 90 s (scaled).
    """
    create(through, name, everywhere=True)
    wait_everywhere(cluster, through, name)


def wait_everywhere(cluster: Cluster, through: Machine, name: str) -> Message:
    """Wait until every machine runs a container of the service; return where they run.

    Raises ConditionNotMet with the last placement after 90 s (scaled).
    """
    names = {machine.name for machine in cluster.machines}
    return wait_placed(cluster, through, name, said("on every machine"), lambda found: set(found) == names)


def _describe(found: Placement) -> Message:
    if not found:
        return said("nothing runs")
    tasks = [said("{number} on {machine}", number=count, machine=node) for node, count in sorted(found.items())]
    return said("{tasks:,}", tasks=tasks)


def unwanted(cluster: Cluster, through: Machine) -> tuple[TaskContainer, ...]:
    """Every container that runs on any machine for a task that should not, as the manager `through` says.

    Raises ConditionNotMet where a machine or the manager cannot tell for 90 s (scaled).
    """
    what = said("every node lists its containers")
    return cluster.wait(what, partial(what_runs, cluster, through), seconds=PLACED_SECONDS).unwanted


def none_unwanted(cluster: Cluster, through: Machine) -> Answer[Message]:
    """Every container that runs on any machine is of a task that should run."""
    found = what_runs(cluster, through)
    if not isinstance(found, Done):
        return found
    if left := found.value.unwanted:
        names = [said("{service} on {machine}", service=one.service, machine=one.machine) for one in left]
        return NotYet(said("orphaned containers: {containers:,}", containers=names))
    return Done(said("{number} tasks and no orphaned containers", number=len(found.value.tasks)))


def wait_none_unwanted(cluster: Cluster, through: Machine) -> Message:
    """Wait until each running container, on every machine, belongs to a task that should run; return their number.

    Raises ConditionNotMet with the containers of other tasks after 90 s (scaled).
    """
    return cluster.wait(
        said("each container belongs to a task that should run"),
        partial(none_unwanted, cluster, through),
        seconds=PLACED_SECONDS,
    )
