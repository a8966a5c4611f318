"""Index stored runs in SQLite, so that thousands can be queried. The index is only a cache and can be deleted."""

import sqlite3
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from swarmdrill._internal.reports.results.precedence import trial_verdict
from swarmdrill._internal.reports.results.records import SCHEMA, RunRecord, StoredRun, read_run
from swarmdrill._internal.reports.results.run_files import list_run_files, read_run_bytes

_SCHEMA_VERSION = 4  # an index with any other version is rebuilt
# `run` has the fields of `IndexedRun`, some under other names: made_of is the commit, machines the lab setup, part the
# shard number, and drilled the scenario count. `stamp` changes with the file. `found` has the `IndexedResult`s.
_TABLES = """
CREATE TABLE run (
  path TEXT PRIMARY KEY, stamp TEXT, id TEXT, started TEXT, made_of TEXT, machines TEXT, engine TEXT, provider TEXT,
  partition TEXT, part INTEGER, drilled INTEGER, planned INTEGER
);
CREATE TABLE found (path TEXT, kind TEXT, name TEXT, title TEXT, outcome TEXT, reason TEXT, times INTEGER);
CREATE INDEX by_run ON found (path);
"""


@dataclass(frozen=True)
class IndexedRun:
    """A stored run in the index. A shard is one of the parts of a run that was split among several jobs."""

    path: str
    id: str
    started: str
    commit: str  # empty if unknown
    lab_setup: str  # the provider, engine, size and procedures; runs that differ in it are different experiments
    engine: str
    provider: str
    partition: str  # for a shard, a digest of how the run was split
    shard_number: int
    scenario_count: int  # in this run or shard
    planned_count: int  # the scenarios of all shards


@dataclass(frozen=True)
class IndexedResult:
    """The number of trials of a claim or scenario that had one outcome in one run."""

    run_path: str
    kind: str  # "claim" or "scenario"
    name: str
    title: str
    outcome: str  # the claim's outcome or the scenario's status
    reason: str  # why a scenario failed, broke or was skipped
    trial_count: int


@dataclass(frozen=True)
class _ScenarioSummary:
    procedure: str = ""


@dataclass(frozen=True)
class _RunSummary:
    """The fields of a stored run that determine its column in the grid."""

    schema: int
    run: RunRecord
    scenarios: tuple[_ScenarioSummary, ...]


_SUMMARY_ADAPTER = TypeAdapter(_RunSummary)


class RunIndex:
    """An index of the runs in some directories. A corrupt or incompatible index file is rebuilt."""

    def __init__(self, file: Path) -> None:
        file.parent.mkdir(parents=True, exist_ok=True)
        self._database = _open_database(file)

    def close(self) -> None:
        self._database.close()

    def update(self, directories: Iterable[Path]) -> None:
        """Index new and changed files, and drop runs not in `directories`. Raises UsageProblem for an invalid file."""
        stats = {str(path): path.stat() for each in directories for path in list_run_files(each)}
        disk_stamps = {path: f"{stat.st_mtime_ns} {stat.st_size}" for path, stat in stats.items()}
        indexed_stamps = dict(self._database.execute("SELECT path, stamp FROM run"))
        with self._database:
            unchanged = {path for path, stamp in disk_stamps.items() if indexed_stamps.get(path) == stamp}
            for path in indexed_stamps.keys() - unchanged:
                self._database.execute("DELETE FROM run WHERE path = ?", (path,))
                self._database.execute("DELETE FROM found WHERE path = ?", (path,))
            for path, stamp in disk_stamps.items():
                if path not in unchanged:
                    self._add_run(path, stamp, _read_summary(Path(path)))  # `results` fills `found` on demand

    def _add_run(self, path: str, stamp: str, stored: _RunSummary | StoredRun) -> None:
        run = stored.run
        procedures = sorted({record.procedure for record in stored.scenarios if record.procedure})
        lab_setup = " ".join((run.provider, run.engine, f"{run.managers}+{run.workers}", *procedures))
        partition, shard_number = (run.shard.partition, run.shard.number) if run.shard else ("", 0)
        planned_count = sum(map(len, run.shard.planned)) if run.shard else len(run.selected)
        identity = (path, stamp, run.id, run.started, run.commit, lab_setup, run.engine, run.provider)
        row = (*identity, partition, shard_number, len(stored.scenarios), planned_count)
        self._database.execute("INSERT INTO run VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", row)

    def _add_results(self, path: str) -> None:
        row_counts = Counter(_result_rows(read_run(Path(path))))
        rows = [(path, *row, count) for row, count in row_counts.items()]
        self._database.executemany("INSERT INTO found VALUES (?, ?, ?, ?, ?, ?, ?)", rows)

    def runs(self) -> list[IndexedRun]:
        """Return all runs, newest first. A run that is stored in two directories appears once."""
        query = (
            "SELECT min(path), id, started, made_of, machines, engine, provider, partition, part, drilled, planned "
            "FROM run GROUP BY id ORDER BY started DESC, id DESC"
        )
        return [IndexedRun(*row) for row in self._database.execute(query)]

    def results(self, runs: Sequence[IndexedRun]) -> list[IndexedResult]:
        """Return the results of these runs, reading each file in full on first use. Raises UsageProblem."""
        with self._database:
            # Lock before checking, so that two concurrent commands do not both add a run's results.
            self._database.execute("BEGIN IMMEDIATE")
            for run in runs:
                if not self._database.execute("SELECT 1 FROM found WHERE path = ?", (run.path,)).fetchone():
                    self._add_results(run.path)
        query = "SELECT path, kind, name, title, outcome, reason, times FROM found WHERE path = ?"
        return [IndexedResult(*row) for run in runs for row in self._database.execute(query, (run.path,))]


def _read_summary(path: Path) -> _RunSummary | StoredRun:
    """Read a run without its results, which are slow to parse. Falls back to `read_run` for its error message."""
    with suppress(OSError, ValidationError):
        summary = _SUMMARY_ADAPTER.validate_json(read_run_bytes(path))
        if summary.schema == SCHEMA:
            return summary
    return read_run(path)


def _result_rows(stored: StoredRun) -> Iterator[tuple[str, str, str, str, str]]:
    """Yield (kind, name, title, outcome, reason) for each trial and for each of its claims."""
    for record in stored.scenarios:
        name = f"{record.name}[{stored.run.job}]" if stored.run.job else record.name
        yield "scenario", name, record.title, record.status, record.reason
        for claim in dict.fromkeys((*record.claims, *(verdict.claim for verdict in record.verdicts))):
            outcome = trial_verdict(claim, record, stored.run.engine)
            if outcome is not None:
                yield "claim", claim, "", outcome.value, ""


def _open_database(file: Path) -> sqlite3.Connection:
    try:
        database = sqlite3.connect(file)
        (version,) = database.execute("PRAGMA user_version").fetchone()
        if version == _SCHEMA_VERSION:
            return database
        database.close()
    except sqlite3.DatabaseError:
        pass  # a corrupt file is rebuilt below, like one of another version
    file.unlink(missing_ok=True)
    database = sqlite3.connect(file)
    database.executescript(f"{_TABLES} PRAGMA user_version = {_SCHEMA_VERSION};")
    return database


def group_results(results: Iterable[IndexedResult]) -> Mapping[tuple[str, str], list[IndexedResult]]:
    groups: dict[tuple[str, str], list[IndexedResult]] = {}
    for result in results:
        groups.setdefault((result.kind, result.name), []).append(result)
    return groups
