"""Polling a condition until it answers `Done` or `Never`, or times out: results, errors and pauses, on a fake clock.

The fake clock (`fake_time`) starts at 1000 s, and lists each sleep's duration in `slept`.
"""

import time
from collections.abc import Callable, Iterator

import pytest

from fakes.clock import FakeClock
from swarmdrill._internal.base import trace, waiting
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.events import Event, StepStarted, Waiting
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import (
    FIRST_POLL_SECONDS,
    MAX_POLL_SECONDS,
    Answer,
    Clock,
    Done,
    Never,
    NotYet,
    require_stable,
    try_wait,
    wait_until,
)


@pytest.fixture
def events() -> Iterator[list[Event]]:
    """The trace events that are emitted during the test."""
    received: list[Event] = []
    unsubscribe = trace.TRACE.subscribe(received.append)
    yield received
    unsubscribe()


def scripted_condition(*sequence: Answer[str]) -> Callable[[], Answer[str]]:
    """Return a condition that gives these answers in order, and then repeats the last one."""
    remaining = list(sequence)
    return lambda: remaining.pop(0) if len(remaining) > 1 else remaining[0]


def test_wait_does_not_sleep_if_the_first_poll_is_done(fake_time: FakeClock, events: list[Event]) -> None:
    assert wait_until(message("a leader"), lambda: Done("manager1"), timeout=0) == "manager1"
    assert fake_time.slept == []
    assert [event.title for event in events if isinstance(event, StepStarted)] == ["wait until a leader"]
    assert not any(isinstance(event, Waiting) for event in events)


def test_each_not_yet_result_emits_its_reason(fake_time: FakeClock, events: list[Event]) -> None:
    condition = scripted_condition(NotYet(message("no leader")), NotYet(message("two leaders")), Done("manager2"))
    assert wait_until(message("a leader"), condition, timeout=60) == "manager2"
    assert [(event.what, event.why) for event in events if isinstance(event, Waiting)] == [
        ("a leader", "no leader"),
        ("a leader", "two leaders"),
    ]
    assert [event.elapsed for event in events if isinstance(event, Waiting)] == pytest.approx([0, FIRST_POLL_SECONDS])


def test_done_with_none_ends_the_wait(fake_time: FakeClock) -> None:
    assert wait_until(message("the end"), lambda: Done(None), timeout=1) is None
    assert fake_time.slept == []


def test_never_result_fails_the_wait_at_once_with_reason_and_details(fake_time: FakeClock) -> None:
    condition = scripted_condition(
        NotYet(message("starting")),
        NotYet(message("pulling")),
        Never(message("task failed: no such image")),
        Done("too late"),
    )
    with pytest.raises(ConditionNotMet) as raised:
        wait_until(message("the task runs"), condition, timeout=60, get_details=lambda: "  manager1 says rejected")
    assert str(raised.value) == (
        "stopped waiting until the task runs after 0.1 s, because it can no longer happen: task failed: no such image\n"
        "  manager1 says rejected"
    )
    assert len(fake_time.slept) == 2


def test_timeout_reports_the_last_reason_and_details(fake_time: FakeClock) -> None:
    call_times = []

    def get_details() -> str:
        call_times.append(fake_time.now)
        return "  manager1 says no leader\n  manager2 says no leader"

    with pytest.raises(ConditionNotMet) as raised:
        wait_until(
            message("a leader"),
            scripted_condition(NotYet(message("starting")), NotYet(message("no quorum"))),
            timeout=3,
            get_details=get_details,
        )
    assert str(raised.value) == (
        "timed out waiting until a leader (3.0 s); last seen: no quorum\n  manager1 says no leader\n  manager2 says "
        "no leader"
    )
    assert call_times == [pytest.approx(1003)]  # once, 3 s after the clock's start at 1000


def test_timeout_without_details_is_one_line(fake_time: FakeClock) -> None:
    with pytest.raises(ConditionNotMet, match=r"^timed out waiting until x \(0\.0 s\); last seen: why$"):
        wait_until(message("x"), lambda: NotYet(message("why")), timeout=0)


def test_lab_failure_while_collecting_details_propagates(fake_time: FakeClock) -> None:
    def get_details() -> str:
        raise LabBroken(message("manager1 cannot be reached"))

    with pytest.raises(LabBroken, match="cannot be reached"):
        wait_until(message("a leader"), lambda: NotYet(message("no answer")), timeout=1, get_details=get_details)


def test_pauses_grow_to_a_cap_and_stop_at_the_timeout(fake_time: FakeClock) -> None:
    with pytest.raises(ConditionNotMet):
        wait_until(message("x"), lambda: NotYet(message("why")), timeout=10)
    *pauses, last = fake_time.slept
    assert pauses[0] == FIRST_POLL_SECONDS
    assert pauses == sorted(pauses)
    assert max(pauses) == MAX_POLL_SECONDS
    assert pauses[:4] == pytest.approx([0.05, 0.075, 0.1125, 0.16875])  # each is 1.5 times the previous one
    assert sum(pauses) + last == pytest.approx(10)


def test_every_pause_is_announced(fake_time: FakeClock, events: list[Event]) -> None:
    with pytest.raises(ConditionNotMet):
        wait_until(message("x"), lambda: NotYet(message("why")), timeout=3)
    assert [event.pause for event in events if isinstance(event, Waiting)] == fake_time.slept


def test_condition_is_polled_once_more_at_the_timeout(fake_time: FakeClock) -> None:
    def changes_after_2_seconds() -> Answer[str]:
        return Done("just in time") if fake_time.now >= 1002 else NotYet(message("too early"))

    assert wait_until(message("x"), changes_after_2_seconds, timeout=2) == "just in time"


def test_slow_condition_is_not_polled_after_the_timeout(fake_time: FakeClock) -> None:
    poll_times = []

    def slow() -> Answer[str]:
        poll_times.append(fake_time.now)
        fake_time.now += 30
        return NotYet(message("no answer within 30 s"))

    with pytest.raises(ConditionNotMet, match=r"\(30\.0 s\); last seen: no answer within 30 s"):
        wait_until(message("x"), slow, timeout=5)
    assert poll_times == [1000]


def test_an_error_of_the_condition_is_not_swallowed(fake_time: FakeClock) -> None:
    def broken() -> Answer[str]:
        raise LabBroken(message("gone"))

    with pytest.raises(LabBroken, match="gone"):
        wait_until(message("x"), broken, timeout=5)


def test_timeout_works_on_the_real_clock(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(waiting, "time", time)
    started = time.monotonic()
    with pytest.raises(ConditionNotMet, match=r"\(0\.2 s\)"):
        wait_until(message("x"), lambda: NotYet(message("why")), timeout=0.2)
    assert 0.2 <= time.monotonic() - started < 15


def test_clock_scales_durations() -> None:
    assert Clock(2.5).seconds(60) == 150
    assert Clock().seconds(60) == 60


class TestRequireStable:
    def test_polls_for_the_whole_duration_and_reports_it(self, fake_time: FakeClock, events: list[Event]) -> None:
        assert (
            require_stable(message("no orphans"), lambda: Done(message("6 tasks")), seconds=2)
            == "6 tasks; checked 5 times in 2 s"
        )
        # Five polls, at 0, 0.5, 1, 1.5 and 2 s, have four pauses between them.
        assert fake_time.slept == pytest.approx([MAX_POLL_SECONDS] * 4)
        assert [event.pause for event in events if isinstance(event, Waiting)] == fake_time.slept
        assert [event.title for event in events if isinstance(event, StepStarted)] == ["no orphans, for 2 s"]

    @pytest.mark.parametrize(
        "not_done", [NotYet(message("one orphan")), Never(message("one orphan"))], ids=["NotYet", "Never"]
    )
    def test_fails_at_the_first_answer_that_is_not_done(self, fake_time: FakeClock, not_done: Answer[str]) -> None:
        with pytest.raises(ConditionNotMet, match=r"^no longer true after 1\.0 s: no orphans; last seen: one orphan$"):
            require_stable(
                message("no orphans"),
                scripted_condition(Done(message("x")), Done(message("x")), not_done, Done(message("x"))),
                seconds=2,
            )
        assert len(fake_time.slept) == 2

    def test_failure_at_the_final_poll_counts(self, fake_time: FakeClock) -> None:
        def changes_after_2_seconds() -> Answer[str]:
            return NotYet(message("one orphan")) if fake_time.now >= 1002 else Done(message("x"))

        with pytest.raises(ConditionNotMet, match=r"after 2\.0 s"):
            require_stable(message("no orphans"), changes_after_2_seconds, seconds=2)

    def test_slow_poll_does_not_replace_the_final_one(self, fake_time: FakeClock) -> None:
        """The first poll begins before the 2 s are over and ends after them. One more must begin after them."""
        poll_times = []

        def slow() -> Answer[str]:
            poll_times.append(fake_time.now)
            fake_time.now += 3
            return Done(message("x"))

        assert require_stable(message("no orphans"), slow, seconds=2) == "x; checked 2 times in 3 s"
        assert poll_times == [1000, 1003]

    def test_error_of_the_condition_propagates(self, fake_time: FakeClock) -> None:
        def broken() -> Answer[str]:
            raise LabBroken(message("gone"))

        with pytest.raises(LabBroken, match="gone"):
            require_stable(message("no orphans"), broken, seconds=5)


class TestTryWait:
    def test_returns_true_and_the_observation_on_success(self) -> None:
        assert try_wait(lambda: message("seen")) == (True, "seen")

    def test_returns_false_and_the_reason_on_timeout(self) -> None:
        assert try_wait(lambda: wait_until(message("x"), lambda: NotYet(message("why")), timeout=0)) == (
            False,
            "timed out waiting until x (0.0 s); last seen: why",
        )

    def test_broken_lab_propagates(self) -> None:
        def broken() -> str:
            raise LabBroken(message("gone"))

        with pytest.raises(LabBroken, match="gone"):
            try_wait(broken)
