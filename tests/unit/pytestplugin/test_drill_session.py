"""Whole drill sessions in a separate pytest process, without a cluster: trials, workers, stored results, output.

`drill` runs the sample scenarios of fakes/drilled/scenarios.py as `test_it.py`; `-k some` selects two that pass.
`Session.scenarios()` is keyed by name and trial number, which is None without `--repeat`.

The samples are `some[leader]` and `some[follower]`, `left-out` (skipped), `broken` (a lab failure) and `dies`, which
ends its process if DIE is set. A checkpoint is a file with the results so far, which outlasts a killed session.
"""

import re
import shutil
import signal
from pathlib import Path

import pytest

from fakes.pytest_runs import Session, collected_test_names, drill
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.reports.results import records
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.reports.shards import merging

pytestmark = pytest.mark.session

DIES_IN_SETUP = """
import os
import pytest
from swarmdrill._internal.pytestplugin.markers import scenario

@pytest.fixture
def dies():
    os._exit(3)

@scenario(id="early", title="The worker dies in the set-up")
@pytest.mark.parametrize("when", ["now"])
def test_early(dies, when):
    pass
"""

INTERRUPTED = """
import pytest
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.pytestplugin.markers import scenario

@pytest.fixture
def interrupted():
    yield
    raise KeyboardInterrupt

@scenario(id="interrupted", title="Somebody ends the session", claims=("D6",))
def test_interrupted(interrupted):
    expect(("D6",), message("the newest state wins"), holds=False, observed=message("it did not"))
"""

# Makes the session store a checkpoint after every scenario, instead of every five minutes.
CHECKPOINT_ALWAYS = "run_file.CHECKPOINT_SECONDS = 0"
KILLED_IN_THIRD_SCENARIO = f"""
import os, signal
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.pytestplugin import run_file

{CHECKPOINT_ALWAYS}

@scenario(id="first", title="It ends")
def test_first():
    pass

@scenario(id="second", title="It ends too")
def test_second():
    pass

@scenario(id="killed", title="The kernel ends the session")
def test_killed():
    os.kill(os.getpid(), signal.SIGKILL)
"""

# The first scenario fails, and pytest is killed in its teardown. The checkpoint interval is the normal one.
KILLED_AFTER_FIRST_FAILURE = """
import os, signal
from swarmdrill._internal.pytestplugin.markers import scenario

@scenario(id="first", title="It ends")
def test_first(request):
    request.addfinalizer(lambda: os.kill(os.getpid(), signal.SIGKILL))
    assert False

@scenario(id="second", title="It never starts")
def test_second():
    pass
"""


@pytest.fixture(scope="module")
def serial_session(tmp_path_factory: pytest.TempPathFactory) -> Session:
    """One run of all sample scenarios, without workers."""
    return drill(tmp_path_factory.mktemp("once"), "-o", "swarmdrill_summary_file=end.txt")


@pytest.fixture(scope="module")
def repeated_session(tmp_path_factory: pytest.TempPathFactory) -> Session:
    """Three trials of the first two scenarios, on two workers."""
    directory = tmp_path_factory.mktemp("trials")
    page = directory / "page.md"
    return drill(directory, "-n2", "-v", "-k", "some", SWARMDRILL_REPEAT="3", GITHUB_STEP_SUMMARY=str(page))


def test_node_ids_are_unchanged_without_repeat(tmp_path: Path) -> None:
    names = ["test_some[leader]", "test_some[follower]", "test_left_out", "test_broken", "test_dies"]
    assert collected_test_names(drill(tmp_path, "--collect-only", "-q")) == names


def test_trials_are_tests_whose_ids_end_in_their_number(tmp_path: Path) -> None:
    session = drill(tmp_path, "--collect-only", "-q", "--repeat=2", "-k", "leader or dies")
    expected = ["test_some[leader-trial1]", "test_some[leader-trial2]", "test_dies[trial1]", "test_dies[trial2]"]
    assert collected_test_names(session) == expected


def test_serial_session_stores_its_settings_and_host(serial_session: Session) -> None:
    # The sample `broken` makes the session fail.
    assert serial_session.status == 1, serial_session.text
    (document,) = serial_session.stored_runs()
    run = document["run"]
    assert run["parallel"] == 0
    assert run["repeat"] == 1
    assert run["provider"] == "docker"
    assert run["managers"] == 3
    assert run["host"]["cores"] >= 1
    assert run["load"] >= 0


def test_passed_scenario_is_stored_with_its_metadata(serial_session: Session) -> None:
    """D5 and D6 are ids of claims: statements about Docker that a scenario tests."""
    scenarios = serial_session.scenarios()
    leader = scenarios["some[leader]", None]
    assert leader["title"] == "Restore some: leader"
    assert leader["status"] == "passed"
    assert leader["reason"] == ""
    assert leader["name"] == "some[leader]"
    assert leader["claims"] == ["D5", "D6"]
    assert re.fullmatch("[0-9a-f]{16}", leader["source"])
    assert leader["revision"] == 3
    assert leader["engine"] == ""
    assert scenarios["some[follower]", None]["claims"] == ["D6"]


def test_verdicts_trial_outcome_and_timings_are_stored_redacted(serial_session: Session) -> None:
    leader = serial_session.scenarios()["some[leader]", None]
    assert leader["times"] == [{"title": "recovery", "parts": {"stop": 2.5}}]
    assert leader["verdicts"] == [
        {
            "claim": "D6",
            "outcome": "held",
            "expected": "the newest state wins",
            "observed": "newest state SWMTKN-[redacted]",
            "text": all_claims()["D6"].text,
        }
    ]
    assert leader["trial_outcome"] == {
        "outcome": "newest state",
        "factors": {"restored": "leader", "secret": "SWMTKN-[redacted]"},
        "details": "a\nSWMTKN-[redacted]",
    }


def test_skipped_and_broken_scenarios_are_stored_with_their_reasons(serial_session: Session) -> None:
    scenarios = serial_session.scenarios()
    skipped, broken = scenarios["left-out", None], scenarios["broken", None]
    assert (skipped["status"], skipped["reason"]) == ("skipped", "no snapshots here")
    assert (broken["status"], broken["reason"]) == ("broken", "no route to manager2 SWMTKN-[redacted]")
    assert broken["trial_outcome"] is None
    assert broken["times"] == []


def test_wait_time_excludes_setup_and_is_less_than_the_duration(serial_session: Session) -> None:
    """The scenario runs a command for 0.05 s in its setup and one for 0.2 s in its body, then sleeps for 0.1 s."""
    leader = serial_session.scenarios()["some[leader]", None]
    # `waited` is the time in commands of the body, `seconds` the whole body, and `lasted` includes the setup.
    # The margins, 0.09 s and 0.04 s, are just below the sleep and the setup's command.
    assert 0.2 <= leader["waited"] < leader["seconds"] - 0.09
    assert leader["seconds"] < leader["lasted"] - 0.04, "the total includes a command in the setup"


def test_a_session_ends_with_conclusions_and_leaves_details_to_v(
    serial_session: Session, repeated_session: Session
) -> None:
    conclusion = "  Restore some: leader\n    Outcome: newest state. Confirmed: the newest state wins.\n"
    assert conclusion in serial_session.text
    assert conclusion in (serial_session.reports.parent / "end.txt").read_text()
    for detail in (r"D6 held", r"\n  harness overhead \d+ % of \d+ s\n"):
        assert re.search(detail, repeated_session.text)
        assert not re.search(detail, serial_session.text)
    for session in (serial_session, repeated_session):
        assert session.text.count("scenarios will take about") == 1
        assert all(any(each["name"] == "answer" for each in result["labels"]) for result in session.allure_results())


def test_no_output_contains_a_secret(serial_session: Session) -> None:
    """The sample scenarios print a join token that contains `a1a1a1`."""
    written = [path.read_text(errors="replace") for path in serial_session.reports.rglob("*") if path.is_file()]
    assert [text for text in [serial_session.text, *written] if "a1a1a1" in text] == []


def test_results_are_kept_from_run_to_run(serial_session: Session, tmp_path: Path) -> None:
    shutil.copytree(serial_session.reports, tmp_path / "reports")
    session = drill(tmp_path, "-k", "follower")
    earlier_run, new_run = session.stored_runs()
    assert len(earlier_run["scenarios"]) == 5
    assert len(new_run["scenarios"]) == 1
    assert "results: " in session.text


def test_collecting_stores_nothing(tmp_path: Path) -> None:
    assert not (drill(tmp_path, "--collect-only").reports / "results").exists()


@pytest.mark.nightly
def test_trials_are_spread_over_workers_and_stored_separately(repeated_session: Session) -> None:
    assert repeated_session.status == 0, repeated_session.text
    (document,) = repeated_session.stored_runs()
    assert document["run"]["parallel"] == 2
    assert document["run"]["repeat"] == 3
    names = ["some[leader]", "some[follower]"]
    assert sorted(repeated_session.scenarios()) == sorted((name, number) for name in names for number in (1, 2, 3))
    assert {each["title"] for each in repeated_session.scenarios().values()} == {
        "Restore some: leader",
        "Restore some: follower",
    }
    assert repeated_session.scenarios()["some[leader]", 2]["trial_outcome"]["outcome"] == "old state"
    streams = [path.read_text() for path in repeated_session.reports.glob("events-gw*.jsonl")]
    assert len(streams) == 2
    assert all('"TrialObserved"' in text for text in streams)


def test_trials_are_summed_up_in_one_block(repeated_session: Session) -> None:
    """Each line appears twice: once for the leader's case and once for the follower's."""
    summary = repeated_session.text.split("swarmdrill\n")[-1].partition("harness overhead")[0]
    headings = re.findall(r"^  ✓ Restore some: (leader|follower) +3 trials, [\d.]+ s each$", summary, re.MULTILINE)
    assert len(headings) == 2
    # The sample reports "old state" in trial 2 only. Each percentage is followed by its confidence interval.
    assert summary.count("newest state 2 of 3 (67 %, 21-94 %), old state 1 of 3 (33 %, 6-79 %)") == 2
    # "restored" is a factor that the sample records. It has the same value in all trials of a case.
    assert summary.count("restored: always") == 2
    assert summary.count("D6 held in 3 of 3: newest state SWMTKN-[redacted]") == 2
    page = (repeated_session.reports.parent / "page.md").read_text()
    assert page.count("3 trials,") == 2


def allure_trial_numbers(session: Session) -> list[str]:
    """Return the value of every `trial` parameter in the session's Allure results."""
    parameters = [parameter for result in session.allure_results() for parameter in result["parameters"]]
    return [parameter["value"] for parameter in parameters if parameter["name"] == "trial"]


def test_trials_are_separate_results_in_allure(repeated_session: Session) -> None:
    results = repeated_session.allure_results()
    assert len({result["historyId"] for result in results}) == len(results) == 6
    assert sorted(allure_trial_numbers(repeated_session)) == ["1", "1", "2", "2", "3", "3"]
    assert "Restore some: leader, trial 2" in {result["name"] for result in results}


def test_without_trials_allure_has_no_parameter_for_them(serial_session: Session) -> None:
    assert allure_trial_numbers(serial_session) == []


def test_a_worker_that_dies_leaves_a_broken_trial(tmp_path: Path) -> None:
    session = drill(tmp_path, "-n1", "--repeat=2", "-k", "dies", "--max-worker-restart=1", DIE="1")
    assert session.status == 1, session.text
    first = session.scenarios()["dies", 1]
    assert first["status"] == "broken"
    assert re.search("crashed while running", first["reason"]), first
    assert first["title"] == "The worker dies"


@pytest.mark.nightly
def test_worker_death_in_setup_is_stored_under_the_scenarios_name(tmp_path: Path) -> None:
    """No report has the name, so it comes from the workers' collection."""
    (tmp_path / "test_early.py").write_text(DIES_IN_SETUP)
    for options in ((), ("--dist=load",)):
        session = drill(tmp_path, "-n1", "-k", "early", "--max-worker-restart=0", "test_early.py", *options)
        assert [each["name"] for each in session.stored_runs()[-1]["scenarios"]] == ["early[now]"], session.text


def test_a_bad_number_of_trials_is_refused_in_one_line(tmp_path: Path) -> None:
    for arguments in (["--repeat=0"], ["--repeat=0", "-nauto"]):
        session = drill(tmp_path, *arguments)
        assert session.status == pytest.ExitCode.USAGE_ERROR
        assert session.text.strip() == "ERROR: --repeat '0': use 1 to 1000 repetitions"


def test_outcome_is_stored_if_the_teardown_is_interrupted(tmp_path: Path) -> None:
    (tmp_path / "test_interrupted.py").write_text(INTERRUPTED)
    session = drill(tmp_path, "test_interrupted.py", "--deselect=test_it.py")
    assert session.status == pytest.ExitCode.INTERRUPTED, session.text
    record = session.scenarios()["interrupted", None]
    assert record["status"] == "failed"
    assert [(verdict["claim"], verdict["outcome"]) for verdict in record["verdicts"]] == [("D6", "refuted")]


def test_killed_session_leaves_a_checkpoint_that_cannot_be_merged(tmp_path: Path) -> None:
    (tmp_path / "test_killed.py").write_text(KILLED_IN_THIRD_SCENARIO)
    session = drill(tmp_path, "test_killed.py", "--deselect=test_it.py")
    assert session.status == -signal.SIGKILL, session.text
    (checkpoint,) = (session.reports / "results" / records.CHECKPOINTS_DIR).iterdir()
    assert [each.name for each in records.read_run(checkpoint).scenarios] == ["first", "second"]
    with pytest.raises(UsageProblem, match="killed before it stored"):
        merging.merge([session.reports])


def test_first_failure_is_stored_at_once_and_survives_a_kill_in_teardown(tmp_path: Path) -> None:
    (tmp_path / "test_killed.py").write_text(KILLED_AFTER_FIRST_FAILURE)
    session = drill(tmp_path, "test_killed.py", "--deselect=test_it.py")
    assert session.status == -signal.SIGKILL, session.text
    (failure,) = merging.merge([session.reports]).failures
    assert "first failed there before the run was killed" in failure


@pytest.mark.parametrize(
    "hook",
    ["def pytest_sessionfinish(): raise KeyboardInterrupt", "def pytest_runtest_logfinish(): raise RuntimeError"],
    ids=["an interrupt while the session ends", "an internal error"],
)
def test_a_session_without_a_summary_leaves_a_checkpoint(tmp_path: Path, hook: str) -> None:
    # Only the harmless first scenario runs, with the normal checkpoint interval. `hook` then breaks the session.
    (tmp_path / "test_short.py").write_text(KILLED_IN_THIRD_SCENARIO.replace(CHECKPOINT_ALWAYS, ""))
    (tmp_path / "trouble.py").write_text(hook)
    session = drill(tmp_path, "test_short.py::test_first", "--deselect=test_it.py", "-p", "trouble")
    (checkpoint,) = (session.reports / "results" / records.CHECKPOINTS_DIR).iterdir()
    assert [each.name for each in records.read_run(checkpoint).scenarios] == ["first"]
    assert f"results so far: {checkpoint}" in session.text


def test_a_session_that_ends_removes_its_checkpoint(tmp_path: Path) -> None:
    (tmp_path / "test_killed.py").write_text(KILLED_IN_THIRD_SCENARIO)
    session = drill(tmp_path, "test_killed.py::test_first", "--deselect=test_it.py")
    # Only the stored run is left, and no directory of checkpoints.
    assert [each.suffix for each in (session.reports / "results").iterdir()] == [".json"]
