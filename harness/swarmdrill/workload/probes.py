"""Does a service serve: who finds which of its tasks by name, and who gets through to which, asked on every machine.

What runs is read from the machines' own engines, never from a manager's list.
"""

import shlex
import time
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, HarnessError, LabBroken
from swarmdrill.base.messages import UNSAID, Message, first_line_of, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.machines import registry
from swarmdrill.machines.capabilities import SERVICE_VIPS
from swarmdrill.machines.ssh import TIMED_OUT, CommandTimeout, MachineUnreachable
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineSilent
from swarmdrill.swarm.shell import CommandFailed
from swarmdrill.workload import objects, services
from swarmdrill.workload.network import CURL, ProbeSilent, Published

WHOLE_SECONDS = 180
PORT = 8080
# How a command in a container ends that the image has no program for (nsenter(1), sh(1)), and a name that nobody has
# (getent(1)).
NO_PROGRAM = (126, 127)
NO_SUCH_NAME = 2


@dataclass(frozen=True)
class ServingTask:
    """A task's container: its first process, by the id that it has on the machine, and its address on the network."""

    machine: str
    process: int
    address: str


@dataclass(frozen=True)
class Blindness:
    """What a machine has against it that all is whole; nothing where all three are empty.

    `idle` is the service that it runs no task of, `unseen` are the machines whose tasks it does not get to, `stale` the
    addresses without a task that it is sent to.
    """

    idle: str = ""
    unseen: tuple[str, ...] = ()
    stale: tuple[str, ...] = ()

    def __bool__(self) -> bool:
        return bool(self.idle or self.unseen or self.stale)

    def of(self, machines: Sequence[str]) -> Message:
        """One sentence for all `machines` that have the same."""
        if self.idle:
            return said("no task of {service} runs on {machines}", service=self.idle, machines=machines)
        if self.unseen:
            return said("{machines} cannot see {unseen}", machines=machines, unseen=self.unseen)
        return said("DNS on {machines} returns {stale}, where no task is running", stale=self.stale, machines=machines)


@dataclass(frozen=True)
class Whole:
    """All is seen from every machine. `since` is when that began to be so on each, by name, in seconds since the epoch.

    `at_first` says which machines missed which tasks at the first look; UNSAID if all was whole already.
    """

    since: Mapping[str, float]
    at_first: Message


# Asked inside of a task on a machine: the addresses that it gets to, of all tasks.
Probe = Callable[[Machine, ServingTask, Sequence[ServingTask]], Collection[str]]


@dataclass(frozen=True)
class Probed:
    """A service with a task on every machine, on an overlay network; `port` is its port of the ingress mesh, if any."""

    name: str
    network: str
    port: int | None = None
    # By container.
    _tasks: dict[str, ServingTask] = field(default_factory=dict, repr=False, compare=False)

    @classmethod
    def create(cls, cluster: Cluster, name: str, network: str, *, published: bool = True) -> "Probed":
        """Make network and service by command; `published` where machines have IPVS. Raises EngineRefused."""
        port = PORT if published and has_virtual_addresses(cluster) else None
        first = cluster.managers[0]
        line = f"network create --driver overlay {network}"
        first.engine.typed(line, why=said("create the network of {name}", name=name)).or_raise()
        services.create(first, name, everywhere=True, networks=[network], port=port)
        return cls(name, network, port)

    def remove(self, cluster: Cluster) -> None:
        """Remove the service and its network, and wait until no task of it runs. Raises ConditionNotMet."""
        first = cluster.managers[0]
        services.remove(first, self.name)
        services.wait_none_unwanted(cluster, first)
        objects.remove(first.engine, "network", self.network)

    def wait_whole(self, cluster: Cluster) -> None:
        """Wait until every machine runs a task, finds each task by name and gets an answer from it.

        Raises ConditionNotMet when one of the three waits times out. Raises LabBroken when a machine cannot be asked,
        or the task's image lacks a program for the probe.
        """
        for wait in (self.wait_running, self.wait_found, self.wait_served):
            wait(cluster)

    def wait_running(self, cluster: Cluster, seconds: float = WHOLE_SECONDS) -> Whole:
        """Wait until every machine's own engine says that it runs a task.

        Raises ConditionNotMet after `seconds` (scaled), and LabBroken when a machine cannot be asked.
        """
        what = said("{name} runs on every machine", name=self)
        return self._wait(cluster, what, lambda _machine, _task, tasks: {each.address for each in tasks}, seconds)

    def wait_found(self, cluster: Cluster) -> Whole:
        """Wait until every machine finds each task by name, from inside its own, and nothing that is no task.

        Raises:
            ConditionNotMet: some do not after 180 s (scaled); it says which machines miss which tasks.
            LabBroken: a machine could not be asked, or its task's image has not got what it takes.
        """
        return self._wait(cluster, said("every node resolves all tasks of {name} by name", name=self), self._found)

    def wait_named(self, cluster: Cluster, seconds: float) -> Whole:
        """As `wait_found`, for `seconds` (scaled), but addresses without a task may be in the answer too."""

        def of_tasks(machine: Machine, task: ServingTask, tasks: Sequence[ServingTask]) -> Collection[str]:
            return set(self._found(machine, task, tasks)) & {each.address for each in tasks}

        what = said("every node resolves all tasks of {name} by name", name=self)
        return self._wait(cluster, what, of_tasks, seconds)

    def wait_served(self, cluster: Cluster) -> Whole:
        """Wait until each task answers every machine at its address, and VIP and ingress port do where there is IPVS.

        Raises ConditionNotMet when answers are still missing at the time limit: 180 s (scaled) for the tasks. Raises
        LabBroken when a machine cannot be asked, or the task's image lacks a program for the probe.
        """
        what = said("every node can reach each task of {name}", name=self)
        whole = self._wait(cluster, what, _answering)
        if self.port is not None:
            Published(self.name, self.network, self.port).wait_served(cluster)
        return whole

    def blind(self, cluster: Cluster, limit: float = 0) -> Message:
        """Look once for machines that miss a task (in `limit` seconds, if given); else UNSAID. Raises LabBroken."""
        for probe in (partial(self._found, limit=limit), partial(_answering, limit=limit)):
            if seen := _describe(self._look(cluster, probe)):
                return seen
        return UNSAID

    def unresolved(self, cluster: Cluster) -> Message:
        """Look once for machines that cannot resolve every task by name; UNSAID if all can. Raises LabBroken."""
        return _describe(self._look(cluster, self._found))

    def tasks_on(self, machine: Machine) -> tuple[ServingTask, ...]:
        """The service's containers that run on the machine and have an address. Raises EngineSilent."""
        own = [each.container for each in services.containers(machine) if each.service == self.name]
        return tuple(task for container in own if (task := self._task(machine, container)))

    def _task(self, machine: Machine, container: str) -> ServingTask | None:
        """That of a container, which is the same as long as it runs; None where it has no address yet, or has gone."""
        if container not in self._tasks:
            address = f'{{{{with index .NetworkSettings.Networks "{self.network}"}}}}{{{{.IPAddress}}}}{{{{end}}}}'
            form = f"{{{{.State.Pid}}}} {address}"
            why = said("read the process ID and address of {name}'s task", name=self)
            reply = machine.engine.docker("inspect", "--format", form, container, why=why)
            process, _, found = reply.text.partition(" ")
            if not reply.done or not found:
                return None
            self._tasks[container] = ServingTask(machine.name, int(process), found)
        return self._tasks[container]

    def _found(self, machine: Machine, task: ServingTask, _tasks: Sequence[ServingTask], limit: float = 0) -> set[str]:
        """The addresses that the name of all tasks stands for."""
        question = f"getent ahostsv4 tasks.{self.name}"
        lines = _inside(machine, task, question, said("resolve all tasks by name"), limit, nothing=NO_SUCH_NAME)
        return {line.split()[0] for line in lines}

    def _wait(self, cluster: Cluster, what: Message, probe: Probe, seconds: float = WHOLE_SECONDS) -> Whole:
        whole = _IsWhole(partial(self._look, cluster, probe))
        try:
            return cluster.wait(what, whole, seconds=seconds)
        except ConditionNotMet as problem:
            if (cause := whole.unasked) is not None:
                raise LabBroken(said("some nodes could not be probed: {problem}", problem=problem)) from cause
            raise

    def _look(self, cluster: Cluster, probe: Probe) -> Mapping[str, Blindness]:
        """What each machine has against it that all is whole, by its name."""
        running = cluster.on_each(self.tasks_on, cluster.machines)
        if not all(running.values()):
            return {name: Blindness(idle="" if own else self.name) for name, own in running.items()}
        tasks = [task for own in running.values() for task in own]

        def blindness(machine: Machine) -> Blindness:
            seen = set(probe(machine, running[machine.name][0], tasks))
            unseen = dict.fromkeys(task.machine for task in tasks if task.address not in seen)
            return Blindness(unseen=tuple(unseen), stale=tuple(sorted(seen - {task.address for task in tasks})))

        return cluster.on_each(blindness, cluster.machines)


@dataclass
class _IsWhole:
    """No machine misses a task; `unasked` is why the latest look failed, if it did."""

    look: Callable[[], Mapping[str, Blindness]]
    since: dict[str, float] = field(default_factory=dict)
    told: list[Message] = field(default_factory=list)
    unasked: LabBroken | None = None

    def __call__(self) -> Answer[Whole]:
        self.unasked = None
        try:
            found = self.look()
        except LabBroken as problem:
            if not _may_pass(problem):
                raise
            self.unasked = problem
            return NotYet(first_line_of(problem))
        now = time.time()
        for name, blindness in found.items():
            if blindness:
                self.since.pop(name, None)
            else:
                self.since.setdefault(name, now)
        self.told.append(_describe(found))
        return NotYet(self.told[-1]) if self.told[-1] else Done(Whole(self.since, self.told[0]))


def has_virtual_addresses(cluster: Cluster) -> bool:
    """Whether VIPs and the ingress mesh carry on these machines: in containers it depends on the host's kernel."""
    able, _ = registry.of_lab(cluster.lab).can(SERVICE_VIPS)
    return able


def _describe(found: Mapping[str, Blindness]) -> Message:
    """Say which machines miss which tasks, grouping machines with the same result; UNSAID if none misses any."""
    kinds = dict.fromkeys(blindness for blindness in found.values() if blindness)
    return in_turn([kind.of([name for name, own in found.items() if own == kind]) for kind in kinds], none=UNSAID)


def _answering(machine: Machine, task: ServingTask, tasks: Sequence[ServingTask], limit: float = 0) -> Collection[str]:
    """The addresses that answer; all are asked at the same time."""
    addresses = " ".join(each.address for each in tasks)
    script = (
        "command -v curl >/dev/null || exit 127; "
        f"for at in {addresses}; do {CURL} http://$at 2>/dev/null && echo $at & done; wait"
    )
    return set(
        _inside(machine, task, f"sh -c {shlex.quote(script)}", said("send a request to each task's address"), limit)
    )


def _inside(
    machine: Machine, task: ServingTask, command: str, why: Message, limit: float, *, nothing: int = 0
) -> Sequence[str]:
    """The lines that a command prints in a task's container; `nothing` is how it ends where there are none to print.

    It joins the container's namespaces by itself. `docker exec` would do the same with five more processes, and a
    recovery asks twice a second on every machine: that kept the processors busy which the swarm needs to recover.

    Raises:
        CommandFailed: the container could not be entered, which it cannot once it has ended, or the command was killed.
        HarnessError: its image has no such program. Then, too, nothing is known of the network.
    """
    line = f"nsenter --target {task.process} --mount --net {command}"
    with trace.polling():
        done = machine.run(machine.shell.limited(line, limit) if limit else line, why=why, check=False)
    if limit and done.exit_status in TIMED_OUT and not done.stdout:
        raise ProbeSilent(machine.name)
    if done.exit_status in (0, nothing) or (limit and done.exit_status in TIMED_OUT):
        return done.stdout.splitlines()
    if done.exit_status in NO_PROGRAM:
        raise HarnessError(
            said("cannot probe from the task on {machine}: {words}", machine=machine, words=done.stderr.strip())
        )
    raise CommandFailed(
        said(
            "the probe in the task on {machine} did not run (exit status {status}): {words}",
            machine=machine,
            status=done.exit_status,
            words=done.stderr.strip(),
        )
    )


def _may_pass(problem: LabBroken) -> bool:
    """Whether somebody was not reached, or had just ended, which can be so for a moment, and nothing else is wrong."""
    causes = getattr(problem, "causes", {"": problem}).values()
    return all(isinstance(each, EngineSilent | MachineUnreachable | CommandTimeout | CommandFailed) for each in causes)
