"""Measuring a recorded Raft election: unanswered vote requests, and the wait until the first manager is a candidate."""

from itertools import product
from statistics import mean

import pytest

from raft_simulator.election_measures import (
    expected_election_delay,
    first_election_delay,
    start_skew_seconds,
    vote_requests,
)
from swarmdrill._internal.backup.raft.elections import ElectionTimeline


def make_timeline(events_of_c: str) -> ElectionTimeline:
    """Return a fixed election timeline of managers a and b, plus manager c with the events `events_of_c`.

    An event is "MILLISECONDS KIND TERM [PEER]". Manager a requests votes in term 3 at 11.5 s and in term 4 at 23.5 s.
    "old" and "newest" describe the managers' Raft logs.
    """
    return ElectionTimeline.parse(
        "leaders a\n"
        "a old, 500 START 2, 11500 CANDIDATE 3, 23500 CANDIDATE 4\n"
        "b old, 0 START 2, 11510 REFUSED 3 a, 23510 VOTED 4 a\n"
        f"c newest, {events_of_c}"
    )


@pytest.mark.parametrize(
    ("events_of_c", "answered"),
    [
        pytest.param("9 START 3, 11510 REFUSED 3 a, 23510 VOTED 4 a", {3: True, 4: True}, id="none lost"),
        pytest.param("9 START 3, 23510 VOTED 4 a", {3: False, 4: True}, id="first lost"),
        pytest.param("9 START 3, 11510 VOTED 3 b", {3: False, 4: False}, id="answer to another"),
        pytest.param("9 START 3, 23510 IGNORED 3 a", {3: False, 4: True}, id="ignored under its own term"),
        pytest.param("9 START 3, 11510 IGNORED 3 a", {3: True, 4: False}, id="second lost"),
        pytest.param("12000 START 3", {4: False}, id="not started"),
        pytest.param("9 START 3, 12000 PANIC 0", {3: False}, id="panicked"),
    ],
)
def test_vote_request_is_answered_only_by_a_matching_response(events_of_c: str, answered: dict[int, bool]) -> None:
    """`answered` says, by term, whether manager c answered the request of manager a.

    A request counts only if c was running when it was sent. VOTED and REFUSED answer the request of the same term.
    IGNORED is logged with c's own term, so it answers the latest request before it, whatever that request's term.
    """
    requests_to_c = [request for request in vote_requests(make_timeline(events_of_c)) if request.peer == "c"]
    assert {request.term: request.answered for request in requests_to_c} == answered


def test_first_wait_is_measured_from_the_candidates_own_start() -> None:
    timeline = make_timeline("2000 START 3, 12000 CANDIDATE 4")
    assert start_skew_seconds(timeline) == 2.0  # b starts at 0 s, and c at 2 s
    assert first_election_delay(timeline) == 11.0  # a starts at 0.5 s, and is a candidate at 11.5 s


def test_first_wait_is_unknown_without_a_candidate() -> None:
    assert first_election_delay(ElectionTimeline.parse("leaders a\na old, 0 START 2")) is None


@pytest.mark.parametrize(
    "starts", [(0.0, 0.0, 0.0), (0.0, 0.4, 2.5), (30.0, 0.0)], ids=["simultaneous", "staggered", "one starts too late"]
)
def test_expected_wait_equals_the_mean_over_all_timeouts(starts: tuple[float, ...]) -> None:
    # An election timeout is 10 to 19 seconds. The manager whose start plus timeout is lowest campaigns first.
    waits = []
    for timeouts in product(range(10, 20), repeat=len(starts)):
        _, first_candidates_timeout = min(zip(starts, timeouts, strict=True), key=sum)
        waits.append(first_candidates_timeout)
    assert expected_election_delay(starts) == pytest.approx(mean(waits))
