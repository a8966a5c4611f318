"""Measure a recorded Raft election: the managers' start times, the first candidacy, and unanswered vote requests.

A moment is one logged event of one manager. Skew is the time between the managers' starts.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from itertools import product
from math import inf

from raft_simulator.replica import ELECTION_TICKS
from raft_simulator.simulated_cluster import TICK_SECONDS
from swarmdrill._internal.backup.raft.elections import ElectionKind, ElectionMoment, ElectionTimeline

# Seconds until gRPC's fourth attempt to connect, at the earliest (gRPC 1.59 in Docker 26.1.5, backoff/backoff.go): the
# first pause is 1 s, and each later one is 1.6 times as long, less up to 20 % of jitter.
# That attempt comes before any election, so the back-off loses no vote request of managers that start within this time.
HARMLESS_SKEW_SECONDS = 1 + 0.8 * (1.6 + 1.6**2)


@dataclass(frozen=True)
class VoteRequest:
    """A candidate's request to one running peer; `answered` if the peer logged a vote, a refusal, or ignoring it."""

    candidate: str
    peer: str
    term: int
    answered: bool


def vote_requests(timeline: ElectionTimeline) -> Iterator[VoteRequest]:
    """Yield a request for each candidacy and each peer whose Raft was running at that time."""
    for candidate, own_moments in timeline.events_by_machine.items():
        candidacies = [each for each in own_moments if each.kind is ElectionKind.CANDIDATE]
        for candidacy in candidacies:
            later_candidacies = [each.offset_ms for each in candidacies if each.offset_ms > candidacy.offset_ms]
            end_ms = min(later_candidacies, default=inf)
            for peer, moments in timeline.events_by_machine.items():
                if peer != candidate and _is_running(moments, candidacy.offset_ms):
                    answered = any(_is_response(each, candidacy, end_ms) for each in moments if each.peer == candidate)
                    yield VoteRequest(candidate, peer, candidacy.term, answered)


def _is_running(moments: Sequence[ElectionMoment], at_ms: int) -> bool:
    """Whether a manager's Raft had started and not panicked at that time."""
    kinds = (ElectionKind.START, ElectionKind.PANIC)
    starts_and_panics = [each.kind for each in moments if each.offset_ms <= at_ms and each.kind in kinds]
    return bool(starts_and_panics) and starts_and_panics[-1] is ElectionKind.START


def _is_response(moment: ElectionMoment, candidacy: ElectionMoment, end_ms: float) -> bool:
    """Return whether a peer's event answers `candidacy`, which the candidate's next one replaces at `end_ms`."""
    # A peer that ignores a request because it has a leader logs its own term, so only the time identifies the request.
    if moment.kind is ElectionKind.IGNORED:
        return candidacy.offset_ms <= moment.offset_ms < end_ms
    return moment.kind in (ElectionKind.VOTED, ElectionKind.REFUSED) and moment.term == candidacy.term


def seconds_to_first_event(timeline: ElectionTimeline, kind: ElectionKind) -> dict[str, float]:
    """Return the seconds from the earliest start to each manager's first event of this kind, if it has one."""
    seconds = {}
    for name, moments in timeline.events_by_machine.items():
        if offsets_ms := [each.offset_ms for each in moments if each.kind is kind]:
            seconds[name] = min(offsets_ms) / 1000
    return seconds


def start_skew_seconds(timeline: ElectionTimeline) -> float:
    return max(seconds_to_first_event(timeline, ElectionKind.START).values())


def first_election_delay(timeline: ElectionTimeline) -> float | None:
    """Return the seconds from the first candidate's start to its candidacy; None if there was no candidate."""
    candidacies = seconds_to_first_event(timeline, ElectionKind.CANDIDATE)
    if not candidacies:
        return None
    # Later candidates are left out, because a vote request can reset their time-outs.
    first = min(candidacies, key=lambda name: candidacies[name])
    return candidacies[first] - seconds_to_first_event(timeline, ElectionKind.START)[first]


def expected_election_delay(start_times: Collection[float]) -> float:
    """Return the exact mean of `first_election_delay` under the simulated timeouts, given the managers' start times."""
    timeouts = [ticks * TICK_SECONDS for ticks in range(ELECTION_TICKS, 2 * ELECTION_TICKS)]  # all equally likely
    weighted_sum = 0.0  # of every timeout of every manager, weighted by the chance that it expires first
    for (manager, start), timeout in product(enumerate(start_times), timeouts):
        expiry = (start + timeout, manager)  # the position in `start_times` breaks ties
        chance_to_be_first = 1.0
        for other, other_start in enumerate(start_times):
            if other != manager:
                later_timeouts = [each for each in timeouts if (other_start + each, other) > expiry]
                chance_to_be_first *= len(later_timeouts) / len(timeouts)
        weighted_sum += timeout * chance_to_be_first
    return weighted_sum / len(timeouts)
