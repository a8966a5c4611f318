"""Test the service discovery scenarios on a simulated swarm that recovers at once, late or never, or loses a node.

The scenarios give verdicts (HELD, REFUTED or UNKNOWN) on claims, which are statements about Docker:

    DISCOVERY_CLAIM          tasks find each other by name as soon as all run; UNKNOWN if tasks were rejected
    FULL_RESTART_CLAIM       the same, after a restart of all nodes and not only of the managers
    STALE_INTERFACES_ISSUE   leftover overlay interfaces block a network: BUG_OCCURRED or BUG_ABSENT
    SERVICE_RECOVERS         the service recovers eventually after the backup
    RESTORE_CLAIM            a backup holds the swarm's state, so the service recovers eventually after the restore

The restore scenario restarts the managers twice: for the backup and for the restore. It judges the first two claims
after each restart, and `lab.verdicts` keeps the later verdict. A second scenario restarts all nodes, once.
A refutation that Docker is known to cause, such as slow discovery, does not fail the scenario.

`swarm.can_resolve` decides which tasks resolve each other, and `swarm.can_reach` which get answers. With `sees_all`,
all do. With `same_role`, managers and workers are cut off from each other.

A trial is one run of a scenario. `lab.trials` has the outcome of each.
"""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, cast

import pytest

from fakes.clock import FakeClock
from fakes.discovery.swarm import NO_NETWORK, DiscoverySwarm, install_shared_clock, same_role, sees_all
from scenarios.services import test_discovery as discovery
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, LabBroken
from swarmdrill._internal.base.events import Event, Outcome, TrialObserved, VerdictGiven
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload import probes
from swarmdrill._internal.observe import lab_guard
from swarmdrill._internal.observe.assertions import Judgement, use_judgement
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure

DISCOVERY_CLAIM = "R10"  # after a restart of the managers
FULL_RESTART_CLAIM = "R11"  # the discovery claim after a restart of all nodes
RESTORE_CLAIM = "D1"
STALE_INTERFACES_ISSUE = "libnetwork#1765"
# A known issue is judged like a claim that the bug occurs, so REFUTED is the healthy outcome.
BUG_OCCURRED = Outcome.HELD
BUG_ABSENT = Outcome.REFUTED
# The key of the verdict without a claim: that the service recovers after the backup, or after a restart of all nodes.
SERVICE_RECOVERS = ""


def leave_healthy() -> None:
    """Do nothing: the `after_restart` callback for a swarm that recovers at once."""


class RestartingProcedure:
    """A procedure that only restarts all managers, and then calls `after_restart` to change the simulated swarm."""

    def __init__(self, after_restart: Callable[[], None]) -> None:
        self._after_restart = after_restart

    def backup(self, cluster: Cluster) -> None:
        cluster.stop_docker()
        cluster.start_docker()
        self._after_restart()

    def restore(self, cluster: Cluster, backup: None) -> None:
        self.backup(cluster)  # the same restart


class SimulatedLab:
    """Runs the scenarios on a simulated swarm and records their events."""

    def __init__(self, time: FakeClock) -> None:
        self.time = time
        self.swarm = DiscoverySwarm("manager1", "manager2", "manager3", "worker1", "worker2")
        self.events: list[Event] = []
        trace.TRACE.subscribe(self.events.append)

    @property
    def judgement(self) -> Judgement:
        """The context for giving verdicts. It checks every machine's health first, as in a real drill."""
        return Judgement("26.1.5", find_lab_problems=partial(lab_guard.find_lab_problems, self.swarm.cluster))

    def run_backup_and_restore(self, after_restart: Callable[[], None]) -> None:
        """Run the restore scenario, and call `after_restart` after each restart of the managers."""
        with use_judgement(self.judgement):
            discovery.test_served_after_the_restore(
                self.swarm.cluster, cast(DocumentProcedure, RestartingProcedure(after_restart))
            )

    def run_full_restart(self, after_restart: Callable[[], None]) -> None:
        """Run the scenario that also restarts the workers, and call `after_restart` after the restart."""
        start = self.swarm.cluster.start_docker

        def start_and_call_back(machines: Any) -> None:
            start(machines)
            after_restart()

        self.swarm.cluster.start_docker = start_and_call_back  # type: ignore[method-assign,assignment]
        with use_judgement(self.judgement):
            discovery.test_served_after_a_restart_of_all_machines(self.swarm.cluster)

    def partition_name_resolution(self, seconds: float) -> None:
        """Keep managers and workers from resolving each other's tasks for the next `seconds`."""
        heals_at = self.time.now + seconds
        self.swarm.can_resolve = lambda asker, other: same_role(asker, other) or self.time.now >= heals_at

    @property
    def verdicts(self) -> dict[str, Outcome]:
        """The last outcome of each claim."""
        given = [event for event in self.events if isinstance(event, VerdictGiven)]
        outcomes = {}
        for verdict in given:
            for claim in verdict.claims or (SERVICE_RECOVERS,):
                outcomes[claim] = verdict.outcome
        return outcomes

    @property
    def trials(self) -> list[str]:
        """The outcome text of each recorded trial."""
        return [event.outcome for event in self.events if isinstance(event, TrialObserved)]


@pytest.fixture
def lab(monkeypatch: pytest.MonkeyPatch) -> Iterator[SimulatedLab]:
    """A simulated lab on a fake clock, with an empty event stream and without virtual IPs for services."""
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    monkeypatch.setattr(probes, "supports_vips", lambda _: False)
    return SimulatedLab(install_shared_clock(monkeypatch))


def test_immediate_name_resolution_confirms_the_discovery_claim(lab: SimulatedLab) -> None:
    lab.run_backup_and_restore(leave_healthy)
    assert lab.verdicts == {
        DISCOVERY_CLAIM: Outcome.HELD,
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.HELD,
        RESTORE_CLAIM: Outcome.HELD,
    }
    assert lab.trials == ["whole at once"]  # every task found all others at once


def test_temporary_partition_refutes_the_discovery_claim(lab: SimulatedLab) -> None:
    """Discovery is not immediate, but the service recovers after 40 s, so the scenario passes."""
    lab.run_backup_and_restore(lambda: lab.partition_name_resolution(seconds=40))
    assert lab.verdicts == {
        DISCOVERY_CLAIM: Outcome.REFUTED,
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.HELD,
        RESTORE_CLAIM: Outcome.HELD,
    }
    assert lab.trials == ["cut in two at first"]  # the tasks found each other only after a while


def test_permanent_partition_refutes_the_discovery_claim_and_fails(lab: SimulatedLab) -> None:
    """The service never recovers from the backup, so the scenario ends without a verdict on the restore."""

    def partition() -> None:
        lab.swarm.can_resolve = same_role  # managers and workers never resolve each other

    with pytest.raises(
        ClaimRefuted, match="Observed: after the backup: users are not served; discovery whole: more than"
    ):
        lab.run_backup_and_restore(partition)
    assert lab.verdicts == {
        DISCOVERY_CLAIM: Outcome.REFUTED,
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.REFUTED,
    }
    assert lab.trials == ["not served in time"]


def test_tasks_that_resolve_but_do_not_respond_refute_the_restore_claim(lab: SimulatedLab) -> None:
    reachability_by_restart = iter([sees_all, same_role])  # healthy after the backup, partitioned after the restore

    def set_next_reachability() -> None:
        lab.swarm.can_reach = next(reachability_by_restart)

    with pytest.raises(AssertionError, match="D1 refuted"):
        lab.run_backup_and_restore(set_next_reachability)
    assert lab.verdicts == {
        DISCOVERY_CLAIM: Outcome.HELD,
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.HELD,
        RESTORE_CLAIM: Outcome.REFUTED,
    }


def test_unresponsive_worker_is_a_lab_failure(lab: SimulatedLab) -> None:
    with pytest.raises(LabBroken, match="some nodes could not be probed"):
        lab.run_backup_and_restore(lambda: lab.swarm.kill_machines("worker2"))
    assert lab.verdicts == {}


def only_after_the_restore(action: Callable[[], None]) -> Callable[[], None]:
    """Return a callback that does nothing after the backup's restart, and calls `action` after the restore's."""
    action_by_restart = iter([leave_healthy, action])

    def after_restart() -> None:
        next_action = next(action_by_restart)
        next_action()

    return after_restart


def test_tasks_that_never_run_after_the_restore_refute_the_restore_claim(lab: SimulatedLab) -> None:
    """Discovery is UNKNOWN, because it can be tested only once all tasks run."""

    def reject_tasks() -> None:
        lab.swarm.reject_tasks_on("worker1", errors=["No such image"])

    with pytest.raises(AssertionError, match=r"D1 refuted.* tasks run: more than 240 s .*worker1: No such image"):
        lab.run_backup_and_restore(only_after_the_restore(reject_tasks))
    assert lab.verdicts == {
        DISCOVERY_CLAIM: Outcome.UNKNOWN,
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.HELD,
        RESTORE_CLAIM: Outcome.REFUTED,
    }
    assert lab.trials == ["not served in time"]


def test_unready_node_after_the_restore_refutes_the_restore_claim(lab: SimulatedLab) -> None:
    def list_only_manager1() -> None:
        manager1 = {"ID": "1", "Hostname": "manager1", "Status": "Ready", "Availability": "Active"}
        for engine in lab.swarm.engines.values():
            engine.set_rows("node ls", manager1 | {"ManagerStatus": "Leader"})

    with pytest.raises(AssertionError, match="D1 refuted"):
        lab.run_backup_and_restore(only_after_the_restore(list_only_manager1))
    assert lab.verdicts == {
        DISCOVERY_CLAIM: Outcome.HELD,  # given after the backup; reports discard it, because the scenario fails early
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.HELD,
        RESTORE_CLAIM: Outcome.REFUTED,
    }


def test_stale_network_does_not_refute_the_restore_claim(lab: SimulatedLab) -> None:
    """By default, `reject_tasks_on` gives the error of stale interfaces (`NO_NETWORK`).

    The scenario removes them, as an operator would do, and then the service recovers.
    """
    lab.run_backup_and_restore(only_after_the_restore(lambda: lab.swarm.reject_tasks_on("worker1")))
    assert lab.verdicts == {
        DISCOVERY_CLAIM: Outcome.UNKNOWN,
        STALE_INTERFACES_ISSUE: BUG_OCCURRED,
        SERVICE_RECOVERS: Outcome.HELD,
        RESTORE_CLAIM: Outcome.HELD,
    }
    assert lab.trials == ["an engine without its network"]  # stale interfaces had to be removed


def test_immediate_name_resolution_after_restarting_all_nodes_confirms_the_discovery_claim(lab: SimulatedLab) -> None:
    """Tasks resolve each other at once, as in tools/runs/20261218T165233Z-docker-26.1.5-7d84a3.json.gz."""
    lab.run_full_restart(leave_healthy)
    assert lab.verdicts == {
        FULL_RESTART_CLAIM: Outcome.HELD,
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.HELD,
    }


def test_endless_recovery_fails_with_engine_errors_and_leaves_the_discovery_claim_unknown(lab: SimulatedLab) -> None:
    """Two nodes keep rejecting tasks, even after their stale interfaces are removed, so discovery cannot be tested.

    This happened in tools/runs/20261217T203510Z-docker-26.1.5-f3b262.json.gz, where the scenario came to no verdict.
    """
    lab.swarm.interface_removal_helps = False
    with pytest.raises(ClaimRefuted, match="every node resolves and reaches each task"):
        lab.run_full_restart(lambda: lab.swarm.reject_tasks_on("manager1", "worker1"))
    assert lab.verdicts == {
        FULL_RESTART_CLAIM: Outcome.UNKNOWN,
        STALE_INTERFACES_ISSUE: BUG_OCCURRED,
        SERVICE_RECOVERS: Outcome.REFUTED,
    }
    last_verdict = [event for event in lab.events if isinstance(event, VerdictGiven)][-1]
    observed = str(last_verdict.observed)
    # The first wait (at most 60 s) ends early, as stale interfaces keep rejecting tasks. The second takes all 180 s.
    assert "not served; tasks run: more than 200 s (timed out waiting until " in observed
    assert "no task of web runs on manager1 and worker1" in observed
    assert (
        f"; manager1 and worker1: {NO_NETWORK}; stale overlay interfaces had to be removed on manager1 and worker1 "
        in observed
    )


@pytest.mark.parametrize(
    "dead",
    [["worker2"], ["manager2", "manager3"], ["manager1", "manager2", "manager3"]],
    ids=["one worker", "most managers", "all managers"],
)
def test_recovery_blocked_by_dead_nodes_is_a_lab_failure(lab: SimulatedLab, dead: list[str]) -> None:
    """A dead node is either noticed at once, or a phase times out because the managers have no leader."""

    def kill_nodes() -> None:
        lab.swarm.kill_machines(*dead)
        is_quorum_lost = len(dead) > 1  # only the cases with managers kill several nodes
        if is_quorum_lost:
            exit_status = 1
            error = "Error response from daemon: The swarm does not have a leader."
            lab.swarm.engines["manager1"].set_reply("node ls", (exit_status, error))

    with pytest.raises(LabBroken):
        lab.run_full_restart(kill_nodes)
    assert Outcome.REFUTED not in lab.verdicts.values()
    assert Outcome.HELD not in lab.verdicts.values()


def test_partition_after_restarting_all_nodes_refutes_the_discovery_claim(lab: SimulatedLab) -> None:
    lab.run_full_restart(lambda: lab.partition_name_resolution(seconds=40))
    assert lab.verdicts == {
        FULL_RESTART_CLAIM: Outcome.REFUTED,
        STALE_INTERFACES_ISSUE: BUG_ABSENT,
        SERVICE_RECOVERS: Outcome.HELD,
    }


def test_trial_records_separate_delays_before_backup_and_restore(lab: SimulatedLab) -> None:
    """Before each restart, the scenario waits for a random part of the interval at which Docker's gossip rejoins.

    The trial records the 10 s range of each delay among its `factors`, the conditions under which it ran.
    """
    lab.run_backup_and_restore(leave_healthy)
    (factors,) = [event.factors for event in lab.events if isinstance(event, TrialObserved)]
    delays = {str(name): str(value) for name, value in factors.items() if "delay" in name}
    assert delays == {"delay before the backup": "0 to 10 s", "delay before the restore": "50 to 60 s"}
    # The two delays come from a random generator that `install_shared_clock` seeds: 8.1 s and 50.8 s.
    assert sum(lab.time.slept) == pytest.approx(8.1 + 50.8, abs=0.1)
