"""Objects of a swarm that no compose file describes: make them by command, remove them, see them everywhere."""

import shlex
import tempfile
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from swarmdrill.base.messages import UNSAID, Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.swarm.api.lists import CONFIGS, NETWORKS, SECRETS, SERVICES
from swarmdrill.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill.swarm.engine import CALL_SECONDS, Engine, Whales
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError, EngineRefused, leaderless, short

EVERYWHERE_SECONDS = 30
_LISTED = {"service": SERVICES, "secret": SECRETS, "config": CONFIGS, "network": NETWORKS}


def create_config(engine: Engine, name: str, content: str) -> None:
    """`docker config create`."""
    _from_file(
        engine, content, lambda client, path: client.config.create(name, path), said("create config {name}", name=name)
    )


def create_config_once_led(cluster: Cluster, machine: Machine, name: str, content: str) -> None:
    """`docker config create` through one manager, as soon as there is a leader that takes it.

    A leader that loses its status meanwhile may have taken it all the same: then the next one says that it is there.
    Raises ConditionNotMet with the last refusal after 120 s (scaled), EngineRefused for any other refusal.
    """
    created = _ConfigIsCreated(machine, name, content)
    cluster.wait(said("{machine} creates config {name}", machine=machine, name=name), created, seconds=ELECTION_SECONDS)


@dataclass
class _ConfigIsCreated:
    """The manager creates the config, or has it from an attempt that a missing leader `interrupted`."""

    machine: Machine
    name: str
    content: str
    interrupted: bool = False

    def __call__(self) -> Answer[None]:
        try:
            create_config(self.machine.engine, self.name, self.content)
        except EngineRefused as problem:
            if not (self.interrupted and "code = AlreadyExists" in problem.stderr):
                refusal = without_leader(self.machine, problem)
                self.interrupted = True
                return NotYet(refusal)
        return Done(None)


def remove(engine: Engine, kind: str, name: str) -> None:
    """`docker KIND rm`: a "secret", "config" or "network". Raises EngineRefused."""
    engine.docker(kind, "rm", name, why=said("remove {kind} {name}", kind=kind, name=name)).or_raise()


def remove_config(engine: Engine, name: str) -> None:
    """`docker config rm`."""
    engine.ask(lambda client: client.config.remove(name), why=said("remove config {name}", name=name))


def remove_config_once_led(cluster: Cluster, machine: Machine, name: str) -> None:
    """`docker config rm` through one manager; it waits and raises as `create_config_once_led` does."""
    removed = _ConfigIsRemoved(machine, name)
    cluster.wait(said("{machine} removes config {name}", machine=machine, name=name), removed, seconds=ELECTION_SECONDS)


@dataclass
class _ConfigIsRemoved:
    """The manager removes the config, or has lost it in an attempt that a missing leader `interrupted`."""

    machine: Machine
    name: str
    interrupted: bool = False

    def __call__(self) -> Answer[None]:
        try:
            remove_config(self.machine.engine, self.name)
        except EngineRefused as problem:
            words = problem.stderr.lower()
            if not (self.interrupted and ("not found" in words or "no such config" in words)):
                refusal = without_leader(self.machine, problem)
                self.interrupted = True
                return NotYet(refusal)
        return Done(None)


def configs(engine: Engine) -> tuple[str, ...]:
    """The names of all configs that a manager lists."""
    return names_of(engine, "config")


def names_of(engine: Engine, kind: str) -> tuple[str, ...]:
    """The names of all objects of a kind that a manager lists."""
    return tuple(row["Name"] for row in engine.listed(_LISTED[kind], why=said("list every {kind}", kind=kind)).rows())


def create_secret(engine: Engine, name: str, content: str) -> None:
    """`docker secret create`. Typed on the machine: python-on-whales 0.81.0 prints a line of its own there."""
    line = shlex.join(["secret", "create", name, "-"])
    engine.typed(line, stdin=content, why=said("create secret {name}", name=name)).or_raise()


def _from_file(engine: Engine, content: str, create: Callable[[Whales, Path], object], why: Message) -> None:
    # python-on-whales takes the content as a file only.
    with tempfile.NamedTemporaryFile("w", prefix="swarmdrill-", encoding="utf-8") as file:
        file.write(content)
        file.flush()
        engine.ask(lambda client: str(create(client, Path(file.name))), why=why)


def create_network(engine: Engine, name: str, subnet: str | None = None, *, attachable: bool = False) -> None:
    """`docker network create --driver overlay` with a fixed subnet, or with the one that the swarm chooses.

    Containers that are no service's can be on it where it is `attachable`.
    """
    engine.ask(
        lambda client: str(client.network.create(name, driver="overlay", subnet=subnet, attachable=attachable)),
        why=said("create overlay network {name}", name=name),
    )


def label_node(engine: Engine, hostname: str, key: str, value: str) -> None:
    """Give the node of that host name the label `key=value` (`docker node update`). Raises EngineRefused."""
    _update_node(engine, hostname, "--label-add", f"{key}={value}")


def unlabel_node(engine: Engine, hostname: str, key: str) -> None:
    """Take the label `key` from the node of that host name (`docker node update`). Raises EngineRefused."""
    _update_node(engine, hostname, "--label-rm", key)


def _update_node(engine: Engine, hostname: str, *options: str) -> None:
    # After a restart the managers write to nodes too. `typed` repeats an update that loses this race.
    line = shlex.join(["node", "update", *options, hostname])
    engine.typed(line, why=said("update node {hostname}", hostname=hostname), timeout=CALL_SECONDS).or_raise()


def remove_objects(engine: Engine, *, service: str, secret: str, config: str, network: str) -> None:
    """Remove one object of each kind, the service first since it holds the others."""

    def remove(client: Whales) -> None:
        client.service.remove(service)
        client.secret.remove(secret)
        client.config.remove(config)
        client.network.remove(network)

    engine.ask(remove, why=said("remove the manually created objects"))


def agreed_configs(cluster: Cluster) -> frozenset[str]:
    """Wait until every manager has the same configs, and return their names.

    Raises ConditionNotMet with what each has after 30 s (scaled), EngineError where an engine does not answer.
    """
    return cluster.wait(
        said("every manager has the same configs"), partial(_configs_agree, cluster), seconds=EVERYWHERE_SECONDS
    )


def _configs_agree(cluster: Cluster) -> Answer[frozenset[str]]:
    """Every manager lists the same configs."""
    found = cluster.on_each(_configs_or_refusal, cluster.managers)
    first, *others = found.values()
    if isinstance(first, frozenset) and all(other == first for other in others):
        return Done(first)
    return NotYet(
        in_turn(
            has if isinstance(has, Message) else said("{machine} has {configs:,}", machine=name, configs=sorted(has))
            for name, has in found.items()
        )
    )


def _configs_or_refusal(machine: Machine) -> frozenset[str] | Message:
    try:
        return frozenset(configs(machine.engine))
    except EngineError as problem:
        return without_leader(machine, problem)


def wait_everywhere(cluster: Cluster, name: str, *, seconds: float = EVERYWHERE_SECONDS) -> None:
    """Wait until every manager has the object (`config/x`). Raises ConditionNotMet after `seconds` (scaled)."""
    _wait_listed(cluster, cluster.managers, said("every manager has {name}", name=name), name, seconds=seconds)


def wait_listed(cluster: Cluster, machine: Machine, name: str) -> None:
    """Wait until one manager has the object. Raises ConditionNotMet after 30 s (scaled)."""
    _wait_listed(cluster, [machine], said("{machine} has {name}", machine=machine, name=name), name)


def wait_nowhere(cluster: Cluster, name: str) -> None:
    """Wait until no manager has the object any more. Raises ConditionNotMet after 30 s (scaled)."""
    _wait_listed(cluster, cluster.managers, said("no manager has {name}", name=name), name, there=False)


def _wait_listed(
    cluster: Cluster,
    managers: Sequence[Machine],
    what: Message,
    name: str,
    *,
    there: bool = True,
    seconds: float = EVERYWHERE_SECONDS,
) -> None:
    """Ask `managers` for their lists until `name` (`config/x`) is there, or is not, on all of them.

    A manager that has no leader for now is asked again; one that does not answer at all is a broken lab.
    """
    kind, _, own = name.partition("/")

    def objection(machine: Machine) -> Message:
        try:
            agrees = (own in names_of(machine.engine, kind)) is there
            return UNSAID if agrees else said("still waiting for {machine}", machine=machine)
        except EngineError as problem:
            return without_leader(machine, problem)

    cluster.wait_for_each(what, objection, machines=managers, seconds=seconds)


def without_leader(machine: Machine, problem: EngineError) -> Message:
    """What a manager says that has no leader for now, to ask it again; any other error is raised."""
    if not leaderless(problem.stderr):
        raise problem
    return said("{machine} reports: {words}", machine=machine, words=short(problem.stderr))
