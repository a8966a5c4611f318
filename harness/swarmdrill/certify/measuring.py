"""What a drill cost and what it lost: changes, seconds without service, seconds until all was back."""

import math
import time
from collections.abc import Collection, Iterator, Mapping, Sequence

from swarmdrill.base import trace
from swarmdrill.base.messages import Message, said
from swarmdrill.certify.backups.kept import TakenBackup
from swarmdrill.certify.judging.reasons import Cause, Reason
from swarmdrill.certify.judging.way_back import WayBack, last_change
from swarmdrill.certify.outcome import Costs, Outage
from swarmdrill.certify.request.drill_file import Targets
from swarmdrill.certify.watch.pulse import Pulse, Sample, outages
from swarmdrill.certify.watch.serving import together

# These tell whether users were served again. Anything else that is missing has its own reasons.
_DECIDING = {"leader", "users served", "services run"}


def measured(
    pulse: Pulse,
    taken: Sequence[TakenBackup],
    recovery: WayBack,
    expected: Mapping[str, int],
    struck: float,
    back: Collection[str],
) -> Costs:
    """Add up what was asked all the while.

    `struck` is when the disaster began, `expected` how many probes were good before it,
    `back` the marks that are there now.
    """
    trace.timed(said("recovery after the restore"), recovery.spans)
    served = together(pulse.samples(), expected) if expected else []
    before = together(pulse.until(struck), expected) if expected else []
    after = [sample for sample in served if sample.at >= recovery.began]
    ended = max([span.ended for span in recovery.spans] or [recovery.began])
    late = _DECIDING & recovery.problems.keys()
    # Without probes, somebody has to have asked whether services run.
    asked = bool(expected) or any(str(span.what) == "services run" for span in recovery.spans)
    whole = asked and not late
    # Discovery is whole later than users of published ports notice, and is a phase of its own.
    rto = (last_change(after) if after else ended) - recovery.began
    since = taken[-1].began
    later = [(at, name) for at, name in pulse.marks if since <= at < struck]
    lost = [at for at, name in later if name not in back]
    restored = [at for at, name in pulse.marks if at < struck and name in back]
    return Costs(
        rto=round(max(rto, 0.0), 1) if whole else None,
        more_than=round(time.time() - recovery.began, 1) if late else None,
        changes=len(later),
        changes_lost=len(lost),
        rpo=_rpo(later, lost, restored, struck),
        management=_outage(pulse.management, taken, struck),
        services=_outage(before, taken, struck) if expected else None,
        backup_bytes=_size(taken[-1]),
    )


def _rpo(later: Sequence[object], lost: Sequence[object], restored: Sequence[float], struck: float) -> float | None:
    """None where no change was made that could have been lost, or none came back."""
    if not lost:
        return 0.0 if later else None
    return round(struck - max(restored), 1) if restored else None


def _size(taken: TakenBackup) -> int | None:
    copies = taken.copies.values()
    return sum(file.size for copy in copies for file in copy.new(taken.began)) if copies else None


def _outage(samples: Sequence[Sample], taken: Sequence[TakenBackup], struck: float) -> Outage:
    """When answers were no good from the first step of each backup until the next one, or the disaster."""
    found = []
    for each, end in zip(taken, [*(each.began for each in taken[1:]), struck], strict=True):
        found += outages(samples, each.began, end)
    lengths = [end - began for began, end in found]
    ended = all(any(sample.good and sample.at >= end for sample in samples) for _, end in found)
    return Outage(round(sum(lengths), 1), round(max(lengths, default=0.0), 1), ended)


def missed(found: Costs, targets: Targets) -> Iterator[Reason]:
    """The targets of the drill that were not met, each with by how much."""
    for name, seconds, words in _figures(found):
        target = getattr(targets, name)
        if target is not None and seconds > target:
            text = said("{target} is {seconds}, {wanted:g} s are wanted", target=name, seconds=words, wanted=target)
            yield Reason(Cause.TARGET_MISSED, text)


def undecided(found: Costs, targets: Targets) -> Iterator[Message]:
    """The targets of which nobody knows whether they are met: without a figure, or of an outage without an end."""
    known = {name for name, _, _ in _figures(found)}
    for name in (name for name, target in targets if target is not None and name not in known):
        yield said("{target} was not measured", target=name)
    for name, outage in (("management_outage", found.management), ("service_outage", found.services)):
        if outage and not outage.ended and getattr(targets, name) is not None:
            yield said("{target} is {seconds} and had no end, so nobody knows it", target=name, seconds=outage.in_words)


def _figures(found: Costs) -> Iterator[tuple[str, float, Message]]:
    """What was measured, by the name of its target: in seconds, and in words."""
    if found.rto is not None:
        yield "rto", found.rto, said("{seconds:.1f} s", seconds=found.rto)
    elif found.more_than is not None:
        yield "rto", found.more_than, said("more than {seconds:.0f} s", seconds=found.more_than)
    if found.rpo is not None:
        yield "rpo", found.rpo, said("{seconds:.1f} s", seconds=found.rpo)
    elif found.changes_lost:
        yield "rpo", math.inf, said("without a limit (no change came back)")
    for name, outage in (("management_outage", found.management), ("service_outage", found.services)):
        if outage:
            yield name, outage.longest, outage.in_words
