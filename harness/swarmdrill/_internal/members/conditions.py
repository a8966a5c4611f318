"""Check the state of swarm members. Each condition polls once and returns `Done`, or `NotYet` with what it saw instead.

`via_manager` is the manager to query. Use the conditions with `cluster.wait` and `functools.partial`:

    cluster.wait(message("{member} is down", member=member), partial(poll_down, via_manager, member), seconds=90)
"""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from swarmdrill._internal.backup.inspector.identity import WORKER_ROLE
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet, done_if
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.api.lists import NODES
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import LEADERLESS_ERRORS, DaemonSilent, EngineRefused, Reply
from swarmdrill._internal.lab.swarm.views import NodeView, describe_members, read_manager_view
from swarmdrill._internal.lab.workload.objects import describe_if_leaderless
from swarmdrill._internal.members import pki


def inspect_members(via_manager: Machine) -> tuple[str, ...]:
    """Return a sorted line like "manager1 ready reachable" per member, from `node inspect`. Raises DaemonError."""
    why = message("read state and reachability of each member")
    details = listing.inspect_objects(via_manager.engine, "node", why=why)
    return tuple(sorted(_describe_node_document(node) for node in details))


def _describe_node_document(node: Mapping[str, Any]) -> str:
    reachability = (node.get("ManagerStatus") or {}).get("Reachability", "")
    parts = (node["Description"].get("Hostname", ""), node["Status"]["State"], reachability)
    return " ".join(part for part in parts if part)


def poll_members(via_manager: Machine, expected: Sequence[str]) -> Answer[tuple[NodeView, ...]]:
    """Check that the manager lists exactly the members `expected`: sorted lines like "manager1 ready reachable"."""
    view = read_manager_view(via_manager.engine)
    members = sorted(node.describe() for node in view.nodes)
    if members == list(expected):
        return Done(view.nodes)
    return NotYet(message("{view}: {found:,}", view=view.describe(), found=members))


def poll_inspected_members(via_manager: Machine, expected: Sequence[str]) -> Answer[Message]:
    """Check the same as `poll_members`, but with `docker node inspect`."""
    try:
        members = inspect_members(via_manager)
    except EngineRefused as problem:
        return NotYet(describe_if_leaderless(via_manager, problem))  # raises any other refusal
    return done_if(message("{members:,}", members=members), holds=members == tuple(expected))


def poll_reachable(via_manager: Machine, member: Machine) -> Answer[Message]:
    return _poll_listed_node(via_manager, member, lambda node: node.reachability == "reachable")


def poll_down(via_manager: Machine, member: Machine) -> Answer[Message]:
    return _poll_listed_node(via_manager, member, lambda node: node.state == "down")


def _describe_status(node: NodeView) -> Message:
    name, state, reachability = node.hostname, node.state, node.reachability
    if reachability:
        return message("{member} is {state} and {reachability}", member=name, state=state, reachability=reachability)
    return message("{member} is {state}", member=name, state=state)


def _poll_listed_node(via_manager: Machine, member: Machine, predicate: Callable[[NodeView], bool]) -> Answer[Message]:
    view = read_manager_view(via_manager.engine)
    node = next((node for node in view.nodes if node.hostname == member.name), None)
    if node:
        return done_if(_describe_status(node), holds=predicate(node))
    return NotYet(view.describe() if view.error else message("{member} is not listed", member=member))


def poll_listed_twice(via_manager: Machine, member: Machine) -> Answer[Message]:
    """Check that the member's name is listed twice, once as down."""
    view = read_manager_view(via_manager.engine)
    states = [node.state for node in view.nodes if node.hostname == member.name]
    summary = view.describe() if view.error else describe_members(view.nodes)
    return done_if(summary, holds=len(states) == 2 and "down" in states)


def poll_worker_role(via_manager: Machine, member: Machine) -> Answer[None]:
    """Check that the member is a worker according to the manager, its own engine and its certificate, in that order."""
    view = read_manager_view(via_manager.engine)
    node = next((node for node in view.nodes if node.hostname == member.name), None)
    if node is None or node.reachability:  # only managers have a reachability
        return NotYet(view.describe())
    why = message("check whether the node is still a manager")
    reply = member.engine.typed("info --format '{{.Swarm.ControlAvailable}}'", why=why)
    if reply.text != "false":  # ControlAvailable is true while the engine acts as a manager
        return NotYet(message("manager status reported by {member}: {text}", member=member, text=reply.text))
    role = pki.read_certificate(member).role
    if role == WORKER_ROLE:
        return Done(None)
    return NotYet(message("{member} has the certificate of a {role}", member=member, role=role))


def poll_known_manager(member: Machine, manager_endpoint: str) -> Answer[Message]:
    """Check that the only manager known to the member is `manager_endpoint`, given as `address:port`."""
    why = message("list the managers known to the node")
    reply = member.engine.typed("info --format '{{json .Swarm.RemoteManagers}}'", why=why)
    remote_managers = json.loads(reply.text) if reply.succeeded else None  # Docker prints null if it knows none
    addresses = [str(entry["Addr"]) for entry in remote_managers or []]
    shown = addresses or message("no address")
    summary = message("manager addresses known to {member}: {addresses:,}", member=member, addresses=shown)
    return done_if(summary, holds=addresses == [manager_endpoint])


def poll_reply(call: Callable[[], Reply], predicate: Callable[[Reply], bool]) -> Answer[Reply]:
    """Check the reply of `call` with `predicate`. A silent daemon may be starting, so it is retried."""
    try:
        reply = call()
    except DaemonSilent as problem:
        return NotYet(problem.message)
    return Done(reply) if predicate(reply) else NotYet(reply.describe())


@dataclass(frozen=True)
class ElectionCounts:
    managers: tuple[str, ...]
    started: int
    won: int

    def describe(self) -> Message:
        return message(
            "{managers:,} started {times} elections and won {wins}",
            managers=self.managers,
            times=self.started,
            wins=self.won,
        )


def count_elections(mark: LogMark) -> ElectionCounts:
    """Count the elections that etcd's raft library has logged since `mark`, a saved position in the dockerd logs."""
    logs = mark.read_all().values()
    return ElectionCounts(
        managers=tuple(machine.name for machine in mark.machines),
        started=sum(log.count("is starting a new election") for log in logs),
        won=sum(log.count("became leader") for log in logs),
    )


def list_members(machine: Machine) -> Reply:
    """List the nodes. This succeeds only if the manager can reach a leader."""
    return machine.engine.listed(NODES, why=message("check that the node is an active manager"))


def poll_leaderless(cluster: Cluster, machines: Sequence[Machine]) -> Answer[Message]:
    """Check that all `machines` refuse management commands because they have no leader."""
    replies = cluster.on_each(list_members, machines).values()
    summary = join_messages(reply.describe() for reply in replies)
    return done_if(summary, holds=all(reply.refused(*LEADERLESS_ERRORS) for reply in replies))


def poll_new_leader(via_manager: Machine, former_leader: Machine) -> Answer[Message]:
    view = read_manager_view(via_manager.engine)
    return done_if(view.describe(), holds=view.leader not in (None, former_leader.name))


def poll_no_other_leader(cluster: Cluster, leader: Machine, machines: Sequence[Machine]) -> Answer[Message]:
    views = cluster.on_each(lambda machine: read_manager_view(machine.engine), machines).values()
    summary = join_messages(view.describe() for view in views)
    return done_if(summary, holds=all(view.leader in (None, leader.name) for view in views))


def poll_only_manager(via_manager: Machine) -> Answer[Message]:
    """Check that the manager lists itself as the only manager, and all other members as down or unknown."""
    view = read_manager_view(via_manager.engine)
    managers = {node.hostname for node in view.nodes if node.reachability}
    others_are_down = all(node.state in ("down", "unknown") for node in view.nodes if node.hostname != via_manager.name)
    summary = view.describe() if view.error else describe_members(view.nodes)
    return done_if(summary, holds=managers == {via_manager.name} and others_are_down)
