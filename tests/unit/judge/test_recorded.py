"""Test a drill's checks and its wait for recovery by replaying observations from real labs.

`pytest tests/lab --save-recordings` records one drill for each case, which is a planted fault or a healthy control.
A recording has a checkpoint after each backup and after the restore: an observation of the swarm, and the baseline that
it is compared with. `baseline.seen` is the observation from before the first backup.

Assessing a checkpoint gives `failures` (findings, each with a `cause`) and `not_checked` (items that could not be
judged). `problems` has the texts of whatever prevents a pass: the failures, or else the required items not checked.
"""

import gzip
import re
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from fakes.replays import as_step_runs, read_recording
from nightly.sabotage.cases import cases
from nightly.sabotage.running import FIXTURES
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.commands.upgrade import comparison
from swarmdrill._internal.commands.verify.drill.checks import REAL_BACKUP_CHECKS
from swarmdrill._internal.explain.advice.diagnosis import add_advice
from swarmdrill._internal.judge.attribution import DockerFailure, LabHealth
from swarmdrill._internal.judge.causes import arrange_findings
from swarmdrill._internal.judge.checks import ALL_CHECKS, CHECKS_BY_ID, WORKLOAD_CHECKS, assess, check_id
from swarmdrill._internal.judge.failing_tasks import FailingTask, TaskState
from swarmdrill._internal.judge.observation import Baseline, NetworkPath, ProbeResult, TaskRun, UnmanagedContainer
from swarmdrill._internal.judge.reasons import Cause, Severity, without_warnings
from swarmdrill._internal.judge.recording import Checkpoint, Recording, conceal_secrets, read_recordings
from swarmdrill._internal.judge.state import ClusterState, SwarmObject
from swarmdrill._internal.judge.verdict import judge
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe.processes import RoleProcess
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS, wait_for_recovery
from swarmdrill._internal.pipeline import backup_stage
from swarmdrill._internal.pipeline.context import Deployment, Journal
from swarmdrill._internal.pipeline.monitoring.monitor import Sample
from swarmdrill._internal.pipeline.monitoring.probe_counts import probe_results
from swarmdrill._internal.request.drill_file import read_drill

# These causes come from step results, backup files and timings, which older recordings lack.
CAUSES_NOT_IN_RECORDINGS = {
    *(each for each in Cause if each.severity is Severity.WARNING),
    *("step-failed", "step-timed-out", "nothing-backed-up", "stale-backup", "incomplete-backup", "target-missed"),
}
# A number of seconds that no wait reaches.
NEVER = 999
RECORDED_CASE_NAMES = sorted(path.name.removesuffix(".json.gz") for path in FIXTURES.iterdir())
RECORDED_CASES = list(cases(RECORDED_CASE_NAMES))


def load_recording(name):
    return read_recording(FIXTURES, name)


@pytest.mark.parametrize("case", RECORDED_CASES, ids=lambda case: case.name)
def test_replay_gives_the_expected_reasons(case):
    """A case lists the causes that must be reported (`expect`), those that may be (`also`), and `names` to mention."""
    judgement = judge(load_recording(case.name))
    causes = {finding.cause for finding in judgement.findings}
    assert set(case.expect) - CAUSES_NOT_IN_RECORDINGS <= causes, "every expected cause is reported"
    allowed = {*case.expect, *case.also, *(["data-not-proven"] if case.unproven else [])}
    assert causes <= allowed, "no other cause is reported"
    for name in case.names:
        assert any(name in finding.text for finding in judgement.findings), f"no finding mentions {name}"
    if without_warnings(judgement.findings):
        assert judgement.verdict.exit_status == 1
        assert not case.unproven
    else:
        assert {proof.name for proof in judgement.missing_proof} == {*case.unproven}
        assert judgement.verdict == ("unknown" if case.unproven else "restores")


@pytest.mark.parametrize("case", [each for each in RECORDED_CASES if each.advice], ids=lambda case: case.name)
def test_replay_gives_the_verdict_and_leads_with_the_advice(case, tmp_path):
    recording = load_recording(case.name)
    drill = read_drill(case.write(tmp_path)).spec
    commands = "\n".join(step.run for step in (*drill.backup, *drill.restore))
    judgement = judge(recording)
    findings = add_advice(judgement.findings, recording.checkpoints, as_step_runs(recording), commands, case.disaster)
    only_warns = set(case.expect) <= {"wrong-address"}
    assert (judgement.verdict == "restores") == only_warns
    for text in case.advice:
        assert text in arrange_findings(findings)[0].reasons[0].advice


@pytest.fixture(scope="module")
def healthy():
    """The last checkpoint of a drill that passed, on manager1 and worker1. Its service app_web has two tasks.

    The small MTU in the recording's name is incidental.
    """
    return load_recording("healthy-small-mtu-from-the-start").checkpoints[-1]


@pytest.mark.parametrize(
    ("running_count", "crash_count", "details"),
    [
        pytest.param(2, 0, "", id="all tasks run, and are only too young"),
        pytest.param(1, 0, "; last task error: some error", id="a task is missing"),
        pytest.param(2, 3, "; crashes: 3; last task error: some error", id="between crashes"),
    ],
)
def test_unstable_service_shows_its_crashes_but_no_outdated_error(healthy, running_count, crash_count, details):
    services = healthy.observation.services
    young_tasks = [replace(task, seconds=1) for task in services["app_web"].running]
    web = replace(
        services["app_web"],
        running=tuple(young_tasks[:running_count]),
        crashed=(young_tasks[0],) * crash_count,
        error="some error",
    )
    (failure,) = assess(healthy.baseline, replace(healthy.observation, services={**services, "app_web": web})).failures
    assert failure.text == f"app_web has 0 of 2 stable tasks; missing on manager1, worker1{details}"


@pytest.fixture
def clock(fake_time, monkeypatch):
    """The simulated clock, which the wait for recovery reads too."""
    monkeypatch.setattr(
        "swarmdrill._internal.observe.recovery.wait.time", SimpleNamespace(monotonic=lambda: fake_time.now)
    )
    return fake_time


# A wait polls `observe_basics`. Here that gives the whole observation, so `add_details` has nothing to add.
def fake_observer(observe):
    """Return an observer that gets each observation by calling `observe`."""
    cluster = Cluster([SimpleNamespace(name="manager1")], Clock(), None, brings_workload=True)
    return Mock(
        cluster=cluster,
        observe_basics=observe,
        add_details=lambda observation: observation,
        find_unfinished_work=lambda _: [],
    )


@pytest.mark.parametrize(
    "section",
    ["members", "services", "probes", "state", "marks", "contents", "paths", "discovery", "raft", "scheduling"],
)
def test_unread_observation_section_neither_passes_nor_fails(healthy, section):
    """A section that could not be read is None, and `unread` has the error."""
    assessment = assess(healthy.baseline, replace(healthy.observation, **{section: None}, unread={section: "no route"}))
    assert assessment.failures == ()
    (problem,) = assessment.problems
    assert "no route" in problem


@pytest.mark.parametrize(
    ("content", "causes"),
    [
        pytest.param("", [], id="unreadable"),
        pytest.param("other", [Cause.OBJECTS_CHANGED], id="changed"),
    ],
)
def test_an_unreadable_or_changed_secret_does_not_pass(healthy, content, causes):
    """`contents` has what the tasks read from each secret and config. An empty string means that the read failed."""
    assessment = assess(healthy.baseline, replace(healthy.observation, contents={"secret/app_token": (content,)}))
    assert [each.cause for each in assessment.failures] == causes
    assert "secret/app_token" in assessment.problems[0]


def test_saved_observation_holds_no_private_values(healthy):
    """The word "planted" stands for a private value, in each place where one can occur."""
    spec = {"Env": ["A=planted"], "Data": "planted", "Args": ["-p", "planted"], "Labels": {"auth": "planted"}}
    state = ClusterState((SwarmObject("service", "db", "id", conceal_secrets({"Spec": spec})),))
    observation = replace(
        healthy.observation,
        state=state,
        probes={"page": ProbeResult(good=0, wanted=1, problems={"manager1": "body: planted"})},
    )
    checkpoint = Checkpoint("restore", Baseline(observation), observation, ())
    assert "planted" not in Recording((checkpoint,)).dump()


def test_a_live_recording_has_neither_the_stacks_config_nor_its_secret(healthy):
    assert healthy.observation.contents["secret/app_token"][0].startswith("<digest ")
    assert not re.search("hello|no secret", repr(healthy)), "these are the contents of the config and the secret"


def with_web_service(observation, **changes):
    """Return the observation with these fields of the service app_web changed."""
    web = replace(observation.services["app_web"], **changes)
    return replace(observation, services={**observation.services, "app_web": web})


@pytest.mark.parametrize(
    ("slots_rerun", "restart_delay", "causes"),
    [
        pytest.param(2, 5, [], id="both ran again"),
        pytest.param(1, 5, ["service-degraded"], id="one ran again"),
        pytest.param(0, 5, ["not-serving"], id="none ran again"),
        pytest.param(0, 3600, [], id="none is due yet"),
        pytest.param(1, 3600, [], id="one is not due yet"),
    ],
)
def test_a_periodic_service_must_run_again_in_every_slot(healthy, slots_rerun, restart_delay, causes):
    """A periodic service's tasks exit, and Swarm starts them again after `restart_delay` seconds.

    At the baseline, both slots (replicas) have completed a run. Since then, `slots_rerun` of them have run again.
    A delay of an hour is too long to wait for, so the service is then not checked instead of failing.
    """
    task_runs = healthy.observation.services["app_web"].running
    before = with_web_service(healthy.observation, running=(), completed=task_runs, restart_delay=restart_delay)
    assessment = assess(Baseline(before), with_web_service(before, rerun=task_runs[:slots_rerun]))
    assert [each.cause for each in assessment.failures] == causes
    is_not_checked = "service/app_web" in [each.what for each in assessment.not_checked]
    assert is_not_checked == (restart_delay > 60)  # true for the rows with 3600 s


@pytest.mark.parametrize(
    ("target", "causes"),
    [
        pytest.param("manager1", ["network-broken"], id="within the node"),
        pytest.param("worker1", [], id="between nodes"),
    ],
)
def test_traffic_that_worked_only_within_a_node_is_not_required_between_nodes(healthy, target, causes):
    """The baseline has only a ping from manager1 to itself. Later, a ping from manager1 to `target` fails.

    Only a kind of path that worked at the baseline is required, so the failed ping to worker1 is no finding.
    """
    path = NetworkPath(network="back", kind="ping", source="manager1", target="manager1", service="app_web", works=True)
    before = replace(healthy.observation, paths=(path,))
    failed_path = replace(path, target=target, works=False)
    assessment = assess(Baseline(before), replace(before, paths=(failed_path,)))
    assert [each.cause for each in assessment.failures] == causes


def test_server_that_exits_at_once_counts_as_not_serving(healthy):
    observation = with_web_service(
        healthy.observation, running=(), completed=(TaskRun(id="t", slot="manager1", machine="manager1", seconds=0.1),)
    )
    assert [each.cause for each in assess(healthy.baseline, observation).failures] == [Cause.NOT_SERVING]


@pytest.mark.parametrize(
    ("engine_starts_at", "web_serves_at", "discovery_heals_at", "causes", "ends_at"),
    [
        pytest.param(0, 170, 0, [], 170, id="slow but good"),
        pytest.param(6, 0, 0, [], 6, id="an engine started in the background"),
        pytest.param(NEVER, 0, NEVER, ["nodes-lost"], 10, id="decided early"),
        pytest.param(NEVER, 60, 0, ["nodes-lost"], 60, id="a worse verdict is still possible"),
        pytest.param(0, NEVER, NEVER, ["not-serving", "discovery-split"], RECOVERY_SECONDS, id="one deadline"),
    ],
)
def test_wait_ends_at_recovery_a_final_verdict_or_the_deadline(
    healthy, clock, engine_starts_at, web_serves_at, discovery_heals_at, causes, ends_at
):
    """The wait ends early only if nothing that may still heal could make the verdict worse.

    Each of three faults lasts until the given second of the wait (0: the fault is absent):

        Fault                          Cause             Severity   Final after
        worker1's engine is stopped    nodes-lost        loss       10 s, since it needs an operator
        the web service is down        not-serving       fatal      the deadline
        service discovery is split     discovery-split   loss       the deadline

    Fatal is worse than loss, and a fault is final once the wait no longer expects it to heal.
    So once the stopped engine is final, the wait continues for the web service, but not for discovery.
    It must end at about `ends_at`, with `causes` as its failures.
    """
    began_at = clock.now

    def observe_basics():
        observation = healthy.observation
        elapsed = clock.now - began_at
        worker = replace(observation.hosts["worker1"], running=elapsed >= engine_starts_at)
        observation = replace(
            observation,
            hosts={**observation.hosts, "worker1": worker},
            discovery="split" if elapsed < discovery_heals_at else "",
        )
        if elapsed < web_serves_at:
            return with_web_service(observation, running=())
        return observation

    observer = fake_observer(observe_basics)
    assessment = wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess()
    assert [each.cause for each in assessment.failures] == causes
    assert ends_at <= clock.now - began_at < ends_at + 6  # simulated seconds; the margin allows for polling


@pytest.mark.parametrize("starts_at", [3.3, 4.1, 45.2, 70.7])
def test_wait_ends_as_soon_as_the_tasks_are_stable_and_no_sooner(healthy, clock, starts_at):
    """The tasks start `starts_at` seconds into the wait. The values fall at different points between two polls."""
    started_at = clock.now + starts_at

    def observe_basics():
        age = clock.now - started_at
        tasks = (replace(each, seconds=age) for each in healthy.observation.services["app_web"].running)
        return with_web_service(healthy.observation, running=tuple(tasks) if age >= 0 else ())

    observer = fake_observer(observe_basics)
    assert wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess().problems == []
    # The wait ends within about half a second of the moment at which the tasks have run for `stable_seconds`.
    task_age = clock.now - started_at
    assert 0 <= task_age - healthy.baseline.stable_seconds <= 0.51  # simulated seconds


@pytest.mark.parametrize(
    ("healthy_at", "exits_at", "passes"),
    [
        pytest.param(15, NEVER, True, id="slow start"),
        pytest.param(15, 22, False, id="exits soon after it is healthy"),
        pytest.param(RECOVERY_SECONDS - 3, NEVER, True, id="healthy just in time"),
        pytest.param(RECOVERY_SECONDS - 3, RECOVERY_SECONDS + 4, False, id="healthy just in time, and exits"),
    ],
)
def test_task_is_watched_from_its_first_passed_health_check(healthy, clock, healthy_at, exits_at, passes):
    """The containers start with the wait. The times are seconds from then."""
    started_at = clock.now

    def observe_basics():
        age = clock.now - started_at
        running = healthy.observation.services["app_web"].running if healthy_at <= age < exits_at else ()
        tasks = (replace(each, seconds=age, startup_seconds=healthy_at) for each in running)
        return with_web_service(healthy.observation, running=tuple(tasks))

    assessment = wait_for_recovery(NO_MESSAGE, fake_observer(observe_basics), healthy.baseline).assess()
    assert (not assessment.problems) is passes
    assert clock.now - started_at >= min(healthy_at + healthy.baseline.stable_seconds, exits_at)


def test_slow_tests_are_not_run_just_before_the_tasks_are_stable(healthy, clock):
    """A full observation would be due after 12 s, when the tasks have run for 7 of their 10 s."""
    started_at = clock.now + 5

    def observe_basics():
        age = clock.now - started_at
        tasks = (replace(each, seconds=age) for each in healthy.observation.services["app_web"].running)
        return with_web_service(healthy.observation, running=tuple(tasks) if age >= 0 else ())

    observer = fake_observer(observe_basics)
    observer.add_details = Mock(side_effect=observer.add_details)
    assert wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess().problems == []
    assert observer.add_details.call_count == 1


@pytest.mark.parametrize(
    ("task_count", "is_reported", "waits"),
    [
        pytest.param(1, True, False, id="degraded and reported"),
        pytest.param(1, False, True, id="degraded and new"),
        pytest.param(0, True, True, id="outage and reported"),
    ],
)
def test_already_reported_failure_is_not_waited_for_again(healthy, clock, task_count, is_reported, waits):
    """Only `task_count` of the service's two tasks run. `is_reported` says whether an earlier check reported that.

    A degraded service that was reported is listed as not checked, without a wait. A complete outage is fatal, so it is
    always waited for, and fails at the deadline.
    """
    running_tasks = healthy.observation.services["app_web"].running[:task_count]
    observation = with_web_service(healthy.observation, running=running_tasks)
    failures = assess(healthy.baseline, observation).failures
    reported_keys = [each.key for each in failures] if is_reported else []
    observer = fake_observer(lambda: observation)
    began_at = clock.now
    assessment = wait_for_recovery(NO_MESSAGE, observer, healthy.baseline, reported_keys=reported_keys).assess()
    reached_deadline = clock.now - began_at >= RECOVERY_SECONDS
    assert reached_deadline == waits
    assert bool(assessment.failures) == waits
    if not waits:
        assert "service-degraded" in [each.what for each in assessment.not_checked]


def test_lasting_network_failure_is_reported_in_every_upgrade_step_but_waited_for_once(healthy, clock, monkeypatch):
    no_traffic = replace(
        healthy.observation, paths=tuple(replace(each, works=False) for each in healthy.observation.paths)
    )
    monkeypatch.setattr(comparison, "create_observer", lambda *_: fake_observer(lambda: no_traffic))
    context = Mock(journal=Journal(), data_tracker=Mock(baseline=healthy.baseline.data))
    context.request.stacks = {}
    deployment = Deployment(context, healthy.baseline.seen)
    began_at = clock.now
    for step in range(3):  # after the first step, the upgrade knows that a check has failed
        failures = comparison.check_workload(deployment, NO_MESSAGE, since=0, after_failure=step > 0)
        assert list(failures) == ["network-broken"]
    # Only the first of the three steps waits until the deadline.
    assert RECOVERY_SECONDS <= clock.now - began_at < 2 * RECOVERY_SECONDS  # simulated seconds


@pytest.mark.parametrize(
    ("stable_for", "causes"),
    [
        pytest.param(None, [], id="default"),
        pytest.param(20, [], id="shorter than the run"),
        pytest.param(60, [Cause.SERVICE_DEGRADED], id="longer than the run"),
    ],
)
def test_tasks_must_stay_up_as_long_as_the_drill_says(healthy, fake_time, stable_for, causes):
    """Every task has run for 30 s. The drill file's `judge.stable_for` is how long a task must have run."""
    services = {}
    for name, service in healthy.observation.services.items():
        tasks = tuple(replace(task, seconds=30) for task in service.running)
        services[name] = replace(service, running=tasks)
    context = Mock(request=Mock(stacks={}))
    context.spec.judge.stable_for = stable_for
    observer = fake_observer(lambda: replace(healthy.observation, services=services))
    checkpoint = backup_stage.check_recovery(context, NO_MESSAGE, observer, healthy.baseline)
    assert [each.cause for each in checkpoint.assess().failures if each.subject == "app_web"] == causes


@pytest.mark.parametrize(
    ("bug_symptom", "is_verdict_unknown"),
    [
        pytest.param(Cause.NOT_SERVING, True, id="bug explains the failure"),
        pytest.param(Cause.NODES_LOST, False, id="unrelated bug"),
    ],
)
def test_failure_after_a_backup_is_recorded_and_checked_against_docker_bugs(
    healthy, monkeypatch, bug_symptom, is_verdict_unknown
):
    """After a backup, the web service is down (NOT_SERVING), and the engine's log shows a known Docker bug.

    The judge reports the outage as CHANGED_THE_SWARM, like any workload failure after a backup. But if the
    bug's symptom is NOT_SERVING, Docker may be to blame instead of the backup, so the verdict becomes unknown.
    """
    checkpoint_with_outage = replace(healthy, observation=with_web_service(healthy.observation, running=()))
    monkeypatch.setattr(backup_stage, "check_recovery", lambda *_, **__: checkpoint_with_outage)
    docker_bug = DockerFailure(line="bug", explains=frozenset({bug_symptom}))
    monkeypatch.setattr(backup_stage, "read_drill_health", lambda *_: LabHealth(machines=(), docker=(docker_bug,)))
    journal = Journal(checkpoints=[replace(checkpoint_with_outage, checks=tuple(map(check_id, WORKLOAD_CHECKS)))])
    deployment = Deployment(Mock(journal=journal, request=Mock(stacks={})))
    deployment.context.spec.judge.stable_for = None
    backup_stage._check_swarm(deployment, backup_number=1, backup=Mock(started_at=0, ended_at=0), is_damaged=False)
    judgement = judge(journal.as_recording())
    assert [finding.cause for finding in without_warnings(judgement.findings)] == [Cause.CHANGED_THE_SWARM]
    assert (judgement.verdict == "unknown") == is_verdict_unknown


def test_replay_rejects_an_unknown_check():
    saved = gzip.decompress((FIXTURES / "stack-on-failure-stays-down.json.gz").read_bytes())
    with pytest.raises(ValueError, match="no check check_tasks"):
        read_recordings(saved.replace(b'"check_services"', b'"check_tasks"'))


def test_every_check_has_a_stable_id():
    """Only the ids of custom checks, which other tests may have registered, contain a dot."""
    checks = (*ALL_CHECKS, *REAL_BACKUP_CHECKS)
    assert {check_id(each) for each in checks} == {id_ for id_ in CHECKS_BY_ID if "." not in id_}


@pytest.mark.parametrize(
    ("stops_after", "grace", "causes", "ends_at"),
    [
        pytest.param(40, 10, [], 40, id="Swarm stops it"),
        pytest.param(NEVER, 10, ["unmanaged-container"], RECOVERY_SECONDS, id="it keeps running"),
        pytest.param(250, 300, [], 250, id="it stops within a long grace period"),
        pytest.param(NEVER, 300, ["unmanaged-container"], 300, id="it outlasts a long grace period"),
    ],
)
def test_unmanaged_container_fails_after_grace_period_and_deadline(healthy, clock, stops_after, grace, causes, ends_at):
    """A container without a task stops after `stops_after` seconds. The wait must end at about `ends_at`.

    The container is a failure only once both its stop `grace` period and the deadline (RECOVERY_SECONDS) have passed.
    """
    began_at = clock.now

    def observe_basics():
        container = UnmanagedContainer("worker1", "app_web", "task", seconds=clock.now - began_at, grace=grace)
        is_running = container.seconds < stops_after
        return replace(healthy.observation, unmanaged=(container,) if is_running else ())

    observer = fake_observer(observe_basics)
    assessment = wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess()
    assert [each.cause for each in assessment.failures] == causes
    assert bool(assessment.problems) == bool(causes)
    assert ends_at <= clock.now - began_at < ends_at + 10  # simulated seconds


@pytest.fixture(scope="module")
def emptied():
    """The last checkpoint of a drill whose services run, but one of whose volumes is empty."""
    return load_recording("data-faults-volumes-lost").checkpoints[-1]


@pytest.fixture
def notices(monkeypatch):
    texts = []
    monkeypatch.setattr("swarmdrill._internal.base.trace.notify", lambda _, text: texts.append(text))
    return texts


def with_probe_error(observation, error):
    return replace(observation, probes=probe_results({"page on manager1": [Sample(0, error)]}, {"page": 1}))


@pytest.mark.parametrize(
    ("error", "has_restore_job", "waits"),
    [
        ("status 404", False, False),
        ("another answer: no orders", False, False),
        ("status 404", True, True),
        ("status 503", False, True),
        ("Connection refused", False, True),
    ],
)
def test_empty_volume_ends_the_wait_or_is_shown_during_it(emptied, clock, notices, error, has_restore_job, waits):
    now, began_at = with_probe_error(emptied.observation, error), clock.now
    if has_restore_job:
        job = next(each for each in now.services.values() if each.running)
        now = replace(now, services={**now.services, "restore": job})
    failures = wait_for_recovery(NO_MESSAGE, fake_observer(lambda: now), emptied.baseline).assess().failures
    assert {Cause.DATA_EMPTY, Cause.NOT_SERVING} <= {each.cause for each in failures}
    assert (clock.now - began_at >= RECOVERY_SECONDS) is waits
    if waits:
        assert sorted(notices) == sorted(each.text for each in failures if each.final_after)


@pytest.mark.parametrize("work_seconds", [0, 90, NEVER])
@pytest.mark.parametrize(("age", "is_news"), [(3, False), (15, True)])
def test_damaged_data_is_not_conclusive_while_the_restore_has_work_running(
    emptied, clock, notices, work_seconds, age, is_news
):
    began_at = clock.now
    observer = fake_observer(lambda: with_probe_error(emptied.observation, "status 404"))
    copy = RoleProcess("rsync", "systemd", "restore.service", "manager1", seconds=age)
    observer.find_unfinished_work = lambda _: [copy] if clock.now - began_at < work_seconds else []
    failures = wait_for_recovery(NO_MESSAGE, observer, emptied.baseline).assess().failures
    assert Cause.DATA_EMPTY in {each.cause for each in failures}
    assert 0 <= clock.now - began_at - min(work_seconds, RECOVERY_SECONDS) < 35
    assert notices.count("still running: rsync on manager1") == bool(work_seconds and is_news)
    if work_seconds:
        assert {each.text for each in failures if each.final_after} <= set(notices)


@pytest.mark.parametrize("has_tasks", [True, False])
def test_service_that_is_only_young_is_not_listed_as_recovering(emptied, has_tasks):
    services = {
        name: each if has_tasks else replace(each, running=()) for name, each in emptied.observation.services.items()
    }
    observation = replace(emptied.observation, services=services)
    young = replace(emptied, baseline=replace(emptied.baseline, stable_seconds=9999), observation=observation)
    assert any("stable tasks" in each.describe() for each in young.assess().not_checked) is not has_tasks


@pytest.mark.parametrize("heals_after", [4.2, 5.2, 7.2])
def test_damaged_data_is_read_again_as_soon_as_another_failure_ends(emptied, clock, heals_after):
    heals_at, read_times = clock.now + heals_after, []
    failing = with_probe_error(emptied.observation, "status 404")
    starting = replace(failing, scheduling="the task has not started")
    observer = fake_observer(lambda: starting if clock.now < heals_at else failing)
    observer.add_details = lambda observation: read_times.append(clock.now) or observation
    wait_for_recovery(NO_MESSAGE, observer, emptied.baseline)
    assert min(each for each in read_times if each >= heals_at) - heals_at <= 1.1


def test_wrong_answers_with_intact_data_may_heal(healthy, clock, notices):
    heals_at, failing = clock.now + 150, with_probe_error(healthy.observation, "status 404")
    observer = fake_observer(lambda: failing if clock.now < heals_at else healthy.observation)
    assert not wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess().problems
    assert not notices


@pytest.fixture
def failed(healthy):
    """A checkpoint whose only failure needs an operator: a service is scaled to 0."""
    services = healthy.observation.services
    web = replace(services["app_web"], mode="replicated", wanted=0, running=())
    return replace(healthy, observation=replace(healthy.observation, services={**services, "app_web": web}))


@pytest.mark.parametrize("is_known", [True, False])
def test_conclusive_failure_of_the_previous_wait_needs_no_time(failed, clock, is_known):
    began_at = clock.now
    keys = {each.key for each in failed.assess().failures} if is_known else ()
    observer = fake_observer(lambda: failed.observation)
    assert wait_for_recovery(NO_MESSAGE, observer, failed.baseline, conclusive_keys=keys).assess() == failed.assess()
    assert clock.now - began_at == pytest.approx(0 if is_known else 10, abs=0.5)


def test_crash_loop_is_shown_once_and_keeps_its_deadline(healthy, clock, notices):
    services, began_at = healthy.observation.services, clock.now
    web = services["app_web"]
    web = replace(web, running=(), crashed=web.running * 2, failing=FailingTask("manager1", TaskState.KILLED))
    now = replace(healthy.observation, services={**services, "app_web": web})
    (failure,) = wait_for_recovery(NO_MESSAGE, fake_observer(lambda: now), healthy.baseline).assess().failures
    assert notices == [failure.text]
    assert clock.now - began_at >= RECOVERY_SECONDS


def test_known_failure_leaves_the_other_checks_time_to_finish(failed, clock):
    scheduled_at = clock.now + 2
    keys = {each.key for each in failed.assess().failures}
    starting = replace(failed.observation, scheduling="the task has not started")
    observer = fake_observer(lambda: starting if clock.now < scheduled_at else failed.observation)
    assert wait_for_recovery(NO_MESSAGE, observer, failed.baseline, conclusive_keys=keys).assess() == failed.assess()
