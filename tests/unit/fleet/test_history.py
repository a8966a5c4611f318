"""What each run found, side by side: the index is as good as the files, and the grid says what changed."""

import json
import os
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import jsonschema
import pytest

from pretended.stored_runs import HELD, HOSTILE, REFUTED, a_run, record, run_id, says
from swarmdrill.base.errors import UsageProblem
from swarmdrill.cli import main
from swarmdrill.fleet.history import document, html
from swarmdrill.fleet.history.grid import Grid, RowKind, grid
from swarmdrill.fleet.history.index import Index
from swarmdrill.fleet.history.schemas import schemas
from swarmdrill.fleet.partition import digest
from swarmdrill.results.planned import ShardRecord
from swarmdrill.results.records import ScenarioRecord, write


def ran(directory: Path, number: int, *records: ScenarioRecord, **given: Any) -> Path:
    """A stored run; a greater number is a later one."""
    about = {"id": run_id(number), "started": f"2025-11-{number:02}T09:00:00Z", **given}
    return write(a_run(*records, **about), directory)


@pytest.fixture
def known(tmp_path: Path) -> Iterator[Index]:
    found = Index(tmp_path / "state" / "history.sqlite")
    yield found
    found.close()


def looked(known: Index, directory: Path, most: int = 9) -> Grid:
    known.update([directory])
    return grid(known, most)


def counts(found: Grid, name: str) -> list[dict[str, int] | None]:
    (row,) = (row for row in found.rows if row.name == name)
    return [None if cell is None else dict(cell.counts) for cell in row.cells]


def test_the_newest_run_stands_first_and_each_cell_has_its_denominator(tmp_path: Path, known: Index) -> None:
    ran(tmp_path, 1, record(says("D1", HELD), name="a"))
    ran(tmp_path, 2, *(record(says("D1", outcome), name="a", trial=n) for n, outcome in ((1, HELD), (2, REFUTED))))
    ran(tmp_path, 3, record(name="procedure[machines-lost]", status="broken", reason="no disk"), record(name="upgrade"))
    found = looked(known, tmp_path)
    assert [column.first.id for column in found.columns] == [run_id(3), run_id(2), run_id(1)]
    assert counts(found, "D1") == [None, {"held": 1, "refuted": 1}, {"held": 1}]
    (row,) = found.of_kind(RowKind.CLAIM)
    assert row.cells[1] is not None
    assert (row.cells[1].outcome, row.cells[1].share) == ("refuted", "1/2")
    assert [row.name for row in found.of_kind(RowKind.PROCEDURE)] == ["procedure[machines-lost]"]
    assert [row.name for row in found.of_kind(RowKind.UPGRADE)] == ["upgrade"]


def test_a_trouble_that_is_there_again_is_reproduced_and_no_success(tmp_path: Path, known: Index) -> None:
    ran(tmp_path, 1, record(says("moby#29180", HELD), name="a"))
    found = looked(known, tmp_path)
    (row,) = found.of_kind(RowKind.TROUBLE)
    assert counts(found, row.name) == [{"reproduced": 1}]


def test_what_ended_otherwise_than_last_time_on_the_same_machines_is_a_change(tmp_path: Path, known: Index) -> None:
    ran(tmp_path, 1, record(name="a"), record(name="b"))
    ran(tmp_path, 2, record(name="a", status="failed", reason="refuted"), engine="28.5.2")
    ran(tmp_path, 3, record(name="b", status="failed", reason="refuted"), record(name="a"))
    (change,) = looked(known, tmp_path).changes
    assert (change.row.name, change.before.outcome, change.after.outcome) == ("b", "passed", "failed")
    assert change.since.first.id == run_id(1)


def test_shards_are_one_run_and_each_night_is_one(tmp_path: Path, known: Index) -> None:
    """The first shard found something else in the second night; the other one ended after it in both."""
    planned = (("a",), ("b",))
    for night, status in ((1, "passed"), (2, "failed")):
        for part, name in ((1, "a"), (2, "b")):
            about = {
                "shard": ShardRecord(part, digest(planned), planned),
                "started": f"2025-11-{night:02}T0{part}:00:00Z",
            }
            ran(tmp_path, 2 * night + part, record(name=name, status=status if name == "a" else "passed"), **about)
    found = looked(known, tmp_path)
    assert (found.stored, counts(found, "a"), counts(found, "b")) == (
        2,
        [{"failed": 1}, {"passed": 1}],
        [{"passed": 1}] * 2,
    )
    assert [(change.row.name, change.since.first.id) for change in found.changes] == [("a", run_id(3))]


@pytest.mark.parametrize(
    ("nights", "changed"),
    [("HR H", False), ("HR HH", True), ("HH R", True), ("HR H HR", False), ("HH H HR", True)],
)
def test_an_absent_shard_changes_no_claim(tmp_path: Path, known: Index, nights: str, changed: bool) -> None:
    """Each word is a night, each letter a shard of two that found D1 held or refuted."""
    planned = (("a",), ("b",))
    for night, shards in enumerate(nights.split(), start=1):
        for part, letter in enumerate(shards, start=1):
            one = record(says("D1", HELD if letter == "H" else REFUTED), name=planned[part - 1][0])
            about = {"shard": ShardRecord(part, digest(planned), planned), "started": f"2025-11-0{night}T09:00:00Z"}
            ran(tmp_path, 2 * night + part, one, **about)
    found, missing = looked(known, tmp_path), [2 - len(each) for each in reversed(nights.split())]
    assert ("D1" in [change.row.name for change in found.changes]) == changed
    assert [run["missing"] for run in json.loads(document.as_json(found))["runs"]] == missing
    assert html.as_html(found).count(">1 missing<") == sum(missing)
    assert ("The newest run is incomplete" in html.as_html(found)) == bool(missing[0])


@pytest.mark.parametrize(
    ("failed", "changes"), [((1, 20), 1), ((20, 1), 1), ((1, 2), 0)], ids=["far more", "far fewer", "by chance"]
)
def test_a_share_that_is_another_is_a_change(
    tmp_path: Path, known: Index, failed: tuple[int, int], changes: int
) -> None:
    for number, bad in enumerate(failed, start=1):
        ran(
            tmp_path,
            number,
            *(record(name="a", trial=n, status="failed" if n <= bad else "passed") for n in range(1, 21)),
        )
    assert len(looked(known, tmp_path).changes) == changes


@pytest.mark.parametrize("other", [{"managers": 5}, {"workers": 2}, {"provider": "libvirt"}])
def test_other_machines_are_another_experiment(tmp_path: Path, known: Index, other: dict[str, Any]) -> None:
    ran(tmp_path, 1, record(name="a"), **other)
    ran(tmp_path, 2, record(name="a", status="failed"))
    assert looked(known, tmp_path).changes == []


def test_a_run_that_lies_in_two_directories_counts_once(tmp_path: Path, known: Index) -> None:
    for place in ("here", "there"):
        ran(tmp_path / place, 1, record(name="a"))
    known.update([tmp_path / "here", tmp_path / "there"])
    assert counts(grid(known, 9), "a") == [{"passed": 1}]


def test_reasons_that_differ_in_numbers_alone_are_one(tmp_path: Path, known: Index) -> None:
    for number, (machine, seconds) in enumerate((("manager1", "240.2"), ("manager3", "240.9")), start=1):
        ran(tmp_path, number, record(name="a", status="broken", reason=f"{machine}: timed out after {seconds} s"))
    ran(tmp_path, 3, record(name="b", status="broken", reason="no room"))
    assert [(each.times, each.example) for each in looked(known, tmp_path).broken] == [
        (2, "manager3: timed out after 240.9 s"),
        (1, "no room"),
    ]


def test_the_index_follows_the_files(tmp_path: Path, known: Index) -> None:
    first, second = ran(tmp_path, 1, record(name="a")), ran(tmp_path, 2, record(name="a"))
    assert looked(known, tmp_path).stored == 2
    first.unlink()
    ran(tmp_path, 2, record(name="a", status="failed"))
    os.utime(second, (1, 1))
    found = looked(known, tmp_path)
    assert (found.stored, counts(found, "a")) == (1, [{"failed": 1}])


@pytest.mark.parametrize("content", [b"no database", b""])
def test_an_index_that_is_none_is_made_anew(tmp_path: Path, content: bytes) -> None:
    file = tmp_path / "history.sqlite"
    file.write_bytes(content)
    ran(tmp_path / "results", 1, record(name="a"))
    known = Index(file)
    assert looked(known, tmp_path / "results").stored == 1
    known.close()


def test_the_page_has_what_runs_say_as_text_alone(tmp_path: Path, known: Index) -> None:
    hostile = record(says("D1", HELD), name=HOSTILE, title=HOSTILE, status="broken", reason=HOSTILE)
    ran(tmp_path, 1, hostile, commit=HOSTILE)
    page = html.as_html(looked(known, tmp_path))
    assert "<script" not in page
    assert "<img" not in page
    assert html.as_html(Grid((), (), (), 0))


def test_the_json_has_its_published_form(tmp_path: Path, known: Index) -> None:
    ran(tmp_path, 1, record(says("D1", HELD), name="a"), record(name="b", status="broken", reason="no room"))
    ran(tmp_path, 2, record(name="b"))
    found = json.loads(document.as_json(looked(known, tmp_path)))
    schema = json.loads(document.SCHEMA_FILE.read_text(encoding="utf-8"))
    assert schema == schemas()[document.SCHEMA_FILE], "run make schemas"
    jsonschema.validate(found, schema)
    assert [(each["name"], each["before"], each["after"]) for each in found["changes"]] == [
        ("b", {"broken": 1}, {"passed": 1})
    ]


@pytest.fixture
def _state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The command's own state directory, and the environment as it was."""
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))


@pytest.mark.usefixtures("_state")
def test_the_command_writes_both_and_says_what_changed(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    reports = tmp_path / "reports"
    ran(reports / "results", 1, record(name="a"))
    ran(reports / "results", 2, record(name="a", status="failed"))
    assert main.main(["history", f"--reports-dir={reports}"]) == 0
    said = capsys.readouterr().out.splitlines()
    assert said == [
        "2 stored runs, 2 shown",
        "changed: a: was passed 1/1, now failed 1/1",
        str(reports / "history" / "index.html"),
        str(reports / "history" / "history.json"),
    ]


@pytest.mark.usefixtures("_state")
def test_an_index_that_is_damaged_is_made_anew(tmp_path: Path) -> None:
    reports = tmp_path / "reports"
    for number in range(1, 40):
        ran(reports / "results", number % 28 + 1, record(name=f"a{number}"), id=run_id(number))
    assert main.main(["history", f"--reports-dir={reports}"]) == 0
    index = tmp_path / "state" / "history.sqlite"
    content = index.read_bytes()
    index.write_bytes(content[:4096] + b"damage!!" * ((len(content) - 4096) // 8))
    page = (reports / "history" / "history.json").read_text()
    assert main.main(["history", f"--reports-dir={reports}"]) == 0
    assert (reports / "history" / "history.json").read_text() == page


@pytest.mark.usefixtures("_state")
def test_it_replaces_no_file_of_the_user_s(tmp_path: Path) -> None:
    ran(tmp_path / "results", 1, record(name="a"))
    mine = tmp_path / "history" / "history.json"
    mine.parent.mkdir()
    mine.write_text("[]")
    assert main.main(["history", f"--reports-dir={tmp_path}"]) == 2
    assert mine.read_text() == "[]"


@pytest.mark.usefixtures("_state")
@pytest.mark.parametrize("words", [["--results={}/nowhere"], ["--last=0"], []])
def test_what_cannot_be_shown_is_refused(tmp_path: Path, words: list[str]) -> None:
    assert (
        main.main(["history", f"--reports-dir={tmp_path / 'reports'}", *(each.format(tmp_path) for each in words)]) == 2
    )


def test_reasons_that_differ_in_the_lab_or_an_id_alone_are_one(tmp_path: Path, known: Index) -> None:
    labs = ("run-13642-253690-gw9", "run-20111-456971-gw1-3", "run-5958-db57b6")
    reasons = [f"vagrant up took more than 180 s; the end of labs/{lab}/vagrant.log:" for lab in labs]
    reasons += [f"node {'x7k2q' * 5} is down for 3s", f"node {'p0zzu' * 5} is down for 1m20.5s", "no disk"]
    ran(tmp_path, 1, *(record(name=f"s{n}", status="broken", reason=each) for n, each in enumerate(reasons)))
    assert [each.times for each in looked(known, tmp_path).broken] == [3, 2, 1]


def test_older_runs_are_read_when_they_are_shown_and_count_once(tmp_path: Path, known: Index) -> None:
    ran(tmp_path, 1, record(name="a", status="failed"))
    ran(tmp_path, 2, record(name="a"))
    assert counts(looked(known, tmp_path, 1), "a") == [{"passed": 1}]
    assert counts(looked(known, tmp_path, 2), "a") == [{"passed": 1}, {"failed": 1}]


def test_a_file_that_is_no_run_is_refused_by_name(tmp_path: Path, known: Index) -> None:
    (tmp_path / "cut.json").write_text('{"schema": 1, "run": {')
    with pytest.raises(UsageProblem, match=r"cut\.json is not a valid stored run"):
        known.update([tmp_path])
