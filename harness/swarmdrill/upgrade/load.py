"""What the users of a swarm noticed of an upgrade: requests from outside, and calls to managers."""

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise

from hdrh.histogram import HdrHistogram  # type: ignore[import-untyped]

from swarmdrill.base.messages import said
from swarmdrill.drill.watch import availability
from swarmdrill.drill.watch.pulse import ON, Pulse, Sample, Samples, outages
from swarmdrill.upgrade.outcome import Requests

# Enough to see an outage of 0.1 s at three machines, with less than a tenth of a processor.
PER_SECOND = 30.0
# Three emulated managers on two cores had no processor time left while they were asked 12 times a second.
_RARER_WHEN_EMULATED = 8.0
# Without an answer for so long, nobody asks any more.
SILENCE_SECONDS = 5.0
EXACT_SECONDS = availability.EXACT_SECONDS
# By how much a request may be late before the times that it tells are not believed.
LATE_SECONDS = 0.1
_MICROSECONDS, _HOUR, _DIGITS = 1_000_000, 3600, 3


def requests(
    pulse: Pulse, expected: Mapping[str, int], since: float, until: float, upgraded: Collection[str] = ()
) -> Requests:
    """Add up the requests of a time, in seconds since the epoch; `upgraded` are the machines that were, meanwhile.

    `expected` is at how many machines each probe has to be good.
    """
    samples = _pages(pulse)
    within = [(name, each) for name, each in _of_users(samples, expected) if since <= each.at < until]
    if not within:
        return Requests()
    failed = [name.rpartition(ON) for name, each in within if not each.good]
    late = _histogram(each.late for _, each in within)
    # From when it was due: a sender that is held up must not hide that users would have waited (coordinated omission).
    took = _histogram(each.late + each.took for _, each in within if each.good)
    probes = [name for probe, name in pulse.names.items() if probe.http]
    return Requests(
        len(within),
        len(failed),
        {name: _outage(samples, name, since, until) for name in probes},
        _seconds(late, 99),
        _seconds(took, 50),
        _seconds(took, 99),
        sum(machine not in upgraded for _, _, machine in failed),
        dict(Counter(probe for probe, _, _ in failed)),
        took.encode().decode(),
        max(each.late for _, each in within),
        max(_gap(availability.samples_of(samples, name), since, until) for name in probes),
    )


def rarer(pace: float) -> float:
    """How many times less often machines of that pace are asked than ordinary ones."""
    return _RARER_WHEN_EMULATED if pace > 1 else 1.0


def is_too_late(late: float, pace: float) -> bool:
    """Whether the host had too much to do. Emulated machines may be later, as every wait for them is longer."""
    return late > LATE_SECONDS * pace


def _of_users(samples: Samples, expected: Mapping[str, int]) -> Iterator[tuple[str, Sample]]:
    """The requests that a user would have made, with their pages' names: none to a machine that is not to answer.

    A port in host mode is open only where a task runs. So a machine fails where it has answered before, until enough
    others do.
    """
    served, good = set[str](), set[str]()
    in_turn = sorted(((page, each) for page in samples for each in samples[page]), key=lambda one: one[1].at)
    for name, sample in in_turn:
        probe = name.rpartition(ON)[0]
        if sample.good:
            served.add(name)
            good.add(name)
            yield name, sample
            continue
        good.discard(name)
        if sum(each.rpartition(ON)[0] == probe for each in good) >= expected[probe]:
            served.discard(name)
        elif name in served:
            yield name, sample


def _histogram(seconds: Iterable[float]) -> HdrHistogram:
    found = HdrHistogram(1, _HOUR * _MICROSECONDS, _DIGITS)
    for each in seconds:
        found.record_value(round(min(each, _HOUR) * _MICROSECONDS))
    return found


def _seconds(histogram: HdrHistogram, percentile: float) -> float:
    return round(float(histogram.get_value_at_percentile(percentile)) / _MICROSECONDS, 4)


def _pages(pulse: Pulse) -> Samples:
    samples = pulse.samples()
    return {name: samples[name] for name in pulse.asked}


def _gap(own: Samples, since: float, until: float) -> float:
    due = sorted(each.at for answers in own.values() for each in answers if since <= each.at < until)
    return round(max((later - earlier for earlier, later in pairwise(due)), default=0.0), 2)


def _outage(samples: Samples, probe: str, since: float, until: float) -> float:
    """The longest time in which no machine answered that probe: each refused, or kept its requests waiting."""
    periods = availability.service_outages(samples, probe, since, until)
    return round(max((ended - began for began, ended in periods), default=0.0), 2)


def longest(samples: Sequence[Sample], since: float, until: float) -> float:
    """The longest outage of that time, in seconds; what nobody asked any more is none."""
    last = min(until, samples[-1].at) if samples else until
    return round(max((ended - began for began, ended in outages(samples, since, last)), default=0.0), 2)


def silent(pulse: Pulse, until: float) -> Sequence[str]:
    """What was no longer asked for by that moment."""
    last = {name: answers[-1].at if answers else 0.0 for name, answers in _pages(pulse).items()}
    pages = sorted(name for name, at in last.items() if until - at > SILENCE_SECONDS * pulse.rarer)
    return pages if pulse.is_asking and not _lost_managers(pulse, until) else [*pages, str(said("the managers"))]


def _lost_managers(pulse: Pulse, until: float) -> bool:
    """Whether a working swarm went unobserved for long enough to hide an outage.

    A gap next to an outage is expected: nodes that are being replaced cannot be reached.
    """
    edges = {edge for period in outages(pulse.management, 0, until) for edge in period}
    return any(
        ended - began > SILENCE_SECONDS * pulse.rarer and not edges & {began, ended}
        for began, ended in availability.not_observed(pulse.management, 0, until)
    )
