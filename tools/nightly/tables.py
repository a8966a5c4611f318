"""Helpers for the result tables: separate current from outdated trials."""

from collections.abc import Sequence

from swarmdrill._internal.reports.results.ledger import EvidenceStatus, LedgerEntry
from swarmdrill._internal.reports.results.records import StoredRun

TODAY, OLDER = "Current trials", "Outdated trials"


def by_standing(entries: Sequence[LedgerEntry]) -> dict[str, list[StoredRun]]:
    """Split the records into current (`TODAY`) and outdated (`OLDER`) ones. Outcomes play no part in this."""
    return {
        TODAY: [entry.filter_by_evidence(EvidenceStatus.TODAY) for entry in entries],
        OLDER: [entry.filter_by_evidence(EvidenceStatus.OUTDATED, EvidenceStatus.UNKNOWN) for entry in entries],
    }


def titled(title: str, trials: int, rows: str) -> str:
    """Return the table under a title with its number of trials. Without trials, return only the title."""
    return f"**{title}: {trials}.**" + (f"\n\n{rows}" if trials else "")
