"""Simulate one manager's elections and replication as etcd's Raft library does them, driven by ticks and messages."""

import random
from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from raft_simulator.replicated_log import Entry, ReplicatedLog

# SwarmKit manager/state/raft/raft.go DefaultNodeConfig, in Engine 20.10 to 28; a tick is 1 s and a heartbeat is sent at
# each (NewNode). dockerd's daemon/config/config.go has a key for the ticks, but no flag, so validation refuses the key.
# CheckQuorum is true. NewNode does not pass on PreVote, so that is off.
ELECTION_TICKS = 10


class RaftMessageKind(StrEnum):
    """The message types, named as in etcd's `raftpb`."""

    VOTE = "MsgVote"
    VOTE_ANSWER = "MsgVoteResp"
    APPEND = "MsgApp"
    APPEND_ANSWER = "MsgAppResp"
    HEARTBEAT = "MsgHeartbeat"
    HEARTBEAT_ANSWER = "MsgHeartbeatResp"


@dataclass(frozen=True)
class RaftMessage:
    """A message from one manager to another. `term` is the sender's at the time of sending.

    `index` and `log_term` identify an entry: in a VOTE, the candidate's last one; in an APPEND, the one before
    `entries`; in an APPEND_ANSWER, the one accepted or rejected.
    """

    kind: RaftMessageKind
    sender: str
    recipient: str
    term: int
    index: int = 0
    log_term: int = 0
    entries: tuple[Entry, ...] = ()
    commit: int = 0  # the highest index that the leader knows to be committed on both sides
    reject: bool = False
    reject_hint: int = 0  # in a rejection, the last index at which the logs may match


@dataclass
class FollowerProgress:
    """The leader's view of a follower: it has every entry up to `match_index`, and `next_index` is the next to send.

    Snapshots and flow control by size are left out. Source: etcd raft `tracker/progress.go`, in 3.3 `progress.go`.
    """

    next_index: int
    match_index: int = 0
    is_replicating: bool = False  # entries are streamed (StateReplicate), not sent once per response (StateProbe)
    probe_sent: bool = False  # a probe is awaiting its response
    recently_active: bool = False  # the follower has responded since the last quorum check (RecentActive)

    @property
    def is_paused(self) -> bool:
        """Whether nothing may be sent now (IsPaused)."""
        return self.probe_sent and not self.is_replicating

    def try_advance(self, index: int) -> bool:
        """Record that the follower has `index`, and return whether `match_index` advanced (MaybeUpdate)."""
        has_advanced = index > self.match_index  # like etcd, this does not check that the leader has `index` itself
        if has_advanced:
            self.match_index, self.probe_sent = index, False
        self.next_index = max(self.next_index, index + 1)
        return has_advanced

    def try_decrease(self, rejected_index: int, hint: int) -> bool:
        """Move `next_index` back after a rejection. Return False if the rejection is considered stale (MaybeDecrTo)."""
        if self.is_replicating:
            if rejected_index <= self.match_index:
                return False
            self.next_index = self.match_index + 1
            return True
        if self.next_index - 1 != rejected_index:
            return False
        self.next_index, self.probe_sent = max(min(rejected_index, hint + 1), 1), False
        return True

    def start_replicating(self) -> None:
        """Switch to streaming entries (BecomeReplicate)."""
        self.is_replicating, self.probe_sent, self.next_index = True, False, self.match_index + 1

    def start_probing(self) -> None:
        """Switch to one message per response (BecomeProbe)."""
        self.is_replicating, self.probe_sent, self.next_index = False, False, self.match_index + 1

    def record_sent(self, entry_count: int) -> None:
        """Record that this many entries were sent (OptimisticUpdate)."""
        if self.is_replicating:
            self.next_index += entry_count
        elif entry_count:
            self.probe_sent = True


class ReplicaRole(StrEnum):
    """A manager's Raft role in its current term."""

    FOLLOWER = "follower"
    CANDIDATE = "candidate"
    LEADER = "leader"


class Replica:
    """A simulated manager, which starts with the HardState term `term` and draws its election timeouts from `rng`.

    A vote cast before the start is not remembered, so the manager can vote again in that term. This matters only for a
    candidate with a lower term and a log that is at least as new. Source: etcd raft 3.5 `raft.go`, whose functions are
    named in parentheses below; 3.3 behaves the same.
    """

    def __init__(self, name: str, members: Sequence[str], log: ReplicatedLog, term: int, rng: random.Random) -> None:
        self.name, self.log, self.rng = name, log, rng
        self.peers = tuple(member for member in members if member != name)
        self.quorum = len(members) // 2 + 1
        self.outbox: list[RaftMessage] = []
        self.elections_started = 0
        self.term, self.voted_for = term, ""
        self._become_follower(term, leader="")

    @property
    def is_leader(self) -> bool:
        return self.role is ReplicaRole.LEADER

    def _reset(self, term: int) -> None:
        if self.term != term:
            self.term, self.voted_for = term, ""
        self.leader = ""
        self.elapsed_ticks = 0  # since the last leader message or granted vote; on a leader, since its quorum check
        self.timeout_ticks = ELECTION_TICKS + self.rng.randrange(ELECTION_TICKS)
        self.votes: dict[str, bool] = {}
        self.progress = {peer: FollowerProgress(self.log.last_index + 1) for peer in self.peers}

    def _become_follower(self, term: int, leader: str) -> None:
        self._reset(term)
        self.leader, self.role = leader, ReplicaRole.FOLLOWER

    def tick(self) -> None:
        """Advance the clock by one second (tickElection, tickHeartbeat)."""
        self.elapsed_ticks += 1
        if not self.is_leader:
            if self.elapsed_ticks >= self.timeout_ticks:
                self.campaign()
            return
        if self.elapsed_ticks >= ELECTION_TICKS:
            self.elapsed_ticks = 0
            self._check_quorum()
        if self.is_leader:  # still, after the quorum check
            for peer, progress in self.progress.items():
                commit = min(progress.match_index, self.log.commit_index)
                self.outbox.append(RaftMessage(RaftMessageKind.HEARTBEAT, self.name, peer, self.term, commit=commit))

    def _check_quorum(self) -> None:
        active_peers = [peer for peer, progress in self.progress.items() if progress.recently_active]
        if len(active_peers) + 1 < self.quorum:  # the leader counts itself
            self._become_follower(self.term, leader="")
        for progress in self.progress.values():
            progress.recently_active = False

    def campaign(self) -> None:
        """Start an election. A sole member elects itself at once (hup, campaign, becomeCandidate)."""
        self._reset(self.term + 1)
        self.role, self.voted_for = ReplicaRole.CANDIDATE, self.name
        self.elections_started += 1
        self.votes[self.name] = True
        self._count_votes()
        if self.is_leader:
            return
        index, log_term = self.log.last_index, self.log.last_term
        for peer in self.peers:
            self.outbox.append(RaftMessage(RaftMessageKind.VOTE, self.name, peer, self.term, index, log_term))

    def _count_votes(self) -> None:
        votes = list(self.votes.values())
        member_count = len(self.peers) + 1
        if votes.count(True) >= self.quorum:
            self._reset(self.term)
            self.leader, self.role = self.name, ReplicaRole.LEADER
            self.propose("")  # the empty entry that starts each term
        elif votes.count(False) > member_count - self.quorum:  # too many refusals for a quorum
            self._become_follower(self.term, leader="")

    def propose(self, content: str) -> None:
        """Add an entry as the leader, and send it (becomeLeader, appendEntry, bcastAppend)."""
        self.log.add(Entry(self.term, content))
        self._commit()
        self._broadcast()

    def _commit(self) -> bool:
        """Commit what a quorum has, if it ends in the current term. Return whether the index advanced (maybeCommit)."""
        match_indexes = [self.log.last_index, *(progress.match_index for progress in self.progress.values())]
        index = sorted(match_indexes, reverse=True)[self.quorum - 1]  # the highest index that a quorum has
        if index <= self.log.commit_index or self.log.term_at(index) != self.term:
            return False
        self.log.commit_to(index)
        return True

    def _broadcast(self) -> None:
        for peer in self.peers:
            if not self.progress[peer].is_paused:
                self._send_append(peer)

    def _send_append(self, peer: str) -> None:
        progress = self.progress[peer]
        previous = progress.next_index - 1
        entries = self.log.entries_from(progress.next_index)
        log_term, commit = self.log.term_at(previous), self.log.commit_index
        message = RaftMessage(RaftMessageKind.APPEND, self.name, peer, self.term, previous, log_term, entries, commit)
        self.outbox.append(message)
        progress.record_sent(len(entries))

    def report_unreachable(self, peer: str) -> None:
        """Handle a failed delivery to `peer` (stepLeader: MsgUnreachable)."""
        if self.is_leader and self.progress[peer].is_replicating:
            self.progress[peer].start_probing()

    def step(self, message: RaftMessage) -> None:
        """Handle an incoming message (Step). Raises Panic wherever etcd raft panics."""
        from_leader = message.kind in (RaftMessageKind.APPEND, RaftMessageKind.HEARTBEAT)
        if message.term > self.term:
            has_leader_lease = self.leader and self.elapsed_ticks < ELECTION_TICKS
            if message.kind is RaftMessageKind.VOTE and has_leader_lease:  # it heard from a leader recently
                return
            self._become_follower(message.term, message.sender if from_leader else "")
        elif message.term < self.term:
            if from_leader:  # the term of the answer makes that leader step down
                self.outbox.append(self._make_response(message, RaftMessageKind.APPEND_ANSWER))
            return
        if message.kind is RaftMessageKind.VOTE:
            self._handle_vote_request(message)
        elif from_leader and not self.is_leader:
            self._handle_leader_message(message)
        elif message.kind is RaftMessageKind.VOTE_ANSWER and self.role is ReplicaRole.CANDIDATE:
            self.votes.setdefault(message.sender, not message.reject)
            self._count_votes()
        elif message.kind in (RaftMessageKind.APPEND_ANSWER, RaftMessageKind.HEARTBEAT_ANSWER) and self.is_leader:
            self._handle_response(message)

    def _make_response(
        self, request: RaftMessage, kind: RaftMessageKind, index: int = 0, *, reject: bool = False
    ) -> RaftMessage:
        return RaftMessage(kind, self.name, request.sender, self.term, index, reject=reject)

    def _handle_vote_request(self, message: RaftMessage) -> None:
        can_vote = self.voted_for == message.sender or (not self.voted_for and not self.leader)
        granted = can_vote and self.log.is_up_to_date(message.index, message.log_term)
        if granted:
            self.elapsed_ticks, self.voted_for = 0, message.sender
        self.outbox.append(self._make_response(message, RaftMessageKind.VOTE_ANSWER, reject=not granted))

    def _handle_leader_message(self, message: RaftMessage) -> None:
        if self.role is ReplicaRole.CANDIDATE:
            self._become_follower(message.term, message.sender)
        self.elapsed_ticks, self.leader = 0, message.sender
        if message.kind is RaftMessageKind.HEARTBEAT:
            self.log.commit_to(message.commit)
            answer = self._make_response(message, RaftMessageKind.HEARTBEAT_ANSWER)
        else:
            answer = self._handle_append(message)
        self.outbox.append(answer)

    def _handle_append(self, message: RaftMessage) -> RaftMessage:
        """Append the leader's entries and return the response (handleAppendEntries)."""
        if message.index < self.log.commit_index:  # already committed here: tell the leader where to continue
            return self._make_response(message, RaftMessageKind.APPEND_ANSWER, self.log.commit_index)
        if self.log.try_append(message.index, message.log_term, message.entries, message.commit):
            last = message.index + len(message.entries)
            return self._make_response(message, RaftMessageKind.APPEND_ANSWER, last)
        hint = self.log.find_conflict_by_term(min(message.index, self.log.last_index), message.log_term)
        rejection = self._make_response(message, RaftMessageKind.APPEND_ANSWER, message.index, reject=True)
        return replace(rejection, log_term=self.log.term_at(hint), reject_hint=hint)

    def _handle_response(self, message: RaftMessage) -> None:
        """Handle a follower's response as the leader (stepLeader)."""
        peer, progress = message.sender, self.progress[message.sender]
        progress.recently_active = True
        if message.kind is RaftMessageKind.HEARTBEAT_ANSWER:
            progress.probe_sent = False
            if progress.match_index < self.log.last_index:
                self._send_append(peer)
        elif message.reject:
            self._handle_rejection(peer, message)
        else:  # the follower accepted an APPEND
            was_paused = progress.is_paused
            if not progress.try_advance(message.index):
                return
            if not progress.is_replicating:
                progress.start_replicating()
            if self._commit():
                self._broadcast()
            elif was_paused:  # it missed broadcasts while paused, so send it the commit index
                self._send_append(peer)
            if self.log.entries_from(progress.next_index):  # some entries are still unsent
                self._send_append(peer)

    def _handle_rejection(self, peer: str, message: RaftMessage) -> None:
        progress = self.progress[peer]
        hint = message.reject_hint
        if message.log_term:  # the follower's term at `hint`: skip the leader's entries of later terms
            hint = self.log.find_conflict_by_term(hint, message.log_term)
        if progress.try_decrease(message.index, hint):
            if progress.is_replicating:
                progress.start_probing()
            self._send_append(peer)
