"""Form a swarm on the machines of a lab."""

from collections.abc import Mapping, Sequence
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.messages import Message, said
from swarmdrill.base.waiting import Answer, once
from swarmdrill.swarm.cluster import READY_SECONDS, Cluster
from swarmdrill.swarm.engine import Whales
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import NOT_JOINED, EngineRefused
from swarmdrill.swarm.views import view_of


def form(cluster: Cluster) -> None:
    """Make one swarm of the machines: the first manager initialises it, the others join in order.

    Joins are sequential: a swarm of n managers needs a majority for each change of membership, and two
    joins at once can cost it. Does nothing when they already form one.
    """
    cluster.wait_engines(cluster.machines)
    first = cluster.managers[0]
    view = view_of(first.engine, why=said("check for an existing swarm"))
    if view.error or {node.hostname for node in view.nodes} != {m.name for m in cluster.machines}:
        with trace.step("form the swarm"):
            engine = first.engine
            engine.ask(
                lambda client: client.swarm.init(advertise_address=first.address), why=said("initialise the swarm")
            )
            join(cluster, "manager", cluster.managers[1:], through=first)
            join(cluster, "worker", cluster.workers, through=first)
    cluster.wait_ready()


def form_anew(cluster: Cluster, options: Sequence[str]) -> None:
    """Make another swarm of the machines, with these options of `docker swarm init`. Raises EngineRefused.

    Engines are wiped: one that merely left its swarm can stay outside of the next one's gossip.
    """
    with trace.step("recreate the swarm"):
        cluster.on_each(Machine.wipe_engine, cluster.machines)
        first = cluster.managers[0]
        words = ("swarm", "init", f"--advertise-addr={first.address}", *options)
        first.engine.docker(*words, why=said("initialise the swarm")).or_raise()
        join(cluster, "manager", cluster.managers[1:], through=first)
        join(cluster, "worker", cluster.workers, through=first)
    cluster.wait_ready()


def join_token(through: Machine, role: str, *, rotate: bool = False) -> str:
    """The token with which a machine joins as `role`: manager or worker; with `rotate`, a new one.

    It is a secret. Raises EngineRefused where the manager has no leader.
    """
    why = said("rotate the {role} token", role=role) if rotate else said("read the {role} token", role=role)
    return through.engine.ask(lambda client: str(client.swarm.join_token(role, rotate=rotate)), why=why)


def join(cluster: Cluster, role: str, machines: Sequence[Machine], *, through: Machine) -> None:
    """Let `machines` join the swarm of the manager `through`, one after another, as `role`: manager or worker.

    Raises ConditionNotMet where the manager does not have one as a member after 90 s (scaled).
    """
    if not machines:
        return
    token = join_token(through, role)
    for machine in machines:
        arguments = {"advertise_address": machine.address, "token": token}
        try:
            machine.engine.ask(
                partial(_join_swarm, f"{through.address}:2377", arguments), why=said("join as {role}", role=role)
            )
        except EngineRefused as refused:
            if NOT_JOINED not in refused.stderr:
                raise
            # The engine says that it goes on with it by itself; the next may join when this one is a member.
            cluster.wait(
                said("{machine} finishes joining in the background", machine=machine),
                partial(_is_member, through, machine),
                seconds=READY_SECONDS,
            )


def _is_member(manager: Machine, machine: Machine) -> Answer[Message]:
    view = view_of(manager.engine, why=said("list the nodes that have joined"))
    return once(view.describe(), holds=view.healthy() and machine.name in {node.hostname for node in view.nodes})


def _join_swarm(manager: str, arguments: Mapping[str, str], client: Whales) -> None:
    client.swarm.join(manager, **arguments)


def keep_snapshots(through: Machine, *, interval: int, older: int) -> None:
    """Let every manager take a snapshot of its log each `interval` entries, and keep `older` beside the newest one.

    Raises EngineRefused.
    """
    line = f"swarm update --snapshot-interval {interval} --max-snapshots {older}"
    through.engine.typed(line, why=said("snapshot the log every {number} entries", number=interval)).or_raise()
