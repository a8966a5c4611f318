"""A restart of all managers: where their logs stood, who stood for election first, and what the model allows."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial

from swarmdrill.backup.log_entries import HeldLog
from swarmdrill.base import trace
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import Message, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.observe.held_states import Holds
from swarmdrill.raft.elections import (
    ElectionEvent,
    ElectionTimeline,
    StartPosition,
    election_moments,
    events,
    first_candidate,
    starts,
)
from swarmdrill.raft.model import Prediction, predict
from swarmdrill.raft.running import predict_running
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.logs import LogMark

START_SECONDS = 60
# Which state each manager's log holds, in words, by the manager's name.
Histories = Mapping[str, str]


@dataclass(frozen=True)
class Restart:
    """What the engines' logs say of the last start of every manager, by machine name."""

    positions: Mapping[str, StartPosition]
    first: str | None
    elections: Mapping[str, Sequence[ElectionEvent]] = field(default_factory=dict)

    def timeline(self, newest: HeldLog, *leaders: str) -> str:
        """The details of a trial: who started, stood and voted when. `ElectionTimeline` explains and parses them."""
        states = {name: holds.name.lower() for name, holds in self.histories(newest).items()}
        return ElectionTimeline(states, election_moments(self.elections), leaders).text()

    def histories(self, newest: HeldLog) -> Mapping[str, Holds]:
        """Which state each log held: the newest one where it went as far as `newest`, which every manager had once."""
        least = newest.last_term, newest.last_index
        return {name: Holds.NEWEST if _newness(at) >= least else Holds.OLD for name, at in self.positions.items()}

    def prediction(self, histories: Histories) -> Prediction:
        """What the model says can follow from where the logs stood."""
        return predict({name: position.log(histories[name]) for name, position in self.positions.items()})

    def prediction_for_one(self, leader: str, restored: str) -> Prediction:
        """What the model says can follow when one manager gets back, while the others run, what it started with here.

        Since this start the leader has written at least its own first entry, and the manager had acknowledged it. How
        far they had come is in no log; it is enough for the model that the manager had more than it gets.
        """
        logs = {name: position.log(Holds.NEWEST) for name, position in self.positions.items()}
        lead = logs[leader]
        grown = replace(lead, last_index=lead.last_index + 1, commit=lead.last_index + 1)
        logs = dict.fromkeys(logs, grown) | {restored: replace(logs[restored], history=Holds.OLD)}
        return predict_running(logs, leader, [restored], {restored: grown.last_index})

    def factors(self, histories: Histories) -> Mapping[Message, Message]:
        """Factors that may explain an outcome: the first candidate, the first to start, the gap between the logs."""
        oldest = min(self.positions.values(), key=_newness)
        newest = max(self.positions.values(), key=_newness)
        first = said("nobody")
        if self.first:
            first = said("a manager with {state}", state=histories[self.first])
        return {
            said("first candidate"): first,
            said("Raft began on the newest log"): _head_start(self.positions.values()),
            said("terms between the logs"): said("{number}", number=newest.last_term - oldest.last_term),
            said("entries between the logs"): said("{number}", number=newest.last_index - oldest.last_index),
        }


def _head_start(positions: Collection[StartPosition]) -> Message:
    """How long before or after the first manager with an older log the first one with the newest began, to 0.5 s.

    A manager that starts earlier stands for election that much earlier: all draw their time-outs in the same way.
    """
    newest = max(map(_newness, positions))
    older = [at.time for at in positions if _newness(at) != newest]
    if not older:
        return said("as on all others")
    seconds = round(2 * (min(at.time for at in positions if _newness(at) == newest) - min(older))) / 2
    if not seconds:
        return said("at the same time")
    if seconds < 0:
        return said("{seconds:.1f} s before", seconds=-seconds)
    return said("{seconds:.1f} s after", seconds=seconds)


def _newness(position: StartPosition) -> tuple[int, int]:
    return position.last_term, position.last_index


def wait_started(cluster: Cluster, mark: LogMark) -> Restart:
    """Wait until every engine's log says since `mark` of a start, and `read` them; nobody need lead by then.

    Raises LabBroken where one says nothing within 60 s (scaled).
    """
    with suppress(ConditionNotMet):
        cluster.wait(said("every manager has started Raft"), partial(all_started, mark), seconds=START_SECONDS)
    return read(mark)


def all_started(mark: LogMark) -> Answer[None]:
    """Every engine of `mark` has logged a start of Raft since."""
    silent = [name for name, text in mark.since().items() if not starts(text)]
    return NotYet(said("nothing in the log of {silent:,}", silent=silent)) if silent else Done(None)


def all_starts(name: str, log: str) -> tuple[StartPosition, ...]:
    """Where the manager's log stood at each start, by its engine's log. Raises LabBroken where that has none."""
    found = tuple(starts(log))
    if not found:
        raise LabBroken(said("{name}'s engine log does not show Raft starting", name=name))
    return found


def last_start(name: str, log: str) -> StartPosition:
    """Where the manager's log stood at its last start. Raises LabBroken when the engine log shows no start of Raft."""
    return all_starts(name, log)[-1]


def read(mark: LogMark) -> Restart:
    """Read the last start of the managers of `mark`, and the elections after it, from their engines' logs since then.

    Raises LabBroken where an engine's log says nothing of a start.
    """
    texts = mark.since()
    positions = {name: last_start(name, text) for name, text in texts.items()}
    elections = {name: events(text) for name, text in texts.items()}
    first = first_candidate(elections)
    lines = [
        said(
            "{machine}: term {term}, {entries} entries up to term {last_term}, {committed} committed",
            machine=name,
            term=at.term,
            entries=at.last_index,
            last_term=at.last_term,
            committed=at.commit,
        )
        for name, at in positions.items()
    ]
    trace.observe(
        said("log positions at startup"),
        said("{lines:lines}", lines=[*lines, said("first candidate: {manager}", manager=first or said("none"))]),
    )
    return Restart(positions, first, elections)
