"""When engines were stopped and started, and when their Raft began and had a leader."""

from collections.abc import Iterator, Sequence

from swarmdrill.base.events import CommandFinished, Event, Span
from swarmdrill.base.messages import Message, as_message
from swarmdrill.observe.recovery.phases import RecoveryPhase
from swarmdrill.raft.elections import ElectionKind, events, since_last_start
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import STARTS, STOPS, Machine, Taken

_STOP, _COPY, _START = (as_message(each) for each in (RecoveryPhase.STOP, RecoveryPhase.COPY, RecoveryPhase.START))


class Restarts:
    """The stops and starts of a cluster's engines from `mark` on. All times are in seconds since 1970."""

    def __init__(self, cluster: Cluster) -> None:
        self.mark = cluster.mark()
        self._cluster = cluster
        self._commands: dict[Message, dict[str, tuple[float, float]]] = {STOPS: {}, STARTS: {}}

    def hear(self, event: Event) -> None:
        """Note when the docker service of a machine was stopped or started."""
        if isinstance(event, CommandFinished) and event.why in self._commands:
            self._commands[event.why][event.machine] = (event.at - event.duration, event.at)

    def spans(self, began: float, now: float) -> list[Span]:
        """Stop, copy and start of each machine that was started, then of the swarm.

        The swarm's phases begin with the first command; at `began` where no machine was stopped. They end with the
        managers' phases, because a worker's start returns only after the election.
        """
        parts = [span for machine in self._started(self._cluster.machines) for span in self._spans_of(machine, now)]
        if not parts:
            return []
        if any(span.what == _STOP for span in parts):
            began = min(span.began for span in parts)
        managers = {machine.name for machine in self._cluster.managers}
        deciding = [span for span in parts if span.machine in managers] or parts
        stopped = max([began, *(span.ended for span in deciding if span.what == _STOP)])
        copied = max(stopped, *(span.began for span in deciding if span.what == _START))
        started = max(copied, *(span.ended for span in deciding if span.what == _START))
        return [*parts, Span(_STOP, began, stopped), Span(_COPY, stopped, copied), Span(_START, copied, started)]

    def elected(self, now: float) -> float:
        """When the last of the started managers had a leader; `now` unless the log of each tells."""
        managers = self._started(self._cluster.managers)
        return max((self._logged(each, ElectionKind.ELECTED, now) or now for each in managers), default=now)

    def _started(self, machines: Sequence[Machine]) -> list[Machine]:
        return [machine for machine in machines if machine.name in self._commands[STARTS]]

    def _spans_of(self, machine: Machine, now: float) -> Iterator[Span]:
        name = machine.name
        starting, started = self._commands[STARTS][name]
        if name in self._commands[STOPS]:
            stopping, stopped = self._commands[STOPS][name]
            yield Span(_STOP, stopping, stopped, name)
            yield Span(_COPY, stopped, starting, name)
        yield Span(_START, starting, self._logged(machine, ElectionKind.START, now) or started, name)

    def _logged(self, machine: Machine, kind: ElectionKind, now: float) -> float | None:
        """When the engine last logged such a line. None without one, or while the scenario has changed the clock."""
        if Taken.CLOCK in machine.taken:
            return None
        times = [event.time for event in since_last_start(events(self.mark.on(machine))) if event.kind == kind]
        starting, _ = self._commands[STARTS][machine.name]
        # A virtual machine's clock can differ a little from ours.
        return min(max(times[-1], starting), now) if times else None
