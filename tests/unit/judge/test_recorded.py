"""Test a drill's checks and its wait for recovery by replaying observations from real labs. `python -m nightly.sabotage
--fixtures` records the observations.

A case lists the ids of the findings that must be reported (`expect`) and may be (`also`), and the `names` that they
must mention. A checkpoint is the observation after a backup or the restore, with the baseline that it is compared with.
"""

import gzip
import re
from dataclasses import replace
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from nightly.sabotage.__main__ import FIXTURES
from nightly.sabotage.cases import cases
from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.commands.upgrade import comparison
from swarmdrill._internal.commands.verify.drill.verdict import REAL_BACKUP_CHECKS
from swarmdrill._internal.judge.attribution import DockerFailure, LabHealth
from swarmdrill._internal.judge.checks import ALL_CHECKS, CHECKS_BY_ID, assess, check_id
from swarmdrill._internal.judge.objects import find_backup_side_effects
from swarmdrill._internal.judge.observation import Baseline, NetworkPath, ProbeResult, TaskRun, UnmanagedContainer
from swarmdrill._internal.judge.reasons import Cause, Severity
from swarmdrill._internal.judge.recording import Checkpoint, Recording, conceal_secrets, read_recordings
from swarmdrill._internal.judge.state import ClusterState, SwarmObject
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS, wait_for_recovery
from swarmdrill._internal.pipeline import backup
from swarmdrill._internal.pipeline.backup import findings_after_backup
from swarmdrill._internal.pipeline.context import Deployment, Journal

# These come from step results, backup files and timings, not from observations of the swarm.
NOT_OBSERVED = {
    *(each for each in Cause if each.severity is Severity.WARNING),
    *("step-failed", "step-timed-out", "nothing-backed-up", "stale-backup", "incomplete-backup", "target-missed"),
}
RECORDED = [*cases(sorted(path.name.removesuffix(".json.gz") for path in FIXTURES.iterdir()))]


def load_recording(name):
    return read_recordings(gzip.decompress((FIXTURES / f"{name}.json.gz").read_bytes()))[0]


@pytest.mark.parametrize("case", RECORDED, ids=lambda case: case.name)
def test_replay_gives_the_expected_reasons(case):
    recording, reasons = load_recording(case.name), []
    for number, checkpoint in enumerate(recording.checkpoints, 1):
        reasons += (
            checkpoint.assess().failures if checkpoint.stage == "restore" else findings_after_backup(checkpoint, number)
        )
        if checkpoint.stage != "restore" and checkpoint.observation.state:
            reasons += find_backup_side_effects(checkpoint.baseline.seen.state, checkpoint.observation.state, number)
    causes = {each.cause for each in reasons}
    assert {*case.expect} - NOT_OBSERVED <= causes <= {*case.expect, *case.also}
    assert [name for name in case.names if not any(name in each.text for each in reasons)] == []
    assert causes or not recording.checkpoints[-1].assess().problems


@pytest.fixture(scope="module")
def healthy():
    """The last checkpoint of a drill that passed."""
    return load_recording("healthy-small-mtu-from-the-start").checkpoints[-1]


@pytest.mark.parametrize(
    "section",
    ["members", "services", "probes", "state", "marks", "contents", "paths", "discovery", "raft", "scheduling"],
)
def test_unread_observation_section_neither_passes_nor_fails(healthy, section):
    assessment = assess(healthy.baseline, replace(healthy.observation, **{section: None}, unread={section: "no route"}))
    assert (assessment.failures, ["no route" in each for each in assessment.problems]) == ((), [True])


@pytest.mark.parametrize(("content", "causes"), [("", []), ("other", [Cause.OBJECTS_CHANGED])])
def test_an_unreadable_or_changed_secret_does_not_pass(healthy, content, causes):
    assessment = assess(healthy.baseline, replace(healthy.observation, contents={"secret/app_token": (content,)}))
    assert [each.cause for each in assessment.failures] == causes
    assert "secret/app_token" in assessment.problems[0]


def test_saved_observation_holds_no_private_values(healthy):
    spec = {"Env": ["A=planted"], "Data": "planted", "Args": ["-p", "planted"], "Labels": {"auth": "planted"}}
    state = ClusterState((SwarmObject("service", "db", "id", conceal_secrets({"Spec": spec})),))
    observation = replace(
        healthy.observation, state=state, probes={"page": ProbeResult(0, 1, {"manager1": "body: planted"})}
    )
    assert "planted" not in Recording((Checkpoint("restore", Baseline(observation), observation, ()),)).dump()


def test_a_live_recording_has_neither_the_stacks_config_nor_its_secret(healthy):
    assert healthy.observation.contents["secret/app_token"][0].startswith("<digest ")
    assert not re.search("hello|no secret", repr(healthy)), "these are the contents of the config and the secret"


def with_web_service(observation, **changes):
    return replace(
        observation, services={**observation.services, "app_web": replace(observation.services["app_web"], **changes)}
    )


@pytest.mark.parametrize(
    ("slots", "delay", "causes"),
    [(2, 5, []), (1, 5, ["service-degraded"]), (0, 5, ["not-serving"]), (0, 3600, []), (1, 3600, [])],
)
def test_a_periodic_service_must_run_again_in_every_slot(healthy, slots, delay, causes):
    """The service has two slots (replicas), and `slots` is the number that ran again. A restart delay of an hour is too
    long to wait for, so nothing fails in that case.
    """
    runs = healthy.observation.services["app_web"].running
    before = with_web_service(healthy.observation, running=(), completed=runs, restart_delay=delay)
    assessment = assess(Baseline(before), with_web_service(before, rerun=runs[:slots]))
    assert [each.cause for each in assessment.failures] == causes
    assert ("service/app_web" in [each.what for each in assessment.not_checked]) == (delay > 60)


@pytest.mark.parametrize(("target", "causes"), [("manager1", ["network-broken"]), ("worker1", [])])
def test_traffic_that_worked_only_within_a_node_is_not_required_between_nodes(healthy, target, causes):
    path = NetworkPath("back", "ping", "manager1", "manager1", "app_web", works=True)
    before = replace(healthy.observation, paths=(path,))
    assessment = assess(Baseline(before), replace(before, paths=(replace(path, target=target, works=False),)))
    assert [each.cause for each in assessment.failures] == causes


def test_server_that_exits_at_once_counts_as_not_serving(healthy):
    observation = with_web_service(
        healthy.observation, running=(), completed=(TaskRun("t", "manager1", "manager1", 0.1),)
    )
    assert [each.cause for each in assess(healthy.baseline, observation).failures] == [Cause.NOT_SERVING]


@pytest.mark.parametrize(
    ("stopped_until", "down_until", "split_until", "causes", "ends"),
    [
        pytest.param(0, 170, 0, [], 170, id="slow but good"),
        pytest.param(6, 0, 0, [], 6, id="an engine started in the background"),
        pytest.param(999, 0, 999, ["nodes-lost"], 10, id="decided early"),
        pytest.param(999, 60, 0, ["nodes-lost"], 60, id="a worse verdict is still possible"),
        pytest.param(0, 999, 999, ["not-serving", "discovery-split"], RECOVERY_SECONDS, id="one deadline"),
    ],
)
def test_wait_ends_at_recovery_a_final_verdict_or_the_deadline(
    healthy, fake_time, monkeypatch, stopped_until, down_until, split_until, causes, ends
):
    """All numbers are seconds after the start of the wait, and 999 means never.

    worker1's engine is stopped until `stopped_until`, the web service is down until `down_until`, and service discovery
    is split until `split_until`. The wait must end at about `ends`.
    """
    monkeypatch.setattr(
        "swarmdrill._internal.observe.recovery.wait.time", SimpleNamespace(monotonic=lambda: fake_time.now)
    )
    began = fake_time.now

    def observe_basics():
        observation, elapsed = healthy.observation, fake_time.now - began
        worker = replace(observation.hosts["worker1"], running=elapsed >= stopped_until)
        observation = replace(
            observation, hosts={**observation.hosts, "worker1": worker}, discovery="split" * (elapsed < split_until)
        )
        return with_web_service(observation, running=()) if elapsed < down_until else observation

    cluster = Cluster([SimpleNamespace(name="manager1")], Clock(), None, brings_workload=True)
    observer = Mock(cluster=cluster, observe_basics=observe_basics, add_details=lambda observation: observation)
    assessment = wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess()
    assert [each.cause for each in assessment.failures] == causes
    assert ends <= fake_time.now - began < ends + 6  # simulated seconds


@pytest.mark.parametrize("starts_at", [3.3, 4.1, 45.2, 70.7])
def test_wait_ends_as_soon_as_the_tasks_are_stable_and_no_sooner(healthy, fake_time, monkeypatch, starts_at):
    monkeypatch.setattr(
        "swarmdrill._internal.observe.recovery.wait.time", SimpleNamespace(monotonic=lambda: fake_time.now)
    )
    started_at, observer = fake_time.now + starts_at, fake_observer(None)

    def observe_basics():
        age = fake_time.now - started_at
        tasks = (replace(each, seconds=age) for each in healthy.observation.services["app_web"].running)
        return with_web_service(healthy.observation, running=tuple(tasks) if age >= 0 else ())

    observer.observe_basics = observe_basics
    assert wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess().problems == []
    # The wait ends within about half a second of the moment at which the tasks have run for `stable_seconds`.
    assert 0 <= fake_time.now - started_at - healthy.baseline.stable_seconds <= 0.51  # simulated seconds


def fake_observer(observation):
    cluster = Cluster([SimpleNamespace(name="manager1")], Clock(), None, brings_workload=True)
    return Mock(cluster=cluster, observe_basics=lambda: observation, add_details=lambda observation: observation)


@pytest.mark.parametrize(("tasks", "is_reported", "waits"), [(1, True, False), (1, False, True), (0, True, True)])
def test_already_reported_failure_is_not_waited_for_again(healthy, fake_time, monkeypatch, tasks, is_reported, waits):
    """The service has two tasks, and `tasks` is the number that are running. `is_reported` says whether an earlier
    check already reported the missing tasks.

    A complete outage is waited for even then.
    """
    monkeypatch.setattr(
        "swarmdrill._internal.observe.recovery.wait.time", SimpleNamespace(monotonic=lambda: fake_time.now)
    )
    observation = with_web_service(healthy.observation, running=healthy.observation.services["app_web"].running[:tasks])
    began, keys = fake_time.now, [each.key for each in assess(healthy.baseline, observation).failures if is_reported]
    assessment = wait_for_recovery(
        NO_MESSAGE, fake_observer(observation), healthy.baseline, reported_keys=keys
    ).assess()
    assert (fake_time.now - began >= RECOVERY_SECONDS, bool(assessment.failures)) == (waits, waits)
    assert waits or "service-degraded" in [each.what for each in assessment.not_checked]


def test_lasting_network_failure_is_reported_in_every_upgrade_step_but_waited_for_once(healthy, fake_time, monkeypatch):
    monkeypatch.setattr(
        "swarmdrill._internal.observe.recovery.wait.time", SimpleNamespace(monotonic=lambda: fake_time.now)
    )
    dead = replace(healthy.observation, paths=tuple(replace(each, works=False) for each in healthy.observation.paths))
    monkeypatch.setattr(comparison, "create_observer", lambda *_: fake_observer(dead))
    context = Mock(journal=Journal(), data_tracker=Mock(baseline=healthy.baseline.data))
    deployment, began = Deployment(context, healthy.baseline.seen), fake_time.now
    for step in range(3):
        assert [*comparison.check_workload(deployment, NO_MESSAGE, 0, after_failure=step > 0)] == ["network-broken"]
    # Only the first of the three steps waits until the deadline.
    assert RECOVERY_SECONDS <= fake_time.now - began < 2 * RECOVERY_SECONDS  # simulated seconds


@pytest.mark.parametrize(("stable_for", "causes"), [(None, []), (20, []), (60, [Cause.SERVICE_DEGRADED])])
def test_tasks_must_stay_up_as_long_as_the_drill_says(healthy, fake_time, stable_for, causes):
    """Every task has run for 30 s. `stable_for` is the drill file's `judge.stable_for`."""
    services = {
        name: replace(each, running=tuple(replace(task, seconds=30) for task in each.running))
        for name, each in healthy.observation.services.items()
    }
    context, observer = (
        Mock(**{"drill.judge.stable_for": stable_for}),
        fake_observer(replace(healthy.observation, services=services)),
    )
    checkpoint = backup.check_recovery(context, NO_MESSAGE, observer, healthy.baseline)
    assert [each.cause for each in checkpoint.assess().failures if each.subject == "app_web"] == causes


@pytest.mark.parametrize(("explains", "unknown"), [(Cause.NOT_SERVING, True), (Cause.NODES_LOST, False)])
def test_failure_after_a_backup_is_recorded_and_checked_against_docker_bugs(healthy, monkeypatch, explains, unknown):
    """The web service is down, and the logs show a Docker bug. `explains` is the failure that this bug can cause. The
    verdict is unknown only if that is the failure that occurred.
    """
    monkeypatch.setattr(
        backup,
        "check_recovery",
        lambda *_: replace(healthy, observation=with_web_service(healthy.observation, running=())),
    )
    monkeypatch.setattr(
        backup, "read_drill_health", lambda *_: LabHealth((), (DockerFailure("bug", frozenset({explains})),))
    )
    journal = Journal()
    backup._check_swarm(Deployment(Mock(journal=journal, request=Mock(stacks={}))), 1, 0, is_damaged=False)
    assert ([each.cause for each in journal.findings], bool(journal.unknown_causes)) == (
        [Cause.CHANGED_THE_SWARM],
        unknown,
    )


def test_replay_rejects_an_unknown_check():
    saved = gzip.decompress((FIXTURES / "stack-on-failure-stays-down.json.gz").read_bytes())
    with pytest.raises(ValueError, match="no check check_tasks"):
        read_recordings(saved.replace(b'"check_services"', b'"check_tasks"'))


def test_every_check_has_a_stable_id():
    checks = (*ALL_CHECKS, *REAL_BACKUP_CHECKS)
    assert {check_id(each) for each in checks} == {id_ for id_ in CHECKS_BY_ID if "." not in id_}


@pytest.mark.parametrize(
    ("stops_after", "grace", "causes", "ends"),
    [
        pytest.param(40, 10, [], 40, id="Swarm stops it"),
        pytest.param(999, 10, ["unmanaged-container"], RECOVERY_SECONDS, id="it keeps running"),
        pytest.param(250, 300, [], 250, id="it stops within a long grace period"),
        pytest.param(999, 300, ["unmanaged-container"], 300, id="it outlasts a long grace period"),
    ],
)
def test_unmanaged_container_fails_after_grace_period_and_deadline(
    healthy, fake_time, monkeypatch, stops_after, grace, causes, ends
):
    """A container without a task stops after `stops_after` seconds (999: never). The wait must end at about `ends`."""
    monkeypatch.setattr(
        "swarmdrill._internal.observe.recovery.wait.time", SimpleNamespace(monotonic=lambda: fake_time.now)
    )
    began, observer = fake_time.now, fake_observer(None)

    def observe_basics():
        container = UnmanagedContainer("worker1", "app_web", "task", fake_time.now - began, grace)
        return replace(healthy.observation, unmanaged=(container,) if container.seconds < stops_after else ())

    observer.observe_basics = observe_basics
    assessment = wait_for_recovery(NO_MESSAGE, observer, healthy.baseline).assess()
    assert ([each.cause for each in assessment.failures], bool(assessment.problems)) == (causes, bool(causes))
    assert ends <= fake_time.now - began < ends + 10  # simulated seconds
