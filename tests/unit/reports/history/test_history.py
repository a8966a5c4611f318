"""Tests for the run history: its index, its grid of results, change detection, and the `history` command.

The grid has a column per run, newest first, and a row per scenario or claim (a statement about Docker that
scenarios test, such as D1). A change is a row whose result differs from that of an earlier run on the same lab setup.
`record` makes one trial, which is one execution of a scenario. It has passed unless it is given another status.
A column's `first` is its first stored run: a run that is split into shards (CI jobs) stores one for each shard.
The index is an SQLite cache of the run files. A trial is "broken" if the lab failed, and the grid groups such failures.
"""

import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from fakes.stored_runs import HELD, HOSTILE, REFUTED, make_run, make_verdict, record, run_id
from schemas import all_schemas
from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.cli import main
from swarmdrill._internal.reports.history import html, json_report
from swarmdrill._internal.reports.history.grid import Grid, RowKind, build_history_grid
from swarmdrill._internal.reports.history.index import RunIndex
from swarmdrill._internal.reports.results.records import ScenarioRecord, write_run
from swarmdrill._internal.reports.results.run_plan import ShardRecord
from swarmdrill._internal.reports.shards.partition import partition_digest


def store_run(directory: Path, number: int, *records: ScenarioRecord, **fields: Any) -> Path:
    """Store a run. `number` is its id and its day of the month, so a higher number is a later run."""
    run_fields = {"id": run_id(number), "started": f"2025-11-{number:02}T09:00:00Z", **fields}
    return write_run(make_run(*records, **run_fields), directory)


@pytest.fixture
def run_index(tmp_path: Path) -> Iterator[RunIndex]:
    index = RunIndex(tmp_path / "state" / "history.sqlite")
    yield index
    index.close()


def build_grid(run_index: RunIndex, directory: Path, max_runs: int = 9) -> Grid:
    """Index the runs in `directory`, and return the grid of the newest `max_runs`: by default, enough for any test."""
    run_index.update([directory])
    return build_history_grid(run_index, max_runs)


def trial_counts_by_run(grid: Grid, name: str) -> list[dict[str, int] | None]:
    """Return a row's trial counts by outcome for each run, newest first. None means that a run has no result."""
    (row,) = (row for row in grid.rows if row.name == name)
    return [None if cell is None else dict(cell.counts) for cell in row.cells]


@pytest.fixture
def grid_of_three_runs(tmp_path: Path, run_index: RunIndex) -> Grid:
    """A grid in which D1 held in run 1, had mixed outcomes in run 2, and was not tested in run 3."""
    store_run(tmp_path, 1, record(make_verdict("D1", HELD), name="a"))
    held = record(make_verdict("D1", HELD), name="a", trial=1)
    refuted = record(make_verdict("D1", REFUTED), name="a", trial=2)
    store_run(tmp_path, 2, held, refuted)
    store_run(
        tmp_path, 3, record(name="procedure[machines-lost]", status="broken", reason="no disk"), record(name="upgrade")
    )
    return build_grid(run_index, tmp_path)


def test_grid_lists_newest_run_first_with_trial_counts(grid_of_three_runs: Grid) -> None:
    grid = grid_of_three_runs
    assert [column.first.id for column in grid.columns] == [run_id(3), run_id(2), run_id(1)]
    assert trial_counts_by_run(grid, "D1") == [None, {"held": 1, "refuted": 1}, {"held": 1}]


def test_cell_with_mixed_trials_shows_the_worse_outcome_and_its_share(grid_of_three_runs: Grid) -> None:
    (row,) = grid_of_three_runs.rows_of_kind(RowKind.CLAIM)
    _run_3_cell, mixed_cell, _run_1_cell = row.cells
    assert mixed_cell is not None
    assert mixed_cell.outcome == "refuted"  # the worse of the two
    assert mixed_cell.share == "1/2"  # one of the two trials has that outcome


def test_procedure_and_upgrade_rows_are_recognized_by_the_scenarios_name(grid_of_three_runs: Grid) -> None:
    grid = grid_of_three_runs
    assert [row.name for row in grid.rows_of_kind(RowKind.PROCEDURE)] == ["procedure[machines-lost]"]
    assert [row.name for row in grid.rows_of_kind(RowKind.UPGRADE)] == ["upgrade"]


def test_confirmed_known_issue_is_shown_as_reproduced(tmp_path: Path, run_index: RunIndex) -> None:
    """A known issue is a claim that a bug exists, so "held" means that the bug occurred."""
    store_run(tmp_path, 1, record(make_verdict("moby#29180", HELD), name="a"))
    grid = build_grid(run_index, tmp_path)
    (row,) = grid.rows_of_kind(RowKind.TROUBLE)  # the rows of known Docker issues
    assert trial_counts_by_run(grid, row.name) == [{"reproduced": 1}]


def test_different_outcome_on_the_same_lab_setup_is_a_change(tmp_path: Path, run_index: RunIndex) -> None:
    store_run(tmp_path, 1, record(name="a"), record(name="b"))
    store_run(tmp_path, 2, record(name="a", status="failed", reason="refuted"), engine="28.5.2")
    store_run(tmp_path, 3, record(name="b", status="failed", reason="refuted"), record(name="a"))
    (change,) = build_grid(run_index, tmp_path).changes
    assert change.row.name == "b"  # "a" differs only on another engine
    assert change.before.outcome == "passed"
    assert change.after.outcome == "failed"
    # Run 2 had another engine, so run 3 is compared with run 1.
    assert change.earlier_column.first.id == run_id(1)


def store_shard(directory: Path, night: int, shard_number: int, trial: ScenarioRecord, hour: int = 9) -> None:
    """Store a shard of a nightly run whose shard 1 is to run scenario "a", and whose shard 2 is to run "b".

    The shards of night 1 are the runs 3 and 4, those of night 2 the runs 5 and 6, and so on.
    """
    planned = (("a",), ("b",))
    shard = ShardRecord(shard_number, partition_digest(planned), planned)
    run_number = 2 * night + shard_number
    store_run(directory, run_number, trial, shard=shard, started=f"2025-11-{night:02}T{hour:02}:00:00Z")


def test_shards_of_one_night_share_a_column(tmp_path: Path, run_index: RunIndex) -> None:
    """Two nightly runs have two shards (parallel CI jobs) each. The result changes in the shard that starts first."""
    for night, status_of_a in ((1, "passed"), (2, "failed")):
        store_shard(tmp_path, night, shard_number=1, trial=record(name="a", status=status_of_a), hour=1)
        store_shard(tmp_path, night, shard_number=2, trial=record(name="b"), hour=2)
    grid = build_grid(run_index, tmp_path)
    assert grid.stored_run_count == 2  # the shards of one night count as one run
    assert trial_counts_by_run(grid, "a") == [{"failed": 1}, {"passed": 1}]
    assert trial_counts_by_run(grid, "b") == [{"passed": 1}] * 2
    (change,) = grid.changes
    assert change.row.name == "a"
    assert change.earlier_column.first.id == run_id(3)  # the first shard of night 1


@pytest.mark.parametrize(
    ("nights", "is_change"),
    [
        # The newest night lacks a shard. It may look better only because the refuting trial is missing.
        pytest.param([[HELD, REFUTED], [HELD]], False, id="the refuting shard is missing"),
        # With both shards, the improvement is real.
        pytest.param([[HELD, REFUTED], [HELD, HELD]], True, id="complete and better"),
        # A missing shard cannot explain a new refutation.
        pytest.param([[HELD, HELD], [REFUTED]], True, id="incomplete but worse"),
        # The middle night is incomplete and looks better than the newest, which is therefore compared with the first.
        pytest.param([[HELD, REFUTED], [HELD], [HELD, REFUTED]], False, id="same as the last complete night"),
        pytest.param([[HELD, HELD], [HELD], [HELD, REFUTED]], True, id="worse than the last complete night"),
    ],
)
def test_missing_shard_alone_is_not_a_change(
    tmp_path: Path, run_index: RunIndex, nights: list[list[Outcome]], is_change: bool
) -> None:
    """`nights` has D1's outcome in each shard, oldest night first. A night with one outcome lacks its second shard."""
    for night, outcomes in enumerate(nights, start=1):
        for shard_number, outcome in enumerate(outcomes, start=1):
            trial = record(make_verdict("D1", outcome), name="a" if shard_number == 1 else "b")
            store_shard(tmp_path, night, shard_number, trial)
    grid = build_grid(run_index, tmp_path)
    changed_rows = [change.row.name for change in grid.changes]
    is_d1_changed = "D1" in changed_rows
    assert is_d1_changed == is_change

    # Both reports say how many of its two shards each night lacks.
    missing_counts = [2 - len(outcomes) for outcomes in reversed(nights)]  # newest first, like the grid
    is_newest_incomplete = len(nights[-1]) < 2
    assert [run["missing"] for run in json.loads(json_report.as_json(grid))["runs"]] == missing_counts
    page = html.as_html(grid)
    assert page.count(">1 missing<") == sum(missing_counts)
    assert ("The newest run is incomplete" in page) == is_newest_incomplete


@pytest.mark.parametrize(
    ("failure_counts", "change_count"),
    [
        pytest.param((1, 20), 1, id="far more"),
        pytest.param((20, 1), 1, id="far fewer"),
        pytest.param((1, 2), 0, id="by chance"),
    ],
)
def test_significantly_different_failure_rate_is_a_change(
    tmp_path: Path, run_index: RunIndex, failure_counts: tuple[int, int], change_count: int
) -> None:
    """`failure_counts` has the number of failures among 20 trials, in the first run and in the second."""
    for number, failures in enumerate(failure_counts, start=1):
        statuses = ["failed"] * failures + ["passed"] * (20 - failures)
        trials = [record(name="a", trial=n, status=status) for n, status in enumerate(statuses, start=1)]
        store_run(tmp_path, number, *trials)
    assert len(build_grid(run_index, tmp_path).changes) == change_count


@pytest.mark.parametrize("setup_difference", [{"managers": 5}, {"workers": 2}, {"provider": "libvirt"}], ids=str)
def test_runs_on_different_lab_setups_are_not_compared(
    tmp_path: Path, run_index: RunIndex, setup_difference: dict[str, Any]
) -> None:
    store_run(tmp_path, 1, record(name="a"), **setup_difference)
    store_run(tmp_path, 2, record(name="a", status="failed"))
    assert build_grid(run_index, tmp_path).changes == []


def test_run_stored_in_two_directories_counts_once(tmp_path: Path, run_index: RunIndex) -> None:
    for place in ("here", "there"):
        store_run(tmp_path / place, 1, record(name="a"))
    run_index.update([tmp_path / "here", tmp_path / "there"])
    assert trial_counts_by_run(build_history_grid(run_index, max_runs=9), "a") == [{"passed": 1}]


def test_broken_reasons_differing_only_in_numbers_are_grouped(tmp_path: Path, run_index: RunIndex) -> None:
    store_run(tmp_path, 1, record(name="a", status="broken", reason="manager1: timed out after 240.2 s"))
    store_run(tmp_path, 2, record(name="a", status="broken", reason="manager3: timed out after 240.9 s"))
    store_run(tmp_path, 3, record(name="b", status="broken", reason="no room"))
    assert [(each.occurrences, each.example) for each in build_grid(run_index, tmp_path).lab_failures] == [
        (2, "manager3: timed out after 240.9 s"),
        (1, "no room"),
    ]


def test_index_tracks_deleted_and_changed_files(tmp_path: Path, run_index: RunIndex) -> None:
    first = store_run(tmp_path, 1, record(name="a"))
    second = store_run(tmp_path, 2, record(name="a"))
    assert build_grid(run_index, tmp_path).stored_run_count == 2
    first.unlink()
    store_run(tmp_path, 2, record(name="a", status="failed"))
    os.utime(second, (1, 1))  # the size is the same, so make sure that the modification time differs
    grid = build_grid(run_index, tmp_path)
    assert grid.stored_run_count == 1
    assert trial_counts_by_run(grid, "a") == [{"failed": 1}]


@pytest.mark.parametrize("content", [b"no database", b""], ids=["text", "empty"])
def test_index_file_that_is_not_a_database_is_rebuilt(tmp_path: Path, content: bytes) -> None:
    file = tmp_path / "history.sqlite"
    file.write_bytes(content)
    store_run(tmp_path / "results", 1, record(name="a"))
    run_index = RunIndex(file)
    assert build_grid(run_index, tmp_path / "results").stored_run_count == 1
    run_index.close()


def test_page_escapes_recorded_text(tmp_path: Path, run_index: RunIndex) -> None:
    """`HOSTILE` is a text with HTML tags."""
    hostile = record(make_verdict("D1", HELD), name=HOSTILE, title=HOSTILE, status="broken", reason=HOSTILE)
    store_run(tmp_path, 1, hostile, commit=HOSTILE)
    page = html.as_html(build_grid(run_index, tmp_path))
    assert "<script" not in page
    assert "<img" not in page


def test_page_renders_without_runs() -> None:
    assert html.as_html(Grid(columns=(), rows=(), lab_failures=(), stored_run_count=0))


def test_json_matches_the_published_schema(tmp_path: Path, run_index: RunIndex) -> None:
    store_run(
        tmp_path, 1, record(make_verdict("D1", HELD), name="a"), record(name="b", status="broken", reason="no room")
    )
    store_run(tmp_path, 2, record(name="b"))
    grid = json.loads(json_report.as_json(build_grid(run_index, tmp_path)))
    schema = json.loads(json_report.SCHEMA_FILE.read_text(encoding="utf-8"))
    assert schema == all_schemas()[json_report.SCHEMA_FILE], "run make schemas"
    jsonschema.validate(grid, schema)
    assert [(each["name"], each["before"], each["after"]) for each in grid["changes"]] == [
        ("b", {"broken": 1}, {"passed": 1})
    ]


@pytest.fixture
def _temporary_state_dir(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Give the command a temporary state directory."""
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))


@pytest.mark.usefixtures("_temporary_state_dir")
def test_command_writes_html_and_json_and_prints_changes(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    reports = tmp_path / "reports"
    store_run(reports / "results", 1, record(name="a"))
    store_run(reports / "results", 2, record(name="a", status="failed"))
    assert main.main(["history", f"--reports-dir={reports}"]) == 0
    printed = capsys.readouterr().out.splitlines()
    assert printed == [
        "2 stored runs, 2 shown",
        "changed: a: was passed 1/1, now failed 1/1",
        str(reports / "history" / "index.html"),
        str(reports / "history" / "history.json"),
    ]


@pytest.mark.usefixtures("_temporary_state_dir")
def test_corrupt_index_is_rebuilt(tmp_path: Path) -> None:
    reports = tmp_path / "reports"
    for number in range(1, 40):  # enough runs for the database to have several pages
        day_of_month = number % 28 + 1
        store_run(reports / "results", day_of_month, record(name=f"a{number}"), id=run_id(number))
    assert main.main(["history", f"--reports-dir={reports}"]) == 0
    index = tmp_path / "state" / "history.sqlite"
    content = index.read_bytes()
    # Keep SQLite's first page, so that the file opens and the damage shows only in a query.
    first_page, rest = content[:4096], content[4096:]
    garbage = b"damage!!"
    index.write_bytes(first_page + garbage * (len(rest) // len(garbage)))
    report_before = (reports / "history" / "history.json").read_text()
    assert main.main(["history", f"--reports-dir={reports}"]) == 0
    assert (reports / "history" / "history.json").read_text() == report_before


@pytest.mark.usefixtures("_temporary_state_dir")
def test_command_does_not_overwrite_user_files(tmp_path: Path) -> None:
    store_run(tmp_path / "results", 1, record(name="a"))
    user_file = tmp_path / "history" / "history.json"
    user_file.parent.mkdir()
    user_file.write_text("[]")
    assert main.main(["history", f"--reports-dir={tmp_path}"]) == ExitStatus.BAD_REQUEST
    assert user_file.read_text() == "[]"


@pytest.mark.usefixtures("_temporary_state_dir")
@pytest.mark.parametrize(
    "options",
    [["--results={}/nowhere"], ["--last=0"], []],
    ids=["missing directory", "zero runs asked for", "no stored run"],
)
def test_command_rejects_missing_runs_and_invalid_options(tmp_path: Path, options: list[str]) -> None:
    arguments = [option.format(tmp_path) for option in options]
    assert main.main(["history", f"--reports-dir={tmp_path / 'reports'}", *arguments]) == ExitStatus.BAD_REQUEST


def test_broken_reasons_differing_only_in_lab_or_id_are_grouped(tmp_path: Path, run_index: RunIndex) -> None:
    labs = ("run-13642-253690-gw9", "run-20111-456971-gw1-3", "run-5958-db57b6")
    boot_timeouts = [f"vagrant up took more than 180 s; the end of labs/{lab}/vagrant.log:" for lab in labs]
    node_id, other_node_id = "x7k2q" * 5, "p0zzu" * 5  # Docker's ids have 25 characters
    nodes_down = [f"node {node_id} is down for 3s", f"node {other_node_id} is down for 1m20.5s"]
    reasons = [*boot_timeouts, *nodes_down, "no disk"]
    store_run(tmp_path, 1, *(record(name=f"s{n}", status="broken", reason=each) for n, each in enumerate(reasons)))
    group_sizes = [each.occurrences for each in build_grid(run_index, tmp_path).lab_failures]
    assert group_sizes == [len(boot_timeouts), len(nodes_down), 1]


def test_older_runs_are_loaded_on_demand_and_counted_once(tmp_path: Path, run_index: RunIndex) -> None:
    """The first grid needs only run 2. The second also loads run 1, and must not add run 2's trial again."""
    store_run(tmp_path, 1, record(name="a", status="failed"))
    store_run(tmp_path, 2, record(name="a"))
    assert trial_counts_by_run(build_grid(run_index, tmp_path, max_runs=1), "a") == [{"passed": 1}]
    assert trial_counts_by_run(build_grid(run_index, tmp_path, max_runs=2), "a") == [{"passed": 1}, {"failed": 1}]


def test_invalid_run_file_is_named_in_the_error(tmp_path: Path, run_index: RunIndex) -> None:
    (tmp_path / "cut.json").write_text('{"schema": 1, "run": {')
    with pytest.raises(UsageProblem, match=r"cut\.json is not a valid stored run"):
        run_index.update([tmp_path])
