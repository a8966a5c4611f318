"""The verdict of `verify --drill` on a real backup: when it fails, when it is unknown, and when the lab is blamed.

A limitation is something that production has and the lab lacks, such as an image. The verdict is unknown if a
limitation could explain every failure, or if nothing failed but nothing proves that the data came from the backup.
A query is a command that reads the restored data, and may have limits (`min`, `max_age`) for its output.
"""

import gzip
from dataclasses import replace

import pytest

from nightly.real_backups.cases import RECORDINGS, read_cases
from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.commands.verify.drill.checks import REAL_BACKUP_CHECKS, check_steps, list_absent_nodes
from swarmdrill._internal.commands.verify.drill.recording import BackupPolicy, BackupRecording, read_backup_recordings
from swarmdrill._internal.commands.verify.drill.report import DrillVerification, as_result
from swarmdrill._internal.commands.verify.drill.verdict import judge_backup
from swarmdrill._internal.execution.steps import CommandExit, StepRun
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
from swarmdrill._internal.judge.recording import Checkpoint, StageFinding
from swarmdrill._internal.request.drill_file import Step

TASK = TaskRun(id="t1", slot="1", machine="manager1", seconds=30)  # has run long enough to count as stable
# Observed states of the service `db`.
RUNNING = Service("replicated", wanted=1, running=(TASK,))
DOWN = Service("replicated", wanted=1)
SCALED_TO_ZERO = Service("replicated", wanted=0)
ONE_OF_TWO_RUNNING = replace(RUNNING, wanted=2)
JUST_STARTED = replace(RUNNING, running=(replace(TASK, seconds=2),))
EXITED_ZERO = replace(DOWN, completed=(TASK,))
EXITED_ZERO_AND_CRASHED = replace(DOWN, completed=(TASK,), crashed=(TASK,))
IDLE_ONE_SHOT = replace(DOWN, may_finish=True)  # its spec looks like that of a task that runs only once
WAITING_TO_START = replace(DOWN, scheduled=1)  # the managers still intend to run a task
# Requirements that a stack file can place on it.
MUST_RUN = ExpectedService()
MAY_EXIT = ExpectedService(may_exit=True)
NO_IMAGE = message("no image")  # something that the lab could not provide
LACKS_IMAGE = ExpectedService(lacks=NO_IMAGE, may_fail=True)
COMPLETED_EARLIER = replace(MAY_EXIT, has_completed=True)  # the managers list an old task that exited 0


def judge(
    service=RUNNING, expected=MUST_RUN, volume=None, query=None, *, is_queried=False, limitations=(), **overrides
):
    """Judge a restored swarm with one service. Return the verdict, followed by the findings' causes.

    `service` is its observed state (None: missing), and `expected` what its stack file requires. `volume` and `query`
    are values of `VolumeContent` and `QueryOutcome`. `limitations` are things that the lab could not provide.
    `is_queried` is whether a query reads the volume. `overrides` replaces fields of `Expectations`.
    """
    place = {"service": "db", "machine": "manager1"}
    volumes = (RestoredVolume("rows", **place, content=VolumeContent(volume), is_queried=is_queried),) if volume else ()
    queries = (RestoredQuery("data.queries.0", **place, outcome=QueryOutcome(query)),) if query else ()
    expectations = Expectations(services={"db": expected}, volumes=volumes, queries=queries)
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
    judgement = judge_backup(BackupRecording((checkpoint,), LabHealth(()), limitations=limitations), BackupPolicy())
    return " ".join([judgement.verdict, *(each.cause for each in judgement.findings)])


def case(name, result, **situation):
    """Return a test case: `judge(**situation)` must give `result`, the verdict and the cause of any finding."""
    return pytest.param(situation, result, id=name)


SERVICE_CASES = [
    case("service is missing", "failed objects-lost", service=None),
    case("service has no task", "failed not-serving", service=DOWN),
    # The stack asks for replicas. Permission to exit does not excuse having none.
    case("scaled to zero against its stack", "failed not-serving", service=SCALED_TO_ZERO, expected=MAY_EXIT),
    case("scaled to zero by its stack", "good", service=SCALED_TO_ZERO, expected=ExpectedService(has_replicas=False)),
    case("replica is missing", "failed service-degraded", service=ONE_OF_TWO_RUNNING),
    case("lab has no room for a replica", "good", service=ONE_OF_TWO_RUNNING, expected=ExpectedService(unplaceable=1)),
    case("task is not stable yet", "failed service-degraded", service=JUST_STARTED),
]
# A service without a running task passes only if it may exit, has completed a task, and has no crashed or pending one.
EXITING_SERVICE_CASES = [
    case("exited as allowed", "good", service=EXITED_ZERO, expected=MAY_EXIT),
    case("one-shot never completed", "failed not-serving", service=IDLE_ONE_SHOT, expected=MAY_EXIT),
    case("one-shot completed earlier", "good", service=IDLE_ONE_SHOT, expected=COMPLETED_EARLIER),
    case("next task does not start", "failed not-serving", service=WAITING_TO_START, expected=COMPLETED_EARLIER),
    case("exited but must run", "failed not-serving", service=EXITED_ZERO),
    case("exited but also crashed", "failed service-degraded", service=EXITED_ZERO_AND_CRASHED, expected=MAY_EXIT),
]
# A limitation can explain a service that is down or a query that exits with an error, but not wrong or missing data.
LIMITED_LAB_CASES = [
    # A service that the lab cannot run needs an excuse. If it has data, that data then remains unchecked.
    case("service without its image", "unknown", service=DOWN, expected=replace(LACKS_IMAGE, may_fail=False)),
    case("excused service without its image", "good", service=DOWN, expected=LACKS_IMAGE),
    case("excused service is down", "good", service=DOWN, expected=ExpectedService(may_fail=True)),
    case("no image and no replicas", "good", service=DOWN, expected=ExpectedService(False, lacks=NO_IMAGE)),
    case("skipped service has a volume", "unknown", service=DOWN, expected=LACKS_IMAGE, volume="no-task"),
    case("skipped service has a query", "unknown", service=DOWN, expected=LACKS_IMAGE, query="no-task"),
    case("limited lab, service is down", "unknown not-serving", service=DOWN, limitations=[NO_IMAGE]),
    case("limited lab, volume is empty", "failed data-empty", volume="empty", limitations=[NO_IMAGE]),
    case(
        "limited lab explains only one of two failures",
        "failed not-serving data-empty",
        service=DOWN,
        volume="empty",
        limitations=[NO_IMAGE],
    ),
    case("limited lab, too few rows", "failed query-mismatch", query="below-minimum", limitations=[NO_IMAGE]),
    case("limited lab, query fails", "unknown query-mismatch", query="failed", limitations=[NO_IMAGE]),
    case("limited lab, table is missing", "failed query-mismatch", query="no-table", limitations=[NO_IMAGE]),
    case("probe cannot run in the lab", "unknown", skipped_probes={"http://{node}/": NO_IMAGE}),
]
# Only restored files, or a query that meets its limits, prove a restore. "own-files" may come from the image instead.
DATA_CASES = [
    case("files restored and query met", "good", volume="restored-files", query="met"),
    case("volume is not mounted", "failed data-empty", volume="not-mounted"),
    case("files of unknown origin", "unknown", volume="own-files"),
    case("query confirms such files", "good", volume="own-files", is_queried=True, query="met"),
    case("query shows old data", "failed data-stale", volume="own-files", query="too-old"),
    case("query fails", "failed query-mismatch", query="failed"),
    case("query without limits", "unknown", query="no-expectation"),
    case("query without limits, files restored", "good", query="no-expectation", volume="restored-files"),
    # Such a time was produced in the lab, so it says nothing about the backup's data.
    case("query prints a time after the restore began", "unknown", query="after-restore"),
    case("volumes were not read", "unknown", volumes=None),
]


@pytest.mark.parametrize(
    ("situation", "result"), [*SERVICE_CASES, *EXITING_SERVICE_CASES, *LIMITED_LAB_CASES, *DATA_CASES]
)
def test_verdict_follows_from_the_observation(situation, result):
    assert judge(**situation) == result


@pytest.mark.parametrize(
    # "4111" stands for private data, which must not be reported.
    ("output", "limitations", "server_failures", "verdict"),
    [
        pytest.param("ERROR: row 4111", [], (), "failed", id="unknown-error"),
        pytest.param("ERROR: row 4111", [NO_IMAGE], (), "unknown", id="unknown-error-in-a-limited-lab"),
        # These restic errors are recognized as problems of the backup, which no limitation excuses.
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
    """A limitation excuses only an unrecognized error. A crashed lab server excuses even a damaged backup."""
    failure = CommandExit(exit_code=1, interruption=NO_MESSAGE, output_tail=output)
    run = StepRun("restore", "manager1", Step(run="./restore.sh"), failure, started_at=0, ended_at=1)
    findings = tuple(map(StageFinding.from_reason, check_steps([run])))
    recording = BackupRecording((), LabHealth((), servers=server_failures), findings=findings, limitations=limitations)
    judgement = judge_backup(recording, BackupPolicy())
    assert judgement.verdict == verdict
    assert "4111" not in repr(judgement)


def test_verdict_is_unknown_without_an_observation():
    assert judge_backup(BackupRecording(), BackupPolicy()).verdict == "unknown"


@pytest.mark.parametrize("file", sorted(RECORDINGS.glob("*.json.gz")), ids=lambda each: each.name)
def test_recording_without_ages_and_nights_gets_its_expected_findings(file):
    recorded_case = read_cases()[file.name.removesuffix(".json.gz")]
    (recording,) = read_backup_recordings(gzip.decompress(file.read_bytes()))
    judgement = judge_backup(recording, BackupPolicy())
    findings = [{"id": each.cause.value, "text": each.text} for each in judgement.findings]
    result = {"verdict": judgement.verdict, "findings": findings, "unknown_causes": judgement.unknown_causes}
    assert [*recorded_case.find_problems(result)] == []


@pytest.mark.parametrize(
    ("down_node", "expected"),
    [pytest.param("prod-worker", ["prod-worker"], id="absent"), pytest.param("prod-a", [], id="joined-again")],
)
def test_backed_up_node_that_the_lab_lacks_is_named_unless_it_joined_again(down_node, expected):
    # The lab's manager has the host name prod-a, so a down node of that name has joined again under a new id.
    lab_manager = Member(id="new", hostname="prod-a", state="ready", availability="active", reachability="reachable")
    backed_up_node = Member(id="old", hostname=down_node, state="down", availability="active", reachability="")
    members = (lab_manager, backed_up_node)
    now = Observation(
        {"manager1": MachineReport(manager=True, running=True, node_id="new")}, leader="manager1", members=members
    )
    assert list_absent_nodes(now) == expected


def test_output_in_an_unknown_format_gives_no_verdict():
    assert judge(volume="restored-files", query="unknown-format") == "unknown"


@pytest.mark.parametrize("assumes_utc", [True, False])
def test_an_assumed_time_zone_stands_beside_the_verdict(assumes_utc, tmp_path):
    query = RestoredQuery("data.queries.0", "db", "manager1", QueryOutcome.MET, assumes_utc=assumes_utc)
    now = Observation({}, expectations=Expectations({}, volumes=(), queries=(query,)))
    checkpoint = Checkpoint("restore", Baseline(Observation({})), now, ())
    judgement = judge_backup(BackupRecording((checkpoint,), LabHealth(())), BackupPolicy())
    result = DrillVerification(issued=0, backup="b", verdict=judgement.verdict, assumptions=judgement.assumptions)
    verdict_line, line_below, *_ = as_result(result, tmp_path).format().splitlines()
    assert verdict_line.startswith("✓")
    assert ("data.queries.0 (db) has no zone" in line_below) == assumes_utc
