"""Repair a swarm that a restart cannot recover: force a new cluster on one manager, and rejoin the others."""

from collections.abc import Sequence
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.lab.swarm.cluster import READY_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import JOIN_TIMEOUT_ERROR, Reply
from swarmdrill._internal.lab.swarm.views import read_manager_view
from swarmdrill._internal.members import membership
from swarmdrill._internal.observe.engine_state import swarm_state

LEADER_SECONDS = 60
FORCE_NEW_CLUSTER_SECONDS = 120
# The leader's error when a joining manager does not answer it (swarmkit, manager/state/raft, checkHealth).
JOIN_UNANSWERED_ERROR = "could not connect to prospective new cluster member"


def request_new_cluster(
    machine: Machine, *, address: str = "", port: int | None = None, data_path_port: int | None = None
) -> Reply:
    """Run `docker swarm init --force-new-cluster` on one manager, without waiting for a leader.

    It advertises `address`, or else the machine's own. Managers use `port`, and overlay traffic `data_path_port`.
    """
    advertised = address or machine.address
    parts = ["swarm init --force-new-cluster"]
    if port is not None:
        parts.append(f"--listen-addr 0.0.0.0:{port}")
        advertised = f"{advertised}:{port}"
    parts.append(f"--advertise-addr {advertised}")
    if data_path_port is not None:
        parts.append(f"--data-path-port {data_path_port}")
    why = message("force a new cluster from this manager's state")
    return machine.engine.typed(" ".join(parts), why=why, timeout=FORCE_NEW_CLUSTER_SECONDS)


def request_new_cluster_without_address(machine: Machine) -> Reply:
    """Run `docker swarm init --force-new-cluster` without an address, so that Docker must choose one to advertise."""
    why = message("force a new cluster without an address")
    return machine.engine.typed("swarm init --force-new-cluster", why=why, timeout=FORCE_NEW_CLUSTER_SECONDS)


def force_new_cluster(cluster: Cluster, machine: Machine) -> None:
    """Make this the only manager with `docker swarm init --force-new-cluster`, and wait until it is the leader.

    It keeps its state. Raises EngineRefused, or ConditionNotMet if it is not the leader after 60 s (scaled).
    """

    def poll_leading() -> Answer[Message]:
        view = read_manager_view(machine.engine)
        return done_if(view.describe(), holds=view.leader == machine.name)

    with trace.step("force a new cluster on {machine}", machine=machine):
        request_new_cluster(machine).or_raise()
        cluster.wait(message("{machine} is the leader", machine=machine), poll_leading, seconds=LEADER_SECONDS)


def restart_outside_swarm(machine: Machine) -> None:
    """Restart Docker outside swarm mode but keep the swarm's state, by moving `docker-state.json` aside.

    An engine whose swarm state is `error` refuses to force a new cluster (moby daemon/cluster: "not a swarm manager").
    An engine that is in no swarm accepts that command, and uses the state that it finds on disk.
    """
    with trace.step("{machine} forgets its swarm membership", machine=machine):
        machine.stop_docker()
        state_file = f"{machine.swarm_dir()}/docker-state.json"
        machine.run(f"mv {state_file} {state_file}.aside", why=message("clear the node's swarm membership"))
        machine.start_docker()


def rejoin(leader: Machine, machines: Sequence[Machine]) -> None:
    """Make `machines` leave their swarm and join `leader`'s as managers, then remove their old node entries.

    Docker must be running on them. A machine without a state directory has no swarm to leave. Raises EngineRefused if
    Docker refuses, and ConditionNotMet if a machine is not a member within 90 s (scaled).
    """
    with trace.step("{machines:,} rejoin {leader}", machines=machines, leader=leader):
        stale_ids = [node.id for node in membership.read_members(leader) if node.hostname != leader.name]
        for machine in machines:
            why = message("check whether the node is in a swarm")
            in_swarm_check = machine.run(f"test -e {machine.swarm_dir()}/docker-state.json", why=why, check=False)
            if in_swarm_check.exit_status == 0:
                membership.leave(machine).or_raise()
        token = membership.read_join_tokens(leader).manager
        for machine in machines:  # one at a time
            what = message("{machine} is a member again", machine=machine)
            leader.engine.wait(what, partial(_try_join, leader, machine, token, stale_ids), seconds=READY_SECONDS)
        for node_id in stale_ids:
            leader.engine.typed(f"node demote {node_id}", why=message("demote the former manager"))
            membership.remove(node_id, through=leader, force=True).or_raise()


def _try_join(leader: Machine, machine: Machine, token: str, stale_ids: list[str]) -> Answer[Message]:
    """Join the machine if it is in no swarm, and check that a new entry (not in `stale_ids`) lists it as reachable.

    A slow join times out after 20 s but continues in the background. A node that did not answer the leader within 5 s
    is in state `error`, and its attempt leaves a stale entry, which is added to `stale_ids`.
    """
    state = swarm_state(machine.engine).state
    if state == "error":
        membership.leave(machine)
        # An entry has no name until its node has registered.
        leftovers = [node for node in read_manager_view(leader.engine).nodes if node.hostname in (machine.name, "")]
        stale_ids.extend([node.id for node in leftovers if node.id not in stale_ids])  # the caller removes them
    if state in ("inactive", "error"):
        reply = membership.join_with_token(machine, token, leader)
        if not reply.refused(JOIN_TIMEOUT_ERROR, JOIN_UNANSWERED_ERROR):
            reply.or_raise()
    view = read_manager_view(leader.engine)
    new_entries = [node for node in view.nodes if node.hostname == machine.name and node.id not in stale_ids]
    return done_if(view.describe(), holds=any(node.reachability == "reachable" for node in new_entries))
