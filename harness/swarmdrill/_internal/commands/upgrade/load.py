"""Measure an upgrade's impact on HTTP requests and management calls. A "target" is one HTTP probe on one node."""

import time
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import balancer
from swarmdrill._internal.commands.upgrade.histogram import Histogram
from swarmdrill._internal.commands.upgrade.job import LoadResult, UpgradeResults
from swarmdrill._internal.commands.upgrade.outcome import Requests
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.pipeline.monitoring import availability
from swarmdrill._internal.pipeline.monitoring.monitor import NODE_SEPARATOR, Monitor, Sample, Samples, find_outages

REQUESTS_PER_SECOND = 30.0  # enough to see an outage of 0.1 s at three machines, with under a tenth of a processor
SETUP_REQUESTS_PER_SECOND = 5.0  # until it is known what the application can serve
_EMULATED_RATE_DIVISOR = 8.0  # 12 requests a second saturate three emulated managers on two cores
SILENCE_SECONDS = 5.0  # a target without a sample for this long is no longer being monitored
RESOLUTION_SECONDS = availability.RESOLUTION_SECONDS
MAX_LAG_SECONDS = 0.1  # measured times are unreliable if requests are sent further behind schedule


def measure_load(deployment: Deployment, results: UpgradeResults, since: float) -> LoadResult:
    """Summarize the requests from a Unix time until now. Divide them among `results.steps`, so that those add up."""
    monitor, required, now = deployment.context.monitor, deployment.required_responses, time.time()
    samples = _http_samples(monitor)  # read once, because answers keep arriving
    periods = pairwise([since, *results.notes.step_starts[1 : len(results.steps)], now])
    for number, (step, (began, ended)) in enumerate(zip(results.steps, periods, strict=False)):
        requests = _summarize(monitor, samples, required, began, ended, step.machines)
        results.steps[number] = replace(step, requests=requests)
    # `elsewhere` counts failed requests to nodes that were not being upgraded, which can only be told step by step.
    elsewhere = sum(step.requests.elsewhere for step in results.steps)
    total = replace(_summarize(monitor, samples, required, since, now), elsewhere=elsewhere)
    return LoadResult(total, find_unmonitored_targets(monitor, now))


def summarize_requests(
    monitor: Monitor,
    required_responses: Mapping[str, int],
    since: float,
    until: float,
    upgraded_nodes: Collection[str] = (),
) -> Requests:
    """Summarize the requests between two Unix times. `required_responses` is how many nodes must answer each probe."""
    return _summarize(monitor, _http_samples(monitor), required_responses, since, until, upgraded_nodes)


def _summarize(
    monitor: Monitor,
    samples: Samples,
    required_responses: Mapping[str, int],
    since: float,
    until: float,
    upgraded_nodes: Collection[str] = (),
) -> Requests:
    counted_samples = _expected_samples(samples, required_responses)
    in_period = [(target, sample) for target, sample in counted_samples if since <= sample.at < until]
    if not in_period:
        return Requests()
    failed_targets = [target for target, sample in in_period if not sample.passed]
    lag = Histogram(each.delay_seconds for _, each in in_period)
    # Latency counts from the scheduled time. Otherwise it would hide a stall's late requests (coordinated omission).
    latency = Histogram(each.delay_seconds + each.duration_seconds for _, each in in_period if each.passed)
    probes = [name for probe, name in monitor.probe_names.items() if probe.url]  # HTTP and TCP
    balanced_failures = {
        key for name in probes for key in balancer.find_failures(availability.samples_of(samples, name))
    }
    return Requests(
        sent=len(in_period),
        failed=len(failed_targets),
        outages={name: _longest_service_outage(samples, name, since, until) for name in probes},
        late=_percentile_seconds(lag, percentile=99),  # how far behind schedule the requests were sent
        median=_percentile_seconds(latency, percentile=50),
        slow=_percentile_seconds(latency, percentile=99),  # the latency of the slowest requests
        elsewhere=len([target for target in failed_targets if _node_of(target) not in upgraded_nodes]),
        failures=dict(Counter(map(_probe_of, failed_targets))),  # by probe
        histogram=latency.encode(),
        latest=max(each.delay_seconds for _, each in in_period),  # the greatest lag
        gap=max(_longest_gap_seconds(availability.samples_of(samples, name), since, until) for name in probes),
        failed_behind_balancer=sum((target, sample.at) in balanced_failures for target, sample in in_period),
    )


def _probe_of(target: str) -> str:
    return target.rpartition(NODE_SEPARATOR)[0]


def _node_of(target: str) -> str:
    return target.rpartition(NODE_SEPARATOR)[2]


def rate_divisor(slowdown: float, *, is_emulated: bool) -> float:
    """Return the number to divide the request rate by. At a rate that the lab cannot sustain, the lag keeps growing."""
    return _EMULATED_RATE_DIVISOR if is_emulated else min(slowdown, _EMULATED_RATE_DIVISOR)


def is_overloaded(lag_seconds: float, slowdown: float) -> bool:
    """Whether requests sent this far behind schedule mean overload, given the lab's slowdown factor."""
    return lag_seconds > MAX_LAG_SECONDS * slowdown


def _expected_samples(samples: Samples, required_responses: Mapping[str, int]) -> Iterator[tuple[str, Sample]]:
    """Yield the samples from nodes that were expected to answer, with their target names.

    A host-mode port is open only where a task runs. So a node's failures count only after it has answered once,
    and only until enough other nodes answer the probe, which shows that its task has moved.
    """
    must_answer: set[str] = set()  # the targets whose failures count
    answering: set[str] = set()  # the targets whose latest sample passed
    all_samples = [(target, sample) for target, series in samples.items() for sample in series]
    for target, sample in sorted(all_samples, key=lambda pair: pair[1].at):
        if sample.passed:
            must_answer.add(target)
            answering.add(target)
            yield target, sample
            continue
        answering.discard(target)
        probe = _probe_of(target)
        answering_node_count = sum(1 for other in answering if _probe_of(other) == probe)
        if answering_node_count >= required_responses[probe]:
            must_answer.discard(target)  # its task has moved to another node
        elif target in must_answer:
            yield target, sample


def _percentile_seconds(histogram: Histogram, percentile: float) -> float:
    return round(histogram.percentile_seconds(percentile), 4)


def _http_samples(monitor: Monitor) -> Samples:
    samples = monitor.samples()
    return {name: samples[name] for name in monitor.network_probe_names}


def _longest_gap_seconds(samples: Samples, since: float, until: float) -> float:
    scheduled_times = sorted(each.at for series in samples.values() for each in series if since <= each.at < until)
    return round(max((later - earlier for earlier, later in pairwise(scheduled_times)), default=0.0), 2)


def _longest_service_outage(samples: Samples, probe: str, since: float, until: float) -> float:
    periods = availability.service_outages(samples, probe, since, until)
    return round(max((ended - began for began, ended in periods), default=0.0), 2)


def longest_outage_seconds(samples: Sequence[Sample], since: float, until: float) -> float:
    """Return the longest outage in the interval, in seconds, up to the last sample."""
    last_sample_at = min(until, samples[-1].at) if samples else until
    return round(max((ended - began for began, ended in find_outages(samples, since, last_sample_at)), default=0.0), 2)


def find_unmonitored_targets(monitor: Monitor, until: float) -> Sequence[str]:
    """Return the targets whose samples stopped before `until`, plus "the managers" if they went unobserved."""
    last_sample_at = {name: series[-1].at if series else 0.0 for name, series in _http_samples(monitor).items()}
    max_silence_seconds = SILENCE_SECONDS * monitor.interval_factor  # the factor is above 1 if it samples less often
    silent = sorted(name for name, at in last_sample_at.items() if until - at > max_silence_seconds)
    watches_managers = monitor.is_running and not _has_management_blind_spot(monitor, until)
    return silent if watches_managers else [*silent, str(message("the managers"))]


def _has_management_blind_spot(monitor: Monitor, until: float) -> bool:
    """Return whether the polls of a working swarm's managers have a gap that is long enough to hide an outage."""
    # A gap that begins or ends at an outage is expected: nodes that are being replaced cannot be reached.
    outage_boundaries = {edge for period in find_outages(monitor.management_samples, 0, until) for edge in period}
    gaps = availability.find_unobserved_periods(monitor.management_samples, 0, until)
    unexpected_gap_seconds = (ended - began for began, ended in gaps if outage_boundaries.isdisjoint({began, ended}))
    return any(seconds > SILENCE_SECONDS * monitor.interval_factor for seconds in unexpected_gap_seconds)
