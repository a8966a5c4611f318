"""The verdict of `verify --drill` on a real backup: when it fails, when it is unknown, and when the lab is blamed."""

import gzip
from dataclasses import replace

import pytest

from nightly.real_backups.cases import RECORDINGS, read_cases
from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.commands.verify.drill.verdict import (
    REAL_BACKUP_CHECKS,
    check_steps,
    judge_restore,
    list_absent_nodes,
)
from swarmdrill._internal.judge.attribution import LabHealth
from swarmdrill._internal.judge.checks import check_id
from swarmdrill._internal.judge.expectation_model import (
    Expectations,
    ExpectedService,
    QueryOutcome,
    RestoredQuery,
    RestoredVolume,
    VolumeContent,
)
from swarmdrill._internal.judge.observation import Baseline, MachineReport, Member, Observation, Service, TaskRun
from swarmdrill._internal.judge.recording import Checkpoint, Recording, read_recordings
from swarmdrill._internal.pipeline.execution.steps import CommandExit, StepRun
from swarmdrill._internal.pipeline.request.drill_file import Step

TASK = TaskRun(id="t1", slot="1", machine="manager1", seconds=30)
# Observed states of the service `db`.
RUNNING = Service("replicated", wanted=1, running=(TASK,))
DOWN = Service("replicated", wanted=1)
# Requirements that a stack file can place on it.
MUST_RUN = ExpectedService()
MAY_EXIT = ExpectedService(may_exit=True)
NO_IMAGE = message("no image")  # something that the lab could not provide


def judge(
    service=RUNNING, expected=MUST_RUN, volume=None, query=None, *, is_queried=False, limitations=(), **overrides
):
    """Judge a restored swarm with one service. Return the verdict, followed by the findings' causes.

    `service` is its observed state (None: missing), and `expected` what its stack file requires. `volume` and `query`
    are values of `VolumeContent` and `QueryOutcome`. `limitations` are things that the lab could not provide.
    `is_queried` is whether a query reads the volume. `overrides` replaces fields of `Expectations`.
    """
    expectations = Expectations(
        {"db": expected},
        (RestoredVolume("rows", "db", "manager1", VolumeContent(volume), is_queried),) if volume else (),
        (RestoredQuery("data.queries.0", "db", "manager1", QueryOutcome(query)),) if query else (),
    )
    now = Observation(
        {"manager1": MachineReport(manager=True, running=True)},
        leader="manager1",
        services={"db": service} if service else {},
        probes={},
        raft="",
        scheduling="",
        expectations=replace(expectations, **overrides),
    )
    checkpoint = Checkpoint("restore", Baseline(Observation({})), now, tuple(map(check_id, REAL_BACKUP_CHECKS)))
    judgement = judge_restore(Recording((checkpoint,), LabHealth(())), step_findings=[], limitations=limitations)
    return " ".join([judgement.verdict, *(each.cause for each in judgement.findings)])


@pytest.mark.parametrize(
    # `situation` has the arguments of `judge`. `result` is the verdict, followed by the cause of any finding.
    ("situation", "result"),
    [
        ({"volume": "restored-files", "query": "met"}, "good"),
        ({"service": None}, "failed objects-lost"),
        ({"service": DOWN}, "failed not-serving"),
        ({"service": Service("replicated", wanted=0), "expected": MAY_EXIT}, "failed not-serving"),
        ({"service": Service("replicated", wanted=0), "expected": ExpectedService(has_replicas=False)}, "good"),
        ({"service": replace(RUNNING, wanted=2)}, "failed service-degraded"),
        ({"service": replace(RUNNING, wanted=2), "expected": ExpectedService(unplaceable=1)}, "good"),
        ({"service": replace(RUNNING, running=(replace(TASK, seconds=2),))}, "failed service-degraded"),
        ({"service": replace(DOWN, completed=(TASK,)), "expected": MAY_EXIT}, "good"),
        ({"service": replace(DOWN, may_finish=True), "expected": MAY_EXIT}, "failed not-serving"),
        ({"service": replace(DOWN, may_finish=True), "expected": replace(MAY_EXIT, has_completed=True)}, "good"),
        (
            {"service": replace(DOWN, scheduled=1), "expected": replace(MAY_EXIT, has_completed=True)},
            "failed not-serving",
        ),
        ({"service": replace(DOWN, completed=(TASK,))}, "failed not-serving"),
        (
            {"service": replace(DOWN, completed=(TASK,), crashed=(TASK,)), "expected": MAY_EXIT},
            "failed service-degraded",
        ),
        ({"service": DOWN, "expected": ExpectedService(lacks=NO_IMAGE)}, "good"),
        ({"service": DOWN, "expected": ExpectedService(lacks=NO_IMAGE), "volume": "no-task"}, "unknown"),
        ({"service": DOWN, "expected": ExpectedService(lacks=NO_IMAGE), "query": "no-task"}, "unknown"),
        ({"service": DOWN, "limitations": [NO_IMAGE]}, "unknown not-serving"),
        ({"volume": "empty", "limitations": [NO_IMAGE]}, "failed data-empty"),
        ({"volume": "not-mounted"}, "failed data-empty"),
        ({"volume": "own-files"}, "unknown"),
        ({"volume": "own-files", "is_queried": True, "query": "met"}, "good"),
        ({"volume": "own-files", "query": "too-old"}, "failed data-stale"),
        ({"query": "below-minimum", "limitations": [NO_IMAGE]}, "failed query-mismatch"),
        ({"query": "failed"}, "failed query-mismatch"),
        ({"query": "failed", "limitations": [NO_IMAGE]}, "unknown query-mismatch"),
        ({"query": "no-table", "limitations": [NO_IMAGE]}, "failed query-mismatch"),
        ({"query": "no-expectation"}, "unknown"),
        ({"query": "no-expectation", "volume": "restored-files"}, "good"),
        ({"query": "after-restore"}, "unknown"),
        ({"volumes": None}, "unknown"),
        ({"skipped_probes": {"http://{node}/": NO_IMAGE}}, "unknown"),
    ],
    ids=str,
)
def test_verdict_follows_from_the_observation(situation, result):
    assert judge(**situation) == result


@pytest.mark.parametrize(
    # "4111" stands for private data, which must not be reported.
    ("output", "limitations", "server_failures", "verdict"),
    [
        pytest.param("ERROR: row 4111", [], (), "failed", id="unknown-error"),
        pytest.param("ERROR: row 4111", [NO_IMAGE], (), "unknown", id="unknown-error-in-a-limited-lab"),
        pytest.param("4111 Fatal: wrong password or no key found", [NO_IMAGE], (), "failed", id="wrong-password"),
        pytest.param(
            "4111 Fatal: wrong $RESTIC_PASSWORD or no key found",
            [NO_IMAGE],
            (),
            "failed",
            id="wrong-password-with-variable",
        ),
        pytest.param("4111 Fatal: no snapshot found", [NO_IMAGE], (), "failed", id="no-snapshot"),
        pytest.param(
            "4111 ciphertext verification failed", [], ("the S3 server crashed",), "unknown", id="backup-server-crashed"
        ),
    ],
)
def test_failed_step_counts_unless_the_lab_may_be_its_cause(output, limitations, server_failures, verdict):
    failure = CommandExit(exit_code=1, interruption=NO_MESSAGE, output_tail=output)
    run = StepRun("restore", "manager1", Step(run="./restore.sh"), failure, started_at=0, ended_at=1)
    judgement = judge_restore(Recording((), LabHealth((), servers=server_failures)), [*check_steps([run])], limitations)
    assert judgement.verdict == verdict
    assert "4111" not in repr(judgement)


def test_verdict_is_unknown_without_an_observation():
    assert judge_restore(Recording(()), step_findings=[], limitations=[]).verdict == "unknown"


@pytest.mark.parametrize("file", sorted(RECORDINGS.glob("*.json.gz")), ids=lambda each: each.name)
def test_recorded_case_gets_its_expected_findings(file):
    case = read_cases()[file.name.removesuffix(".json.gz")]
    (recording,) = read_recordings(gzip.decompress(file.read_bytes()))
    judgement = judge_restore(recording, step_findings=[], limitations=[])
    findings = [{"id": each.cause.value, "text": each.text} for each in judgement.findings]
    result = {"verdict": judgement.verdict, "findings": findings, "unknown_causes": judgement.unknown_causes}
    assert [*case.find_problems(result)] == []


@pytest.mark.parametrize(
    ("down_node", "expected"),
    [pytest.param("prod-worker", ["prod-worker"], id="absent"), pytest.param("prod-a", [], id="joined-again")],
)
def test_backed_up_node_that_the_lab_lacks_is_named_unless_it_joined_again(down_node, expected):
    lab_manager = Member("new", "prod-a", "ready", "active", "reachable")
    backed_up_node = Member("old", down_node, "down", "active", "")
    members = (lab_manager, backed_up_node)
    now = Observation(
        {"manager1": MachineReport(manager=True, running=True, node_id="new")}, leader="manager1", members=members
    )
    assert list_absent_nodes(now) == expected
