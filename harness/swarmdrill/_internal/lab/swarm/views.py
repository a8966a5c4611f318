"""Read a manager's view of the swarm: its node list and its leader."""

from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.api.lists import NODES, Row
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.replies import DaemonError, short_error

# Without a leader, the engine times out by itself after some seconds. This limit covers the cases where it does not.
VIEW_SECONDS = 20
VIEW_REASON = message("read the manager's view of the swarm")


@dataclass(frozen=True)
class NodeView:
    id: str
    hostname: str
    state: str
    availability: str
    reachability: str  # empty for workers
    is_leader: bool

    def describe(self) -> str:
        """Return the name, the state and a manager's reachability: `manager2 ready reachable`."""
        return " ".join(word for word in (self.hostname, self.state, self.reachability) if word)


@dataclass(frozen=True)
class ManagerView:
    """One manager's node list. If its engine could not answer, `nodes` is empty and `error` says why."""

    manager: str
    nodes: tuple[NodeView, ...] = ()
    error: str = ""

    @property
    def leader(self) -> str | None:
        return next((node.hostname for node in self.nodes if node.is_leader), None)

    def describe(self) -> Message:
        """Describe in one line the leader and every node that is not ready and reachable."""
        if self.error:
            return message("{manager} reports: {error}", manager=self.manager, error=self.error)
        unhealthy = [_describe_condition(node) for node in self.nodes if not _is_healthy(node)]
        summary = message(
            "{manager} reports leader {leader}, {number} nodes",
            manager=self.manager,
            leader=self.leader or message("none"),
            number=len(self.nodes),
        )
        return message("{seen}, {wrong:,}", seen=summary, wrong=unhealthy) if unhealthy else summary

    def is_healthy(self) -> bool:
        return self.leader is not None and all(_is_healthy(node) for node in self.nodes)

    def has_healthy_node(self, hostname: str) -> bool:
        """Whether there is a leader and the node `hostname` is ready and reachable, regardless of other nodes."""
        return self.leader is not None and any(_is_healthy(node) for node in self.nodes if node.hostname == hostname)


def _is_healthy(node: NodeView) -> bool:
    return node.state == "ready" and node.reachability in ("reachable", "")


def _describe_condition(node: NodeView) -> Message:
    condition = f"{node.state}/{node.reachability}" if node.reachability else node.state
    return message("{node} {condition}", node=node.hostname, condition=condition)


def most_reported_leader(views: Iterable[ManagerView]) -> str | None:
    votes = Counter(view.leader for view in views if view.leader)
    return max(votes, key=lambda leader: votes[leader], default=None)


def read_manager_view(engine: Engine, *, why: Message = VIEW_REASON) -> ManagerView:
    """Return a manager's view. If its engine cannot answer, the view holds the error."""
    try:
        return ManagerView(engine.name, nodes=list_node_views(engine, why=why))
    except DaemonError as problem:
        return ManagerView(engine.name, error=short_error(problem.stderr))


def list_node_views(engine: Engine, *, why: Message) -> tuple[NodeView, ...]:
    """Return the nodes that a manager lists, sorted by host name. Raises EngineRefused if it has no leader."""
    nodes = map(_parse_node, engine.listed(NODES, why=why, timeout=VIEW_SECONDS).rows())
    return tuple(sorted(nodes, key=lambda node: node.hostname))


def describe_members(nodes: Sequence[NodeView]) -> Message:
    return message("{members:,}", members=[node.describe() for node in nodes])


def _parse_node(row: Row) -> NodeView:
    manager_status = row["ManagerStatus"].lower()
    leader = manager_status == "leader"
    return NodeView(
        id=row["ID"],
        hostname=row["Hostname"],
        state=row["Status"].lower(),
        availability=row["Availability"].lower(),
        reachability="reachable" if leader else manager_status,
        is_leader=leader,
    )
