"""The upgrade classes and functions of earlier releases still work, as adapters over the current ones. They take a
`Course`, the legacy object for a drill's shared state.

The tests use the old names on purpose, such as `said` for `message`. A rehearsal is an upgrade that is performed in a
lab, and a `Regression` is something that an upgrade made worse.

With the fixture `leaderless`, the lab is healthy but the managers' engines are stopped, so every wait fails.
"""

import pickle
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from fakes.drilled.upgrades import MOVES, REQUESTS, VERSIONS, decide_outcome, step
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.base.messages import said
from swarmdrill.certify.upgrades import carry_out, changing, comparing, fairness, ways_back
from swarmdrill.judge.attribution import LabHealth, MachineHealth
from swarmdrill.judge.observation import Observation, Service
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.upgrade import attribution, comparison, run
from swarmdrill.upgrade.comparison import Regression
from swarmdrill.upgrade.engines import EngineChange
from swarmdrill.upgrade.moves import Roster
from swarmdrill.upgrade.outcome import Decision, RollbackMethod, RollbackResult
from swarmdrill.upgrade.request import UpgradeRequest
from swarmdrill.upgrade.restored import origin

# Two findings: definite damage, and a wait that ran out, which a slow host could also cause.
LOSS = Reason(Cause.OBJECTS_LOST, said("a is lost"))
TIMEOUT = Reason(Cause.NO_LEADER, said("no leader"))


def test_regression_knows_whether_it_is_a_timeout():
    assert Regression.of(TIMEOUT) == Regression(TIMEOUT.text, waited=True)  # `waited` marks a timeout
    assert Regression.of(LOSS) == comparing.Harm(LOSS.text)  # `Harm` is the class's first name
    assert Regression.of(TIMEOUT).waited is True
    assert Regression(LOSS.text).waited is False


@pytest.mark.parametrize(
    ("changes", "verdict"),
    [([], Decision.GO), ([Regression(LOSS.text)], Decision.NO_GO)],
    ids=["no regression", "a regression"],
)
def test_decision_accepts_an_upgrade_run(changes, verdict):
    """`UpgradeRun` is the legacy class for the results of a rehearsal. It must survive pickling.

    `changes` are its regressions. `step()` builds the result of upgrading one machine.
    """
    rollback = RollbackResult(RollbackMethod.BACKUP, after=1, works=True, found="")
    upgrade = run.UpgradeRun(
        UpgradeRequest(VERSIONS, MOVES),
        Roster(managers=1, workers=0),  # the swarm's size
        compared=True,  # the swarm's state after the upgrade was compared with that before
        steps=[step()],
        requests=REQUESTS,
        way_back=[rollback],  # the rollback results
        crowded=["web"],  # the services whose tasks are unbalanced after the upgrade
        changes=changes,
    )
    unpickled_upgrade = pickle.loads(pickle.dumps(upgrade))
    outcome = decide_outcome(unpickled_upgrade)
    assert outcome.verdict == verdict
    assert outcome.compared is True
    assert outcome.crowded == ["web"]
    assert outcome.way_back == [rollback]
    assert not upgrade.lost_quorum(step())


def test_upgrade_run_receives_the_results_in_its_released_fields(course, monkeypatch):
    """The current code stores grouped results. They must appear in the flat fields that earlier releases had."""
    upgrade = carry_out.DrilledUpgrade(UpgradeRequest(VERSIONS, MOVES), Roster(managers=3, workers=0))

    def failing_first_stage(installer, _):
        """Replace the rehearsal's first stage: record a change and a workaround, then break the lab."""
        # The rehearsal ignores the fields that the drill file accepts, and also those that change with the version.
        ignored_by_drill_file = set(course.aside)  # the fields that comparisons ignore
        ignored_by_rehearsal = set(installer.context.ignored)
        assert ignored_by_drill_file < ignored_by_rehearsal
        upgrade.changes += [LOSS]
        installer.remarks.append("a workaround")
        raise LabBroken(said("no route"))

    # Add the two things that a rehearsal reads and the simulated lab lacks: its plan and its daemon.json.
    cluster = course.cast.cluster  # `cast` has the drill's machines
    monkeypatch.setattr(cluster.lab, "plan", lambda: SimpleNamespace(pace=2.0), raising=False)
    monkeypatch.setattr(type(cluster), "daemon_json", "", raising=False)
    monkeypatch.setattr(run, "_fetch_engines", failing_first_stage)
    with pytest.raises(LabBroken):
        upgrade.carry_out(course.order, cluster, course.client)  # runs the rehearsal; `order` is the drill's request
    assert upgrade.broke == "no route"  # the lab's failure
    assert upgrade.is_over is False
    assert upgrade.pace == 2.0  # the lab's slowdown factor
    assert upgrade.docker == ["a workaround"]  # the notes on Docker bugs
    assert upgrade.limit > 0  # the time allowed for an election
    assert upgrade.changes == [Regression(LOSS.text)]


def test_state_is_read_through_the_course(course):
    swarm_objects = comparing.held(course)  # reads the swarm's objects
    nodes = swarm_objects.beginning("node/")  # selects by prefix
    assert {each.name for each in nodes} == {"manager1", "manager2", "manager3"}

    assert comparing.placements(course) == {}  # where each service runs; the simulated swarm has none


def test_lost_volumes_are_read_through_the_course(course, monkeypatch):
    volumes_before = ["kept", "gone"]
    volumes_after = ["kept"]
    monkeypatch.setattr(comparison, "cluster_volumes", lambda _: volumes_after)
    assert comparing.lost_volumes(course, volumes_before) == [Regression("volume/gone is lost")]


@pytest.mark.usefixtures("leaderless")
def test_comparisons_report_a_missing_leader(course):
    """Five old functions wait for the swarm. Each reports the failure in its own way, and leaves a checkpoint."""
    objects_before = comparing.held(course)  # reads the swarm's objects
    regressions = comparing.changes(course, objects_before, seconds=1)
    assert {type(each) for each in regressions} == {Regression}
    assert "no-leader" in comparison.workload_failures(course, said("restore"), since=0)
    # These wait for the services and for service discovery, and return "" only on success.
    assert comparing.unserved(course) != ""
    assert comparing.undiscovered(course) != ""
    with pytest.raises(ConditionNotMet):
        comparing.settle(course)  # waits for the whole workload
    assert len(course.checkpoints) == 5  # each of the five waits stored its last observation


@pytest.mark.usefixtures("leaderless")
def test_backup_replaces_the_earlier_findings(course):
    """After a backup, the course has only that backup's findings: here, that Docker is stopped."""
    course.found = [LOSS]  # the findings so far
    with pytest.raises(ConditionNotMet, match="cannot be managed after the backup"):
        ways_back.backed_up(course)  # takes a backup
    texts = [each.text for each in fairness.blamed(course)]  # `blamed` lists the procedure's failures
    assert LOSS.text not in texts
    assert "Docker is not running after backup 1" in texts


@pytest.fixture
def timeout_in_a_broken_lab(course, monkeypatch):
    """Give the course a timeout as its finding, and make the lab's health report show an unreachable machine."""
    broken = LabHealth((MachineHealth("manager1", unreachable="no route"),))
    monkeypatch.setattr(attribution, "drill_health", lambda *_: broken)
    monkeypatch.setattr(attribution, "require_healthy_lab", lambda *_: None)
    course.found = [TIMEOUT]


@pytest.mark.usefixtures("timeout_in_a_broken_lab")
def test_finding_that_the_lab_caused_raises_a_lab_failure(course):
    with pytest.raises(LabBroken, match="no route"):
        fairness.require_sound_docker(course, [])  # raises if the lab or Docker caused the findings


@pytest.mark.usefixtures("timeout_in_a_broken_lab")
def test_overloaded_host_excuses_a_timeout_but_not_a_loss(course):
    """`Fairness` guards against blaming the upgrade for a timeout on an overloaded host.

    Its `confirm` returns the regressions as text, or raises if overload explains them all.
    """
    # The lab has the normal speed (`pace`), but the load generator lags by 5 s (`late`), so the host is overloaded.
    guard = fairness.Fairness(course, pace=1, late=5)
    start_time = 0
    assert guard.words([Regression(LOSS.text)], start_time) == LOSS.text  # `words` is the older name of `confirm`
    with pytest.raises(LabBroken, match="overloaded"):
        guard.confirm([Regression(TIMEOUT.text, waited=True)], start_time)


@pytest.mark.usefixtures("leaderless")
def test_installer_waits_for_the_workload_of_its_course(course):
    """The installation itself (`change`) is faked. The wait after it fails, and leaves a checkpoint in the course."""
    installer = changing.Administrator(course, {})  # the old name of the engine installer
    # The fields of an `EngineChange`, which are passed by position, as in earlier releases.
    replacement_reason = ""  # the nodes were not replaced
    seconds = 1
    leaderless_seconds = None  # there was no election
    problem = ""
    successful_change = EngineChange(replacement_reason, seconds, leaderless_seconds, problem)
    installer.change = lambda *_: successful_change
    no_machines = []
    installer.wait_back(no_machines)  # the old name of `wait_ready` still exists
    with pytest.raises(ConditionNotMet):
        installer.change_and_settle(no_machines, VERSIONS[1])  # to the upgrade's target version
    assert installer.cluster == course.cast.cluster
    assert len(course.checkpoints) == 1


def test_backup_of_a_restored_swarm_restarts_the_services_that_stay_stopped(course, monkeypatch):
    """`restore_swarm` returns notes on what is not covered, here "volume data". It also wraps the course's procedure,
    so that after a backup it restarts the services that Docker leaves stopped.

    The wrapper must look for these services when the backup runs, because no baseline exists before the restore.
    """
    monkeypatch.setattr("swarmdrill.compat.upgrade.restore_copy", lambda *_: ["volume data"])
    restart = Mock()
    monkeypatch.setattr(origin, "restart_services", restart)
    installer = changing.Administrator(course, {})
    installer.start = Mock()
    assert origin.restore_swarm(None, installer) == ["volume data"]

    # The service has a running task, but its restart policy will not bring it back after Docker has stopped.
    service_that_stays_stopped = Mock(Service, running=[1], always_restarts=False)
    course.baseline = Observation({}, services={"once": service_that_stays_stopped})
    course.procedure.backup(course.cast)  # runs the wrapped backup procedure
    restart.assert_called_once_with(course.cast.cluster, ["once"])
