"""`scenarios --quick` installs missing tools, runs two fixed scenarios, and answers one question with each. This
module also tests that parallel runs print details only with `-v`.
"""

from dataclasses import replace

import pytest

from fakes.reporting.command import run_scenarios
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.cli.scenarios import quick
from swarmdrill._internal.host.tools import ToolStatus
from swarmdrill._internal.reports.results.records import ScenarioRecord, Verdict


def full_flow_record(status, outcome):
    """Return one trial of the scenario `full-flow`, with its status and the outcome of its claim."""
    verdict = Verdict(claim="D1", outcome=outcome, expected="", observed="")
    return ScenarioRecord(
        name="full-flow",
        title="",
        trial=None,
        status=status,
        reason="",
        seconds=1.0,
        waited=0.0,
        verdicts=(verdict,),
        trial_outcome=None,
    )


@pytest.mark.parametrize(
    ("trials", "answer"),
    [
        ([("passed", Outcome.HELD)], "Yes."),
        ([("passed", Outcome.REFUTED)], "Not confirmed."),
        ([("failed", Outcome.HELD)], "Not confirmed."),
        ([("passed", Outcome.HELD), ("failed", Outcome.REFUTED)], "Not confirmed."),
        ([("broken", Outcome.HELD)], "Unknown. The lab broke"),
        ([("skipped", Outcome.UNKNOWN)], "Unknown. The scenario was skipped"),
    ],
    ids=["passed", "claim refuted", "scenario failed", "one of two failed", "broken", "skipped"],
)
def test_quick_answers_yes_only_if_the_scenario_passed_and_its_claim_held(trials, answer):
    records = [full_flow_record(status, outcome) for status, outcome in trials]
    # There is a question and an answer for each scenario. The second one, `restore-one`, has no record here.
    (_, full_flow_answer), (_, restore_one_answer) = quick.conclusions(records)
    assert full_flow_answer.startswith(answer)
    assert restore_one_answer == "Unknown. The scenario was skipped or did not finish."


@pytest.fixture
def failing_setup(monkeypatch, tmp_path):
    """Work in an empty project, on a host where Vagrant is missing and cannot be installed."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "pytest.ini").write_text("[pytest]\n")
    monkeypatch.setenv("SWARMDRILL_STATE_DIR", str(tmp_path / "state"))
    monkeypatch.setattr(quick.requirements, "list_requirements", lambda *_: [])
    monkeypatch.setattr(quick.requirements, "check_requirements", lambda _: {"Vagrant": ToolStatus(problem="missing")})
    monkeypatch.setattr(quick.setup, "set_up", lambda *_: ExitStatus.FAILED)


@pytest.mark.parametrize("option", ["--managers=1", "--scenario=full-flow", "--shard=1/2", "--host=localhost", "a.py"])
def test_option_that_conflicts_with_quick_is_refused_before_setup(failing_setup, capsys, option):
    assert main(["scenarios", "--quick", option]) == ExitStatus.BAD_REQUEST
    assert "--quick" in capsys.readouterr().err


def test_failed_tool_installation_exits_with_lab_broke(failing_setup):
    assert main(["scenarios", "--quick"]) == ExitStatus.LAB_BROKE


@pytest.mark.session
def test_a_parallel_run_prints_steps_and_tracebacks_only_with_v(project):
    selected = ("-n1", "-k", "all-well or swallowed or no-lab")
    brief = run_scenarios(project, *selected).stdout
    assert "0/3 done" in brief
    assert "1 passed, 1 failed, 1 broken" in brief
    assert "def test_" in (project / "reports/junit/scenarios.xml").read_text(), "reports keep the tracebacks"
    verbose = run_scenarios(project, *selected, "-v").stdout
    for detail in ("def test_", "gw0   D", "broken in call"):
        assert detail in verbose
        assert detail not in brief


@pytest.mark.session
def test_an_ordinary_test_beside_scenarios_keeps_its_traceback(project):
    (project.parent / "scenarios/test_plain.py").write_text("def test_plain():\n    assert 1 + 1 == 3\n")
    assert "def test_plain" in run_scenarios(project, "-n1", "-k", "all-well or plain").stdout


@pytest.mark.parametrize("bug", [Outcome.HELD, Outcome.REFUTED], ids=["met", "not met"])
def test_conclusion_says_when_the_lab_repaired_docker(bug):
    record = full_flow_record("passed", Outcome.HELD)
    verdicts = (Verdict(claim="libnetwork#1765", outcome=bug, expected="", observed=""), *record.verdicts)
    (_, answer), _ = quick.conclusions([replace(record, verdicts=verdicts)])
    assert answer.startswith("Yes.")
    assert ("(libnetwork#1765), which the lab repaired" in answer) is (bug is Outcome.HELD)


@pytest.mark.parametrize(("words", "is_refused"), [(["my.yaml"], True), (["--ignore", "my.yaml"], False)])
def test_a_drill_file_is_pointed_to_certify(failing_setup, capsys, words, is_refused):
    assert main(["scenarios", "--quick", *words]) == (ExitStatus.BAD_REQUEST if is_refused else ExitStatus.LAB_BROKE)
    assert ("`swarmdrill certify my.yaml`" in capsys.readouterr().err) is is_refused
