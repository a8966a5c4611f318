"""The Raft simulation's manager follows the rules of etcd's raft library that decide a restore's outcome, including the
two that make it panic.

The manager under test is called "one". Its peers are "two" and "three". `step` delivers a message to it, `tick`
advances its clock, and `outbox` has the messages that it has sent.

A log is given by the terms of its entries, whose indexes start at 1. So `make_follower(1, 1, 2)` has two entries of
term 1 and one of term 2. `make_leader(1, 1)` leads in term 2, and has appended an empty entry of that term at index 3.
An append names the entry that precedes the new ones, by its index and term.
"""

import random
from typing import Any

import pytest

from raft_simulator.replica import (
    ELECTION_TICKS,
    FollowerProgress,
    RaftMessage,
    RaftMessageKind,
    Replica,
    ReplicaRole,
)
from raft_simulator.replicated_log import Entry, Panic, ReplicatedLog

MEMBERS = ("one", "two", "three")


def incoming(kind: RaftMessageKind, **fields: Any) -> RaftMessage:
    """Return a message to manager "one". `index` and `log_term` identify a log entry, and `term` is the sender's."""
    return RaftMessage(kind, recipient="one", **fields)


def entries_of(*terms: int) -> list[Entry]:
    """Return one log entry for each of the given terms."""
    return [Entry(term, f"entry {index}") for index, term in enumerate(terms, 1)]


def make_follower(*terms: int, term: int = 0, committed: int = 0, members: tuple[str, ...] = MEMBERS) -> Replica:
    """Return manager "one", a follower with one log entry per term in `terms`. `term` defaults to the last entry's."""
    log = ReplicatedLog(entries_of(*terms), committed)
    return Replica("one", members, log, term or log.last_term, random.Random(1))


def make_leader(*terms: int) -> Replica:
    """Return manager "one", just elected in the next term. Its log ends with a new leader's empty entry."""
    manager = make_follower(*terms)
    manager.campaign()
    manager.step(incoming(RaftMessageKind.VOTE_ANSWER, sender="two", term=manager.term))
    manager.outbox.clear()
    return manager


def responses_to(manager: Replica, message: RaftMessage) -> list[RaftMessage]:
    """Deliver `message` to the manager, and return the messages that it sends as a result."""
    manager.outbox.clear()
    manager.step(message)
    return manager.outbox


def grants_vote(manager: Replica, request: RaftMessage) -> bool:
    [answer] = responses_to(manager, request)
    return not answer.reject


class TestLog:
    def test_entries_that_differ_in_their_term_are_replaced(self) -> None:
        log = ReplicatedLog(entries_of(1, 1, 2, 2), commit_index=2)
        # The new entry follows entry 2, so it gets index 3. It replaces the old entry 3 and all later ones.
        assert log.try_append(index=2, term=1, entries=[Entry(3, "new")], commit=3)
        assert log.entries_from(3) == (Entry(3, "new"),)
        assert log.commit_index == 3

    def test_entry_with_the_same_index_and_term_is_kept_regardless_of_content(self) -> None:
        log = ReplicatedLog(entries_of(1, 2), commit_index=1)
        # "other" would be entry 2 of term 2, which the log already has. So only "next" is appended.
        assert log.try_append(index=1, term=1, entries=[Entry(2, "other"), Entry(2, "next")], commit=3)
        assert log.entries_from() == (*entries_of(1, 2), Entry(2, "next"))

    def test_append_without_a_matching_entry_is_rejected(self) -> None:
        log = ReplicatedLog(entries_of(1, 1), commit_index=2)
        # The log has no entry 3 to append after.
        assert not log.try_append(index=3, term=1, entries=[Entry(2)], commit=4)

    def test_a_committed_entry_is_never_replaced(self) -> None:
        with pytest.raises(Panic, match=r"entry 2 conflict with committed entry \[committed\(2\)\]"):
            ReplicatedLog(entries_of(1, 1), commit_index=2).try_append(index=1, term=1, entries=[Entry(2)], commit=2)

    def test_commit_beyond_the_last_entry_panics(self) -> None:
        with pytest.raises(Panic, match=r"tocommit\(46\) is out of range \[lastIndex\(2\)\]"):
            ReplicatedLog(entries_of(1, 1), commit_index=1).commit_to(46)

    def test_commit_index_never_decreases(self) -> None:
        log = ReplicatedLog(entries_of(1, 1), commit_index=2)
        log.commit_to(1)
        assert log.commit_index == 2

    @pytest.mark.parametrize("committed", [-1, 3])
    def test_commit_index_out_of_range_raises(self, committed: int) -> None:
        with pytest.raises(ValueError, match="out of range"):
            ReplicatedLog(entries_of(1, 1), commit_index=committed)

    @pytest.mark.parametrize(
        ("last_index", "last_term", "is_up_to_date"),
        [
            pytest.param(2, 2, True, id="same"),
            pytest.param(3, 2, True, id="longer"),
            pytest.param(1, 3, True, id="shorter with a later term"),
            pytest.param(1, 2, False, id="shorter"),
            pytest.param(9, 1, False, id="longer with an earlier term"),
        ],
    )
    def test_up_to_date_compares_term_then_index(self, last_index: int, last_term: int, is_up_to_date: bool) -> None:
        # The arguments describe a candidate's last entry. This log's own is entry 2, of term 2.
        assert ReplicatedLog(entries_of(1, 2), commit_index=0).is_up_to_date(last_index, last_term) is is_up_to_date


class TestElection:
    def test_time_outs_are_ten_to_nineteen_ticks(self) -> None:
        timeouts = {
            Replica("one", MEMBERS, ReplicatedLog([], commit_index=0), term=0, rng=random.Random(seed)).timeout_ticks
            for seed in range(300)
        }
        assert timeouts == set(range(10, 20))

    def test_follower_becomes_candidate_after_its_timeout(self) -> None:
        manager = make_follower(1, 1)
        for _ in range(manager.timeout_ticks):
            assert manager.role is ReplicaRole.FOLLOWER
            manager.tick()
        assert manager.role is ReplicaRole.CANDIDATE
        assert manager.term == 2
        assert [(message.kind, message.recipient, message.index, message.log_term) for message in manager.outbox] == [
            (RaftMessageKind.VOTE, "two", 2, 1),
            (RaftMessageKind.VOTE, "three", 2, 1),
        ]

    def test_sole_member_elects_itself(self) -> None:
        manager = make_follower(1, members=("one",))
        manager.campaign()
        assert manager.is_leader
        assert manager.log.entries_from(2) == (Entry(2),)  # the new leader's empty entry, of term 2
        assert manager.log.commit_index == 2

    def test_a_majority_of_refusals_ends_a_candidacy(self) -> None:
        manager = make_follower(1)
        manager.campaign()
        for peer in manager.peers:
            assert manager.role is ReplicaRole.CANDIDATE
            manager.step(incoming(RaftMessageKind.VOTE_ANSWER, sender=peer, term=2, reject=True))
        assert manager.role is ReplicaRole.FOLLOWER

    @pytest.mark.parametrize(
        ("index", "log_term", "granted"), [(2, 1, True), (1, 1, False), (1, 2, True)], ids=["same", "older", "newer"]
    )
    def test_votes_for_a_log_that_is_at_least_as_new(self, index: int, log_term: int, granted: bool) -> None:
        """`index` and `log_term` describe the candidate's last entry. The voter's own is entry 2, of term 1."""
        manager = make_follower(1, 1)
        [answer] = responses_to(
            manager, incoming(RaftMessageKind.VOTE, sender="two", term=2, index=index, log_term=log_term)
        )
        assert answer.kind is RaftMessageKind.VOTE_ANSWER
        assert answer.reject is not granted
        assert manager.term == 2

    def test_votes_for_only_one_candidate_per_term(self) -> None:
        manager = make_follower(1)
        request_from_two = incoming(RaftMessageKind.VOTE, sender="two", term=2, index=1, log_term=1)
        request_from_three = incoming(RaftMessageKind.VOTE, sender="three", term=2, index=1, log_term=1)
        manager.step(request_from_two)
        assert not grants_vote(manager, request_from_three)
        assert grants_vote(manager, request_from_two), "the same candidate may ask again"

    def test_a_candidate_of_a_lower_term_gets_no_answer(self) -> None:
        request = incoming(RaftMessageKind.VOTE, sender="two", term=4, index=9, log_term=4)
        assert responses_to(make_follower(1, term=5), request) == []

    def test_follower_with_a_leader_ignores_candidates_for_ten_ticks(self) -> None:
        manager = make_follower(1)
        manager.step(incoming(RaftMessageKind.HEARTBEAT, sender="two", term=2))
        candidacy = incoming(RaftMessageKind.VOTE, sender="three", term=3, index=9, log_term=2)
        for _ in range(ELECTION_TICKS - 1):
            manager.tick()
        assert responses_to(manager, candidacy) == []
        manager.timeout_ticks = ELECTION_TICKS + 1  # so that it does not campaign itself at the tenth tick
        manager.tick()
        assert grants_vote(manager, candidacy)

    def test_append_of_a_lower_term_is_answered_with_the_current_term(self) -> None:
        [answer] = responses_to(
            make_follower(1, term=5), incoming(RaftMessageKind.APPEND, sender="two", term=4, index=1, log_term=1)
        )
        assert answer.kind is RaftMessageKind.APPEND_ANSWER
        assert answer.term == 5

    def test_leader_of_a_lower_term_steps_down_after_a_response(self) -> None:
        stale_leader = make_leader(1)
        stale_leader.step(incoming(RaftMessageKind.APPEND_ANSWER, sender="two", term=5))
        assert stale_leader.role is ReplicaRole.FOLLOWER
        assert stale_leader.term == 5
        assert stale_leader.leader == ""

    def test_a_leader_that_nobody_answers_steps_down(self) -> None:
        manager = make_leader(1)
        for _ in range(ELECTION_TICKS):
            assert manager.is_leader
            manager.tick()
        assert manager.role is ReplicaRole.FOLLOWER

    def test_leader_stays_while_one_of_two_followers_responds(self) -> None:
        manager = make_leader(1)
        for _ in range(5 * ELECTION_TICKS):
            manager.tick()
            manager.step(incoming(RaftMessageKind.HEARTBEAT_ANSWER, sender="three", term=manager.term))
        assert manager.is_leader


class TestReplication:
    def test_leader_commits_entries_that_a_majority_has(self) -> None:
        """Index 3 is the new leader's empty entry. The leader and one follower are a majority."""
        manager = make_leader(1, 1)
        assert manager.log.commit_index == 0
        manager.step(incoming(RaftMessageKind.APPEND_ANSWER, sender="two", term=manager.term, index=3))
        assert manager.log.commit_index == 3

    def test_older_term_entry_is_committed_only_with_a_current_term_entry(self) -> None:
        """A majority has entry 2, but that is from term 1, and the leader's term is 2."""
        manager = make_leader(1, 1)
        manager.step(incoming(RaftMessageKind.APPEND_ANSWER, sender="two", term=manager.term, index=2))
        assert manager.log.commit_index == 0

    def test_leader_retries_from_where_the_logs_agree(self) -> None:
        """The follower rejects an append after entry 4, and hints that the logs may match up to entry 2."""
        manager = make_leader(1, 1, 1, 1)
        [retry] = responses_to(
            manager,
            incoming(
                RaftMessageKind.APPEND_ANSWER, sender="two", term=2, index=4, log_term=1, reject=True, reject_hint=2
            ),
        )
        assert (retry.index, retry.log_term) == (2, 1)
        assert len(retry.entries) == 3  # entries 3 and 4, and the leader's empty entry

    def test_follower_that_committed_more_responds_with_its_commit_index(self) -> None:
        manager = make_follower(1, 1, 2, 2, committed=4)
        [answer] = responses_to(
            manager, incoming(RaftMessageKind.APPEND, sender="two", term=3, index=2, log_term=1, entries=(Entry(3),))
        )
        assert answer.index == 4  # the append starts below the commit index, so the follower ignores its entries
        assert not answer.reject
        assert manager.log.entries_from() == tuple(entries_of(1, 1, 2, 2))

    def test_leader_accepts_a_match_beyond_its_log_and_never_lowers_it(self) -> None:
        """The follower claims entry 46, although the leader has only 3. The leader then sends it nothing more."""
        manager = make_leader(1, 1)
        manager.step(incoming(RaftMessageKind.APPEND_ANSWER, sender="two", term=2, index=46))
        assert manager.progress["two"] == FollowerProgress(
            next_index=47, match_index=46, is_replicating=True, recently_active=True
        )
        # Neither a rejection of entry 46 nor a heartbeat's answer makes the leader send entries again.
        refusal = incoming(RaftMessageKind.APPEND_ANSWER, sender="two", term=2, index=46, log_term=0, reject=True)
        assert responses_to(manager, refusal) == []
        assert responses_to(manager, incoming(RaftMessageKind.HEARTBEAT_ANSWER, sender="two", term=2)) == []

    def test_heartbeat_commit_is_capped_at_the_followers_match(self) -> None:
        """Entry 3 is committed, but "three" has confirmed no entry."""
        manager = make_leader(1, 1)
        manager.step(incoming(RaftMessageKind.APPEND_ANSWER, sender="two", term=2, index=3))
        manager.outbox.clear()
        manager.tick()
        assert {message.recipient: message.commit for message in manager.outbox} == {"two": 3, "three": 0}

    def test_a_follower_that_lost_committed_entries_panics_at_a_heartbeat(self) -> None:
        with pytest.raises(Panic, match="tocommit"):
            # The heartbeat commits entry 3, but the follower has only two entries.
            make_follower(1, 1).step(incoming(RaftMessageKind.HEARTBEAT, sender="two", term=1, commit=3))

    def test_unreachable_follower_gets_no_more_entries_until_it_responds(self) -> None:
        """After a failed delivery the leader sends one probe ("lost"), and then pauses until it gets a response."""
        manager = make_leader(1)
        manager.step(incoming(RaftMessageKind.APPEND_ANSWER, sender="two", term=2, index=2))
        manager.report_unreachable("two")
        manager.propose("lost")
        manager.outbox.clear()
        manager.propose("not sent")
        assert [message.recipient for message in manager.outbox if message.recipient == "two"] == []
        [sent] = responses_to(manager, incoming(RaftMessageKind.HEARTBEAT_ANSWER, sender="two", term=2))
        assert [entry.content for entry in sent.entries] == ["lost", "not sent"]
