"""The claims against the engine versions and providers they were checked on, from stored runs.

Results of the current sources are evidence. Results of sources that have changed since are counted separately
(`swarmdrill.results.ledger`).
"""

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace

from swarmdrill.base.settings import PROCEDURES
from swarmdrill.results.cells import Cell, ClaimRow, Column
from swarmdrill.results.claims import Claim
from swarmdrill.results.evidence import Records, gather, has_another_share
from swarmdrill.results.ledger import LedgerEntry, Standing
from swarmdrill.results.precedence import verdict_on
from swarmdrill.results.records import RunRecord, ScenarioRecord, StoredRun


@dataclass(frozen=True)
class Matrix:
    """All claims of the registry, in its order but those proper before known troubles, of what a `procedure` did.

    `runs` have the evidence of today, `former` the outdated, `ledger` all that is stored; each oldest first. `strays`
    are ids that stored verdicts name and the registry does not have.
    """

    columns: tuple[Column, ...]
    rows: tuple[ClaimRow, ...]
    runs: tuple[StoredRun, ...]
    former: tuple[StoredRun, ...]
    strays: tuple[str, ...]
    ledger: tuple[LedgerEntry, ...]
    procedure: str

    def of_kind(self, kind: str) -> tuple[ClaimRow, ...]:
        """The rows of claims ("claim") or of known troubles ("trouble")."""
        return tuple(row for row in self.rows if row.claim.kind == kind)

    @property
    def failures(self) -> Records:
        """The trials of today's sources that failed or broke, oldest first. A cell shows only their verdicts."""
        return [
            (found.run, record)
            for found in self.runs
            for record in found.scenarios
            if record.status in ("failed", "broken")
        ]

    @property
    def engines(self) -> tuple[str, ...]:
        """The engine versions, oldest first; then `EXCHANGED`, where a scenario exchanged one for another."""
        return tuple(dict.fromkeys(column.head for column in self.columns))


def build(claims: Iterable[Claim], stored: Iterable[LedgerEntry], procedure: str = PROCEDURES[0]) -> Matrix:
    """Set the runs' verdicts against the claims.

    What was drilled with another `procedure` is another experiment, and is left out.
    """
    entries = tuple(stored)
    runs = _drilled_with(procedure, (entry.only(Standing.TODAY) for entry in entries))
    former = _drilled_with(procedure, (entry.only(Standing.OUTDATED, Standing.UNKNOWN) for entry in entries))
    another = procedure if procedure != PROCEDURES[0] else ""
    now, then = _by_column(runs, another), _by_column(former, another)
    registry = sorted(claims, key=lambda claim: claim.kind != "claim")
    checks = _checks(record for found in runs for record in found.scenarios)
    checked = _checks(record for found in former for record in found.scenarios)
    columns = tuple(sorted({*now, *then}, key=lambda column: column.order))

    def cell(claim: Claim, column: Column) -> Cell:
        records, names = now.get(column, ()), checks.get(claim.id, set())
        outdated = _of_scenarios(claim, then.get(column, ()), checked.get(claim.id, set()))
        made = _cell(claim, column, _of_scenarios(claim, records, names), outdated)
        if made.counts.seen:
            return made
        passed = sum(record.name in names and record.status == "passed" for _, record in records)
        return replace(made, reason=_why_not(claim, made, passed))

    rows = tuple(ClaimRow(claim, tuple(cell(claim, column) for column in columns)) for claim in registry)
    known = {claim.id for claim in registry}
    strays = tuple(sorted(id_ for id_ in {*checks, *checked} if id_ not in known))
    return Matrix(columns, rows, runs, former, strays, entries, procedure)


def _by_column(runs: Iterable[StoredRun], procedure: str) -> Mapping[Column, Records]:
    found: Mapping[Column, list[tuple[RunRecord, ScenarioRecord]]] = defaultdict(list)
    for each in runs:
        for record in each.scenarios:
            found[Column(record.engine or each.run.engine, each.run.provider, procedure)].append((each.run, record))
    return found


def _drilled_with(procedure: str, runs: Iterable[StoredRun]) -> tuple[StoredRun, ...]:
    """The runs without the scenarios that were given another procedure, and without those that have no others."""
    kept = (
        StoredRun(found.run, tuple(record for record in found.scenarios if record.procedure in ("", procedure)))
        for found in runs
    )
    return tuple(found for found in kept if found.scenarios)


def _checks(records: Iterable[ScenarioRecord]) -> Mapping[str, set[str]]:
    """By claim the scenarios that check it: those that said something of it, and those whose markers name it.

    A scenario that passed without a word about a claim was through without checking it, whatever its marker says.
    """
    judged: Mapping[str, set[str]] = defaultdict(set)
    marked: Mapping[str, set[str]] = defaultdict(set)
    passed: set[tuple[str, str]] = set()
    for record in records:
        for verdict in record.verdicts:
            judged[verdict.claim].add(record.name)
        for claim in record.claims:
            marked[claim].add(record.name)
            if record.status == "passed":
                passed.add((claim, record.name))
    return {
        claim: judged[claim] | {name for name in marked[claim] if (claim, name) not in passed}
        for claim in {*judged, *marked}
    }


def _of_scenarios(claim: Claim, records: Records, names: set[str]) -> Mapping[str, Records]:
    """By scenario what says something of the claim, or why nothing does.

    `names` are the scenarios that check the claim in any column. Those that break, are skipped, or fail before they
    come to it here say nothing, and are why it is not checked.
    """
    by_name: Mapping[str, list[tuple[RunRecord, ScenarioRecord]]] = defaultdict(list)
    for run, record in records:
        if record.name in names:
            silent = record.status in ("broken", "skipped")
            if silent or verdict_on(claim.id, record, run.engine) is not None:
                by_name[record.name].append((run, record))
    return dict(sorted(by_name.items()))


def _cell(claim: Claim, column: Column, now: Mapping[str, Records], then: Mapping[str, Records]) -> Cell:
    """`now` is what today's sources found, by scenario, `then` what others did."""
    differs = {
        name: has_another_share(claim.id, records, [*then.get(name, ()), *records], claim.written.runs)
        for name, records in now.items()
    }
    return Cell(
        column,
        tuple(gather(claim.id, records) for records in now.values()),
        claim.expected_outcome(column.engine),
        "",
        tuple(gather(claim.id, records) for records in then.values()),
        strange=tuple(name for name, other in differs.items() if other),
        compared=tuple(name for name, other in differs.items() if other is not None),
    )


def _why_not(claim: Claim, cell: Cell, passed: int) -> str:
    """Why a claim is not checked in this column, where `passed` trials of its scenarios passed."""
    counts = cell.counts
    said = next((scenario.reason for scenario in cell.scenarios if scenario.reason), "")
    if counts.broken or counts.unknown:
        tried = counts.broken + counts.unknown
        return f"tried {tried} {'time' if tried == 1 else 'times'} without a result" + (f": {said}" if said else "")
    if counts.skipped:
        return f"scenario skipped: {said}" if said else "scenario skipped"
    if claim.out_of_reach:
        return f"out of reach: {claim.out_of_reach}"
    if passed:
        return f"did not arise: its scenarios passed {passed} {'time' if passed == 1 else 'times'} without reaching it"
    if cell.outdated.seen:
        return "outdated evidence only: its scenarios changed since"
    return "no scenario that checks it was run here"
