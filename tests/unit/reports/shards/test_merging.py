"""Tests for merging shards (a run's parallel CI jobs): missing, duplicate and unrelated results are reported by name.

Each shard has its own reports directory. A profile says how often each scenario must run.
A merge exits with LAB_BROKE if results are missing, and with BAD_REQUEST if too little was run.
"""

import json
import shutil
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from fakes.stored_runs import make_run, record, run_id
from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.reports.allure import session
from swarmdrill._internal.reports.results.records import write_run
from swarmdrill._internal.reports.results.run_plan import ProfileRecord, ShardRecord
from swarmdrill._internal.reports.shards import merged_files
from swarmdrill._internal.reports.shards.merging import merge
from swarmdrill._internal.reports.shards.partition import partition_digest

ANY_AGE = "--max-age=9999w"  # the fake runs are dated 2025-11-10, which the default would reject
# The scenario names assigned to each of three shards.
PLANNED = (("a", "b"), ("c",), ("d", "e"))


def create_shard(
    directory: Path,
    number: int,
    *scenario_names: str,
    status: str = "passed",
    planned: tuple[tuple[str, ...], ...] = PLANNED,
    procedure: str = "",
    **run_fields: Any,
) -> Path:
    """Create a shard's reports directory with results for `scenario_names`, by default all its planned scenarios."""
    reports = directory / f"shard-{number}"
    shard_record = ShardRecord(number, partition_digest(planned), planned)
    names = scenario_names or planned[number - 1]
    records = [record(name=name, status=status, procedure=procedure) for name in names]
    run = {"id": run_id(number), "commit": "c0ffee", "clean": True, "shard": shard_record, **run_fields}
    write_run(make_run(*records, **run), reports / "results")
    return reports


def create_all_shards(directory: Path) -> list[Path]:
    return [create_shard(directory, number) for number in (1, 2, 3)]


def test_complete_shards_merge_into_a_passing_run(tmp_path: Path) -> None:
    merged = merge(create_all_shards(tmp_path))
    assert [each.name for each in merged.records] == ["a", "b", "c", "d", "e"]
    assert merged.status == ExitStatus.GOOD
    assert merged.missing_results == ()
    assert merged.unmet_requirements == ()


def test_missing_shard_is_reported_by_its_scenarios(tmp_path: Path) -> None:
    merged = merge(create_all_shards(tmp_path)[:2])
    assert [str(each) for each in merged.missing_results] == [
        "missing: d, from shard 3/3, on 26.1.5",
        "missing: e, from shard 3/3, on 26.1.5",
    ]
    assert merged.status == ExitStatus.LAB_BROKE


def test_scenario_that_a_shard_did_not_run_is_reported_missing(tmp_path: Path) -> None:
    merged = merge([create_shard(tmp_path, 1, "a"), create_shard(tmp_path, 2), create_shard(tmp_path, 3)])
    assert [str(each) for each in merged.missing_results] == ["missing: b, from shard 1/3, on 26.1.5"]


@pytest.mark.parametrize(
    ("status", "with_all_shards", "with_a_shard_missing"),
    [
        ("failed", ExitStatus.FAILED, ExitStatus.FAILED),
        ("broken", ExitStatus.LAB_BROKE, ExitStatus.LAB_BROKE),
        ("skipped", ExitStatus.GOOD, ExitStatus.LAB_BROKE),
    ],
)
def test_only_a_failure_outranks_a_missing_shard(
    tmp_path: Path, status: str, with_all_shards: ExitStatus, with_a_shard_missing: ExitStatus
) -> None:
    """Shard 1's scenarios have `status`, and the others pass. LAB_BROKE stands for any missing verdict."""
    first_two = [create_shard(tmp_path, 1, status=status), create_shard(tmp_path, 2)]
    assert merge([*first_two, create_shard(tmp_path, 3)]).status == with_all_shards
    assert merge(first_two).status == with_a_shard_missing


def test_merge_fails_if_every_scenario_was_skipped(tmp_path: Path) -> None:
    shards = [create_shard(tmp_path, number, status="skipped") for number in (1, 2, 3)]
    assert merge(shards).status == ExitStatus.BAD_REQUEST


def test_duplicate_shard_is_rejected(tmp_path: Path) -> None:
    first, *others = create_all_shards(tmp_path)
    duplicate = first.rename(tmp_path / "again")
    with pytest.raises(UsageProblem, match=r"a appears twice, in \S*again and \S*shard-1"):
        merge([duplicate, create_shard(tmp_path, 1), *others])


@pytest.mark.parametrize(
    ("differing_fields", "error"),
    [
        ({"commit": "decade"}, "version: c0ffee versus decade"),
        ({"clean": False}, "version: c0ffee versus c0ffee and changes"),
        ({"profile": ProfileRecord("other", {"a": 5})}, r"profile: none versus other \({'a': 5}\)"),
        ({"planned": (("a",), ("b", "c"), ("d", "e"))}, "partition: "),
        ({"shard": None}, "partition: "),
    ],
    ids=["commit", "changes", "profile", "partition", "no shard"],
)
def test_shard_of_another_run_is_rejected(tmp_path: Path, differing_fields: dict[str, Any], error: str) -> None:
    with pytest.raises(UsageProblem, match=error):
        merge([create_shard(tmp_path, 1), create_shard(tmp_path, 2, **differing_fields)])


def test_shards_of_different_package_versions_are_rejected(tmp_path: Path) -> None:
    """An installed swarmdrill has no commit to compare."""
    shards = [create_shard(tmp_path, number, commit="", clean=None, swarmdrill=f"0.{number}") for number in (1, 2)]
    with pytest.raises(UsageProblem, match=r"version: 0\.1 versus 0\.2"):
        merge(shards)


def test_shards_of_different_procedures_are_rejected(tmp_path: Path) -> None:
    shards = [create_shard(tmp_path, number, procedure=name) for number, name in ((1, "document"), (2, "mine"))]
    with pytest.raises(UsageProblem, match="the shards drilled several procedures: document, mine"):
        merge(shards)


def test_fully_skipped_engine_fails_although_another_engine_passed(tmp_path: Path) -> None:
    skipped = [create_shard(tmp_path / "newer", number, engine="28.5.2", status="skipped") for number in (1, 2, 3)]
    merged = merge([*create_all_shards(tmp_path), *skipped])
    assert [str(each) for each in merged.unmet_requirements] == [
        "nothing was drilled on 28.5.2: every scenario was skipped"
    ]
    assert merged.status == ExitStatus.BAD_REQUEST


def test_previous_results_do_not_count_for_an_interrupted_run(tmp_path: Path) -> None:
    """The stored run is from 2025-11-10. A transcript that began on the next day shows a later run without results."""
    shard = create_shard(tmp_path, 1, planned=(("a",),))
    (shard / "transcript-gw0.txt").write_text("Times are UTC. Began 2025-11-10 09:13:00.\n")
    assert merge([shard]).status == ExitStatus.GOOD
    (shard / "transcript-gw0.txt").write_text("Times are UTC. Began 2025-11-11 09:13:00.\n")
    with pytest.raises(UsageProblem, match="a later run ended without storing"):
        merge([shard])


def test_each_engine_is_checked_for_completeness_separately(tmp_path: Path) -> None:
    """In a matrix of engines and shards, the same scenario on another engine is a separate result."""
    newer = [create_shard(tmp_path / "newer", number, engine="28.5.2") for number in (1, 2)]
    merged = merge([*create_all_shards(tmp_path), *newer])
    assert [str(each) for each in merged.missing_results] == [
        "missing: d, from shard 3/3, on 28.5.2",
        "missing: e, from shard 3/3, on 28.5.2",
    ]


def test_profile_requirements_are_counted_over_all_shards(tmp_path: Path) -> None:
    profile = ProfileRecord("nightly", {"a": 1, "c": 2})
    merged = merge([create_shard(tmp_path, number, profile=profile) for number in (1, 2, 3)])
    assert [str(each) for each in merged.unmet_requirements] == ["profile nightly: c ran 1 times; expected 2"]
    assert merged.status == ExitStatus.BAD_REQUEST


def test_a_directory_without_a_run_is_refused(tmp_path: Path) -> None:
    with pytest.raises(UsageProblem, match="no stored run found"):
        merge([tmp_path])


@pytest.fixture
def command_line(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Prepare `tmp_path` as a project directory for `main`, without generating the HTML report."""
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n", encoding="utf-8")
    monkeypatch.setattr("swarmdrill._internal.reports.allure.page.generate", lambda *_: Path("index.html"))


@pytest.mark.usefixtures("command_line")
@pytest.mark.parametrize("leftover", ["no directory", "an empty directory", "an older run"])
@pytest.mark.parametrize(("status", "exit_status"), [("failed", ExitStatus.FAILED), ("passed", ExitStatus.LAB_BROKE)])
def test_dead_shard_does_not_hide_other_results(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], leftover: str, status: str, exit_status: int
) -> None:
    """Shard 2 died without storing results. `leftover` is what remains of its reports directory."""
    planned = (("restore-one",), ("full-flow",))
    create_shard(tmp_path, 1, planned=planned, status=status)
    if leftover == "an empty directory":
        Path("shard-2").mkdir()
    if leftover == "an older run":
        dead = create_shard(tmp_path, 2, planned=planned)
        # A transcript that began a day after the stored run shows that a later run stored nothing.
        (dead / "transcript.txt").write_text("Times are UTC. Began 2025-11-11 09:13:00.\n")
    assert main(["merge", "shard-2", "shard-1", ANY_AGE]) == exit_status
    printed = capsys.readouterr()
    assert f"1 {status}" in printed.out
    assert "missing: full-flow, from shard 2/2" in printed.err
    assert "missing: full-flow" in Path("reports/junit/no-verdict.xml").read_text()
    # Even a dead shard's directory may not be the merge's destination.
    assert main(["merge", "shard-2", "shard-1", "--reports-dir=shard-2"]) == ExitStatus.BAD_REQUEST


def test_dead_shard_fails_the_merge_even_if_its_plan_is_unknown(tmp_path: Path) -> None:
    """The three shards are complete and pass. The fourth directory, which no plan mentions, does not exist."""
    merged = merge([*create_all_shards(tmp_path), tmp_path / "other-engine"])
    assert merged.status == ExitStatus.LAB_BROKE
    assert "other-engine: no stored run found" in merged.missing_results[0]


@pytest.mark.usefixtures("command_line")
@pytest.mark.parametrize(
    ("second_start", "exit_status", "run_count"),
    [("13:00:00", ExitStatus.GOOD, 1), ("20:00:00", ExitStatus.GOOD, 1), ("20:00:01", ExitStatus.LAB_BROKE, 2)],
    ids=["within the window", "at the limit", "one second too late"],
)
def test_merge_and_history_use_the_same_time_window(
    tmp_path: Path, second_start: str, exit_status: int, run_count: int
) -> None:
    """Shards belong to one run if they started at most 20 hours apart. The first starts at midnight."""
    for number, time in enumerate(("00:00:00", second_start), start=1):
        shard = create_shard(tmp_path, number, planned=PLANNED[:2], started=f"2025-11-10T{time}Z")
        shutil.copytree(shard / "results", "reports/results", dirs_exist_ok=True)
    assert main(["merge", "shard-1", "shard-2", ANY_AGE]) == exit_status
    assert main(["history", "--results=reports/results"]) == 0
    assert json.loads(Path("reports/history/history.json").read_bytes())["stored"] == run_count  # the runs counted


# A minimal DSSE envelope, the file format of a signed certificate.
ENVELOPE = '{"payload":"e30=","payloadType":"application/vnd.in-toto+json","signatures":[]}'


def write_report_files(reports: Path) -> None:
    """Write the report files that a run leaves beside its stored results."""
    session.mark_results_dir(reports / "allure-results")
    shard_number = reports.name.removeprefix("shard-")
    uuid = f"{shard_number * 8}-0000-0000-0000-000000000000"
    (reports / "allure-results" / f"{uuid}-result.json").write_text("{}")
    (reports / "events-gw0.jsonl").write_text('{"event": "x"}\n')
    (reports / "transcript-gw0.txt").write_text("Times are UTC. Began 2025-11-10 09:13:00.\n")
    (reports / "certificate.dsse.json").write_text(ENVELOPE)
    (reports / "junit").mkdir()
    suite = f'<testsuites><testsuite name="pytest"><testcase name="{reports.name}"/></testsuite></testsuites>'
    (reports / "junit" / "scenarios.xml").write_text(suite)


def test_files_of_all_shards_are_merged_into_one_directory(tmp_path: Path) -> None:
    shards = create_all_shards(tmp_path)
    for shard in shards:
        write_report_files(shard)
    out = tmp_path / "all"
    out.mkdir()
    for _ in range(2):  # the second merge replaces the first
        results = merged_files.write(merge(shards), out)
    assert len(list(results.glob("*-result.json"))) == 3
    assert {path.name for path in out.iterdir() if path.is_file()} == {
        f"{kind}-{run_id(number)}{ending}"
        for number in (1, 2, 3)
        for kind, ending in (("events", "-gw0.jsonl"), ("transcript", "-gw0.txt"), ("certificate", ".dsse.json"))
    }
    assert len(list((out / "results").iterdir())) == 3
    cases = ElementTree.parse(out / "junit" / "scenarios.xml").getroot().iter("testcase")
    assert [case.get("name") for case in cases] == ["shard-1", "shard-2", "shard-3"]
    # A merge of fewer shards leaves no files of the others behind.
    merged_files.write(merge(shards[:1]), out)
    assert {path.name for path in out.iterdir() if path.is_file()} == {
        f"events-{run_id(1)}-gw0.jsonl",
        f"transcript-{run_id(1)}-gw0.txt",
        f"certificate-{run_id(1)}.dsse.json",
    }


@pytest.mark.parametrize("name", ["junit/mine.xml", f"certificate-{run_id(7)}.json"])
def test_merge_does_not_overwrite_user_files(tmp_path: Path, name: str) -> None:
    out = tmp_path / "all"
    (out / name).parent.mkdir(parents=True)
    (out / name).write_text("<diploma/>")
    with pytest.raises(UsageProblem, match="would be overwritten"):
        merged_files.write(merge([create_shard(tmp_path, 1, planned=(("a",),))]), out)
    assert (out / name).read_text() == "<diploma/>"


def test_merge_does_not_overwrite_a_shard(tmp_path: Path) -> None:
    shards = create_all_shards(tmp_path)
    with pytest.raises(UsageProblem, match="is one of the shards"):
        merged_files.write(merge(shards), shards[0])
