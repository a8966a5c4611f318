"""Serialize the history grid as `history.json`, following `history.schema.json`."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Annotated

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.serialization import IGNORE_UNKNOWN_FIELDS, Text, sanitize_json
from swarmdrill._internal.reports.history.grid import Grid, GridColumn, GridRow, RowChange

SCHEMA = 1
SCHEMA_FILE = Path(__file__).with_name("history.schema.json")
PositiveCount = Annotated[int, Field(ge=1)]
OutcomeCounts = Annotated[Mapping[Text, PositiveCount], Field(description="how often, by outcome or status")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class HistoryRun:
    """A column of the grid: a run, or the first shard of a sharded run."""

    id: Text
    started: Annotated[Text, Field(description="UTC")]
    provider: Text
    engine: Text
    commit: Text
    missing: Annotated[int, Field(description="how many planned scenarios have no result", ge=0)] = 0


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class HistoryRow:
    """A claim, a scenario, a procedure or an upgrade."""

    kind: Annotated[Text, Field(description="claim, trouble, scenario, procedure or upgrade")]
    name: Text
    title: Text
    cells: Annotated[
        tuple[OutcomeCounts | None, ...], Field(description="one per run; null if that run has no result for it")
    ]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class HistoryChange:
    """A result that differs between the newest run and the previous one that has it on the same lab setup."""

    kind: Text
    name: Text
    before: OutcomeCounts
    after: OutcomeCounts
    since: Annotated[Text, Field(description="the id of the run before")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class BrokenReason:
    """A group of lab failures whose reasons differ only in numbers and names."""

    example: Text
    times: PositiveCount
    scenarios: tuple[Text, ...]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class HistoryDocument:
    """The most recent runs, newest first."""

    stored: Annotated[int, Field(description="total number of stored runs, including those not shown", ge=0)]
    runs: tuple[HistoryRun, ...]
    rows: tuple[HistoryRow, ...]
    changes: tuple[HistoryChange, ...]
    broken: tuple[BrokenReason, ...]


HISTORY_ADAPTER: TypeAdapter[HistoryDocument] = TypeAdapter(HistoryDocument)


def as_json(grid: Grid) -> str:
    document = HistoryDocument(
        stored=grid.stored_run_count,
        runs=tuple(map(_to_history_run, grid.columns)),
        rows=tuple(map(_to_history_row, grid.rows)),
        changes=tuple(map(_to_history_change, grid.changes)),
        broken=tuple(BrokenReason(each.example, each.occurrences, each.scenarios) for each in grid.lab_failures),
    )
    content = {"schema": SCHEMA, **sanitize_json(HISTORY_ADAPTER.dump_python(document))}
    return json.dumps(content, indent=1, ensure_ascii=False) + "\n"


def _to_history_run(column: GridColumn) -> HistoryRun:
    run = column.first
    return HistoryRun(run.id, run.started, run.provider, run.engine, run.commit, missing=column.missing_count)


def _to_history_change(change: RowChange) -> HistoryChange:
    kind = change.row.kind.name.lower()
    earlier_run = change.earlier_column.first
    return HistoryChange(kind, change.row.name, change.before.counts, change.after.counts, since=earlier_run.id)


def _to_history_row(row: GridRow) -> HistoryRow:
    cells = tuple(None if cell is None else dict(sorted(cell.counts.items())) for cell in row.cells)
    return HistoryRow(row.kind.name.lower(), row.name, row.title, cells)
