"""Change the Docker version between backup and restore, or one manager at a time in a running swarm."""

from collections.abc import Callable

import pytest

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.trace import phase
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.judge.volatile import VERSION_SPECIFIC_FIELDS
from swarmdrill._internal.lab.machines.capabilities import ENGINE_CHANGE
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.formation import configure_raft_snapshots
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload import network as workload_network, services
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.members import upgrade
from swarmdrill._internal.observe.assertions import (
    check_lab_if_negative,
    expect,
    expecting,
    require,
    treat_crash_as_failure,
)
from swarmdrill._internal.observe.state import ClusterState, read_healthy_state, summarize_changes, wait_for_same_state
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import Shape, case, scenario
from swarmdrill._internal.scenario_support.availability_probe import AvailabilityProbe
from swarmdrill._internal.scenario_support.recovery_timing import record_stale_interface_verdict, time_recovery

Choose = Callable[[str], upgrade.EngineChange]


def path(id_: str, choose: Choose) -> object:
    """Build a case whose lab starts and ends with the two versions that `choose` returns."""
    shape = Shape(engine=lambda run: choose(run).before, engine_after=lambda run: choose(run).after)
    return case(choose, id=id_, shape=shape)


@scenario(
    id="backup-of-another-version",
    revision=1,
    title=message("Backup of another engine version"),
    claims=("E4", "libnetwork#1765"),
    needs=(ENGINE_CHANGE,),
    severity="critical",
    restarts=4,
)
@pytest.mark.parametrize(
    "choose",
    [
        path("upgrade to the newest", upgrade.upgrade_to_newest),
        path("upgrade from the oldest", upgrade.upgrade_from_oldest),
        path("downgrade from the newest", upgrade.downgrade_from_newest),
    ],
)
def test_backup_of_another_version(
    cluster: Cluster, procedure: Procedure, stack: Stack, drill_settings: Settings, choose: Choose
) -> None:
    """Back up the managers, switch them to another Docker version, remove the stack and restore the backup.

    Every backup contains a Raft snapshot as well as the log. If the swarm stops working on the other version, that is
    recorded as evidence. The restore is still attempted, because its state comes from the backup.
    """
    versions = choose(drill_settings.engine)
    upgrade.prepare_engine_image(cluster, versions.after)
    configure_raft_snapshots(cluster.leader(), interval_entries=5, keep_old_snapshots=0)
    stack.bring_up(cluster)
    users = AvailabilityProbe.of(cluster)
    kept = of_any_version(read_healthy_state(cluster.client))
    with users.served_after(message("the backup")):
        backup = procedure.backup(cluster)
    with_snapshots = backup.machines_with_snapshots()
    expect(
        (),
        message("every backup contains a Raft snapshot"),
        holds=len(with_snapshots) == len(cluster.managers),
        observed=message("{machines:,} have a snapshot", machines=with_snapshots),
    )

    @treat_crash_as_failure()
    def go_on() -> Message:
        upgrade.change_engine(cluster, cluster.managers, versions.after)
        cluster.wait_ready()
        stack.take_away(cluster)
        return message("the swarm keeps running on Docker {version}", version=versions.after)

    @treat_crash_as_failure()
    def restore() -> Message:
        with time_recovery(cluster, users.service, message("the restore")) as recovery:
            procedure.restore(cluster, backup)
        record_stale_interface_verdict(recovery)
        require(message("users are served"), holds=recovery.is_served, observed=recovery.describe())
        stack.wait_running(cluster)
        now = wait_for_same_state(cluster.client, kept, of_any_version)
        require(message("everything matches the backup"), holds=now == kept, observed=summarize_changes(kept, now))
        return message("the stack runs on every manager; {changes}", changes=summarize_changes(kept, now))

    went_on, before = check_lab_if_negative(try_wait(go_on))
    restored, after = check_lab_if_negative(try_wait(restore))
    expect(
        ("E4",),
        message("a backup from {before} cannot be restored on {after}", before=versions.before, after=versions.after),
        # A stack that may never have been removed does not show that the backup came back.
        holds=None if restored and not went_on else not restored,
        observed=message(
            "{versions}: {before}; then restored: {after}", versions=versions.describe(), before=before, after=after
        ),
    )
    expect(
        (),
        message("the swarm keeps working after the change from {versions}", versions=versions.describe()),
        holds=went_on,
        observed=before,
    )


REPLICATED, GLOBAL, PUBLISHED = "three", "everywhere", "port"


@scenario(
    id="rolling-upgrade",
    revision=1,
    title=message("Rolling upgrade"),
    claims=("moby#35941", "moby#36712"),
    needs=(ENGINE_CHANGE,),
    shape=Shape(
        managers=3,
        engine=lambda run: upgrade.upgrade_to_newest(run).before,
        engine_after=lambda run: upgrade.upgrade_to_newest(run).after,
    ),
    severity="critical",
    restarts=4,
)
def test_rolling_upgrade(cluster: Cluster, drill_settings: Settings) -> None:
    """Upgrade the managers to the newest Docker version one at a time, the leader last, while services keep running.

    After each step, every manager must be ready, the upgraded one must have joined the ingress network, and all tasks
    must be on the expected nodes. Only the leader's upgrade needs an election.
    """
    versions = upgrade.upgrade_to_newest(drill_settings.engine)
    upgrade.prepare_engine_image(cluster, versions.after)
    leader = cluster.leader()
    with phase("create a replicated service, a global service and one with a published port"):
        services.create(leader, REPLICATED, replicas=len(cluster.managers))
        services.create(leader, GLOBAL, is_global=True)
        services.create(leader, PUBLISHED, is_global=True, port=8080)
        run_as_they_should(cluster)
    kept, network = of_any_version(read_healthy_state(cluster.client)), workload_network.read_ingress_network_id(leader)
    limit = upgrade.max_leaderless_seconds(cluster)
    steps: list[upgrade.ManagerUpgrade] = []
    for machine in (*(each for each in cluster.managers if each != leader), leader):
        step = upgrade.upgrade_manager(cluster, machine, versions.after)
        steps.append(step)
        if step.is_stuck(limit):
            break
        expect_ingress(cluster, machine, network, versions, last=machine == leader)
        with expecting((), message("every service has its tasks")) as seen:
            seen.append(run_as_they_should(cluster))
        now = wait_for_same_state(machine.engine, kept, of_any_version)
        expect((), message("all swarm objects are unchanged"), holds=now == kept, observed=summarize_changes(kept, now))
    expect(
        ("moby#36712",),
        message("a manager does not come back, or the others have no leader for more than {limit:.0f} s", limit=limit),
        holds=any(step.is_stuck(limit) for step in steps),
        observed=message(
            "{versions}: {steps:;}", versions=versions.describe(), steps=[step.describe() for step in steps]
        ),
    )


def of_any_version(state: ClusterState) -> ClusterState:
    """Return the state without the fields that differ between Docker versions."""
    return state.without(VERSION_SPECIFIC_FIELDS)


def expect_ingress(
    cluster: Cluster, machine: Machine, network: str, versions: upgrade.EngineChange, *, last: bool
) -> None:
    """Check moby#35941 on a manager that was just upgraded. The issue does not apply to the last one."""
    there, answer = workload_network.wait_for_ingress_join(cluster, machine, network)
    observed = message("{versions}: {answer}", versions=versions.describe(), answer=answer)
    if last:
        expect(
            (),
            message("{machine}, upgraded last, has the ingress network", machine=machine),
            holds=there,
            observed=observed,
        )
    else:
        what = message("{machine}, upgraded before others, has no ingress network", machine=machine)
        expect(("moby#35941",), what, holds=not there, observed=observed)


def run_as_they_should(cluster: Cluster) -> Message:
    """Wait until each service's containers run on the expected nodes, and return their placement."""
    replicas, machines = len(cluster.managers), len(cluster.machines)

    def runs(name: str, what: Message, holds: Callable[[services.Placement], bool]) -> Message:
        placement = services.wait_for_placement(cluster, cluster.managers[0], name, what, holds)
        return message("{service}: {placement}", service=name, placement=placement)

    return join_messages(
        [
            runs(
                REPLICATED, message("{number} in total", number=replicas), lambda found: sum(found.values()) == replicas
            ),
            *(
                runs(name, message("on every machine"), lambda found: len(found) == machines)
                for name in (GLOBAL, PUBLISHED)
            ),
        ]
    )
