"""Compare, summarise and format a drill's measured durations, some of which are only lower bounds."""

import math
from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.pipeline.outcome import Costs, Outage


@dataclass(frozen=True, order=True)
class Measurement:
    """A duration in seconds. It is only a lower bound if its end, or a part of it, was not observed."""

    seconds: float
    is_lower_bound: bool = False

    @property
    def formatted(self) -> Message:
        """The duration as text, such as "3.0 s", or "more than 3.0 s" for a lower bound."""
        if math.isinf(self.seconds):
            return message("unbounded (no change was restored)")
        if self.is_lower_bound:
            return message("more than {seconds:.1f} s", seconds=self.seconds)
        return message("{seconds:.1f} s", seconds=self.seconds)


def rto(costs: Costs) -> Measurement | None:
    """Return the recovery time. If the swarm never recovered, the time waited (`more_than`) is a lower bound."""
    if costs.rto is not None:
        return Measurement(costs.rto)
    return None if costs.more_than is None else Measurement(costs.more_than, is_lower_bound=True)


def rpo(costs: Costs) -> Measurement | None:
    """Return the recovery point: the age of the newest restored write, or infinity if every write was lost."""
    if costs.rpo is not None:
        return Measurement(costs.rpo)
    return Measurement(math.inf) if costs.changes_lost else None


def longest_outage(outage: Outage | None) -> Measurement | None:
    """Return the longest outage's duration, if any. It is a lower bound if it did not end or was partly unobserved."""
    if not outage:
        return None
    return Measurement(outage.longest, is_lower_bound=not outage.ended or outage.not_observed > 0)


def measurements_by_target(costs: Costs) -> dict[str, Measurement]:
    """Return the available measurements by their key under `targets` in drill.yaml."""
    measurements = {"rto": rto(costs), "rpo": rpo(costs)}
    measurements["management_outage"] = longest_outage(costs.management)
    measurements["service_outage"] = longest_outage(costs.services)
    return {name: each for name, each in measurements.items() if each}


@dataclass(frozen=True)
class MedianAndRange:
    median: Measurement
    lowest: Measurement
    highest: Measurement


def median_and_range(measurements: Sequence[Measurement | None], trial_count: int) -> MedianAndRange | None:
    """Return the median and range of one measurement over repeated trials; None if any trial lacks it."""
    ordered = sorted(each for each in measurements if each is not None)
    if not ordered or len(ordered) != trial_count:
        return None

    def mean_of(first_index: int, last_index: int) -> Measurement:
        # The true value of a lower bound may sort anywhere higher, so every later position is a lower bound too.
        is_lower_bound = any(each.is_lower_bound for each in ordered[: last_index + 1])
        return Measurement((ordered[first_index].seconds + ordered[last_index].seconds) / 2, is_lower_bound)

    last = trial_count - 1
    median = mean_of(last // 2, trial_count // 2)  # the two middle positions, which coincide for an odd count
    return MedianAndRange(median, lowest=mean_of(0, 0), highest=mean_of(last, last))


def format_size(size: int) -> str:
    """Format a number of bytes, so that a small dump does not look like an empty one."""
    if size >= 1e6:
        return f"{size / 1e6:.1f} MB"
    return f"{size / 1e3:.1f} kB" if size >= 1e3 else f"{size} B"
