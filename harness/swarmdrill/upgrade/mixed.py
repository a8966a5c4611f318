"""What administrators do while a swarm has engines of two versions, tried through managers of either."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import count

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import Message, first_line_of, in_turn, quoted, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.drill.watch.pulse import OWN
from swarmdrill.members import conditions, membership
from swarmdrill.swarm.api.lists import TASKS
from swarmdrill.swarm.cluster import READY_SECONDS, WORKLOAD, Cluster
from swarmdrill.swarm.formation import join_token
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError
from swarmdrill.upgrade.outcome import Call

CALL_SECONDS = 60
OF_SERVICES = _DEPLOY, _UPDATE, _SCALE = "deploy", "update, and rotate a secret", "scale"
# Each ends when its tasks run, and they are believed at once.
_AT_ONCE = ("--detach=false", "--quiet", "--update-monitor=100ms")
# The client's own units are masked.
_SPARE_ENGINE = (
    "systemd-run --quiet --unit=swarmdrill-spare --property=Type=notify --property=Delegate=yes "
    "dockerd --host=unix:///run/docker.sock --host=unix:///run/swarmdrill.sock"
)
# What was removed a moment ago still has its name for other managers.
_numbers = count(1)


def calls(name: str, mark_file: str) -> Mapping[str, Sequence[str]]:
    """The words for the docker client by what they do, in this order; `name` is that of all that is made.

    `mark_file` is what secrets and a config are made of.
    """
    update, following = ("service", "update", *_AT_ONCE), f"{name}-next"
    new = ("service", "create", *_AT_ONCE, "--stop-grace-period=1s", f"--network={name}", f"--secret={name}")
    rotated = (f"--secret-rm={name}", f"--secret-add=source={following},target={name}")
    return {
        "create a network": ("network", "create", "--driver=overlay", name),
        "create a secret": ("secret", "create", name, mark_file),
        "create the next secret": ("secret", "create", following, mark_file),
        "create a config": ("config", "create", name, mark_file),
        _DEPLOY: (*new, "--no-resolve-image", f"--name={name}", WORKLOAD),
        _UPDATE: (*update, "--env-add=MIXED=yes", *rotated, f"--config-add={name}", name),
        _SCALE: (*update, "--replicas=2", name),
        "remove": ("service", "rm", name),
        "remove the secrets": ("secret", "rm", name, following),
        "remove the config": ("config", "rm", name),
    }


def start_spare(client: Machine) -> None:
    """Start an engine on the machine outside of the swarm, so that it can join. Raises CommandFailed."""
    client.run(_SPARE_ENGINE, why=said("an engine that can join the swarm"))


def try_all(cluster: Cluster, managers: Sequence[Machine], spare: Machine, mark_file: str) -> Sequence[Call]:
    """Do each through all of these managers at the same time, while `spare` joins through the first and goes again.

    Nothing is left of it. Raises LabBroken where a machine cannot be reached.
    """
    names = {each.name: f"{OWN}mixed-{next(_numbers)}" for each in managers}

    def work(machine: Machine) -> Sequence[Call]:
        if machine == spare:
            return tuple(_comes_and_goes(cluster, spare, managers[0]))
        return tuple(_made(cluster, machine, names[machine.name], mark_file))

    with trace.phase("what administrators do, by {machines:,}", machines=managers):
        return [call for each in cluster.on_each(work, [*managers, spare]).values() for call in each]


def _made(cluster: Cluster, machine: Machine, name: str, mark_file: str) -> Iterator[Call]:
    why = said("try it while versions are mixed")
    for what, words in calls(name, mark_file).items():
        call = _tried(what, machine, partial(_typed, machine, words, why))
        if call.problem and what in OF_SERVICES:
            call = replace(call, problem=in_turn([call.problem, *_task_errors(machine, name)]))
        yield call
    gone, what = partial(_network_removed, machine, name, why), said("the network goes with its last task")
    yield _tried("remove the network", machine, partial(cluster.wait, what, gone, seconds=CALL_SECONDS))


def _task_errors(manager: Machine, service: str) -> list[str]:
    """The client says only that an update was paused. The cause is in the failed task."""
    try:
        tasks = manager.engine.listed(TASKS.whole, {"service": service}, why=said("read why the tasks do not run"))
        return [*dict.fromkeys(filter(None, (each["Status"].get("Err") for each in tasks.documents())))]
    except EngineError:
        return []


def _comes_and_goes(cluster: Cluster, spare: Machine, through: Machine) -> Iterator[Call]:
    """A machine that takes no tasks joins, is promoted and demoted, and leaves."""

    def join() -> None:
        words = ("--availability=drain", f"--token={join_token(through, 'worker')}", f"{through.address}:2377")
        _typed(spare, ("swarm", "join", f"--advertise-addr={spare.address}", *words), said("join as a worker"))
        membership.wait_worker(cluster, through, spare)

    def promote() -> None:
        membership.promote(spare, through=through).or_raise()
        what = said("{member} is a reachable manager", member=spare)
        cluster.wait(what, partial(conditions.is_reachable, through, spare), seconds=READY_SECONDS)

    def demote() -> None:
        membership.demote(spare, through=through).or_raise()
        membership.wait_worker(cluster, through, spare)

    def leave() -> None:
        left = membership.leave(spare)
        # Whatever it says: a member too many would be taken for the upgrade's doing.
        removed = membership.remove(spare.name, through=through, force=True)
        left.or_raise()
        removed.or_raise()

    yield (joined := _tried("join", through, join))
    if not joined.problem:
        yield from (_tried(deed.__name__, through, deed) for deed in (promote, demote))
    yield _tried("leave", through, leave)


def _tried(what: str, through: Machine, deed: Callable[[], object]) -> Call:
    try:
        deed()
    except EngineError as problem:
        return Call(what, through.name, " ".join(problem.stderr.split()) or first_line_of(problem))
    except ConditionNotMet as problem:
        return Call(what, through.name, first_line_of(problem))
    return Call(what, through.name)


def _typed(machine: Machine, words: Sequence[str], why: Message) -> None:
    machine.engine.docker(*words, why=why, timeout=CALL_SECONDS).or_raise()


def _network_removed(machine: Machine, name: str, why: Message) -> Answer[None]:
    """The network is gone; each call tries to remove it."""
    reply = machine.engine.docker("network", "rm", name, why=why)
    return Done(None) if reply.done or "not found" in reply.text else NotYet(quoted(reply.text))
