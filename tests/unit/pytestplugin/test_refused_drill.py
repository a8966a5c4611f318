"""A drill that is rejected leaves the last run's reports intact. A drill that starts replaces those reports, but never
a user's own file.

`drill` runs the sample scenarios of fakes/drilled. There, REFUSE=1 makes the host check reject the run, BREAK=1 makes
it find a broken engine, and DIE=1 makes the scenario `dies` kill its worker. `-k some` selects two passing
scenarios, and `-k follower` one of them. The parameter `workers` holds pytest-xdist's arguments, if any.
"""

import json
import shutil
from collections.abc import Callable
from dataclasses import replace
from functools import cache
from pathlib import Path

import pytest

from fakes.pytest_runs import Session, drill, drill_with_launcher
from swarmdrill._internal.reports import directory_lock

pytestmark = pytest.mark.session

SERIAL_AND_PARALLEL = pytest.mark.parametrize(
    "workers", [(), pytest.param(("-n2",), marks=pytest.mark.nightly)], ids=["serial", "workers"]
)
# Takes the target directory and pytest's arguments for workers, if any. Returns the copied session.
CopyRun = Callable[..., Session]


def read_all_files(directory: Path) -> dict[str, bytes]:
    return {str(path.relative_to(directory)): path.read_bytes() for path in directory.rglob("*") if path.is_file()}


@pytest.fixture(scope="module")
def copy_finished_run(tmp_path_factory: pytest.TempPathFactory) -> CopyRun:
    """A function that copies a finished run's reports into a directory. Each variant is run only once."""

    @cache
    def run_once(*workers: str) -> Session:
        directory = tmp_path_factory.mktemp("last")
        last_run = drill(directory, "-k", "some", f"--junitxml={directory / 'reports' / 'junit' / 'it.xml'}", *workers)
        assert last_run.status == 0, last_run.text
        assert last_run.allure_results()
        return last_run

    def copy_run(directory: Path, *workers: str) -> Session:
        last_run = run_once(*workers)
        shutil.copytree(last_run.reports, directory / "reports")
        return replace(last_run, reports=directory / "reports")

    return copy_run


@pytest.mark.parametrize(
    ("environment", "status", "workers"),
    [
        ({"REFUSE": "1"}, pytest.ExitCode.USAGE_ERROR, ()),
        ({"REFUSE": "1"}, pytest.ExitCode.USAGE_ERROR, ("-n2",)),
        ({"BREAK": "1"}, pytest.ExitCode.INTERNAL_ERROR, ()),
        pytest.param({"BREAK": "1"}, pytest.ExitCode.INTERNAL_ERROR, ("-n2",), marks=pytest.mark.nightly),
    ],
    ids=["refused", "refused-workers", "broken-host", "broken-host-workers"],
)
def test_failed_host_check_leaves_the_last_run(
    copy_finished_run: CopyRun, tmp_path: Path, environment: dict[str, str], status: int, workers: tuple[str, ...]
) -> None:
    last_run = copy_finished_run(tmp_path, *workers)
    before = read_all_files(last_run.reports)
    session = drill(tmp_path, f"--junitxml={last_run.reports / 'junit' / 'it.xml'}", *workers, **environment)
    assert session.status == status, session.text
    assert read_all_files(last_run.reports) == before


def test_invalid_request_leaves_the_last_run(copy_finished_run: CopyRun, tmp_path: Path) -> None:
    before = read_all_files(copy_finished_run(tmp_path).reports)
    assert drill(tmp_path, "--procedure=none", "-n1").status == pytest.ExitCode.USAGE_ERROR
    assert drill(tmp_path, "--claims=missing.toml").status == pytest.ExitCode.USAGE_ERROR
    assert read_all_files(tmp_path / "reports") == before


@pytest.mark.parametrize("options", [(), ("-n2",), ("--shard=1/2",)], ids=["serial", "workers", "shard"])
def test_directory_of_another_run_is_left_alone(
    copy_finished_run: CopyRun, tmp_path: Path, options: tuple[str, ...]
) -> None:
    reports = copy_finished_run(tmp_path).reports
    with directory_lock.hold(reports):
        before = read_all_files(reports)
        session = drill(tmp_path, f"--junitxml={reports / 'junit' / 'it.xml'}", *options)
        assert session.status == pytest.ExitCode.USAGE_ERROR, session.text
        assert read_all_files(reports) == before


def test_new_run_replaces_the_last_one_and_keeps_user_files(copy_finished_run: CopyRun, tmp_path: Path) -> None:
    """The reports directory also holds the user's files, with similar names."""
    last_run = copy_finished_run(tmp_path, "-n2")
    user_files = [
        "transcript-interview.txt",
        "transcript_2025.txt",
        "events-web.jsonl",
        "events-gwen.jsonl",
        "notes.txt",
    ]
    user_files += ["allure-results/mine.json", "allure-results/known-issues/list.json"]
    (last_run.reports / "allure-results" / "known-issues").mkdir()
    for name in user_files:
        (last_run.reports / name).write_text(f"SWMTKN-1-{'3f' * 25}-{'9k2' * 8}z of mine\n")
    session = drill(tmp_path, "-k", "follower")
    assert session.status == 0, session.text
    for name in user_files:
        assert (last_run.reports / name).read_text().endswith("of mine\n"), name
    # The join token in a user's file is not redacted either.
    assert "SWMTKN-1" in (last_run.reports / "transcript-interview.txt").read_text()
    assert len(session.allure_results()) == 1  # the last run had two
    assert sorted(path.name for path in last_run.reports.glob("events*")) == [
        "events-gwen.jsonl",
        "events-web.jsonl",
        "events.jsonl",  # the new run's; the last run's per-worker files are gone
    ]


@pytest.mark.parametrize(
    ("name", "workers"),
    [
        ("allure-results/mine-result.json", ()),
        ("allure-results/mine-result.json", ("-n2",)),
        ("allure-results/categories.json", ()),
        ("transcript.txt", ()),
        ("events-gw0.jsonl", ()),
        ("events-gw0.jsonl", ("-n2",)),
        ("html/index.html", ()),
    ],
)
def test_foreign_file_with_a_report_name_is_not_replaced(tmp_path: Path, name: str, workers: tuple[str, ...]) -> None:
    user_file = tmp_path / "reports" / name
    user_file.parent.mkdir(parents=True)
    user_file.write_text('[{"name": "mine", "messageRegex": "mine"}]')
    session = drill(tmp_path, "-k", "follower", *workers)
    assert session.status == pytest.ExitCode.USAGE_ERROR, session.text
    # For Allure's results, the error names the whole directory.
    path_in_error = user_file.parent if user_file.parent.name == "allure-results" else user_file
    assert f"\nERROR: {path_in_error} was not written by swarmdrill" in f"\n{session.text}"
    assert read_all_files(tmp_path / "reports") == {name: b'[{"name": "mine", "messageRegex": "mine"}]'}


def test_symlink_is_not_followed(tmp_path: Path) -> None:
    """The link's target starts like a transcript, so its content alone would pass for swarmdrill's own."""
    (tmp_path / "reports").mkdir()
    (tmp_path / "mine.txt").write_text("Times are UTC. Began ")
    (tmp_path / "reports" / "transcript.txt").symlink_to(tmp_path / "mine.txt")
    assert drill(tmp_path, "-k", "follower").status == pytest.ExitCode.USAGE_ERROR
    assert (tmp_path / "mine.txt").read_text() == "Times are UTC. Began "


def test_users_alluredir_is_not_emptied(tmp_path: Path) -> None:
    allure_dir = tmp_path / "chosen"
    allure_dir.mkdir()
    (allure_dir / "mine-result.json").write_text("{}")
    assert drill(tmp_path, "-k", "follower", f"--alluredir={allure_dir}").status == 0
    assert (allure_dir / "mine-result.json").exists()


@pytest.mark.nightly
def test_crashed_run_has_already_marked_its_results_directory(tmp_path: Path) -> None:
    """The process dies before its session ends, and the next run must still recognize the directory."""
    (tmp_path / "reports" / "allure-results").mkdir(parents=True)
    (tmp_path / "test_more.py").write_text("import os\ndef test_it(): os._exit(4)\n")
    assert drill(tmp_path, "test_more.py", "-k", "follower or test_more").status == 4
    results = tmp_path / "reports" / "allure-results"
    assert (results / "categories.json").exists()  # marks the directory as swarmdrill's
    assert not (results / "executor.json").exists()  # written only at the end of a session
    assert drill(tmp_path, "-k", "follower").status == 0


def test_host_check_appears_in_the_event_stream(tmp_path: Path) -> None:
    session = drill(tmp_path, "-k", "follower")
    events = [json.loads(line) for line in (session.reports / "events.jsonl").read_text().splitlines()]
    assert next(each["title"] for each in events if each["event"] == "StepStarted") == "look at this host"


@pytest.mark.nightly
def test_late_worker_keeps_the_results_of_others(tmp_path: Path) -> None:
    """Regression test: allure-pytest emptied the directory whenever a worker started."""
    session = drill(tmp_path, "-n1", "--dist=load", "-k", "some or dies", "--max-worker-restart=1", DIE="1")
    assert {result["name"] for result in session.allure_results()} >= {"Restore some: leader", "Restore some: follower"}


@SERIAL_AND_PARALLEL
@pytest.mark.parametrize(
    ("selection", "status"),
    [("-kabsent", pytest.ExitCode.NO_TESTS_COLLECTED), ("--scenario=absent", pytest.ExitCode.USAGE_ERROR)],
)
def test_empty_selection_leaves_the_last_run(
    copy_finished_run: CopyRun, tmp_path: Path, selection: str, status: int, workers: tuple[str, ...]
) -> None:
    last_run = copy_finished_run(tmp_path)
    before = read_all_files(last_run.reports)
    session = drill(tmp_path, selection, f"--junitxml={last_run.reports / 'junit' / 'it.xml'}", *workers)
    assert session.status == status, session.text
    assert read_all_files(last_run.reports) == before


@pytest.mark.nightly
def test_collecting_leaves_the_last_run(copy_finished_run: CopyRun, tmp_path: Path) -> None:
    """Before workers start, a separate pytest process collects with the same arguments."""
    last_run = copy_finished_run(tmp_path)
    before = read_all_files(last_run.reports)
    junit = f"--junitxml={last_run.reports / 'junit' / 'it.xml'}"
    drill(tmp_path, junit, "--collect-only")
    assert read_all_files(last_run.reports) == before
    drill(tmp_path, junit, "-n1", "-k", "some", REFUSE="1")
    assert read_all_files(last_run.reports) == before


@SERIAL_AND_PARALLEL
def test_session_with_other_tests_writes_junit_as_usual(tmp_path: Path, workers: tuple[str, ...]) -> None:
    """This holds both if nothing is selected, and if only an ordinary test is."""
    (tmp_path / "test_plain.py").write_text("def test_plain(): pass\n")
    junit = tmp_path / "it.xml"
    drill(tmp_path, "test_plain.py", "-k", "absent", f"--junitxml={junit}", *workers)
    assert 'tests="0"' in junit.read_text()
    drill(tmp_path, "test_plain.py", "-k", "plain", f"--junitxml={junit}", *workers)
    assert 'name="test_plain"' in junit.read_text()


def test_second_session_in_one_process_does_not_write_to_the_first(tmp_path: Path) -> None:
    run_pytest_twice = (
        "import sys, pytest; sys.exit(pytest.main() or pytest.main([*sys.argv[1:], '--reports-dir=second']))"
    )
    session = drill_with_launcher(("-c", run_pytest_twice), tmp_path, "-k", "some")
    assert session.status == 0, session.text
    first_events = (session.reports / "events.jsonl").read_text(encoding="utf-8")
    second_events = (tmp_path / "second" / "events.jsonl").read_text(encoding="utf-8")
    assert first_events.count("ScenarioStarted") == second_events.count("ScenarioStarted") > 0
