"""What a drill measured, as figures of which some are known only as "more than"."""

import math
from dataclasses import dataclass

from swarmdrill.base.messages import Message, said
from swarmdrill.drill.outcome import Costs, Outage


@dataclass(frozen=True, order=True)
class Figure:
    """Seconds. Where nobody saw the end, `is_exceeded` says that the true figure is higher."""

    seconds: float
    is_exceeded: bool = False

    @property
    def in_words(self) -> Message:
        """A plain number only where it was measured to its end."""
        if math.isinf(self.seconds):
            return said("unbounded (no change was restored)")
        if self.is_exceeded:
            return said("more than {seconds:.1f} s", seconds=self.seconds)
        return said("{seconds:.1f} s", seconds=self.seconds)


def rto(costs: Costs) -> Figure | None:
    """How long the recovery took, or how long it was waited for."""
    if costs.rto is not None:
        return Figure(costs.rto)
    return None if costs.more_than is None else Figure(costs.more_than, is_exceeded=True)


def rpo(costs: Costs) -> Figure | None:
    """How old the last change was that came back; infinite where none did."""
    if costs.rpo is not None:
        return Figure(costs.rpo)
    return Figure(math.inf) if costs.changes_lost else None


def longest(outage: Outage | None) -> Figure | None:
    """The longest time without an answer."""
    return Figure(outage.longest, is_exceeded=not outage.ended or outage.not_observed > 0) if outage else None


def by_target(costs: Costs) -> dict[str, Figure]:
    """What was measured, by the name of its target in a drill."""
    outages = {"management_outage": longest(costs.management), "service_outage": longest(costs.services)}
    return {name: figure for name, figure in {"rto": rto(costs), "rpo": rpo(costs), **outages}.items() if figure}
