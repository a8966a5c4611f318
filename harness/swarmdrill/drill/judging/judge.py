"""What a restore came to: the user's objects, the members, discovery, the users; and what each manager started on."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial

from swarmdrill.backup.inspector import identity
from swarmdrill.backup.layout import SWARM_DIR, WAL
from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, first_line_of, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.drill.judging import objects
from swarmdrill.drill.judging.starts import StartsSince
from swarmdrill.drill.judging.way_back import WayBack, active
from swarmdrill.drill.stage.cast import Cast, members, through, views
from swarmdrill.drill.watch.canary import DrawnCanaries
from swarmdrill.drill.watch.pulse import MARK
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.observe.comparison.volatile import Field
from swarmdrill.observe.logs_held import compare
from swarmdrill.observe.state import ClusterState
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError
from swarmdrill.swarm.views import NodeView
from swarmdrill.workload.objects import names_of
from swarmdrill.workload.probes import Probed

ALIKE_SECONDS = 30
_OF_OBJECTS = (Cause.OBJECTS_LOST, Cause.OBJECTS_CHANGED, Cause.OBJECTS_EXTRA)
_HAS_LOG = f"find {SWARM_DIR}/{WAL} -name '*.wal' 2>/dev/null || true"
_HAS_PARTS = f"find {SWARM_DIR} -mindepth 2 -maxdepth 7 -name docker-state.json -printf '%P\\n' 2>/dev/null | head -n 1"


@dataclass(frozen=True)
class Before:
    """What was known before the disaster.

    Args:
        state: when the second backup's first step began: all of it has to be back.
        secrets: digests of what secrets hold, where that can be seen, by their names.
        marks: the changes whose time is known that existed by then.
        nodes: the node id of each machine, by its name.
        newest: term and index up to which the log went when the disaster came.
        expected: how many probes were good.
        canaries: what the harness's own service has to read; None where a procedure makes objects anew.
        aside: the fields that are not compared, and that `state` does not have either.
    """

    state: ClusterState
    secrets: Mapping[str, str]
    marks: Sequence[str]
    nodes: Mapping[str, str]
    newest: tuple[int, int]
    expected: Mapping[str, int]
    canaries: DrawnCanaries | None = None
    aside: Sequence[Field] = ()


def node_ids(cluster: Cluster) -> Mapping[str, str]:
    """The id of each machine's node, by its certificate; nothing of a machine without one."""

    def read(machine: Machine) -> str:
        certificate = machine.shell.quietly(f"cat {SWARM_DIR}/{identity.CERTIFICATE} 2>/dev/null || true")
        try:
            return identity.read_identity(certificate.encode()).node_id
        except identity.UNREADABLE:
            return ""

    return {name: found for name, found in cluster.on_each(read, cluster.machines).items() if found}


class Judge:
    """Judges one restore; `cast` has the machines as they are now. What it finds is in `reasons`."""

    def __init__(
        self, before: Before, cast: Cast, way_back: WayBack, started: StartsSince | None, *, same_ids: bool
    ) -> None:
        """`started` is None unless the managers still have a state after the disaster, which a restore replaces."""
        self._before, self._cast, self._recovery = before, cast, way_back
        self._same_ids, self._started = same_ids, started
        self._former = {new: old for new, (old, _) in cast.former.items()}
        self.reasons: list[Reason] = []
        self.marks: frozenset[str] = frozenset()

    def look(self, service: Probed) -> None:
        """Wait for what has to come, as long as it can, and say what did not. `service` is the harness's own."""
        try:
            with trace.phase("judge what is back"):
                self._look(service)
        except (EngineError, ConditionNotMet) as problem:
            # A swarm that came back and went again while it was looked at is none.
            if self._recovery.led():
                raise LabBroken(said("it cannot be judged: {why}", why=first_line_of(problem))) from problem
            self.reasons.append(
                Reason(Cause.NO_LEADER, said("the swarm went again: {why}", why=first_line_of(problem)))
            )

    def _look(self, service: Probed) -> None:
        if not self._recovery.led():
            self.reasons.append(Reason(Cause.NO_LEADER, self._recovery.problems["leader"]))
            self.reasons += [*self._nested(), *self._strangers(), *self._unserved(lost=True)]
            return
        whole = self._recovery.complete(self._node_problems)
        state, nodes = self._state()
        # Once all were there, an election since makes nodes unknown for a moment.
        if not whole:
            self.reasons += objects.lost_nodes(self._before.state, nodes, self._cast.cluster.machines, self._former)
        self._of_state(state)
        is_new = any(each.cause is Cause.NEW_EMPTY_SWARM for each in self.reasons)
        services = {str(each) for each in self._before.state.beginning("service/")}
        self.reasons += self._unserved(lost=is_new or bool(services - state.names))
        self.reasons += self._changed_secrets(state)
        if not is_new:
            self.reasons += self._disagreeing()
            self.reasons += self._of_own(service)
        # What answered when it was asked first may have been on its way out.
        if not any(each.cause is Cause.NOT_SERVING for each in self.reasons):
            self.reasons += self._unserved(lost=False)
        if not self.reasons and not self._recovery.run():
            self.reasons.append(Reason(Cause.NOT_SERVING, self._recovery.problems["services run"]))
        if self.reasons:
            self.reasons += self._nested()
        if self._same_ids and self._started and any(each.cause in _OF_OBJECTS for each in self.reasons):
            self.reasons += self._not_restored(self._started)
        self.reasons += self._strangers()

    def _of_own(self, service: Probed) -> Iterator[Reason]:
        """What the harness's own service shows: it is back, its tasks find each other, they read the canaries."""
        cluster, canaries = self._cast.cluster, self._before.canaries
        is_back = service.name in names_of(through(cluster).engine, "service")
        if self._same_ids and not is_back:
            yield Reason(Cause.OBJECTS_LOST, said("{object} is lost", object=f"service/{service.name}"))
        if not self._recovery.found(service if is_back else None):
            yield Reason(Cause.DISCOVERY_SPLIT, self._recovery.problems["discovery whole"])
        elif canaries and is_back:
            yield from (
                Reason(Cause.OBJECTS_CHANGED, text, name) for name, text in canaries.wrong(active(cluster), service)
            )

    def _unserved(self, *, lost: bool) -> Iterator[Reason]:
        """Probes that are no good; `lost` is whether they cannot become so, which nobody waits for long."""
        if self._before.expected and not self._recovery.served(self._before.expected, lost=lost):
            yield Reason(Cause.NOT_SERVING, self._recovery.problems["users served"])

    def _node_problems(self, nodes: Sequence[NodeView]) -> Sequence[Message]:
        machines = self._cast.cluster.machines
        return [each.text for each in objects.lost_nodes(self._before.state, nodes, machines, self._former)]

    def _state(self) -> tuple[ClusterState, Sequence[NodeView]]:
        """The user's objects and the members, once the objects are as before or stay otherwise for some seconds."""
        back = _ObjectsAreBack(self._cast.cluster, self._before, same_ids=self._same_ids)
        try:
            state = self._cast.cluster.wait(said("the user's objects are back"), back, seconds=5)
        except ConditionNotMet as problem:
            if back.last is None:
                raise LabBroken(first_line_of(problem)) from problem
            state = back.last
        return state, members(self._cast.cluster)

    def _of_state(self, state: ClusterState) -> None:
        manager = through(self._cast.cluster)
        self.marks = frozenset(name for name in names_of(manager.engine, "config") if name.startswith(MARK))
        if self._same_ids and state.cluster_id != self._before.state.cluster_id:
            self.reasons.append(
                Reason(
                    Cause.NEW_EMPTY_SWARM,
                    said("the swarm is {new}, it was {old}", new=state.cluster_id, old=self._before.state.cluster_id),
                )
            )
            return
        self.reasons += objects.compare(self._before.state, state, same_ids=self._same_ids)
        self.reasons += objects.changed_nodes(self._before.state, state, self._former)
        if self._same_ids and (missing := sorted(set(self._before.marks) - self.marks)):
            text = said(
                "{number} changes made before the second backup are lost, such as config/{one}",
                number=len(missing),
                one=missing[0],
            )
            self.reasons.append(Reason(Cause.OBJECTS_LOST, text))

    def _changed_secrets(self, state: ClusterState) -> Iterator[Reason]:
        now = objects.secret_digests(self._cast.cluster, state)
        for name, digest in self._before.secrets.items():
            if now.get(name, digest) != digest:
                yield Reason(Cause.OBJECTS_CHANGED, said("secret/{name} holds something else", name=name))

    def _disagreeing(self) -> Iterator[Reason]:
        """Managers whose own logs are not the leader's and do not become so."""
        cluster = self._cast.cluster
        # One that is empty or has no log is lost, and disagrees with nobody.
        have_state = node_ids(cluster)
        running = [each for each in self._recovery.managers() if each.name in have_state]
        managers = [each for each in running if each.shell.quietly(_HAS_LOG).strip()]
        listed = {node.hostname for view in views(cluster) for node in view.nodes if node.reachability}
        logs_alike = partial(_logs_alike, cluster, [each for each in managers if each.name in listed])
        try:
            cluster.wait(said("the managers hold the same log"), logs_alike, seconds=ALIKE_SECONDS)
        except ConditionNotMet as problem:
            yield Reason(Cause.MANAGERS_DISAGREE, first_line_of(problem))

    def _nested(self) -> Iterator[Reason]:
        """State directories that lie too deep for an engine to find them."""
        cluster = self._cast.cluster
        found = cluster.on_each(lambda machine: machine.shell.quietly(_HAS_PARTS).strip(), cluster.managers)
        for name, path in found.items():
            if path:
                yield Reason(
                    Cause.NESTED_COPY, said("{path} lies in {directory}", path=path, directory=SWARM_DIR), name
                )

    def _not_restored(self, started: StartsSince) -> Iterator[Reason]:
        """Managers that went on with what they had when the disaster came."""
        put_back = started.put_back()
        for name, found in started.read().items():
            if name in put_back:
                continue
            if not found:
                yield Reason(Cause.NOT_RESTORED, said("{machine} was not started anew", machine=name), name)
            elif all((each.last_term, each.last_index) >= self._before.newest for each in found):
                text = said("{machine} started on what it had when the disaster came", machine=name)
                yield Reason(Cause.NOT_RESTORED, text, name)

    def _strangers(self) -> Iterator[Reason]:
        """Managers that got the state of others; one alone is how a new cluster is forced from it."""
        now = node_ids(self._cast.cluster)
        owners = {node: machine for machine, node in self._before.nodes.items()}
        kept = {machine: owners[node] for machine, node in now.items() if node in owners}
        managers = {machine.name for machine in self._cast.cluster.managers}
        if len(kept.keys() & managers) < 2:
            return
        for machine, owner in kept.items():
            if owner != self._former.get(machine, machine):
                yield Reason(
                    Cause.WRONG_MACHINE,
                    said("{machine} has the state of {owner}", machine=machine, owner=owner),
                    machine,
                )


@dataclass
class _ObjectsAreBack:
    """The user's objects are as `before`; `last` is the state that was read last."""

    cluster: Cluster
    before: Before
    same_ids: bool
    last: ClusterState | None = None

    def __call__(self) -> Answer[ClusterState]:
        self.last = objects.users_state(through(self.cluster)).without(self.before.aside)
        wrong = list(objects.compare(self.before.state, self.last, same_ids=self.same_ids))
        return NotYet(in_turn(each.text for each in wrong)) if wrong else Done(self.last)


def _logs_alike(cluster: Cluster, managers: Sequence[Machine]) -> Answer[None]:
    """Somebody leads, and these managers hold the leader's log."""
    leader = next((view.leader for view in views(cluster) if view.leader), "")
    if not leader:
        return NotYet(said("nobody leads"))
    found = compare(cluster, cluster.machine(leader), managers)
    return Done(None) if found.alike else NotYet(found.describe())
