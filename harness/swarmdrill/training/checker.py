"""Is the swarm mended? One look at it, which changes nothing: what is wrong, on which machine, and why that matters."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from enum import StrEnum
from functools import cached_property, partial

from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, first_line_of, quoted, said
from swarmdrill.observe import logs_held
from swarmdrill.observe.comparison.history import OF_SERVICES
from swarmdrill.observe.engine_state import SwarmState, swarm_state
from swarmdrill.observe.state import ClusterState, compared, state_of
from swarmdrill.raft.model import Fate
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineError
from swarmdrill.swarm.views import NodeView, View, leader_of, view_of
from swarmdrill.training.facts import GOSSIP_PORT, Facts, facts_of
from swarmdrill.workload.probes import Probed

# After an engine's start, until its leader hears it and tasks find each other. 92 s were seen (docs/claims.md, A17).
HEALING_SECONDS = 150
# Of what became of the users' objects, before the rest is only counted.
NAMED = 3


class Outlook(StrEnum):
    """What one look comes to. A swarm that may still heal by itself is neither solved nor wrong."""

    SOLVED = "solved"
    HEALING = "healing"
    WRONG = "wrong"


@dataclass(frozen=True)
class StillWrong:
    """What is not as it should be, and `why` that matters.

    `machine` is empty where it is of the whole swarm. What `can_pass` goes by itself once its cause is gone.
    """

    machine: str
    what: Message
    why: Message
    can_pass: bool = False

    def describe(self) -> Message:
        """Both in one line."""
        return said("{what}: {why}", what=self.what, why=self.why)


@dataclass(frozen=True)
class Result:
    """The findings of one look. `youngest` is the uptime, in seconds, of the engine that was started last."""

    findings: tuple[StillWrong, ...]
    youngest: int

    @property
    def certain(self) -> bool:
        """Whether something is wrong that does not pass by itself."""
        return not all(each.can_pass for each in self.findings)

    def outlook(self, passing: float) -> Outlook:
        """What it comes to where looks have found only what can pass by itself for `passing` seconds."""
        if not self.findings:
            return Outlook.SOLVED
        healing = not self.certain and min(self.youngest, passing) < HEALING_SECONDS
        return Outlook.HEALING if healing else Outlook.WRONG


class Checkup:
    """One look at a swarm that should be as it was: `before` is what it held, `service` is what its users ask."""

    def __init__(self, cluster: Cluster, before: ClusterState, service: Probed) -> None:
        self._cluster, self._before, self._service = cluster, before, service
        self._facts: Mapping[str, Facts] = cluster.on_each(partial(facts_of, cluster.machines), cluster.machines)
        running = [machine for machine in cluster.machines if self._facts[machine.name].runs]
        self._states: Mapping[str, SwarmState] = cluster.on_each(lambda each: swarm_state(each.engine), running)
        managers = [machine for machine in running if machine in cluster.managers]
        self._views: Mapping[str, View] = cluster.on_each(lambda each: view_of(each.engine), managers)

    def result(self) -> Result:
        """All that is wrong: of each machine what is to be mended first, then of the swarm, then of its users.

        Raises LabBroken where a machine cannot be asked.
        """
        youngest = min((each.seconds for each in self._facts.values() if each.runs), default=0)
        machines = [found for each in self._cluster.machines for found in self._first_of(each)]
        return Result((*machines, *self._of_swarm(well=not machines)), youngest)

    @cached_property
    def _leader(self) -> Machine | None:
        """The leader that most managers name. A manager that has left the others names itself."""
        name = leader_of(self._views.values())
        return self._cluster.machine(name) if name else None

    @cached_property
    def _nodes(self) -> tuple[NodeView, ...]:
        """The members, as listed by a manager that names this leader."""
        views = [view for view in self._views.values() if self._leader and view.leader == self._leader.name]
        return views[0].nodes if views else ()

    @cached_property
    def _fates(self) -> Mapping[str, Fate]:
        """Compare each manager's own log with the leader's. Asking a manager would only return the leader's state."""
        listed = {node.hostname for node in self._nodes if node.reachability}
        members = [each for each in self._cluster.managers if self._is_member(each) and each.name in listed]
        return logs_held.compare(self._cluster, self._leader, members).fates if self._leader in members else {}

    def _is_member(self, machine: Machine) -> bool:
        state = self._states.get(machine.name)
        return state is not None and state.says("active") and self._facts[machine.name].swarm == self._before.cluster_id

    def _first_of(self, machine: Machine) -> Iterator[StillWrong]:
        """What is to be mended first of all that is wrong with a machine; nothing where it is well."""
        for look in (self._of_engine, self._of_membership, self._of_log, self._of_next_boot):
            for what, why, can_pass in look(machine):
                yield StillWrong(machine.name, what, why, can_pass)
                return

    def _of_engine(self, machine: Machine) -> Iterator[tuple[Message, Message, bool]]:
        facts = self._facts[machine.name]
        if not facts.runs:
            yield said("docker does not run: {unit}", unit=" ".join(facts.unit)), self._missing(machine), False
            return
        state = self._states[machine.name]
        if state.says("locked"):
            yield said("its swarm is locked"), said("it takes no part until somebody gives it the key"), False
        elif state.error:
            # While nobody leads, every manager says so; only one that gave up does not come back.
            yield said("docker says {error}", error=state.error), self._missing(machine), not state.says("error")
        elif facts.swarm and facts.swarm != self._before.cluster_id:
            yield said("it is in another swarm"), said("nothing that yours held is in that one"), False
        elif not state.says("active"):
            yield said("it is in no swarm"), self._missing(machine), state.says("pending")

    def _of_membership(self, machine: Machine) -> Iterator[tuple[Message, Message, bool]]:
        listed = [node for node in self._nodes if node.hostname == machine.name]
        blocked = [name for name, facts in self._facts.items() if machine.address in facts.closed and facts.runs]
        if blocked and set(blocked) != {machine.name}:
            what = said("{others} do not get to its port {port}", others=blocked, port=GOSSIP_PORT)
            # An engine that has just started opens it when it has its keys.
            can_pass = not self._facts[machine.name].listens
            yield what, said("by it the machines tell each other where tasks are"), can_pass
        if self._leader is None:
            return
        if not listed:
            yield said("the leader does not list it"), said("it has no vote and gets no task"), False
        elif len(listed) > 1:
            why = said("an entry that nobody stands behind counts as a member that is down, and perhaps as a vote")
            yield said("it is listed {number} times", number=len(listed)), why, False
        elif listed[0].state != "ready" or listed[0].reachability == "unreachable":
            yield said("it is listed as {state}", state=listed[0].describe()), said("its leader does not hear it"), True
        elif listed[0].availability != "active":
            yield (
                said("it is set to {availability}", availability=listed[0].availability),
                said("it gets no task"),
                False,
            )
        elif machine in self._cluster.managers and not listed[0].reachability:
            why = said("the swarm outlives fewer losses than before")
            if self._is_promoted(listed[0]):
                yield said("it is becoming a manager"), why, True
            else:
                yield said("it is no manager any more"), why, False

    def _is_promoted(self, node: NodeView) -> bool:
        """Whether the leader wants it to be a manager, which takes some seconds."""
        assert self._leader is not None
        why = said("see whether it is being promoted")
        asked = self._leader.engine.docker("node", "inspect", "--format", "{{.Spec.Role}}", node.id, why=why)
        return asked.text.strip() == "manager"

    def _of_log(self, machine: Machine) -> Iterator[tuple[Message, Message, bool]]:
        fate = self._fates.get(machine.name, Fate.ALIKE)
        if fate is not Fate.ALIKE:
            why = said("when it leads, the swarm is another one")
            yield said("its own log is not the leader's: {fate}", fate=fate), why, True

    def _of_next_boot(self, machine: Machine) -> Iterator[tuple[Message, Message, bool]]:
        facts = self._facts[machine.name]
        if facts.by_hand:
            yield said("docker was started by hand"), said("nobody starts it when it ends, or after a boot"), False
        elif not facts.starts_again:
            yield said("the docker service is {unit}", unit=" ".join(facts.unit)), said("no boot starts it"), False

    def _missing(self, machine: Machine) -> Message:
        """Why it matters that a machine takes no part."""
        managers = self._cluster.managers
        if machine not in managers:
            return said("its tasks run elsewhere, or nowhere")
        return said(
            "{members} of {all} managers take part, and {needed} have to agree",
            members=sum(map(self._is_member, managers)),
            all=len(managers),
            needed=len(managers) // 2 + 1,
        )

    def _of_swarm(self, *, well: bool) -> Iterator[StillWrong]:
        """The problems of the swarm as a whole. `well` says whether all its machines are healthy."""
        if self._leader is None:
            why = said("nothing can be changed, and nothing that ends is replaced")
            yield StillWrong("", said("no manager leads"), why, can_pass=True)
            return
        lost = list(self._of_objects(self._leader))
        yield from lost
        # Where a machine or an object is missing, users are served again when that is mended, and not before.
        if well and not lost and (blind := self._blind()):
            yield StillWrong("", blind, said("users who ask there get no answer"), can_pass=True)

    def _of_objects(self, leader: Machine) -> Iterator[StillWrong]:
        """What the swarm held and does not hold any more, or otherwise. Members are looked at one by one."""
        try:
            now = state_of(leader.engine).without(OF_SERVICES)
        except (EngineError, ConditionNotMet) as problem:
            yield StillWrong(
                "", quoted(str(problem).splitlines()[0]), said("nobody knows what it holds"), can_pass=True
            )
            return
        changed = [each for each in compared(self._before, now) if not each.subject.startswith("node/")]
        firsts = {each.subject: each for each in reversed(changed)}
        why = said("it was so before this began, and somebody needs it")
        for subject in sorted(firsts)[:NAMED]:
            yield StillWrong("", firsts[subject].shortly(), why)
        if len(firsts) > NAMED:
            yield StillWrong("", said("{number} more objects are not as they were", number=len(firsts) - NAMED), why)

    def _blind(self) -> Message:
        try:
            return self._service.blind(self._cluster)
        except LabBroken as problem:  # a task that has ended meanwhile, too
            return first_line_of(problem)
