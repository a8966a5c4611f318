"""`certify --fault` and `faults:` with fake labs: what runs, the exit code, the summary and the certificate. A fault is
a failure caused on purpose to test the procedure, such as a full destination or a killed backup.

Exit statuses: 0 passed, 1 failed, 2 bad request, 3 no verdict.
"""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from fakes.drilled.certified import write_drill
from fakes.fault_trials import HARMLESS_FAILURE, recording, trial
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.judge.faults.names import Fault
from swarmdrill._internal.judge.faults.observation import FaultTrial, StepResults
from swarmdrill._internal.judge.faults.properties import judge_faults
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.pipeline.faults.outcome import FaultOutcome, FaultReport
from swarmdrill._internal.pipeline.faults.restores import choose_disaster
from swarmdrill._internal.pipeline.outcome import DrillOutcome

# The destination is full, and the backup fails cleanly: it exits with 1 and leaves the earlier backups unchanged.
HARMLESS = trial()
# The backup fails, but its steps exit with status 0.
FALSE_SUCCESS = trial(backup=replace(HARMLESS_FAILURE, steps=StepResults(output=("<b>Backup complete",))))


@pytest.fixture
def certify(tmp_path, monkeypatch, capsys):
    """Run the command with labs whose fault drill observes the `trials`. Return the exit code and the output.

    `more` is appended to drill.yaml. Afterwards, `certify.request` and `certify.scenarios` say what the labs got.
    """

    def run(*options, more="", trials=(HARMLESS,), disasters="stack-removed"):
        def fake_labs(arguments, plugins):
            job = plugins[-1]._plugin
            run.request, run.scenarios = job.request, [Path(each).stem for each in arguments if each.endswith(".py")]
            job.results += [DrillOutcome(each, DrillVerdict.RESTORES) for each in job.request.disasters]
            if job.request.faults and trials:
                observed = recording(*trials)
                report = FaultReport.from_judgement(judge_faults(observed), choose_disaster(job.request))
                job.results.append(FaultOutcome(report, observed.dump()))
            return 0

        monkeypatch.setattr(pytest, "main", fake_labs)
        write_drill(tmp_path, disasters)
        with (tmp_path / "drill.yaml").open("a") as file:
            file.write(more)
        return main(["certify", *options]), "".join(capsys.readouterr())

    monkeypatch.chdir(tmp_path)
    (tmp_path / "pytest.toml").write_text("[pytest]\n")  # stops the search for settings in parent directories
    monkeypatch.setattr("swarmdrill._internal.cli.launcher.pytest_arguments", lambda given, *_: given)
    return run


def certificate():
    return json.loads(Path("reports/certificate.json").read_bytes())


@pytest.mark.parametrize(
    ("options", "listed", "faults", "scenarios"),
    [
        ([], "all", [*Fault], ["faults", "certify"]),
        ([], "[killed, node-down, killed]", ["node-down", "killed"], ["faults", "certify"]),
        (["--fault=interrupted"], "[killed]", ["interrupted"], ["faults"]),
        (["--fault=all", "--disaster=stack-removed"], "[]", [*Fault], ["faults", "certify"]),
        (["--disaster=stack-removed"], "[all]", [], ["certify"]),
    ],
)
def test_fault_and_disaster_options_override_the_faults_that_the_drill_lists(
    certify, options, listed, faults, scenarios
):
    assert certify(*options, more=f"faults: {listed}\n")[0] == 0
    assert (certify.request.faults, certify.scenarios) == (faults, scenarios)


@pytest.mark.parametrize(
    ("options", "more", "error"),
    [
        (["--fault=disk-full"], "", "--fault disk-full: choose from destination-full"),
        ([], "faults: [kiled]\n", "there is no fault kiled"),
        ([], "faults: killed\n", "expected all, or a list"),
        ([], "faults: [{killed: 1}]\n", "there is no fault"),
    ],
)
def test_unknown_fault_is_a_bad_request(certify, options, more, error):
    status, output = certify(*options, more=more)
    assert (status, error in output) == (2, True)


def test_violation_fails_a_drill_whose_disasters_pass(certify):
    status, output = certify(more="faults: [destination-full]\n", trials=[FALSE_SUCCESS])
    assert (status, certificate()["verdict"], certificate()["proves"]) == (1, "does-not-restore", [])
    assert "The backup exited 0, but wrote no new data" in output
    assert certificate()["faults"]["trials"][0]["properties"]["honest-exit"] == "violated"
    page = Path("reports/certificate.html").read_text()
    assert ("✗ violated" in page, "&lt;b&gt;Backup complete" in page) == (True, True)


@pytest.mark.parametrize(
    ("trials", "status", "line"),
    [
        ([FaultTrial(Fault.KILLED, skipped="It needs a worker")], 0, "not checked: fault killed"),
        # `doubts` says why the fault did not take effect.
        ([FaultTrial(Fault.KILLED, doubts=("no signal was delivered",))], 3, "no signal was delivered"),
        ([], 3, "the run ended before the faults were tested"),
    ],
)
def test_inapplicable_fault_passes_but_one_that_could_not_be_injected_gives_no_verdict(certify, trials, status, line):
    actual, output = certify("--fault=killed", trials=trials)
    assert (actual, line in output) == (status, True)


def test_certificate_says_that_no_faults_were_tested(certify):
    certify("--disaster=stack-removed", more="faults: [killed]\n")
    assert (certificate()["faults"], certificate()["faults_left_out"]) == (None, ["killed"])
    assert "No faults were tested" in Path("reports/certificate.html").read_text()


def test_fault_drill_uses_the_disaster_that_cannot_be_survived_without_the_backup(certify):
    certify("--fault=killed", disasters="bad-update, stack-removed")
    assert certificate()["faults"]["disaster"] == "stack-removed"


def test_fault_whose_restore_never_ran_is_not_shown_as_passed(certify):
    changed_files = replace(HARMLESS_FAILURE, is_unchanged=False)
    trials = (FALSE_SUCCESS, trial(Fault.INTERRUPTED, changed_files), trial(Fault.DESTINATION_DOWN))
    status, output = certify("--fault=all", trials=trials)
    assert status == 1
    assert "- fault interrupted: partly checked" in output
    assert "✓ fault destination-down: passed" in output
