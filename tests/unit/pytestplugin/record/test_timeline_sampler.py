"""`TimelineSampler` records machine states for the report's timeline, without affecting step times or verdicts."""

from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from fakes.clock import FakeClock
from fakes.simulator.lab import simulated_lab
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, LabBroken, NotProven
from swarmdrill._internal.base.events import Event, StepFinished
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.observe.node_status import NodePoller
from swarmdrill._internal.pytestplugin.record.timeline_sampler import TimelineSampler
from swarmdrill._internal.reports.timeline import lanes


@pytest.fixture
def events() -> Iterator[list[Event]]:
    """The events that are emitted during the test."""
    received: list[Event] = []
    unsubscribe = trace.TRACE.subscribe(received.append)
    yield received
    unsubscribe()


def create_sampler(clock: FakeClock) -> TimelineSampler:
    """Return a sampler for a simulated lab of three managers."""
    _, cluster = simulated_lab(clock)
    return TimelineSampler(cluster.machines, title=quoted("it"))


def test_only_changed_samples_are_emitted(fake_time: FakeClock, events: list[Event]) -> None:
    """Each of the three machines is sampled twice, but emits one `Looked` event because nothing has changed."""
    sampler = create_sampler(fake_time)
    events.clear()
    with sampler.sampling_at_end():
        sampler.sample_all()
    assert [type(each).__name__ for each in events] == ["LooksBegan", "Looked", "Looked", "Looked"]


def test_sampling_error_is_reported_and_replaces_no_verdict(
    fake_time: FakeClock, events: list[Event], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(NodePoller, "poll", lambda _: 1 / 0)  # makes every sample raise
    with (
        pytest.raises(ClaimRefuted),
        create_sampler(fake_time).sampling_at_end(),
    ):
        raise ClaimRefuted(quoted("no"))
    assert events[-1].message.startswith("the timeline is not complete")


@pytest.mark.parametrize("error", [LabBroken, NotProven])
def test_missing_proof_is_not_drawn_as_a_broken_lab(fake_time: FakeClock, error: type[LabBroken]) -> None:
    sampler = create_sampler(fake_time)
    with pytest.raises(error), sampler.sampling_at_end():
        raise error(quoted("why"))
    assert ("THE LAB BROKE" in lanes.as_svg(sampler.timeline, quoted("it"))) is (error is LabBroken)


def test_phase_hooks_do_not_count_towards_the_duration(events: list[Event], monkeypatch: pytest.MonkeyPatch) -> None:
    """Sampling runs in such hooks. The fake time is the sum of `elapsed`: each hook takes 60 s, the phase 2 s."""
    elapsed: list[int] = []
    monkeypatch.setattr("time.time", lambda: float(sum(elapsed)))
    with ExitStack() as stack:
        for hook in (trace.BEFORE_PHASE, trace.AFTER_PHASE):
            stack.enter_context(trace.using_phase_hook(hook, lambda: elapsed.append(60)))
        with trace.phase("stop"):
            elapsed.append(2)
    assert elapsed == [60, 2, 60]
    assert [each.duration for each in events if isinstance(each, StepFinished)] == [2]
