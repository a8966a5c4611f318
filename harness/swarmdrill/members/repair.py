"""What brings a swarm back when a restart does not: a new cluster from one manager, and the others joining again."""

from collections.abc import Sequence
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.messages import Message, said
from swarmdrill.base.waiting import Answer, Done, NotYet, once
from swarmdrill.members import membership
from swarmdrill.observe.engine_state import swarm_state
from swarmdrill.swarm.cluster import READY_SECONDS, Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import NOT_JOINED, Reply
from swarmdrill.swarm.views import view_of

LEADER_SECONDS = 60
FORCE_SECONDS = 120
# What a leader says that a new manager does not answer (swarmkit, manager/state/raft, checkHealth).
UNANSWERED = "could not connect to prospective new cluster member"


def ask_new_cluster(
    machine: Machine, *, address: str = "", port: int | None = None, data_path_port: int | None = None
) -> Reply:
    """`docker swarm init --force-new-cluster` on one manager, and nothing else; return the engine's reply.

    It is advertised at `address`, by default the machine's own. With `port` it listens there for other managers, with
    `data_path_port` for the overlay networks' traffic.
    """
    advertised = address or machine.address
    words = ["swarm init --force-new-cluster"]
    if port is not None:
        words.append(f"--listen-addr 0.0.0.0:{port}")
        advertised = f"{advertised}:{port}"
    words.append(f"--advertise-addr {advertised}")
    if data_path_port is not None:
        words.append(f"--data-path-port {data_path_port}")
    why = said("force a new cluster from this manager's state")
    return machine.engine.typed(" ".join(words), why=why, timeout=FORCE_SECONDS)


def ask_new_cluster_anywhere(machine: Machine) -> Reply:
    """`docker swarm init --force-new-cluster` without an address: the engine has to choose the one to advertise."""
    return machine.engine.typed(
        "swarm init --force-new-cluster", why=said("force a new cluster without an address"), timeout=FORCE_SECONDS
    )


def force_new_cluster(cluster: Cluster, machine: Machine) -> None:
    """`docker swarm init --force-new-cluster` on one manager, and wait until it leads.

    It keeps what that manager knows, and makes it the only manager. Raises EngineRefused where its engine refuses,
    ConditionNotMet when it does not lead after 60 s (scaled).
    """
    with trace.step("force a new cluster on {machine}", machine=machine):
        ask_new_cluster(machine).or_raise()
        cluster.wait(said("{machine} is the leader", machine=machine), partial(_leads, machine), seconds=LEADER_SECONDS)


def _leads(machine: Machine) -> Answer[None]:
    """The manager names itself as the leader."""
    view = view_of(machine.engine)
    return Done(None) if view.leader == machine.name else NotYet(view.describe())


def forget_swarm(machine: Machine) -> None:
    """Let the engine start without its swarm and keep the swarm's state: `docker-state.json` is moved aside.

    An engine whose swarm is in error refuses to force a new one (moby daemon/cluster: "not a swarm manager"); one that
    was in no swarm takes the state that lies there.
    """
    with trace.step("{machine} forgets its swarm membership", machine=machine):
        machine.stop_docker()
        file = f"{machine.swarm_dir()}/docker-state.json"
        machine.run(
            f"mv {file} {file}.aside",
            why=said("clear the node's swarm membership"),
        )
        machine.start_docker()


def rejoin(leader: Machine, machines: Sequence[Machine]) -> None:
    """Let `machines` leave what they know of a swarm and join `leader`'s as managers; their old entries are removed.

    Their engines run; one that has lost its state directory knows no swarm, and has none to leave. Raises
    EngineRefused when one is refused, ConditionNotMet when one is no member 90 s (scaled) after it was told to join.
    """
    with trace.step("{machines:,} rejoin {leader}", machines=machines, leader=leader):
        old = [node.id for node in membership.members(leader) if node.hostname != leader.name]
        for machine in machines:
            known = machine.run(
                f"test -e {machine.swarm_dir()}/docker-state.json",
                why=said("check whether the node is in a swarm"),
                check=False,
            )
            if known.exit_status == 0:
                membership.leave(machine).or_raise()
        token = membership.tokens(leader).manager
        for machine in machines:
            # The next may join when this one is a member.
            leader.engine.wait(
                said("{machine} is a member again", machine=machine),
                partial(_joins, leader, machine, token, old),
                seconds=READY_SECONDS,
            )
        for member in old:
            leader.engine.typed(f"node demote {member}", why=said("demote the former manager"))
            membership.remove(member, through=leader, force=True).or_raise()


def _joins(leader: Machine, machine: Machine, token: str, old: list[str]) -> Answer[Message]:
    """The leader lists the machine as a reachable manager, beside the `old` entries; where it is in no swarm, it joins.

    A slow engine gives up after 20 s and goes on by itself. One that did not answer the leader within 5 s is in error,
    and its attempt has left an entry.
    """
    state = swarm_state(machine.engine).state
    if state == "error":
        membership.leave(machine)
        # An entry has no name until its node has registered.
        left = [node.id for node in view_of(leader.engine).nodes if node.hostname in (machine.name, "")]
        old += [entry for entry in left if entry not in old]
    if state in ("inactive", "error"):
        joined = membership.join_with(machine, token, leader)
        if not joined.refused(NOT_JOINED, UNANSWERED):
            joined.or_raise()
    view = view_of(leader.engine)
    new = [node for node in view.nodes if node.hostname == machine.name and node.id not in old]
    return once(view.describe(), holds=any(node.reachability == "reachable" for node in new))
