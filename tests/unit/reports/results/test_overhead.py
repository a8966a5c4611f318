"""Tests for splitting elapsed time into waiting for Docker (commands, polling pauses) and harness overhead.

`pop_seconds(start, stop)` returns the time spent waiting for Docker in that period. All times are in seconds.

A wait is a step that polls a condition and pauses between polls. A pause counts as waiting for Docker if the condition
was still false afterwards. The last pause counts as overhead, because the harness noticed the change late.
"""

from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import CommandFinished, Event, StepFinished, StepStatus, Waiting
from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.host.recorded_calls import RecordedCall
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.reports.results.overhead import DockerTimeTracker, covered_seconds


def command_event(began: float, ended: float) -> CommandFinished:
    return CommandFinished(
        at=ended,
        step=0,
        machine="m",
        command="c",
        exit_status=0,
        stdout="",
        stderr="",
        duration=ended - began,
        why=NO_MESSAGE,
    )


def pause_event(began: float, ended: float, step: int = 1) -> Waiting:
    return Waiting(at=began, step=step, what=message("a"), why=message("b"), elapsed=0, pause=ended - began)


def step_finished_event(step: int) -> StepFinished:
    return StepFinished(
        at=0, step=0, id=step, title=NO_MESSAGE, phase=False, status=StepStatus.OK, duration=0, error=NO_MESSAGE
    )


def tracker_with_events(*events: Event) -> DockerTimeTracker:
    tracker = DockerTimeTracker()
    for event in events:
        tracker(event)
    return tracker


@pytest.mark.parametrize(
    ("intervals", "seconds"),
    [
        ([], 0),
        ([(1, 2), (4, 6)], 3),
        ([(1, 5), (2, 3)], 4),
        ([(4, 6), (1, 5)], 5),
        ([(1, 3), (3, 4)], 3),
        ([(-5, 1), (9, 20)], 2),
        ([(-5, 20), (2, 3)], 10),
        ([(-5, -1), (11, 12)], 0),
    ],
    ids=[
        "none",
        "disjoint",
        "nested",
        "overlapping",
        "adjacent",
        "partly outside",
        "covers everything",
        "entirely outside",
    ],
)
def test_overlaps_count_once_and_only_between_start_and_stop(
    intervals: list[tuple[float, float]], seconds: float
) -> None:
    assert covered_seconds(intervals, 0, 10) == seconds


def test_parallel_commands_count_once() -> None:
    assert tracker_with_events(command_event(1, 5), command_event(2, 6), command_event(8, 9)).pop_seconds(0, 10) == 6


def test_last_pause_of_a_wait_counts_as_overhead() -> None:
    """Only the first two of the three one-second pauses count as waiting for Docker."""
    tracker = tracker_with_events(pause_event(1, 2), pause_event(3, 4), pause_event(5, 6), step_finished_event(1))
    assert tracker.pop_seconds(0, 10) == 2


def test_each_wait_has_its_own_last_pause() -> None:
    """Only the first pause of step 1 counts as waiting for Docker. Each other pause is the last of its step."""
    tracker = tracker_with_events(
        pause_event(1, 2, step=1),
        pause_event(5, 6, step=2),
        step_finished_event(2),
        pause_event(7, 8, step=1),
        step_finished_event(1),
    )
    assert tracker.pop_seconds(0, 10) == 1


def test_reading_the_docker_time_resets_the_tracker() -> None:
    tracker = tracker_with_events(command_event(1, 5))
    assert tracker.pop_seconds(0, 10) == 4
    assert tracker.pop_seconds(0, 10) == 0


def test_batched_engine_calls_keep_their_own_end_times(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The calls run one after another, but are reported together at the end."""
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    tracker = DockerTimeTracker()
    trace.TRACE.subscribe(tracker)
    calls = [
        RecordedCall(("node", "ls"), started=at, ended=at + 1, stdout="", stderr="", status=0)
        for at in (1001, 1002, 1003)
    ]
    Engine(SimpleNamespace(name="manager1"), tmp_path, "docker")._report(calls, NO_MESSAGE)  # type: ignore[arg-type]
    assert tracker.pop_seconds(0, 2000) == pytest.approx(3)
