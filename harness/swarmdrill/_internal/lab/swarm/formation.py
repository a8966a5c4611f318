"""Form a swarm on the machines of a lab."""

from collections.abc import Sequence
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.lab.swarm.cluster import READY_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.engine import WhalesClient
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import JOIN_TIMEOUT_ERROR, EngineRefused
from swarmdrill._internal.lab.swarm.views import read_manager_view


def ensure_swarm_formed(cluster: Cluster) -> None:
    """Form a swarm unless one exists: the first manager initialises it, and the others join in order.

    Joins are sequential because each membership change needs a majority, which two joins at once can break.
    """
    cluster.wait_engines(cluster.machines)
    first_manager = cluster.managers[0]
    view = read_manager_view(first_manager.engine, why=message("check for an existing swarm"))
    if view.error or {node.hostname for node in view.nodes} != {machine.name for machine in cluster.machines}:
        with trace.step("form the swarm"):
            why = message("initialise the swarm")
            address = first_manager.address
            first_manager.engine.ask(lambda client: client.swarm.init(advertise_address=address), why=why)
            join(cluster, "manager", cluster.managers[1:], via_manager=first_manager)
            join(cluster, "worker", cluster.workers, via_manager=first_manager)
    cluster.wait_ready()


def recreate_swarm(cluster: Cluster, options: Sequence[str]) -> None:
    """Replace the swarm with a new one, created with these options of `docker swarm init`. Raises EngineRefused.

    The engines are wiped first: one that only left its swarm can fail to join the next one's gossip cluster.
    """
    with trace.step("recreate the swarm"):
        cluster.on_each(Machine.wipe_engine, cluster.machines)
        first_manager = cluster.managers[0]
        argv = ("swarm", "init", f"--advertise-addr={first_manager.address}", *options)
        first_manager.engine.docker(*argv, why=message("initialise the swarm")).or_raise()
        join(cluster, "manager", cluster.managers[1:], via_manager=first_manager)
        join(cluster, "worker", cluster.workers, via_manager=first_manager)
    cluster.wait_ready()


def join_token(via_manager: Machine, role: str, *, rotate: bool = False) -> str:
    """Return the secret join token for `role`. Raises EngineRefused if the manager has no leader."""
    why = message("rotate the {role} token", role=role) if rotate else message("read the {role} token", role=role)
    engine = via_manager.engine
    return engine.ask(lambda client: str(client.swarm.join_token(role, rotate=rotate)), why=why)


def join(cluster: Cluster, role: str, machines: Sequence[Machine], *, via_manager: Machine) -> None:
    """Join `machines` one at a time as `role`. Raises ConditionNotMet if one is not a member after 90 s (scaled)."""
    if not machines:
        return
    token = join_token(via_manager, role)

    def join_swarm(machine: Machine, client: WhalesClient) -> None:
        client.swarm.join(f"{via_manager.address}:2377", advertise_address=machine.address, token=token)

    for machine in machines:
        try:
            machine.engine.ask(partial(join_swarm, machine), why=message("join as {role}", role=role))
        except EngineRefused as refusal:
            if JOIN_TIMEOUT_ERROR not in refusal.stderr:
                raise
            # The join timed out but continues in the background. Let it finish before the next one starts.
            what = message("{machine} finishes joining in the background", machine=machine)
            cluster.wait(what, partial(_poll_membership, via_manager, machine), seconds=READY_SECONDS)


def _poll_membership(manager: Machine, machine: Machine) -> Answer[Message]:
    view = read_manager_view(manager.engine, why=message("list the nodes that have joined"))
    is_listed = any(node.hostname == machine.name for node in view.nodes)
    return done_if(view.describe(), holds=view.is_healthy() and is_listed)


def configure_raft_snapshots(via_manager: Machine, *, interval_entries: int, keep_old_snapshots: int) -> None:
    """Snapshot the Raft logs every `interval_entries`, and keep `keep_old_snapshots` old ones. Raises EngineRefused."""
    line = f"swarm update --snapshot-interval {interval_entries} --max-snapshots {keep_old_snapshots}"
    why = message("snapshot the log every {number} entries", number=interval_entries)
    via_manager.engine.typed(line, why=why).or_raise()  # runs `docker LINE` on the machine
