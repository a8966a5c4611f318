"""Find periods of downtime in the monitor's samples, by the definitions that `certify` and `upgrade` share.

An *outage* of a probe is a period in which no node answers it. Service is *degraded* while fewer nodes answer than in
the baseline, which includes outages. A *management outage* is a period in which no leader has a quorum.
"""

from collections.abc import Iterable, Iterator, Sequence

from swarmdrill._internal.pipeline.monitoring.monitor import NODE_SEPARATOR, Sample, Samples, find_outages
from swarmdrill._internal.pipeline.monitoring.probe_counts import combine_samples

Period = tuple[float, float]  # start and end, in Unix time
# The resolution of an HTTP outage. A slower response, with no other response meanwhile, is an outage too.
RESOLUTION_SECONDS = 0.2


def samples_of(samples: Samples, probe: str) -> Samples:
    """Return the sample series that belong to one probe, including its per-node series."""
    node_prefix = f"{probe}{NODE_SEPARATOR}"
    return {name: answers for name, answers in samples.items() if name == probe or name.startswith(node_prefix)}


def service_outages(samples: Samples, probe: str, since: float, until: float) -> list[Period]:
    """Return the periods in which every node failed the probe or kept its requests waiting."""
    probe_samples = samples_of(samples, probe)
    combined = combine_samples(probe_samples, required_responses={probe: 1})  # passes if any one node answers
    periods = find_outages(combined, since, min(until, combined[-1].at)) if combined else []
    all_samples = (sample for series in probe_samples.values() for sample in series)
    passed = [each for each in all_samples if each.passed and since <= each.at < until]
    return merge_periods([*periods, *_find_stalls(passed, since)])


def _find_stalls(passed_samples: Iterable[Sample], since: float) -> Iterator[Period]:
    """Yield the periods in which a request was outstanding and no node answered for longer than the resolution."""
    last_response_at = since
    for received_at, sent_at in sorted(map(_received_and_sent_at, passed_samples)):
        waiting_since = max(sent_at, last_response_at)
        if received_at - waiting_since > RESOLUTION_SECONDS:
            yield waiting_since, received_at
        last_response_at = received_at


def _received_and_sent_at(sample: Sample) -> tuple[float, float]:
    sent_at = sample.at + sample.delay_seconds  # `at` is the time at which it was due
    return sent_at + sample.duration_seconds, sent_at


def merge_periods(periods: Iterable[Period]) -> list[Period]:
    merged: list[Period] = []
    for began, ended in sorted(periods):
        if merged and began < merged[-1][1]:  # it begins before the previous period ends
            previous_began, previous_ended = merged.pop()
            merged.append((previous_began, max(ended, previous_ended)))
        else:
            merged.append((began, ended))
    return merged


def find_unobserved_periods(samples: Sequence[Sample], since: float, until: float) -> list[Period]:
    """Return the periods that could not be sampled and do not lie within a known outage."""
    # Treat each unobserved sample as a failure, so that `find_outages` finds the gaps.
    gaps = find_outages([Sample(each.at, error="" if each.was_observed else "gap") for each in samples], since, until)
    outages = find_outages(samples, since, until)
    return [(start, end) for start, end in gaps if not any(began <= start < ended for began, ended in outages)]
