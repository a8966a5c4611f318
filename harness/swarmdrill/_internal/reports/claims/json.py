"""Serialize the claims matrix (each claim's results by engine version) as JSON, following `claims.schema.json`."""

import json
from dataclasses import asdict
from functools import partial
from pathlib import Path

from pydantic import TypeAdapter

from swarmdrill._internal.reports.claims import json_models
from swarmdrill._internal.reports.results.cells import Cell, CellFinding, ClaimRow
from swarmdrill._internal.reports.results.evidence import DistinctObservation, ScenarioEvidence, TrialCounts
from swarmdrill._internal.reports.results.ledger import EvidenceStatus, LedgerEntry
from swarmdrill._internal.reports.results.matrix import Matrix

SCHEMA = 1
SCHEMA_FILE = Path(__file__).with_name("claims.schema.json")
CLAIMS_ADAPTER: TypeAdapter[json_models.ClaimsDocument] = TypeAdapter(json_models.ClaimsDocument)


def as_json(matrix: Matrix) -> str:
    document = CLAIMS_ADAPTER.dump_python(build_claims_document(matrix), mode="json", by_alias=True)
    return json.dumps({"schema": SCHEMA, **document}, indent=1, ensure_ascii=True) + "\n"


def build_claims_document(matrix: Matrix) -> json_models.ClaimsDocument:
    # Several published field names differ from the names in the code, and must stay as they are.
    return json_models.ClaimsDocument(
        columns=tuple(json_models.ColumnEntry(column.engine, column.provider) for column in matrix.columns),
        summary=json_models.Summaries(
            # The published format calls a known issue a "trouble".
            claim=_summary(matrix.rows_of_kind("claim")),
            trouble=_summary(matrix.rows_of_kind("trouble")),
        ),
        claims=tuple(_claim(row) for row in matrix.rows),
        runs=tuple(_run(entry, matrix.procedure) for entry in matrix.ledger),
        strays=matrix.unregistered_claims,
        procedure=matrix.procedure,
    )


def _summary(rows: tuple[ClaimRow, ...]) -> json_models.Summary:
    findings = [row.finding for row in rows]
    numbers = {finding.value: findings.count(finding) for finding in CellFinding}
    return json_models.Summary(**numbers, unexpected=sum(row.unexpected for row in rows))


def _claim(row: ClaimRow) -> json_models.ClaimEntry:
    claim = row.claim
    return json_models.ClaimEntry(
        id=claim.id,
        kind=claim.kind,
        text=claim.text,
        source=json_models.SourceEntry(claim.source, claim.url),
        because=claim.because,
        out_of_reach=claim.out_of_reach,  # why no scenario can check the claim, if none can
        written=json_models.WrittenEntry(**asdict(claim.written)),
        never_varied=row.never_varied,  # expected to vary, but all stored runs agree
        finding=row.finding,
        unexpected=row.unexpected,
        cells=tuple(_cell(cell) for cell in row.cells),
    )


def _cell(cell: Cell) -> json_models.CellEntry:
    return json_models.CellEntry(
        engine=cell.column.engine,
        provider=cell.column.provider,
        finding=cell.finding,
        expected=cell.expected,
        unexpected=cell.unexpected,
        depends_on_scenario=cell.depends_on_scenario,
        reason=cell.reason,
        counts=_counts(cell.counts),
        held_share_95=_round_interval(cell.interval),  # the 95% confidence interval of the share of trials that held
        scenarios=tuple(_scenario(scenario) for scenario in cell.scenarios),
        outdated=_counts(cell.outdated_counts),
        mended=dict(cell.workarounds),  # how often each workaround was applied
    )


def _scenario(scenario: ScenarioEvidence) -> json_models.ScenarioEntry:
    return json_models.ScenarioEntry(
        name=scenario.name,
        title=scenario.title,
        counts=_counts(scenario.counts),
        held_share_95=_round_interval(scenario.counts.interval) if scenario.counts.evidence_count else None,
        reason=scenario.reason,
        command=scenario.command,
        sightings=tuple(_observation(observation) for observation in scenario.observations),
        untold=scenario.unlisted_trials,  # the trials that `sightings` does not list
    )


def _observation(observation: DistinctObservation) -> json_models.SightingEntry:
    return json_models.SightingEntry(
        outcome=observation.outcome,
        times=observation.trial_count,
        run=observation.run.id,
        trial=observation.trial,
        verdicts=tuple(json_models.ComparisonEntry(pair.expected, pair.observed) for pair in observation.comparisons),
    )


def _counts(counts: TrialCounts) -> json_models.CountsEntry:
    return json_models.CountsEntry(**asdict(counts))


def _round_interval(interval: tuple[float, float] | None) -> tuple[float, float] | None:
    return (round(interval[0], 4), round(interval[1], 4)) if interval else None


def _run(entry: LedgerEntry, procedure: str) -> json_models.RunEntry:
    run = entry.stored.run
    left_out = entry.count_other_procedures(procedure)  # the run's results for other procedures, counted by name
    entry_class = partial(json_models.MixedRunEntry, left_out=dict(left_out)) if left_out else json_models.RunEntry
    return entry_class(
        id=run.id,
        started=run.started,
        seconds=run.seconds,
        provider=run.provider,
        engine=run.engine,
        managers=run.managers,
        workers=run.workers,
        swarmdrill=run.swarmdrill,
        host=run.host,
        scenarios=len(entry.evidence_statuses),
        failed=entry.count_with_status("failed"),
        broken=entry.count_with_status("broken"),
        commit=run.commit,
        today=entry.counts.get(EvidenceStatus.TODAY, 0),  # the number of results that are not outdated
    )
