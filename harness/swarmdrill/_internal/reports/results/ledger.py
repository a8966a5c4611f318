"""Classify stored trials (runs of a scenario) as current or outdated, never by their outcome.

A trial is current (the status `TODAY`, whatever its date) while its scenario and the claims about Docker that it tests
are unchanged. Scenarios are compared by revision number, or else by `record.source`, a digest of their code. The
earliest runs stored neither, so their digests are looked up by commit. Outdated trials are kept and counted separately.
"""

import json
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property
from pathlib import Path

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.wording import current_wording
from swarmdrill._internal.reports.results import first_revision
from swarmdrill._internal.reports.results.names import scenario_id_of
from swarmdrill._internal.reports.results.records import RunRecord, ScenarioRecord, StoredRun

COMMIT_DIGESTS_DIR = "sources"  # beside the stored runs; one file per commit has each scenario's source digest


class EvidenceStatus(StrEnum):
    """The status of a stored record as evidence: current (`TODAY`), outdated, or from unknown source code."""

    TODAY = message("today's")
    OUTDATED = message("outdated")
    UNKNOWN = message("of unknown sources")


@dataclass(frozen=True)
class CurrentSources:
    """The scenarios' present source digests and revisions, and the claims' present texts, each by id."""

    digests: Mapping[str, str]
    digests_by_commit: Mapping[str, Mapping[str, str]]  # commit -> scenario id -> digest, for the earliest runs
    claim_texts: Mapping[str, str] = field(default_factory=dict)
    revisions: Mapping[str, int] = field(default_factory=dict)

    def classify(self, run: RunRecord, record: ScenarioRecord) -> EvidenceStatus:
        scenario = scenario_id_of(record.name)
        digest = record.source or self.digests_by_commit.get(run.commit, {}).get(scenario, "")
        revision = record.revision
        if not revision and digest == first_revision.FIRST_REVISION_DIGESTS.get(scenario):
            revision = 1  # the record predates revision numbers, but ran the code that became revision 1
        if revision and scenario in self.revisions:  # revisions decide if both the record and the scenario have one
            is_current = revision == self.revisions[scenario]
        elif digest:
            is_current = digest == self.digests.get(scenario)
        else:
            return EvidenceStatus.UNKNOWN  # nothing shows which code the trial ran
        if not is_current or self._has_changed_claim(record):
            return EvidenceStatus.OUTDATED
        # A digest that was looked up by commit is right only if the run's checkout had no local changes.
        is_source_known = record.revision or record.source or run.clean
        return EvidenceStatus.TODAY if is_source_known else EvidenceStatus.UNKNOWN

    def _has_changed_claim(self, record: ScenarioRecord) -> bool:
        """Whether the text of a claim in the record has changed since, apart from rewordings that keep its meaning."""
        return any(
            self.claim_texts[verdict.claim] not in (verdict.text, current_wording(verdict.text))
            for verdict in record.verdicts
            if verdict.text and verdict.claim in self.claim_texts
        )


@dataclass(frozen=True)
class LedgerEntry:
    stored: StoredRun  # a run (`run`) and the records of its trials (`scenarios`)
    evidence_statuses: tuple[EvidenceStatus, ...]  # one for each record in `stored.scenarios`, in the same order

    @cached_property
    def counts(self) -> Mapping[EvidenceStatus, int]:
        return Counter(self.evidence_statuses)

    def count_with_status(self, status: str) -> int:  # a test status such as "passed", not an `EvidenceStatus`
        return sum(1 for record in self.stored.scenarios if record.status == status)

    def count_other_procedures(self, procedure: str) -> Counter[str]:
        """Count the trials of each backup procedure other than `procedure`."""
        procedures = (record.procedure for record in self.stored.scenarios)
        return Counter(each for each in procedures if each not in ("", procedure))

    def filter_by_evidence(self, *statuses: EvidenceStatus) -> StoredRun:
        pairs = zip(self.stored.scenarios, self.evidence_statuses, strict=True)
        return replace(self.stored, scenarios=tuple(record for record, status in pairs if status in statuses))


def classify_runs(stored: Iterable[StoredRun], sources: CurrentSources) -> tuple[LedgerEntry, ...]:
    """Classify the records of every run, oldest run first. Runs with the same id appear once."""
    runs_by_id = {each.run.id: each for each in stored}
    return tuple(
        LedgerEntry(each, evidence_statuses=tuple(sources.classify(each.run, record) for record in each.scenarios))
        for each in sorted(runs_by_id.values(), key=lambda each: (each.run.started, each.run.id))
    )


def current_records(entries: Iterable[LedgerEntry]) -> list[ScenarioRecord]:
    return [record for each in entries for record in each.filter_by_evidence(EvidenceStatus.TODAY).scenarios]


def newest_digests(stored: Iterable[StoredRun]) -> dict[str, str]:
    """Return each scenario's source digest in its newest run. For users' own scenarios, this counts as current."""
    return {scenario: record.source for scenario, record in _newest_records_with_digest(stored).items()}


def newest_revisions(stored: Iterable[StoredRun]) -> dict[str, int]:
    """Return each scenario's revision in its newest run, omitting scenarios that had none in that run."""
    newest_records = _newest_records_with_digest(stored)
    return {scenario: record.revision for scenario, record in newest_records.items() if record.revision}


def _newest_records_with_digest(stored: Iterable[StoredRun]) -> dict[str, ScenarioRecord]:
    oldest_first = sorted(stored, key=lambda each: each.run.started)  # so that newer records overwrite older ones
    return {scenario_id_of(record.name): record for each in oldest_first for record in each.scenarios if record.source}


def read_commit_digests(directory: Path) -> dict[str, dict[str, str]]:
    files = sorted((directory / COMMIT_DIGESTS_DIR).glob("*.json"))
    return {file.stem: json.loads(file.read_text(encoding="utf-8")) for file in files}
