"""Claims, scenarios, procedures and upgrades against runs: how each ended in each, what changed, and why labs broke."""

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import StrEnum
from itertools import groupby
from pathlib import Path

from swarmdrill.base.events import Outcome
from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.base.statistics import wilson
from swarmdrill.fleet.history.index import Index, IndexedResult, IndexedRun, as_mapping
from swarmdrill.results.claims import all_claims, outcome_word
from swarmdrill.results.names import id_of
from swarmdrill.results.planned import is_same_run

# The worst first: of a claim, then of a scenario.
_WORST = (
    *("refuted", "failed", "unknown", "broken", "varied", "reproduced"),
    *("held", "not reproduced", "passed", "skipped"),
)
# What differs between reasons of one kind: names of labs, ids (Swarm's have 25 signs), durations of Go, and numbers.
_PARTICULAR = re.compile(r"\brun-\d[\w-]*|\b(?:[0-9a-f]{6,}|[0-9a-z]{25})\b|\d+(?:[.:hm]\d+)*")


class RowKind(StrEnum):
    """What a row is of, in the order of the page."""

    CLAIM = said("Claims")
    TROUBLE = said("Known troubles")
    SCENARIO = said("Scenarios")
    PROCEDURE = said("Procedures and backups")
    UPGRADE = said("Upgrades")


# The scenarios that users' own drills are (`pytestplugin.procedures`).
_OWN = {"procedure": RowKind.PROCEDURE, "backup": RowKind.PROCEDURE, "upgrade": RowKind.UPGRADE}


@dataclass(frozen=True)
class GridColumn:
    """A run, or the shards of one, the newest first."""

    runs: tuple[IndexedRun, ...]

    @property
    def first(self) -> IndexedRun:
        """The one that began first."""
        return self.runs[-1]

    @property
    def missing(self) -> int:
        """How many planned scenarios have no result here: a shard is absent, or a run was cut short."""
        return max(0, self.first.planned - sum(run.drilled for run in self.runs))


@dataclass(frozen=True)
class GridCell:
    """How often something had which outcome in one run."""

    counts: Mapping[str, int]

    @property
    def outcome(self) -> str:
        """The worst that there was."""
        return next(each for each in _WORST if each in self.counts)

    @property
    def share(self) -> str:
        """`2/3`: how many had the outcome, of how many."""
        return f"{self.counts[self.outcome]}/{self.trials}"

    @property
    def trials(self) -> int:
        """How many there were."""
        return sum(self.counts.values())

    def differs_from(self, other: "GridCell") -> bool:
        """Whether it says something else: another outcome, or its share is outside of the other's interval."""
        if self.outcome != other.outcome:
            return True
        least, most = wilson(other.counts[self.outcome], other.trials)
        return not least <= self.counts[self.outcome] / self.trials <= most


@dataclass(frozen=True)
class GridRow:
    """One thing, and what each run says of it; None where a run says nothing."""

    kind: RowKind
    name: str
    title: str
    cells: tuple[GridCell | None, ...]


@dataclass(frozen=True)
class RowChange:
    """What ended otherwise in the newest run than in the last one before it, on the same machines, that had it."""

    row: GridRow
    before: GridCell
    after: GridCell
    since: GridColumn


@dataclass(frozen=True)
class Likeness:
    """Reasons for which labs broke that differ in numbers and names alone; `example` is the newest."""

    example: str
    times: int
    scenarios: tuple[str, ...]


@dataclass(frozen=True)
class Grid:
    """The newest runs, the newest first, and all that they say; `stored` is how many runs there are."""

    columns: tuple[GridColumn, ...]
    rows: tuple[GridRow, ...]
    broken: tuple[Likeness, ...]
    stored: int

    def of_kind(self, kind: RowKind) -> list[GridRow]:
        """The rows of one kind."""
        return [row for row in self.rows if row.kind is kind]

    @property
    def incomplete(self) -> Message:
        """A warning where the newest run lacks scenarios, else UNSAID."""
        if self.columns and (missing := self.columns[0].missing):
            return said("The newest run is incomplete: it lacks {number} of its scenarios.", number=missing)
        return UNSAID

    @property
    def changes(self) -> list[RowChange]:
        """What the newest run found otherwise."""
        found = (self._change(row) for row in self.rows)
        return [change for change in found if change is not None]

    def _change(self, row: GridRow) -> RowChange | None:
        if not self.columns or (after := row.cells[0]) is None:
            return None
        newest, *others = self.columns
        for column, before in zip(others, row.cells[1:], strict=True):
            if before is None or column.first.machines != newest.first.machines or _may_lack(column, before, after):
                continue
            is_change = after.differs_from(before) and not _may_lack(newest, after, before)
            return RowChange(row, before, after, column) if is_change else None
        return None


def _may_lack(column: GridColumn, cell: GridCell, other: GridCell) -> bool:
    """Whether a column's missing scenarios may be all that tells its cell from another. A worse outcome is news."""
    is_worse = _WORST.index(cell.outcome) < _WORST.index(other.outcome)
    return column.missing > 0 and cell.trials < other.trials and not is_worse


def grid(index: Index, most: int) -> Grid:
    """The grid of the `most` newest runs; the shards of one are one."""
    all_columns = list(_columns(index.runs()))
    columns = all_columns[:most]
    results = index.results([run for column in columns for run in column.runs])
    rows = [_row(name, found, columns) for (_, name), found in as_mapping(results).items()]
    order = list(RowKind)
    rows.sort(key=lambda row: (order.index(row.kind), _natural(row.name)))
    return Grid(tuple(columns), tuple(rows), tuple(_likenesses(results)), len(all_columns))


def _columns(runs: Iterable[IndexedRun]) -> Iterator[GridColumn]:
    """Put shards together that have one partition and began within some hours; `runs` has the newest first."""
    shards: dict[tuple[str, ...], list[IndexedRun]] = {}
    found: list[list[IndexedRun]] = []
    for run in runs:
        key = (run.partition, run.commit, run.machines)
        others = shards.get(key, []) if run.partition else []
        if others and run.part not in {each.part for each in others} and is_same_run(_began(others[0]) - _began(run)):
            others.append(run)
            continue
        shards[key] = [run]
        found.append(shards[key])
    return (GridColumn(tuple(each)) for each in found)


def _began(run: IndexedRun) -> datetime:
    return datetime.fromisoformat(run.started)


def _row(name: str, found: Sequence[IndexedResult], columns: Sequence[GridColumn]) -> GridRow:
    counts: dict[GridColumn, Counter[str]] = {}
    column_of = {run.path: column for column in columns for run in column.runs}
    for each in found:
        outcome = str(outcome_word(name, Outcome(each.outcome))) if each.kind == "claim" else each.outcome
        counts.setdefault(column_of[each.run], Counter())[outcome] += each.times
    cells = tuple(GridCell(counts[column]) if column in counts else None for column in columns)
    if found[0].kind == "claim":
        known = all_claims().get(name)
        kind = RowKind.TROUBLE if known and known.kind == "trouble" else RowKind.CLAIM
        return GridRow(kind, name, known.text if known else "", cells)
    return GridRow(_OWN.get(id_of(name), RowKind.SCENARIO), name, found[0].title, cells)


def _natural(name: str) -> list[tuple[int, str]]:
    """D2 stands before D10."""
    return [(int(part) if part.isdigit() else -1, part) for part in re.split(r"(\d+)", name) if part]


def _likenesses(results: Sequence[IndexedResult]) -> list[Likeness]:
    """Why labs broke, the most frequent first."""

    def kind_of(result: IndexedResult) -> str:
        return _PARTICULAR.sub("#", result.reason)

    broke = [each for each in results if each.kind == "scenario" and each.outcome == "broken"]
    found = []
    for _, alike in groupby(sorted(broke, key=kind_of), key=kind_of):
        each = list(alike)
        newest = max(each, key=lambda result: Path(result.run).name)
        names = tuple(sorted({result.name for result in each}))
        found.append(Likeness(newest.reason, sum(result.times for result in each), names))
    return sorted(found, key=lambda likeness: (-likeness.times, likeness.example))
