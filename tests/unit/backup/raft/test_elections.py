"""Parsing Raft start positions, elections and panics from dockerd logs.

`line` formats a log line at a `second` after `NOON`. `A` and `B` are Raft ids.
"""

from dataclasses import replace

import pytest

from fakes.engine_log import NOON, A, B, line
from swarmdrill._internal.backup.raft.elections import (
    ElectionEvent,
    ElectionKind,
    ElectionTimeline,
    StartPosition,
    election_moments,
    events_since_last_start,
    first_candidate,
    parse_raft_events,
    parse_start_positions,
)
from swarmdrill._internal.backup.raft.model import LogPosition

START_MESSAGE = f"newRaft {A} [peers: [], term: 3, commit: 25, applied: 0, lastindex: 26, lastterm: 2]"


def make_event(
    kind: ElectionKind, *, time: float, raft_id: str = "", term: int = 0, peer: str = "", message: str = ""
) -> ElectionEvent:
    return ElectionEvent(time, raft_id, kind, term, peer, message)


class TestStarts:
    def test_position_is_parsed(self) -> None:
        expected = StartPosition(time=NOON + 31.25, raft_id=A, term=3, commit=25, last_index=26, last_term=2)
        assert parse_start_positions(line(START_MESSAGE, second=31.25)) == (expected,)

    def test_every_start_is_returned_in_order(self) -> None:
        later = START_MESSAGE.replace("commit: 25", "commit: 26")
        text = "\n".join([line(START_MESSAGE), "noise", line(later, second=9)])
        assert [position.commit for position in parse_start_positions(text)] == [25, 26]

    def test_peer_list_is_tolerated(self) -> None:
        text = line(START_MESSAGE.replace("peers: []", f"peers: [{A},{B}]"))
        assert parse_start_positions(text)[0].last_index == 26

    def test_position_converts_to_a_model_log(self) -> None:
        (position,) = parse_start_positions(line(START_MESSAGE))
        expected = LogPosition(term=3, last_term=2, last_index=26, commit=25, state_name="newest")
        assert position.to_log_position("newest") == expected

    @pytest.mark.parametrize(
        "prefix", ["", "Nov 24 08:20:00 manager1 dockerd[123]: ", "\x1b[0m"], ids=["none", "syslog", "colour code"]
    )
    def test_line_prefix_is_ignored(self, prefix: str) -> None:
        assert len(parse_start_positions(prefix + line(START_MESSAGE))) == 1

    def test_time_zone_is_respected(self) -> None:
        # The same clock time in UTC+1 is an hour earlier.
        assert parse_start_positions(line(START_MESSAGE).replace('00Z"', '00+01:00"'))[0].time == NOON - 3600


class TestEvents:
    @pytest.mark.parametrize(
        ("message", "kind", "term", "peer"),
        [
            pytest.param(START_MESSAGE, ElectionKind.START, 3, "", id="start"),
            pytest.param(f"{A} is starting a new election at term 3", ElectionKind.CAMPAIGN, 3, "", id="campaign"),
            pytest.param(f"{A} became candidate at term 4", ElectionKind.CANDIDATE, 4, "", id="candidate"),
            pytest.param(f"{A} became leader at term 4", ElectionKind.LEADER, 4, "", id="leader"),
            pytest.param(f"{A} became follower at term 4", ElectionKind.FOLLOWER, 4, "", id="follower"),
            pytest.param(f"raft.node: {A} elected leader {B} at term 4", ElectionKind.ELECTED, 4, B, id="elected"),
            pytest.param(
                f"raft.node: {A} changed leader from {A} to {B} at term 5",
                ElectionKind.LEADER_CHANGED,
                5,
                B,
                id="leader changed",
            ),
            pytest.param(f"raft.node: {A} lost leader {B} at term 5", ElectionKind.LEADER_LOST, 5, B, id="leader lost"),
            pytest.param(
                f"{A} [logterm: 2, index: 26, vote: 0] cast MsgVote for {B} [logterm: 3, index: 30] at term 4",
                ElectionKind.VOTED,
                4,
                B,
                id="voted",
            ),
            pytest.param(
                f"{A} [logterm: 3, index: 30, vote: 0] rejected MsgVote from {B} [logterm: 2, index: 26] at term 4",
                ElectionKind.REFUSED,
                4,
                B,
                id="refused",
            ),
            pytest.param(
                f"{A} [logterm: 3, index: 30, vote: 0] ignored MsgVote from {B} [logterm: 2, index: 26] at term 4: "
                "lease is not expired (remaining ticks: 7)",
                ElectionKind.IGNORED,
                4,
                B,
                id="ignored during lease",
            ),
            pytest.param(
                f"{A} [term: 5] ignored a MsgVote message with lower term from {B} [term: 4]",
                ElectionKind.IGNORED,
                4,
                B,
                id="ignored for lower term",
            ),
            pytest.param(
                f"{A} received MsgVoteResp from {B} at term 4", ElectionKind.GRANTED, 4, B, id="vote received"
            ),
            pytest.param(
                f"{A} received MsgVoteResp rejection from {B} at term 4",
                ElectionKind.REFUSAL,
                4,
                B,
                id="refusal received",
            ),
            pytest.param(
                f"{A} [term: 4] received a MsgAppResp message with higher term from {B} [term: 5]",
                ElectionKind.HIGHER_TERM,
                5,
                B,
                id="higher term",
            ),
            pytest.param(
                f"{A} stepped down to follower since quorum is not active",
                ElectionKind.STEPPED_DOWN,
                0,
                "",
                id="stepped down",
            ),
        ],
    )
    def test_each_kind_of_event_is_parsed(self, message: str, kind: ElectionKind, term: int, peer: str) -> None:
        """Manager A logs each message. If a message has two current terms, the event gets that of the peer, B."""
        assert parse_raft_events(line(message, second=1)) == (
            make_event(kind, time=NOON + 1, raft_id=A, term=term, peer=peer, message=message),
        )

    def test_log_conflict_event_has_no_manager_id(self) -> None:
        message = "found conflict at index 27 [existing term: 3, conflicting term: 5]"
        assert parse_raft_events(line(message)) == (
            make_event(ElectionKind.CONFLICT, time=NOON, term=5, message=message),
        )

    def test_failed_apply_keeps_its_error_text(self) -> None:
        events = parse_raft_events(
            line("failed to apply actions from raft", level="error", fields='error="object does not exist"')
        )
        assert [event.kind for event in events] == [ElectionKind.MISAPPLIED]
        assert "object does not exist" in events[0].message

    @pytest.mark.parametrize(
        "message",
        [
            "tocommit(46) is out of range [lastIndex(24)]. Was the raft log corrupted, truncated, or lost?",
            "entry 25 conflict with committed entry [committed(46)]",
            "5d8 state.commit 46 is out of range [0, 24]",
        ],
    )
    def test_a_panic_counts_once(self, message: str) -> None:
        # Dockerd logs the panic, and then Go prints it again with a stack trace.
        dump = "panic: (*logrus.Entry) 0xc000a3c2a0\n\ngoroutine 512 [running]:\nmain.main()"
        assert parse_raft_events(f"{line(message, level='panic')}\n{dump}") == (
            make_event(ElectionKind.PANIC, time=NOON, message=message),
        )

    def test_panic_without_a_timestamp_gets_the_time_of_the_previous_line(self) -> None:
        text = f"{line(f'{A} became leader at term 4', second=5)}\npanic: need non-empty snapshot\n\ngoroutine 1:"
        assert parse_raft_events(text)[-1] == make_event(
            ElectionKind.PANIC, time=NOON + 5, message="need non-empty snapshot"
        )

    def test_escaped_quotes_are_unescaped(self) -> None:
        events = parse_raft_events(line(r"a \"quoted\" word", level="panic"))
        assert events[0].message == 'a "quoted" word'

    @pytest.mark.parametrize(
        "text",
        [
            "",
            line("Loading containers: start."),
            line("node is ready: became leader"),
            'time="2026-11-24T08:20:31Z" level=info msg=unquoted',
            "a container said: don't panic: all is well",
        ],
        ids=["empty", "other message", "no Raft id", "unquoted message", "panic in other text"],
    )
    def test_unrelated_lines_give_no_events(self, text: str) -> None:
        assert parse_raft_events(text) == ()


def candidacy(at: float, *, term: int = 4) -> ElectionEvent:
    return make_event(ElectionKind.CANDIDATE, time=at, raft_id=A, term=term)


START_EVENT = make_event(ElectionKind.START, time=10, raft_id=A, term=3)


class TestFirstCandidate:
    def test_earliest_candidate_is_returned(self) -> None:
        by_machine = {
            "manager1": [START_EVENT, candidacy(24)],
            "manager2": [START_EVENT, candidacy(22), candidacy(39)],
            "manager3": [START_EVENT],
        }
        assert first_candidate(by_machine) == "manager2"

    def test_candidacies_before_the_last_start_are_ignored(self) -> None:
        restart = replace(START_EVENT, time=30)
        by_machine = {
            "manager1": [START_EVENT, candidacy(21), restart],
            "manager2": [START_EVENT, restart, candidacy(44)],
        }
        assert first_candidate(by_machine) == "manager2"

    def test_log_without_a_candidate_gives_none(self) -> None:
        assert first_candidate({"manager1": [START_EVENT], "manager2": []}) is None

    def test_all_candidacies_count_if_no_start_is_logged(self) -> None:
        assert events_since_last_start([candidacy(1), candidacy(2)]) == (candidacy(1), candidacy(2))


def test_timeline_is_relative_to_the_first_start_and_round_trips_through_text() -> None:
    start = make_event(ElectionKind.START, time=10.0, raft_id=A, term=2)
    vote = make_event(ElectionKind.VOTED, time=21.5, raft_id=A, term=3, peer=B)
    vote_before_start = replace(vote, time=1.0)
    by_machine = {"a": [vote_before_start, start, vote], "b": [replace(start, time=10.25, raft_id=B)]}
    # Machine a started with the old state, and b with the newest. The leader "" (none) is written as "-".
    timeline = ElectionTimeline({"a": "old", "b": "newest"}, election_moments(by_machine), leaders=("a", "b", ""))
    # After the leaders, each line has a machine, its state, and its events as `MILLISECONDS KIND TERM [PEER]`.
    assert timeline.serialize() == "leaders a b -\na old, 0 START 2, 11500 VOTED 3 b\nb newest, 250 START 2"
    assert ElectionTimeline.parse(timeline.serialize()) == timeline
