"""The legacy `Course` (a drill's shared state) and its stages work on top of the current pipeline.

The tests use the old names on purpose. The fields of a `Course` are:

    found         the findings, each a `Reason` with a `Cause`
    baseline      the observation of the healthy swarm, with which later ones are compared
    checkpoints   the last observation of each wait for recovery
    aside         the fields that comparisons ignore
    expected      the number of responses that each probe requires
    way_back      the recovery times of the restore
    struck        whether the disaster has started
    watched       the times at which each machine's engine started or stopped

`said` is now `message`. `state_goes_on` means that the managers still run on newer state when the restore starts.

The fixtures `course` and `leaderless` (a swarm without a leader) are in conftest.py.
"""

import time
from dataclasses import replace
from types import SimpleNamespace

import pytest

from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import said
from swarmdrill.certify import beginning, restoring, taking
from swarmdrill.certify.evidence import Evidence
from swarmdrill.certify.job import CertifyRequest
from swarmdrill.certify.judging.judge import Judge
from swarmdrill.certify.run import unknown_causes
from swarmdrill.drill import restore
from swarmdrill.drill.outcome import Costs
from swarmdrill.drill.recovery import observer_of, recover
from swarmdrill.drill.recovery_times import RecoveryTimes
from swarmdrill.drill.request.drill_file import Disaster
from swarmdrill.judge.attribution import LabHealth, MachineHealth
from swarmdrill.judge.checks import check_leader
from swarmdrill.judge.observation import Baseline, Observation
from swarmdrill.judge.reasons import Cause, Reason

LOST_SECRET_FINDING = Reason(Cause.OBJECTS_LOST, said("{object} is lost", object="secret/tls"))


def take_backup_for_restore(course):
    """Run the drill's first backup, and keep it for the restore. Return whether the swarm has a leader afterwards."""
    return taking.back_up(course, 1, restored=True)


def causes_of(findings):
    return {each.cause for each in findings}


def test_certify_request_keeps_its_order_of_arguments():
    # Positional on purpose: the drill, the stacks, the disasters and `as_host` (publish ports in host mode).
    request = replace(CertifyRequest("drill", {}, [Disaster.BAD_UPDATE], True), environment={"A": "b"})
    assert request.drill == "drill"
    assert request.disasters == [Disaster.BAD_UPDATE]
    assert request.as_host is True


def test_course_exposes_the_drill_file_and_the_fields_ignored_in_comparisons(course):
    assert course.same_ids is True  # restored objects must keep their ids
    assert course.drill.backup[0].run == "a"  # the backup command in the fixture's drill file
    assert course.way_back is None
    # The fixture's drill file accepts a change of `service/web replicas`.
    assert [each.path for each in course.aside] == ["Spec.Mode.Replicated.Replicas"]


def test_deployment_is_stored_in_the_course(course, monkeypatch):
    def deploy(context):
        baseline = Observation({}, leader="manager1")
        responses_by_probe = {"page": 2}
        image_ids = {"nginx": "sha256:1"}
        return Deployment(context, baseline, responses_by_probe, image_ids)

    monkeypatch.setattr("swarmdrill.compat.course.deploy_workload", deploy)
    beginning.begin(course)  # deploys the stacks
    assert course.baseline.leader == "manager1"
    assert course.expected == {"page": 2}
    assert course.images == {"nginx": "sha256:1"}
    with pytest.raises(ConditionNotMet, match="no probe was answered"):
        course.wait_good(seconds=1)  # waits for the probes


@pytest.mark.usefixtures("leaderless")
def test_recover_records_a_checkpoint_with_an_observer_that_follows_the_course(course):
    """The observer sees later changes of the course. A checkpoint is the last observation of a wait for recovery."""
    observer = observer_of(course, since=0)
    course.expected = {"page": 2}  # changed after the observer was created
    assert observer.probes()["page"].wanted == 2
    checkpoint = recover(course, said("restore"), observer, Baseline(course.baseline), [check_leader])
    assert course.checkpoints == [checkpoint]
    first_failure = checkpoint.assess().failures[0]
    assert first_failure.cause == Cause.NO_LEADER


@pytest.mark.usefixtures("leaderless")
def test_backup_stores_its_results_in_the_course(course):
    has_leader = take_backup_for_restore(course)
    assert has_leader is False
    assert len(course.backups) == 1
    assert len(course.checkpoints) == 1
    assert Cause.ENGINE_LEFT_STOPPED in causes_of(course.found)
    taking.look_at_backups(course)  # reads the engines' starts and stops into `watched`
    assert course.watched == {"manager1": [(0.0, "up")]}
    # The evidence for a stale backup cites the stored time of the backup.
    evidence_lines = Evidence(course, logs={}).of(Reason(Cause.STALE_BACKUP, said("restore")))
    assert "the last backup began" in evidence_lines[0]


@pytest.mark.usefixtures("leaderless")
def test_restore_stores_its_results_and_legacy_restore_returns_a_judge_that_can_recheck(course):
    take_backup_for_restore(course)
    state_before_disaster = restoring.known(course)  # reads the swarm state that the restore is compared with
    course.found = []  # discards the backup's findings, so that only the restore's remain
    course.struck = True
    result = restore.restore(course, state_before_disaster, state_goes_on=False)
    assert result.reasons, "a swarm without a leader must give findings"
    assert result.reasons == course.found
    assert isinstance(course.way_back, RecoveryTimes)
    assert course.way_back.led()  # this old method waits for a leader

    # Restore again, through the second legacy entry point.
    # The older `restoring.restore` returns a `Judge` instead of a result. It holds the findings in `reasons`.
    judge = restoring.restore(course, state_before_disaster, state_goes_on=False)
    assert isinstance(judge, Judge)
    assert Cause.NO_LEADER in causes_of(judge.reasons)
    judge.reasons = []
    judge.look(course.service)  # runs the checks again
    assert Cause.NO_LEADER in causes_of(judge.reasons)


@pytest.mark.usefixtures("leaderless")
def test_recovery_times_are_stored_even_if_the_lab_fails_during_the_restore(course):
    def fail_with_broken_lab(_):
        raise LabBroken(said("no route"))

    take_backup_for_restore(course)
    course.procedure = SimpleNamespace(restore=fail_with_broken_lab)
    restore_started_at = time.time()
    with pytest.raises(LabBroken, match="no route"):
        restore.restore(course, restore.record_restore_point(course), state_goes_on=False)
    assert course.way_back.began >= restore_started_at


def test_unreachable_machine_makes_the_verdict_unknown_only_if_there_are_findings(course):
    """`unknown_causes` lists why the verdict is unknown. A lab problem matters only if it may have caused a finding."""
    health = LabHealth((MachineHealth("manager1", unreachable="no route"),))
    assert [*unknown_causes(course, Costs(), health)] == []
    course.found.append(LOST_SECRET_FINDING)
    assert [*unknown_causes(course, Costs(), health)] == ["no route"]
