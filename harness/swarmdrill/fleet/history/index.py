"""An index of stored runs, to ask thousands of them at once. It can be thrown away: the files have all of it."""

import sqlite3
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import closing, suppress
from dataclasses import dataclass
from pathlib import Path

from pydantic import TypeAdapter, ValidationError

from swarmdrill.results.precedence import verdict_on
from swarmdrill.results.records import SCHEMA, RunRecord, StoredRun, read

# Another form of the tables makes the index anew.
_FORM = 4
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
    """A stored run; `commit` is empty where it is not known.

    `machines` says on what it was drilled, and with which procedure: what differs there is another experiment. Of a
    shard, `partition` is that of all shards, and `part` its number. It `drilled` so many scenarios; all shards
    together `planned` so many.
    """

    path: str
    id: str
    started: str
    commit: str
    machines: str
    engine: str
    provider: str
    partition: str
    part: int
    drilled: int
    planned: int


@dataclass(frozen=True)
class IndexedResult:
    """How often something had an outcome in one run.

    `kind` is "claim" or "scenario"; `outcome` is a claim's outcome or a scenario's status; `reason` is why it failed,
    broke or was skipped.
    """

    run: str
    kind: str
    name: str
    title: str
    outcome: str
    reason: str
    times: int


@dataclass(frozen=True)
class _ScenarioHead:
    procedure: str = ""


@dataclass(frozen=True)
class _RunHead:
    """As much of a stored run as gives it its column."""

    schema: int
    run: RunRecord
    scenarios: tuple[_ScenarioHead, ...]


_HEAD = TypeAdapter(_RunHead)


class Index:
    """The runs of some directories, in a file of SQLite; a file that is none, or of another form, is made anew."""

    def __init__(self, file: Path) -> None:
        file.parent.mkdir(parents=True, exist_ok=True)
        self._database = _opened(file)

    def close(self) -> None:
        """Close the file."""
        self._database.close()

    def update(self, directories: Iterable[Path]) -> None:
        """Read what is new or was changed, and forget what is gone or elsewhere.

        Raises UsageProblem for a file that is no stored run.
        """
        there = {str(path): _stamp(path) for each in directories for path in each.glob("*.json")}
        known = dict(self._database.execute("SELECT path, stamp FROM run"))
        with self._database:
            for path in known.keys() - {path for path, stamp in there.items() if known.get(path) == stamp}:
                self._database.execute("DELETE FROM run WHERE path = ?", (path,))
                self._database.execute("DELETE FROM found WHERE path = ?", (path,))
            for path, stamp in there.items():
                if known.get(path) != stamp:
                    self._add(path, stamp, _head(Path(path)))

    def _add(self, path: str, stamp: str, stored: _RunHead | StoredRun) -> None:
        run = stored.run
        procedures = sorted({record.procedure for record in stored.scenarios if record.procedure})
        machines = " ".join((run.provider, run.engine, f"{run.managers}+{run.workers}", *procedures))
        shard = (run.shard.partition, run.shard.number) if run.shard else ("", 0)
        columns = (path, stamp, run.id, run.started, run.commit, machines, run.engine, run.provider, *shard)
        counts = (len(stored.scenarios), sum(map(len, run.shard.planned)) if run.shard else len(run.selected))
        self._database.execute("INSERT INTO run VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)", (*columns, *counts))

    def _add_results(self, path: str) -> None:
        rows = [(path, *what, times) for what, times in Counter(_found(read(Path(path)))).items()]
        self._database.executemany("INSERT INTO found VALUES (?, ?, ?, ?, ?, ?, ?)", rows)

    def runs(self) -> list[IndexedRun]:
        """All runs, the newest first; one that lies in two directories is there once."""
        asked = (
            "SELECT min(path), id, started, made_of, machines, engine, provider, partition, part, drilled, planned "
            "FROM run GROUP BY id ORDER BY started DESC, id DESC"
        )
        return [IndexedRun(*row) for row in self._database.execute(asked)]

    def results(self, runs: Sequence[IndexedRun]) -> list[IndexedResult]:
        """What these runs found. A run is read whole when it is first asked for, which may raise UsageProblem."""
        with self._database:
            # Locked before the look: two commands at once must not both add the results of a run.
            self._database.execute("BEGIN IMMEDIATE")
            for run in runs:
                if not self._database.execute("SELECT 1 FROM found WHERE path = ?", (run.path,)).fetchone():
                    self._add_results(run.path)
        asked = "SELECT path, kind, name, title, outcome, reason, times FROM found WHERE path = ?"
        return [IndexedResult(*row) for run in runs for row in self._database.execute(asked, (run.path,))]


def _head(path: Path) -> _RunHead | StoredRun:
    """The run without its results, which take most of the time. Where that fails, `read` says what is wrong."""
    with suppress(OSError, ValidationError):
        head = _HEAD.validate_json(path.read_bytes())
        if head.schema == SCHEMA:
            return head
    return read(path)


def _found(stored: StoredRun) -> Iterator[tuple[str, str, str, str, str]]:
    """Kind, name, title, outcome and reason of all that a run says, once for each trial."""
    for record in stored.scenarios:
        name = f"{record.name}[{stored.run.job}]" if stored.run.job else record.name
        yield "scenario", name, record.title, record.status, record.reason
        for claim in dict.fromkeys((*record.claims, *(verdict.claim for verdict in record.verdicts))):
            if (outcome := verdict_on(claim, record, stored.run.engine)) is not None:
                yield "claim", claim, "", outcome.value, ""


def _stamp(path: Path) -> str:
    about = path.stat()
    return f"{about.st_mtime_ns} {about.st_size}"


def _opened(file: Path) -> sqlite3.Connection:
    try:
        database = sqlite3.connect(file)
        (form,) = database.execute("PRAGMA user_version").fetchone()
        if form == _FORM:
            return database
        database.close()
    except sqlite3.DatabaseError:
        pass
    file.unlink(missing_ok=True)
    database = sqlite3.connect(file)
    with closing(database.cursor()) as cursor:
        cursor.executescript(f"{_TABLES} PRAGMA user_version = {_FORM};")
    return database


def as_mapping(results: Iterable[IndexedResult]) -> Mapping[tuple[str, str], list[IndexedResult]]:
    """Results by kind and name."""
    found: dict[tuple[str, str], list[IndexedResult]] = {}
    for each in results:
        found.setdefault((each.kind, each.name), []).append(each)
    return found
