"""Analyze a restart of all managers from their engine logs, and predict its outcomes with the Raft model."""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial

from swarmdrill._internal.backup.log_entries import RaftLog
from swarmdrill._internal.backup.raft.elections import (
    ElectionEvent,
    ElectionTimeline,
    StartPosition,
    election_moments,
    first_candidate,
    parse_raft_events,
    parse_start_positions,
)
from swarmdrill._internal.backup.raft.live_restore import predict_live_restore
from swarmdrill._internal.backup.raft.model import Prediction, predict
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.logs import LogMark
from swarmdrill._internal.observe.state_markers import ManagerState

RAFT_START_SECONDS = 60  # the time for an engine to log its start; longer on a slow host
StateNames = Mapping[str, str]  # by manager: a label for the swarm state in its Raft log, such as "the old state"


@dataclass(frozen=True)
class Restart:
    """One restart of all managers. The mappings are by manager name."""

    positions: Mapping[str, StartPosition]  # where the Raft log ended at the manager's last start
    first_candidate: str | None  # the manager that first stood for election
    elections: Mapping[str, Sequence[ElectionEvent]] = field(default_factory=dict)

    def format_timeline(self, newest_log: RaftLog, *leaders: str) -> str:
        """Serialize each manager's starts, campaigns and votes. `leaders`: before the restart, after it, and later."""
        states = {name: state.name.lower() for name, state in self.states_by_manager(newest_log).items()}
        return ElectionTimeline(states, election_moments(self.elections), leaders).serialize()

    def states_by_manager(self, newest_log: RaftLog) -> Mapping[str, ManagerState]:
        """Return each manager's state: NEWEST if its log reaches the end of `newest_log`, otherwise OLD."""
        newest_end = newest_log.last_term, newest_log.last_index
        return {
            name: ManagerState.NEWEST if _log_end(position) >= newest_end else ManagerState.OLD
            for name, position in self.positions.items()
        }

    def predict(self, state_names: StateNames) -> Prediction:
        return predict({name: position.to_log_position(state_names[name]) for name, position in self.positions.items()})

    def predict_single_restore(self, leader: str, restored_manager: str) -> Prediction:
        """Predict the outcomes if `restored_manager` is later rolled back to the Raft log that it had at this restart,
        while the other managers keep running.

        Between the restart and the rollback, the leader writes at least one entry and the manager acknowledges it. The
        engine logs do not show how far they get, but the model only needs to know that the manager lost entries.
        """
        logs = {name: position.to_log_position(ManagerState.NEWEST) for name, position in self.positions.items()}
        leader_log = logs[leader]
        advanced_log = replace(leader_log, last_index=leader_log.last_index + 1, commit=leader_log.last_index + 1)
        restored_log = replace(logs[restored_manager], state_name=ManagerState.OLD)
        logs = dict.fromkeys(logs, advanced_log) | {restored_manager: restored_log}  # all others have the new entry
        acknowledged_indexes = {restored_manager: advanced_log.last_index}
        return predict_live_restore(logs, leader, restored=[restored_manager], match_indexes=acknowledged_indexes)

    def trial_factors(self, state_names: StateNames) -> Mapping[Message, Message]:
        """Return trial conditions that may explain an outcome: first candidate, start order, gap between logs."""
        oldest = min(self.positions.values(), key=_log_end)
        newest = max(self.positions.values(), key=_log_end)
        first = message("nobody")
        if self.first_candidate:
            first = message("a manager with {state}", state=state_names[self.first_candidate])
        return {
            message("first candidate"): first,
            message("Raft began on the newest log"): _describe_head_start(self.positions.values()),
            message("terms between the logs"): message("{number}", number=newest.last_term - oldest.last_term),
            message("entries between the logs"): message("{number}", number=newest.last_index - oldest.last_index),
        }


def _describe_head_start(positions: Collection[StartPosition]) -> Message:
    """Compare, to 0.5 s, the first start of a manager with the newest Raft log to the first start of any other."""
    # A manager that starts earlier also campaigns that much earlier, because all pick their timeouts the same way.
    newest = max(map(_log_end, positions))
    newest_starts = [position.time for position in positions if _log_end(position) == newest]
    other_starts = [position.time for position in positions if _log_end(position) != newest]
    if not other_starts:
        return message("as on all others")
    seconds = round(2 * (min(newest_starts) - min(other_starts))) / 2  # negative if the newest log started first
    if not seconds:
        return message("at the same time")
    if seconds < 0:
        return message("{seconds:.1f} s before", seconds=-seconds)
    return message("{seconds:.1f} s after", seconds=seconds)


def _log_end(position: StartPosition) -> tuple[int, int]:
    return position.last_term, position.last_index


def wait_for_raft_starts(cluster: Cluster, log_mark: LogMark) -> Restart:
    """Wait until every manager has started Raft (no leader is needed), and read the restart. Raises LabBroken."""
    with suppress(ConditionNotMet):  # `read_restart` reports the engine that logged no start
        what = message("every manager has started Raft")
        cluster.wait(what, partial(poll_raft_starts, log_mark), seconds=RAFT_START_SECONDS)
    return read_restart(log_mark)


def poll_raft_starts(log_mark: LogMark) -> Answer[None]:
    silent = [name for name, text in log_mark.read_all().items() if not parse_start_positions(text)]
    return NotYet(message("nothing in the log of {silent:,}", silent=silent)) if silent else Done(None)


def parse_all_starts(name: str, log: str) -> tuple[StartPosition, ...]:
    """Return the Raft log position at each start in an engine log. Raises LabBroken if it shows no start."""
    positions = tuple(parse_start_positions(log))
    if not positions:
        raise LabBroken(message("{name}'s engine log does not show Raft starting", name=name))
    return positions


def parse_last_start_position(name: str, log: str) -> StartPosition:
    return parse_all_starts(name, log)[-1]


def read_restart(log_mark: LogMark) -> Restart:
    """Read each manager's last start and the following elections. Raises LabBroken if a log shows no start."""
    texts = log_mark.read_all()
    positions = {name: parse_last_start_position(name, text) for name, text in texts.items()}
    elections = {name: parse_raft_events(text) for name, text in texts.items()}
    first = first_candidate(elections)
    lines = [
        message(
            "{machine}: term {term}, {entries} entries up to term {last_term}, {committed} committed",
            machine=name,
            term=position.term,
            entries=position.last_index,
            last_term=position.last_term,
            committed=position.commit,
        )
        for name, position in positions.items()
    ]
    candidate_line = message("first candidate: {manager}", manager=first or message("none"))
    trace.observe(message("log positions at startup"), message("{lines:lines}", lines=[*lines, candidate_line]))
    return Restart(positions, first, elections)
