"""How long a swarm takes to recover from a restart of its managers, phase by phase, until its users are served."""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress
from functools import partial

from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.events import Event, Span
from swarmdrill.base.messages import UNSAID, Message, as_message, of_error, said
from swarmdrill.observe.recovery.gossip import meetings
from swarmdrill.observe.recovery.phases import RecoveryPhase, Unended
from swarmdrill.observe.recovery.rejections import listed_errors, stuck_with
from swarmdrill.observe.recovery.restarts import Restarts
from swarmdrill.observe.verdicts import expect
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine, Taken
from swarmdrill.workload import stuck_networks
from swarmdrill.workload.probes import Probed, Whole

# In one cluster gossip reaches every machine within a second or two; the rest is for slow machines. It is not scaled:
# what is told from it is an interval of 60 s on any machine (observe.recovery.gossip).
AT_ONCE_SECONDS = 10
# An engine that rejects tasks for as long as this, since its networks are left over, has never stopped doing so.
STUCK_SECONDS = 60
# Help restarts an engine. A locked one is unlocked again, and can lose the race of moby#34864 again.
UNLOCKS = 4
Reopen = Callable[[Sequence[Machine]], object]


def _each_once(*machines: Machine) -> tuple[Machine, ...]:
    return tuple(dict.fromkeys(machines))


class Recovery:
    """The phases of one recovery. It hears of stops and starts as events, and asks for the rest itself.

    Started is a manager whose Raft has begun, by its engine's log: systemctl returns later, once there is a leader.
    `freed` are the machines that needed help for libnetwork#1765, and `detached` those that did for moby#34864. The
    latter is looked for only where managers were `unlocked`. With auto-lock on, `reopen` unlocks the helped machines.
    """

    def __init__(self, cluster: Cluster, service: Probed, after: Message, *, unlocked: bool = False) -> None:
        self.after, self.unlocked = after, unlocked
        self.reopen: Reopen | None = None
        self.unended: Unended | None = None
        self.at_first = UNSAID
        self.freed: tuple[Machine, ...] = ()
        self.detached: tuple[Machine, ...] = ()
        self.spans: list[Span] = []
        self._met = said("an unknown time")
        self._cluster, self._service = cluster, service
        self._restarts = Restarts(cluster)
        self._began = time.time()

    def __call__(self, event: Event) -> None:
        """Hear when the docker service of a machine was stopped, and when it was started."""
        self._restarts.hear(event)

    @property
    def seconds(self) -> float:
        """The recovery time: from the first stop until the last phase that was reached."""
        return self._ended - self._began

    @property
    def is_served(self) -> bool:
        """Whether every machine found every task, and got an answer of it, in the end."""
        return self._is_over(RecoveryPhase.SERVED)

    @property
    def is_ready(self) -> bool:
        """Whether the swarm had a leader and all its nodes again: before that nothing is known of its services."""
        return self._is_over(RecoveryPhase.READY)

    @property
    def found_at_once(self) -> bool | None:
        """Whether every machine found each task by name within 10 s from when all ran.

        None where the tasks never all ran, or where engines had to be helped first: that restarts them.
        """
        if self._helped or not self._is_over(RecoveryPhase.RUN):
            return None
        seconds = self._seconds_to_find
        return seconds is not None and seconds <= AT_ONCE_SECONDS

    @property
    def time_to_find(self) -> Message:
        """How long it took, from when all tasks ran, until every machine found each by name; or what did not end."""
        seconds = self._seconds_to_find
        if seconds is not None:
            return said("{seconds:.0f} s", seconds=seconds)
        if self.unended is None or self.unended.phase is RecoveryPhase.FOUND:
            return self.unended.time if self.unended else said("not looked at")
        return said("not begun, {phase}: {time}", phase=self.unended.phase, time=self.unended.time)

    @property
    def _seconds_to_find(self) -> float | None:
        found = (
            span.seconds for span in self.spans if not span.machine and span.what == as_message(RecoveryPhase.FOUND)
        )
        return next(found, None)

    @property
    def _helped(self) -> tuple[Machine, ...]:
        return _each_once(*self.freed, *self.detached)

    def _is_over(self, phase: RecoveryPhase) -> bool:
        return any(span.what == as_message(phase) for span in self.spans)

    def describe(self) -> Message:
        """How long it took to serve the service, and which machines missed which tasks at first; or why it failed."""
        return stuck_networks.with_detached(stuck_networks.with_freed(self._describe(), self.freed), self.detached)

    def _describe(self) -> Message:
        if self.unended:
            return said(
                "after {what}: users are not served; {unended}", what=self.after, unended=self.unended.describe()
            )
        return said(
            "after {what}: served after {seconds:.1f} s, including {find} for service discovery ({first}); the "
            "gossip cluster converged after {met}",
            what=self.after,
            seconds=self.seconds,
            find=self.time_to_find,
            first=said("at first {who}", who=self.at_first) if self.at_first else said("complete immediately"),
            met=self._met,
        )

    def until_served(self) -> None:
        """Wait for one phase after the other, and say how long each took; then how the machines met.

        The first phase that does not end within its time is the last one that is waited for. It is no error: it is what
        was observed (`unended`). Whether the lab is the reason, each machine says before a verdict.

        Raises:
            LabBroken: a machine could not be asked.
        """
        cluster, service = self._cluster, self._service
        waits: Mapping[RecoveryPhase, Callable[[], object]] = {
            RecoveryPhase.ELECT: cluster.leader,
            RecoveryPhase.READY: cluster.wait_ready,
            RecoveryPhase.RUN: self._wait_running,
            RecoveryPhase.FOUND: partial(service.wait_found, cluster),
            RecoveryPhase.SERVED: partial(service.wait_served, cluster),
        }
        try:
            self._restarted()
            for phase, wait in waits.items():
                if not self._ends(phase, wait):
                    break
            self._look_at_gossip()
        finally:
            trace.timed(self._title, self.spans)

    @property
    def _title(self) -> Message:
        """What the phases are shown under. Reports compare sums of the same title, which are of whole recoveries."""
        if self.is_served and self._helped:
            return said("recovery after {what}, with networks to be freed", what=self.after)
        if self.is_served:
            return said("recovery after {what}", what=self.after)
        return said("not served after {what}: the phases that ended", what=self.after)

    def _ends(self, phase: RecoveryPhase, wait: Callable[[], object]) -> bool:
        """Whether the phase ends while it is waited for."""
        try:
            found = wait()
        except ConditionNotMet as problem:
            # A round number that is less than it was: what is known is a bound, and no measurement.
            seconds = int(time.time() - self._ended) // 10 * 10
            errors = listed_errors(self._cluster, self._service) if phase is RecoveryPhase.RUN else {}
            self.unended = Unended(phase, seconds, of_error(problem), errors)
            trace.observe(said("unfinished recovery phase"), self.unended.describe())
            return False
        whole = found if isinstance(found, Whole) else None
        if whole and phase is RecoveryPhase.FOUND:
            self.at_first = whole.at_first
        self._reached(phase, whole)
        return True

    def _wait_running(self) -> Whole:
        """Wait until every machine runs a task. Where engines cannot make its network, do what an operator has to."""
        cluster, service = self._cluster, self._service
        for _ in range(UNLOCKS if self.reopen else 1):
            with suppress(ConditionNotMet):
                return service.wait_running(cluster, seconds=STUCK_SECONDS)
            freed = stuck_with(cluster, service, stuck_networks.LEFT_OVER)
            detached = stuck_with(cluster, service, stuck_networks.DETACHED) if self.unlocked else ()
            if not (stuck := _each_once(*freed, *detached)):
                break
            self.freed, self.detached = _each_once(*self.freed, *freed), _each_once(*self.detached, *detached)
            stuck_networks.free(cluster, stuck)
            if self.reopen:
                self.reopen(stuck)
            cluster.wait_ready()
        return service.wait_running(cluster)

    def _look_at_gossip(self) -> None:
        """See how the machines met, which is why it takes that long until they find each other.

        Their logs do not tell while the scenario has changed their clocks.
        """
        if any(Taken.CLOCK in machine.taken for machine in self._cluster.machines):
            return
        met = meetings(self._cluster, self._restarts.mark.since())
        lines = [meeting.after(self._began) for meeting in met]
        trace.observe(said("when nodes joined the gossip cluster"), said("{lines:lines}", lines=lines))
        if met:
            self._met = said("{seconds:.1f} s", seconds=met[-1].time - self._began)

    @property
    def _ended(self) -> float:
        return max((span.ended for span in self.spans if not span.machine), default=self._began)

    def _reached(self, phase: RecoveryPhase, whole: Whole | None = None) -> None:
        """The phase began when the one before ended; `whole` says when it ended on each machine.

        It ends now. Only the election ends when the logs say: the timed block may have gone on after it.
        """
        began, what = self._ended, as_message(phase)
        for name, since in (whole.since if whole else {}).items():
            self.spans.append(Span(what, began, max(since, began), name))
        ended = self._restarts.elected(time.time()) if phase is RecoveryPhase.ELECT else time.time()
        self.spans.append(Span(what, began, max(ended, began)))

    def _restarted(self) -> None:
        """Add the phases until Raft has begun on every manager that was started."""
        self.spans += self._restarts.spans(self._began, time.time())
        self._began = min((span.began for span in self.spans), default=self._began)


@contextmanager
def recovering(cluster: Cluster, service: Probed, after: Message, *, unlocked: bool = False) -> Iterator[Recovery]:
    """Time the recovery from what is done in the block, such as a restore, until `service` is served again.

    Raises LabBroken when a machine cannot be asked. A phase that does not end in time is recorded, and is no error.

    Example:
        with recovering(cluster, web, said("the restore")) as recovery:
            procedure.restore(cluster, backup)
        assert recovery.is_served
    """
    recovery = Recovery(cluster, service, after, unlocked=unlocked)
    leave = trace.TRACE.subscribe(recovery)
    try:
        yield recovery
    finally:
        leave()
    with trace.phase("until {service} is served after {what}", service=service, what=after):
        recovery.until_served()


def expect_networks(recovery: Recovery) -> None:
    """Say whether an engine could not make its networks again before somebody helped: a trouble, when there is one."""
    expect(
        ("libnetwork#1765",),
        said("Docker cannot recreate the service's network because the interface already exists"),
        holds=bool(recovery.freed) if recovery.is_ready else None,
        observed=recovery.describe(),
    )


def expect_served(claims: tuple[str, ...], recovery: Recovery) -> None:
    """Give the verdict that users are served again, and say whether that took help (`expect_networks`).

    Without claims, the verdict is on an assumption of the scenario. Raises ClaimRefuted when a verdict is unexpectedly
    negative, and LabBroken when a machine does not vouch for itself.
    """
    expect_networks(recovery)
    expect(
        claims,
        said("eventually every node resolves and reaches each task of the service"),
        holds=recovery.is_served,
        observed=recovery.describe(),
    )
