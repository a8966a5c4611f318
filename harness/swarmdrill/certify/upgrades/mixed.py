"""What administrators do while a swarm has engines of two versions, tried through managers of either."""

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from itertools import count

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, first_line_of, quoted, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.certify.upgrades.outcome import Call
from swarmdrill.certify.watch.pulse import OWN
from swarmdrill.swarm.cluster import WORKLOAD, Cluster
from swarmdrill.swarm.machine import Machine

CALL_SECONDS = 60
# Each ends when its tasks run, and they are believed at once.
_AT_ONCE = ("--detach=false", "--quiet", "--update-monitor=100ms")
# What was removed a moment ago still has its name for other managers.
_numbers = count(1)


def calls(name: str, mark_file: str) -> Mapping[str, Sequence[str]]:
    """The words for the docker client by what they do, in this order; `name` is that of all that is made.

    `mark_file` is what a secret and a config are made of.
    """
    update = ("service", "update", *_AT_ONCE)
    new = ("service", "create", *_AT_ONCE, "--stop-grace-period=1s", f"--network={name}", f"--secret={name}")
    return {
        "create a network": ("network", "create", "--driver=overlay", name),
        "create a secret": ("secret", "create", name, mark_file),
        "create a config": ("config", "create", name, mark_file),
        "deploy": (*new, f"--name={name}", WORKLOAD),
        "update, and rotate a secret": (
            *update,
            "--env-add=MIXED=yes",
            f"--secret-rm={name}",
            f"--config-add={name}",
            name,
        ),
        "scale": (*update, "--replicas=2", name),
        "remove": ("service", "rm", name),
        "remove the secret": ("secret", "rm", name),
        "remove the config": ("config", "rm", name),
    }


def try_all(cluster: Cluster, machines: Sequence[Machine], mark_file: str) -> Sequence[Call]:
    """Do each through all of these managers at the same time; nothing is left of them."""
    with trace.phase("what administrators do, by {machines:,}", machines=machines):
        tried = cluster.on_each(lambda machine: tuple(_made(cluster, machine, mark_file)), machines)
        return [call for each in tried.values() for call in each]


def _made(cluster: Cluster, machine: Machine, mark_file: str) -> Iterator[Call]:
    name, why = f"{OWN}mixed-{next(_numbers)}", said("try it while versions are mixed")
    for what, words in calls(name, mark_file).items():
        try:
            reply = machine.engine.docker(*words, why=why, timeout=CALL_SECONDS)
            yield Call(what, machine.name, "" if reply.done else reply.text)
        except LabBroken as problem:
            yield Call(what, machine.name, str(first_line_of(problem)))
    try:
        cluster.wait(
            said("the network goes with its last task"),
            partial(_network_removed, machine, name, why),
            seconds=CALL_SECONDS,
        )
    except ConditionNotMet as problem:
        yield Call("remove the network", machine.name, str(first_line_of(problem)))


def _network_removed(machine: Machine, name: str, why: Message) -> Answer[None]:
    """The network is gone; each call tries to remove it."""
    reply = machine.engine.docker("network", "rm", name, why=why)
    return Done(None) if reply.done or "not found" in reply.text else NotYet(quoted(reply.text))
