"""Predict whose swarm state survives, and whether the managers converge, when they start with different Raft logs.
All managers are stopped, some get an older state directory, and all start again, so each log is a prefix of the newest.
In Raft, a manager campaigns (asks for votes) under the next election number (term), and a log entry carries the term
of the leader that wrote it. An entry is committed, and final, once a majority has it. `commit` is the last such index.

Sources: etcd raft 3.3 to 3.5 (`raft.go`, `log.go`), used by Docker Engine 20.10 to 28, and SwarmKit
`manager/state/raft/raft.go`. Engine 29 uses raft 3.6, where a leader that believes a follower to be ahead of it sends a
snapshot, and panics if it has none (`raft.go` maybeSendAppend).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill._internal.base.messages import Message, message


class ReplicaFate(StrEnum):
    """The condition of the managers relative to the leader after a start, from best to worst."""

    ALIKE = message("all managers hold the same log")
    LEFT_OUT = message("a manager is no member in the log that rules, so it neither leads nor follows")
    FROZEN = message("a manager keeps what it has, gets nothing more, and is counted as up to date")
    DIVERGED = message("two managers hold different entries under the same index and term, and go on with both")
    STUCK = message("the leader can commit nothing, because followers that it believes up to date are not")
    PANIC = message("a manager's engine ends with a panic")
    LEADERLESS = message("no leader can be elected")


@dataclass(frozen=True)
class StartOutcome:
    """The outcome of a restart: the leader's state (`state_name`), and the worst condition of any manager (`fate`).

    A manager's API shows the leader's state, not its own, because SwarmKit forwards even read-only calls
    (`manager/manager.go` Run: localProxyControlAPI). So all managers show `state_name`, whatever the fate.
    """

    state_name: str
    fate: ReplicaFate

    def describe(self) -> Message:
        return message("{history}, {fate}", history=self.state_name, fate=self.fate)


@dataclass(frozen=True)
class LogPosition:
    """A manager's Raft log at startup, as reported in etcd raft's `newRaft` log line.

    `term` and `commit` are from its HardState. `term` equals `last_term`, or is higher after failed candidacies.
    `state_name` names the swarm state in this log, such as "newest".

    `members` are the managers in this log up to `commit`; None means all that start. Membership is stored in the log,
    so a backup has the membership of its time (SwarmKit `raft.go` processConfChange).
    """

    term: int
    last_term: int  # the term of the log's last entry
    last_index: int
    commit: int  # the index of the last committed entry
    state_name: str
    members: frozenset[str] | None = None

    @property
    def recency_key(self) -> tuple[int, int]:
        """The sort key by which Raft decides which log is newer (`log.go` isUpToDate)."""
        return self.last_term, self.last_index

    def describe(self) -> Message:
        return message(
            "{history}, {entries} entries up to term {last_term}, {committed} committed",
            history=self.state_name,
            entries=self.last_index,
            last_term=self.last_term,
            committed=self.commit,
        )


@dataclass(frozen=True)
class Prediction:
    """The predicted outcomes of starting the managers.

    `usual_outcomes` assume that each election ends before the next begins (about 10 s later), and that leaders who step
    down leave no entries behind. Nearly every restart ends in one of these. `possible_outcomes` includes them.
    """

    usual_outcomes: frozenset[StartOutcome]
    possible_outcomes: frozenset[StartOutcome]
    reasoning: Message

    def allows(self, observed: StartOutcome | str) -> bool:
        """Whether the outcome is possible or, given only the name of a state, whether that state can win."""
        return observed in self.possible_outcomes or observed in self.possible_states

    def describe(self) -> tuple[Message, ...]:
        return tuple(sorted(outcome.describe() for outcome in self.possible_outcomes))

    @property
    def possible_states(self) -> frozenset[str]:
        return frozenset(outcome.state_name for outcome in self.possible_outcomes)


def voters_for(name: str, logs: Mapping[str, LogPosition]) -> tuple[str, ...]:
    """Return the members that would vote for `name`: their log is not newer, and they know `name` as a member."""
    # Source: `raft.go` Step (MsgVote), SwarmKit `raft.go` ProcessRaftMessage (drops an unknown member's request).
    return tuple(
        voter
        for voter, log in logs.items()
        if log.recency_key <= logs[name].recency_key and voter in _members(name, logs) and name in _members(voter, logs)
    )


def electable_managers(logs: Mapping[str, LogPosition]) -> tuple[str, ...]:
    """Return the managers that can win the votes of a majority of the members in their own log."""
    return tuple(name for name in logs if len(voters_for(name, logs)) >= _quorum(name, logs))


def predict(logs: Mapping[str, LogPosition]) -> Prediction:
    """Predict the outcomes of starting all these managers. An "old log" is any log other than the newest.

    1. Only an electable manager's state can win, so old logs never win unless they are a majority.
    2. An electable manager with an old log campaigns in its term + 1. If another manager already has a higher term, its
        answer makes that leader step down (`raft.go` Step: CheckQuorum answers a lower term's leader). The newer
        managers then need a majority from their own votes and the former leader's, which they get unless its first
        entry has a higher term than all of theirs. The other followers stay loyal for 10 s (Step: inLease). If the
        votes suffice, the newest state wins. Otherwise terms keep rising until an old log leads in the highest term, or
        a newer manager is elected first.
    3. An old log wins if it leads in a term above all others. A follower that has committed more than the leader's log
        contains answers with its own commit index, which the leader mistakes for a match (`raft.go`
        handleAppendEntries, `tracker/progress.go` MaybeUpdate). It never receives what it lacks. That is FROZEN; there
        is no panic and no log message.
    4. If an old log leads in the term of the newest log's last entry, the two logs get different entries with the same
        index and term. Raft treats them as equal (`log.go` matchTerm), and once the leader's log is longer the follower
        appends from there. That is DIVERGED: the next leader shows its own state. It takes only one election between
        backup and restore, which is the usual case.
    5. A follower's uncommitted entries beyond the leader's log are overwritten (`log.go` maybeAppend). Committed
        entries never are, so ALIKE is impossible if a manager has committed more than the winning log contains. The
        exception is the empty entry that starts each term (`raft.go` becomeLeader), because any leader of that term
        writes the same one.
    6. If the leader in rule 2 committed its first entry before it stepped down, that entry stays. The next leader may
        wrongly count it as a match: FROZEN, or STUCK if this affects a majority.

    `logs` has the log of each manager that starts, by name. Omit members that do not start, here and in `members`.
    Raises ValueError if it is empty.
    """
    if not logs:
        raise ValueError("no manager starts")
    candidates = electable_managers(logs)
    if not candidates:
        outcome = frozenset({StartOutcome("", ReplicaFate.LEADERLESS)})
        reasoning = _format_reasoning(logs, [message("None of them can win a majority.")])
        return Prediction(outcome, outcome, reasoning)
    usual: set[StartOutcome] = set()
    possible: set[StartOutcome] = set()
    reasons: list[Message] = []  # candidates with the same log repeat theirs, so duplicates are dropped at the end
    can_old_log_win = any(_managers_with_newer_log(name, logs) for name in candidates)
    for name in candidates:
        state_name = logs[name].state_name
        usual_fate, reason = _outcome_if_first_candidate(name, logs)
        same_log = [other for other in candidates if logs[other] == logs[name]]
        reasons.append(message("{managers} can be elected. {reason}", managers=same_log, reason=reason))
        possible_fates = _fates_with_unusual_timing(name, logs) if can_old_log_win else set()
        if usual_fate:  # None if this candidate does not usually stay the leader
            usual.add(StartOutcome(state_name, usual_fate))
            possible_fates.add(usual_fate)
        possible |= {StartOutcome(state_name, each) for each in possible_fates}
    unelectable = [name for name in logs if name not in candidates]
    if unelectable:
        text = message("{managers} cannot be elected: too many other managers have newer logs.", managers=unelectable)
        reasons.append(text)
    return Prediction(frozenset(usual), frozenset(possible), _format_reasoning(logs, dict.fromkeys(reasons)))


def _fates_with_unusual_timing(leader: str, logs: Mapping[str, LogPosition]) -> set[ReplicaFate]:
    """Return the fates that are possible under `leader` if some old log can be elected (rules 2 to 6 of `predict`)."""
    fates = {ReplicaFate.FROZEN, ReplicaFate.DIVERGED, ReplicaFate.STUCK}
    if all(_could_be_only_empty_entries(logs[leader], logs[each]) for each in _managers_committed_beyond(leader, logs)):
        fates.add(ReplicaFate.ALIKE)  # rule 5: no real change that is committed would have to be undone
    return fates


def _outcome_if_first_candidate(name: str, logs: Mapping[str, LogPosition]) -> tuple[ReplicaFate | None, Message]:
    """Predict and explain the managers' condition if `name` campaigns first; None if a newer log then deposes it."""
    newer = _managers_with_newer_log(name, logs)  # the managers whose state is lost if `name` stays the leader
    non_members = [other for other in logs if other not in _members(name, logs)]
    if non_members:
        return ReplicaFate.LEFT_OUT, message("Its log does not list {managers} as a member.", managers=non_members)
    if not newer:
        return ReplicaFate.ALIKE, message("No log is newer, so the others catch up.")
    # Each message below extends `reason` (placeholder {leads}), which says in which term the old log leads.
    term = logs[name].term + 1  # the term in which it leads
    highest = max(other.term for other in logs.values())  # the highest term that any manager starts with
    if term < highest:  # rule 2 of `predict`: the higher term deposes it
        reason = message(
            "It leads in term {term} and steps down as soon as it learns of term {highest}.", term=term, highest=highest
        )
        fewest_votes = min(_count_certain_votes(other, newer, term, logs) for other in newer)
        if fewest_votes >= _quorum(name, logs):  # whichever newer manager campaigns next, it wins
            return None, message(
                "{leads} With its vote, {newer} can be elected before another election starts.",
                leads=reason,
                newer=newer,
            )
        term = highest + 1  # it is re-elected
        reason = message(
            "{leads} Its vote is not enough to elect {newer}, so it can be re-elected in a higher term.",
            leads=reason,
            newer=newer,
        )
    else:
        reason = message("It leads in term {term}, and no manager has a higher term.", term=term)
    # From here on, `name` stays the leader in `term`, although its log is old.
    if conflicting := [other for other in newer if logs[other].last_term == term]:  # rule 4: two leaders in one term
        return ReplicaFate.DIVERGED, message(
            "{leads} The log of {same} has different entries in that term, but Raft cannot detect the conflict. All "
            "managers show the leader's state, which can change after the next election.",
            leads=reason,
            same=conflicting,
        )
    committed_more = _managers_committed_beyond(name, logs)
    if not committed_more:  # rule 5: only uncommitted entries are lost
        return ReplicaFate.ALIKE, message(
            "{leads} The extra entries on {newer} are uncommitted, so they are overwritten.", leads=reason, newer=newer
        )
    return ReplicaFate.FROZEN, message(  # rule 3: committed entries cannot be overwritten
        "{leads} {keep} has committed entries that the leader lacks, so it is considered up to date and receives no "
        "more. All managers show the leader's state.",
        leads=reason,
        keep=committed_more,
    )


def _count_certain_votes(name: str, newer: Iterable[str], term: int, logs: Mapping[str, LogPosition]) -> int:
    """Count the votes that `name` is sure to get after the first candidate has led in `term` and stepped down.

    The voters are the managers in `newer` and that ex-leader, whose log now ends with an entry of `term`.
    """
    votes_from_newer = len([other for other in newer if logs[other].recency_key <= logs[name].recency_key])
    has_ex_leaders_vote = term <= logs[name].last_term  # nobody votes for a log that is older than their own
    return votes_from_newer + 1 if has_ex_leaders_vote else votes_from_newer


def _members(name: str, logs: Mapping[str, LogPosition]) -> Iterable[str]:
    members = logs[name].members
    return logs.keys() if members is None else members


def _quorum(name: str, logs: Mapping[str, LogPosition]) -> int:
    return len(list(_members(name, logs))) // 2 + 1


def _managers_with_newer_log(name: str, logs: Mapping[str, LogPosition]) -> list[str]:
    return [other for other, log in logs.items() if log.recency_key > logs[name].recency_key]


def _managers_committed_beyond(name: str, logs: Mapping[str, LogPosition]) -> list[str]:
    """Return the managers that have committed entries beyond the log of `name`. No leader can undo those."""
    return [other for other in _managers_with_newer_log(name, logs) if logs[other].commit > logs[name].last_index]


def _could_be_only_empty_entries(old: LogPosition, newer: LogPosition) -> bool:
    """Whether all entries that `newer` has committed beyond `old` could be the empty entries that start each term."""
    return newer.commit - old.last_index <= newer.last_term - old.last_term  # at most one extra entry per extra term


def _format_reasoning(logs: Mapping[str, LogPosition], reasons: Iterable[Message]) -> Message:
    log_lines = [
        message("{manager}: {log}, term {term}", manager=name, log=log.describe(), term=log.term)
        for name, log in logs.items()
    ]
    return message("{lines:lines}", lines=[*log_lines, *reasons])
