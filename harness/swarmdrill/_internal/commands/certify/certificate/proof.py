"""Add to a certificate what all labs of its run together have left not proven."""

from collections.abc import Sequence
from dataclasses import replace

from swarmdrill._internal.commands.certify.certificate.document import Certificate
from swarmdrill._internal.commands.certify.faults.outcome import FaultOutcome
from swarmdrill._internal.commands.certify.run_verdict import judge_run
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.pipeline.outcome import DrillOutcome
from swarmdrill._internal.request.drill_file import Drill


def add_missing_proof(
    certificate: Certificate, drill: Drill, labs: Sequence[DrillOutcome | FaultOutcome]
) -> Certificate:
    """Return the certificate with the verdict and the missing proof of the whole run."""
    judgement = judge_run(certificate.verdict, drill, labs)
    unproven_data = (proof.name for proof in judgement.missing_proof if not proof.is_traffic)
    return replace(
        certificate,
        verdict=judgement.verdict,
        proves=certificate.proves if judgement.verdict is DrillVerdict.RESTORES else (),
        missing_proof=judgement.missing_proof,
        unproven=tuple(dict.fromkeys([*certificate.unproven, *unproven_data])),
    )
