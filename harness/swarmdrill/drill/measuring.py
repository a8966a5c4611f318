"""What a drill cost and what it lost: changes, seconds without service, seconds until all was back."""

import time
from collections.abc import Collection, Iterator, Mapping, Sequence

from swarmdrill.base import trace
from swarmdrill.base.messages import Message, said
from swarmdrill.drill.backups.kept import TakenBackup
from swarmdrill.drill.figures import by_target
from swarmdrill.drill.judging.way_back import WayBack, last_change
from swarmdrill.drill.outcome import Costs, Outage
from swarmdrill.drill.request.drill_file import Targets
from swarmdrill.drill.watch.pulse import Pulse, Sample, outages
from swarmdrill.drill.watch.serving import together
from swarmdrill.judge.reasons import Cause, Reason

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
    later = [each for each in pulse.marks if since <= each.asked < struck]
    lost = [each for each in later if each.name not in back]
    restored = [each.asked for each in pulse.marks if each.asked < struck and each.name in back]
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
    return sum(file.size for copy in copies for file in copy.new) if copies else None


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
    for name, figure in by_target(found).items():
        target, words = getattr(targets, name), figure.in_words
        if target is not None and figure.seconds > target:
            text = said("{target} is {seconds}, {wanted:g} s are wanted", target=name, seconds=words, wanted=target)
            yield Reason(Cause.TARGET_MISSED, text)


def undecided(found: Costs, targets: Targets) -> Iterator[Message]:
    """The targets of which nobody knows whether they are met: without a figure, or with one that had no end."""
    known = by_target(found)
    for name in (name for name, target in targets if target is not None):
        if (figure := known.get(name)) is None:
            yield said("{target} was not measured", target=name)
        elif figure.is_exceeded:
            yield said("{target} is {seconds} and had no end, so nobody knows it", target=name, seconds=figure.in_words)
