"""Every command reports one cause as one finding with one piece of advice, and lists its consequences beneath it."""

from dataclasses import replace
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.drilled.upgrades import MOVES, VERSIONS, decide_outcome, step, successful_upgrade
from fakes.fault_trials import GOOD_BACKUP, HARMLESS_FAILED_BACKUP, STOPPED, recording, trial
from nightly.faults.cases import load_cases
from swarmdrill._internal.base.messages import quoted
from swarmdrill._internal.commands.certify.certificate.answers import disaster_result
from swarmdrill._internal.commands.certify.certificate.document import DisasterResult
from swarmdrill._internal.commands.certify.certificate.faults import list_results
from swarmdrill._internal.commands.certify.faults.outcome import FaultFinding, FaultReport
from swarmdrill._internal.commands.upgrade.report import answer as upgrade_report
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.commands.verify import report as state_report
from swarmdrill._internal.commands.verify.drill.privacy import Concealer
from swarmdrill._internal.commands.verify.drill.report import DrillVerification, as_result, with_judgement
from swarmdrill._internal.commands.verify.drill.verdict import Judgement
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.commands.verify.restore import RestoredBackup, VerifyJob
from swarmdrill._internal.commands.verify.state_verdict import with_lab_results
from swarmdrill._internal.judge.causes import arrange_findings
from swarmdrill._internal.judge.checks import check_leader
from swarmdrill._internal.judge.expectation_model import Expectations, ExpectedService
from swarmdrill._internal.judge.failing_tasks import (
    MISSING_IMAGE_ADVICE,
    SCALED_DOWN_ADVICE,
    TASK_ADVICE,
    FailingTask,
    TaskState,
)
from swarmdrill._internal.judge.faults.names import Fault
from swarmdrill._internal.judge.observation import Baseline, MachineReport, Observation, ProbeResult, Service, TaskRun
from swarmdrill._internal.judge.reasons import Cause, DrillVerdict, Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.verdict import judge
from swarmdrill._internal.pipeline.outcome import StoredReason
from swarmdrill._internal.request.drill_file import Disaster

TASK = TaskRun("task", "1", "manager1", seconds=60)
IDLE = Service("replicated", 1, scheduled=1)
HEALTHY = replace(IDLE, running=(TASK,))
NO_IMAGE = replace(IDLE, error="No such image: db:1")
PAUSED = replace(IDLE, paused=1, failing=FailingTask("manager1", TaskState.PAUSED))
CRASHING = replace(IDLE, crashed=(TASK,), failing=FailingTask("manager1", TaskState.EXITED, 1, ("customer 17",)))


def outage(**services):
    """Return a checkpoint with these services, which were healthy before, and a failing probe."""
    before = Observation({}, "manager1", services=dict.fromkeys(services, HEALTHY))
    probes = {"page": ProbeResult(good=0, wanted=1, problems={"manager1": "Connection refused"})}
    expectations = Expectations(dict.fromkeys(services, ExpectedService()))
    now = replace(before, services=services, probes=probes, expectations=expectations)
    return Checkpoint("restore", Baseline(before), now, ("check_probes", "check_services"))


def certify(checkpoint):
    stored = [StoredReason.from_reason(each, Disaster.VOLUMES_LOST) for each in checkpoint.assess().failures]
    result = DisasterResult(Disaster.VOLUMES_LOST, DrillVerdict.DOES_NOT, 1, (), (), (), (), (), {})
    certificate = SimpleNamespace(reasons=stored, missing_proof=(), unproven=())
    return disaster_result(certificate, result, "✗").format().splitlines()


def fault_lines(report):
    return [line for result in list_results(report, "tar") for line in result.format().splitlines()]


def fault_report(recorded):
    return FaultReport.from_judgement(judge(recorded), Disaster.VOLUMES_LOST)


def under_fault(checkpoint):
    report = fault_report(recording(trial(backup=replace(HARMLESS_FAILED_BACKUP, swarm=checkpoint))))
    return fault_lines(report)


def before_faults(checkpoint):
    report = fault_report(replace(recording(), first_backups=(replace(GOOD_BACKUP, swarm=checkpoint),)))
    return fault_lines(report)


def upgrade(checkpoint):
    failures = checkpoint.assess().failures
    failed_step = step(failures={each.id: each.text for each in failures})
    results = successful_upgrade(steps=[failed_step, failed_step], changes=[*failures])
    results.notes.step_failures.update({1: failures, 2: failures})
    return upgrade_report.as_result(decide_outcome(results)).format().splitlines()


def verify_drill(checkpoint):
    failures = replace(checkpoint, checks=("check_probes", "check_expected_services")).assess().failures
    concealed = Concealer(["db", "api", "page"]).conceal_record(failures)
    result = with_judgement(
        DrillVerification(issued=datetime.now(UTC), backup=""), Judgement(BackupVerdict.UNKNOWN, concealed)
    )
    return as_result(result, Path()).format().splitlines()


@pytest.mark.parametrize("command", [certify, under_fault, before_faults, upgrade, verify_drill])
@pytest.mark.parametrize(
    ("service", "expected"),
    [(NO_IMAGE, MISSING_IMAGE_ADVICE), (PAUSED, TASK_ADVICE[TaskState.PAUSED])],
    ids=["missing image", "paused"],
)
def test_one_cause_gives_one_finding_and_one_piece_of_advice(command, service, expected):
    lines = command(outage(db=service, api=HEALTHY))
    cause, consequence, advice = (each for each in lines if any(word in each for word in ("db", "page", "Fix")))
    assert "db has 0 of 1" in cause
    assert "page" not in cause
    assert consequence.startswith("  Also  likely consequence: ")
    assert "The probe page fails" in consequence
    assert advice == f"  Fix   {expected}"


@pytest.mark.parametrize("command", [certify, before_faults, upgrade, verify_drill])
def test_independent_causes_each_keep_their_advice(command):
    text = "\n".join(command(outage(db=NO_IMAGE, api=PAUSED)))
    assert text.count(MISSING_IMAGE_ADVICE) == text.count(TASK_ADVICE[TaskState.PAUSED]) == 1
    assert text.count("likely consequence") == 1


def test_a_stopped_database_is_no_consequence_of_its_crashing_client():
    assert SCALED_DOWN_ADVICE in "\n".join(certify(outage(db=Service("replicated", 0), api=CRASHING)))


@pytest.mark.parametrize(("other", "cause"), [("image-lost", "image-lost"), ("database-unusable", "not-serving")])
def test_a_missing_image_follows_from_the_registry_and_explains_a_silent_database(other, cause):
    (finding,) = arrange_findings([Reason(Cause(other), quoted("seen")), *outage(db=NO_IMAGE).assess().failures])
    assert [each.id for each in finding.reasons] == [cause]


def test_a_real_backup_shows_the_state_of_a_task_but_not_its_output():
    text = "\n".join(verify_drill(outage(api=CRASHING)))
    assert "exited with status 1; the task printed: (see the private log)" in text
    assert "customer" not in text


@pytest.mark.parametrize(
    ("fault", "cause"), [(Fault.DESTINATION_FULL, "left-down-after-fault"), (Fault.KILLED, "next-backup-failed")]
)
def test_a_violation_that_follows_from_another_is_stored_but_gets_no_advice(fault, cause):
    left_down = replace(HARMLESS_FAILED_BACKUP, swarm=STOPPED)
    report = fault_report(recording(trial(fault, backup=left_down, next_backup=left_down)))
    assert {each.id for each in report.trials[0].findings} == {"left-down-after-fault", "next-backup-failed"}
    (advice,) = (line for line in fault_lines(report) if line.startswith("  Fix"))
    assert Cause(cause).advice in advice


@pytest.mark.parametrize(("problem", "advised"), [("dockerd exits", "not-back"), ("", "over-limit")])
def test_an_exceeded_limit_gets_advice_only_if_no_failure_explains_it(problem, advised):
    request = UpgradeRequest(VERSIONS, MOVES, max_failed=0)
    outcome = decide_outcome(successful_upgrade(request=request, steps=[step(problem=problem)]))
    assert "over-limit" in outcome.causes
    assert [cause for cause, text in outcome.advice.items() if text] == [advised]


def test_verify_leads_with_the_cause():
    restored = RestoredBackup(VerifyJob(SimpleNamespace(members=())), SimpleNamespace(managers=()))
    restored.findings += [Reason(Cause.SWARM_UNUSABLE, quoted("no task")), Reason(Cause.NODES_LOST, quoted("down"))]
    offline = state_report.Verification(state_report.BackupVerdict.GOOD, True, datetime.now(UTC), "")
    assert state_report.as_result(with_lab_results(offline, restored)).format().splitlines()[-3:] == [
        "  Fail  down",
        "  Also  likely consequence: no task",
        f"  Fix   {Cause.NODES_LOST.advice}",
    ]


def test_what_an_unsafe_restore_stopped_is_the_cause_of_the_outage():
    report = fault_report(load_cases()["restore-deletes-first"].read_recording())
    (finding,) = (finding for each in report.trials for finding in each.findings)
    assert finding.text.startswith("The restore destroyed live data in volume app_site on manager1 (3 of 3 files")
    assert finding.text.endswith("Docker stopped on manager1")
    assert [each.partition(":")[0] for each in finding.consequences] == ["no-leader", "not-serving"]


@pytest.mark.parametrize("is_running", [False, True])
def test_stopped_engine_gets_one_piece_of_advice_that_is_not_about_the_quorum(is_running):
    now = Observation({"manager1": MachineReport(True, running=is_running)})
    unproven = Reason(Cause.DATA_NOT_PROVEN, quoted("volume app_data"))
    (finding,) = arrange_findings([unproven, *check_leader(Baseline(now), now)])
    assert finding.consequences == [unproven]
    assert ("--force-new-cluster" in finding.reasons[0].advice) is is_running


def test_backup_that_wrote_nothing_quotes_its_errors():
    stale = FaultFinding("stale-backup", "nothing new", evidence=("manager1: starting", "manager1: tar: not found"))
    lines = fault_lines(FaultReport(DrillVerdict.DOES_NOT, Disaster.VOLUMES_LOST, findings=[stale]))
    assert [each for each in lines if "Why" in each] == ["  Why   a backup step printed: manager1: tar: not found"]
