"""Describe the stored runs and failed trials of the claims report. A claim is a statement about Swarm."""

from collections import Counter
from collections.abc import Iterable

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.reports.claims.plurals import pluralize
from swarmdrill._internal.reports.results.ledger import EvidenceStatus, LedgerEntry

CURRENT_TRIAL_RULE = (
    "Every stored run is listed here. A trial is current while its scenario has the same revision and its claims have "
    "the same text. Otherwise it is **outdated** and counted separately. A trial without a revision is matched by its "
    "source digest. Trials with neither a digest nor a known commit are **of unknown sources** and count as outdated. "
    "The outcome of a trial has no part in this rule."
)
FAILURES_EXPLANATION = message(
    "If a trial fails a precondition, its claims count as unknown, not as refuted or unexpected. A trial is broken "
    "if the lab or the harness failed. From such trials, only refutations and known issues found before the failure "
    "are counted."
)


def describe_evidence_status(entry: LedgerEntry) -> str:
    """Describe how many results are current (see `CURRENT_TRIAL_RULE`): `all`, or `80 today's, 8 outdated`."""
    if entry.counts.get(EvidenceStatus.TODAY) == len(entry.evidence_statuses):
        return message("all")
    if len(entry.counts) == 1:
        return message("none: {standing}", standing=entry.evidence_statuses[0])
    parts = [
        message("{number} {status}", number=entry.counts[status], status=status)
        for status in EvidenceStatus
        if entry.counts.get(status)
    ]
    return message("{each:,}", each=parts) if parts else ""


def describe_other_procedures(entries: Iterable[LedgerEntry], procedure: str) -> str:
    """Describe the records of other procedures, such as "3 scenarios of procedure hot", or return ""."""
    scenario_counts = sum((entry.count_other_procedures(procedure) for entry in entries), Counter[str]())
    parts = [
        message("{amount} of procedure {name}", amount=pluralize(count, "scenario"), name=name)
        for name, count in sorted(scenario_counts.items())
    ]
    return message("{each:,}", each=parts) if parts else ""


def describe_commit(entry: LedgerEntry) -> str:
    run = entry.stored.run
    if not run.commit:
        return message("not known")
    return run.commit[:7] if run.clean else message("{commit} with local changes", commit=run.commit[:7])
