"""What the page, the terminal and a job's summary all say of a certificate, as sentences that can be translated."""

from collections.abc import Iterator

from swarmdrill.base.messages import Message, said
from swarmdrill.certify.certificate import spread
from swarmdrill.certify.certificate.document import DisasterResult
from swarmdrill.drill.figures import longest, rpo, rto
from swarmdrill.judge.reasons import DrillVerdict

VERDICTS = {
    DrillVerdict.RESTORES: said("✓ restores"),
    DrillVerdict.WITH_LOSSES: said("✗ restores, with losses"),
    DrillVerdict.DOES_NOT: said("✗ does not restore"),
    DrillVerdict.UNKNOWN: said("? unknown"),
}


def of_trials(result: DisasterResult) -> Iterator[Message]:
    """How many trials brought all back, and median and range of each figure; nothing for a single trial."""
    if result.trials <= 1:
        return
    low, high = (100 * end for end in result.share)
    yield said(
        "all came back in {restored} of {trials} trials (95 %: {low:.0f} to {high:.0f} %)",
        restored=result.restored,
        trials=result.trials,
        low=low,
        high=high,
    )
    measured = result.measured
    # Without a probe, nobody asked for users.
    has_probes = any(each.services for each in measured)
    served = said("until users were served again (RTO)") if has_probes else said("until services ran again (RTO)")
    for name, figures in (
        (served, [rto(each) for each in measured]),
        (said("age of the last change that came back (RPO)"), [rpo(each) for each in measured]),
        (said("no management during backups"), [longest(each.management) for each in measured]),
        (said("no service during backups"), [longest(each.services) for each in measured]),
    ):
        if found := spread.spread(figures, result.trials):
            yield said(
                "{figure}: median {median}, lowest {lowest}, highest {highest}",
                figure=name,
                median=found.median.in_words,
                lowest=found.lowest.in_words,
                highest=found.highest.in_words,
            )
