"""Timing of the phases of a recovery, from the engines' stop until the service answers.

In the fake swarm, `finds(asker, other)` says whether one machine resolves the task on another, and `reaches` whether
it can connect to it. The phase "discovery whole" ends when all resolve all, and "served" when all reach all.
"""

from collections.abc import Callable

import pytest

from fakes.clock import FakeClock
from fakes.discovery.swarm import NO_NETWORK, OTHER_NETWORK, DiscoverySwarm, install_shared_clock, same_role
from fakes.engine_log import A, line
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.events import Event, Timed
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.machine import START_REASON, STOP_REASON, InjectedFault
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.observe.recovery.timing import Recovery, time_recovery

MANAGERS = ("manager1", "manager2")


@pytest.fixture
def time(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    return install_shared_clock(monkeypatch)


@pytest.fixture
def swarm(time: FakeClock) -> DiscoverySwarm:
    return DiscoverySwarm(*MANAGERS, "worker1")


@pytest.fixture
def timings(time: FakeClock) -> list[Timed]:
    """The timing tables that are added to the trace, one for each recovery."""
    events: list[Timed] = []

    def record(event: Event) -> None:
        if isinstance(event, Timed):
            events.append(event)

    trace.TRACE.subscribe(record)
    return events


def trace_command(name: str, why: Message, seconds: float) -> None:
    """Emit the event of a command that has just finished, as `Machine.stop_docker` and `start_docker` do."""
    trace.emit_command_finished(name, "systemctl", exit_status=0, stdout="", stderr="", duration=seconds, why=why)


def restart(time: FakeClock) -> None:
    """Simulate a restart: 2 and 3 s to stop, 1 s to copy, 12 s until systemctl returns."""
    time.now += 2
    trace_command("manager1", STOP_REASON, 2)
    time.now += 1
    trace_command("manager2", STOP_REASON, 3)
    time.now += 1 + 12
    for name in MANAGERS:
        trace_command(name, START_REASON, 12)


def time_simulated_recovery(swarm: DiscoverySwarm, time: FakeClock) -> Recovery:
    with time_recovery(swarm.cluster, ProbeService("web", "mesh"), message("the restore")) as recovery:
        restart(time)
    return recovery


def phase_durations(event: Timed, machine: str = "") -> dict[str, float]:
    """Return the seconds of each phase, on one machine or by default for the whole cluster."""
    return {str(span.what): round(span.seconds, 1) for span in event.spans if span.machine == machine}


def test_a_recovery_has_its_phases_in_order(swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed]) -> None:
    recovery = time_simulated_recovery(swarm, time)
    assert phase_durations(timings[0]) == {
        **{"stop": 3, "copy": 1, "start": 12, "elect": 0, "nodes ready": 0},
        **{"tasks run": 0, "discovery whole": 0, "served": 0},
    }
    assert phase_durations(timings[0], "manager1") == {
        **{"stop": 2, "copy": 2, "start": 12, "tasks run": 0, "discovery whole": 0, "served": 0}
    }
    assert set(phase_durations(timings[0], "worker1")) == {"tasks run", "discovery whole", "served"}
    assert recovery.is_served
    assert recovery.is_discovery_prompt
    assert round(recovery.seconds) == round(timings[0].seconds) == 16


def test_start_phase_ends_when_raft_starts(swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed]) -> None:
    # `line` counts seconds from 1795508400. Stopping and copying take 4 s, so the start begins at second 0.5.
    time.now = 1795508400 - 4 + 0.5
    raft = line(f"newRaft {A} [peers: [], term: 2, commit: 9, applied: 0, lastindex: 9, lastterm: 2]", second=2.5)
    swarm.logs |= dict.fromkeys(MANAGERS, raft + "\n")
    time_simulated_recovery(swarm, time)
    seconds = phase_durations(timings[0])
    assert (seconds["start"], seconds["elect"]) == (2, 10)


def test_slow_discovery_extends_the_recovery(swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed]) -> None:
    healed_at = time.now + 56
    swarm.finds = lambda asker, other: same_role(asker, other) or time.now >= healed_at
    recovery = time_simulated_recovery(swarm, time)
    assert not recovery.is_discovery_prompt
    assert phase_durations(timings[0])["discovery whole"] == pytest.approx(40, abs=1)
    assert recovery.describe().startswith("after the restore: served after 56.")
    assert (
        "(at first manager1 and manager2 cannot see worker1; worker1 cannot see manager1 and manager2)"
        in recovery.describe()
    )


def test_discovery_timeout_reports_the_cause_and_completed_phases(
    swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed]
) -> None:
    swarm.finds = same_role
    recovery = time_simulated_recovery(swarm, time)
    assert (recovery.is_served, recovery.is_discovery_prompt, recovery.discovery_time_text) == (
        False,
        False,
        "more than 180 s",
    )
    assert "worker1 cannot see manager1" in recovery.describe()
    assert "discovery whole" not in phase_durations(timings[0])


LEADERLESS = (1, "Error response from daemon: The swarm does not have a leader.")
LEADER_ROW = {"ID": "1", "Hostname": "manager1", "Status": "Ready", "Availability": "Active", "ManagerStatus": "Leader"}


def make_leaderless(swarm: DiscoverySwarm) -> None:
    for engine in swarm.engines.values():
        engine.knows("node ls", LEADERLESS)


def list_only_the_leader(swarm: DiscoverySwarm) -> None:
    for engine in swarm.engines.values():
        engine.lists("node ls", LEADER_ROW)


def reject_a_task(swarm: DiscoverySwarm) -> None:
    swarm.rejects_tasks("worker1", errors=["No such image: nginx:latest"])


def make_tasks_unreachable(swarm: DiscoverySwarm) -> None:
    swarm.reaches = lambda _asker, _other: False


RESTART_PHASES = ["stop", "copy", "start"]
PHASES_UNTIL_RUNNING = [*RESTART_PHASES, "elect", "nodes ready", "tasks run"]


@pytest.mark.parametrize(
    ("inject_problem", "phase", "seconds", "why", "finished_phases"),
    [
        (make_leaderless, "elect", 120, "every manager reports the same leader", RESTART_PHASES),
        (
            list_only_the_leader,
            "nodes ready",
            90,
            "manager1 reports leader manager1, 1 nodes",
            [*RESTART_PHASES, "elect"],
        ),
        (reject_a_task, "tasks run", 240, "no task of web runs on worker1", PHASES_UNTIL_RUNNING[:-1]),
        (
            make_tasks_unreachable,
            "served",
            180,
            "manager1, manager2 and worker1 cannot see",
            [*PHASES_UNTIL_RUNNING, "discovery whole"],
        ),
    ],
)
def test_phase_timeout_reports_a_lower_bound_and_earlier_phases(
    swarm: DiscoverySwarm,
    time: FakeClock,
    timings: list[Timed],
    inject_problem: Callable[[DiscoverySwarm], None],
    phase: str,
    seconds: int,
    why: str,
    finished_phases: list[str],
) -> None:
    inject_problem(swarm)
    recovery = time_simulated_recovery(swarm, time)
    assert not recovery.is_served
    assert recovery.is_discovery_prompt is (True if "discovery whole" in finished_phases else None)
    assert (
        f"after the restore: users are not served; {phase}: more than {seconds} s (timed out waiting until "
        in recovery.describe()
    )
    assert why in recovery.describe()
    assert list(phase_durations(timings[0])) == finished_phases
    # Reports compare totals by title, and this total is not a recovery time.
    assert timings[0].title == "not served after the restore: the phases that ended"


@pytest.mark.parametrize("errors", [[NO_NETWORK], [OTHER_NETWORK, NO_NETWORK, OTHER_NETWORK]])
def test_stale_interfaces_are_removed_and_reported(
    swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed], errors: list[str]
) -> None:
    swarm.rejects_tasks("worker1", errors=errors)
    recovery = time_simulated_recovery(swarm, time)
    assert recovery.is_served
    assert not recovery.is_discovery_prompt
    assert recovery.describe().startswith("after the restore: served after 41.0 s, ")
    assert "; stale overlay interfaces had to be removed on worker1 (libnetwork#1765)" in recovery.describe()
    # A separate title, because the total includes the workaround.
    assert timings[0].title == "recovery after the restore, with networks to be freed"


@pytest.mark.parametrize("unlocked", [True, False])
def test_engine_that_reports_an_inactive_swarm_is_restarted_only_after_an_unlock(
    swarm: DiscoverySwarm, time: FakeClock, *, unlocked: bool
) -> None:
    swarm.rejects_tasks("worker1", errors=["cannot create a swarm scoped network when swarm is not active"])
    with time_recovery(
        swarm.cluster, ProbeService("web", "mesh"), message("the restore"), managers_unlocked=unlocked
    ) as recovery:
        restart(time)
    assert recovery.is_served is unlocked
    assert ("Docker had to be restarted on worker1 after the unlock" in recovery.describe()) is unlocked
    assert not recovery.cleaned_machines


def test_failed_cleanup_reports_the_task_error(swarm: DiscoverySwarm, time: FakeClock) -> None:
    # Removing the stale overlay interfaces will not help.
    swarm.can_be_freed = False
    swarm.rejects_tasks("worker1")
    recovery = time_simulated_recovery(swarm, time)
    assert not recovery.is_served
    assert f"; worker1: {NO_NETWORK}; stale overlay interfaces had to be removed on worker1" in recovery.describe()
    assert recovery.discovery_time_text == "not begun, tasks run: more than 200 s"


def test_other_task_errors_trigger_no_cleanup(swarm: DiscoverySwarm, time: FakeClock) -> None:
    swarm.rejects_tasks("worker1", errors=["No such image: nginx:latest"])
    recovery = time_simulated_recovery(swarm, time)
    assert "worker1: No such image" in recovery.describe()
    assert not recovery.cleaned_machines


def test_managers_error_is_reported_if_it_cannot_list_tasks(swarm: DiscoverySwarm, time: FakeClock) -> None:
    swarm.rejects_tasks("worker1")
    swarm.engines["manager1"].knows("service ps", LEADERLESS)
    assert time_simulated_recovery(swarm, time).describe().endswith("; manager1: The swarm does not have a leader.")


def test_unreachable_machine_is_a_broken_lab(swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed]) -> None:
    swarm.dies("worker1")
    with pytest.raises(LabBroken, match="some nodes could not be probed"):
        time_simulated_recovery(swarm, time)
    assert timings[0].title == "not served after the restore: the phases that ended"


def test_gossip_joins_are_added_to_the_trace(swarm: DiscoverySwarm, time: FakeClock) -> None:
    events: list[Event] = []
    trace.TRACE.subscribe(events.append)
    # 1040 s after the epoch. The fake clock starts at 1000.
    at = "1970-01-01T00:17:20Z"
    swarm.logs["worker1"] = f'time="{at}" level=info msg="Node 5a/10.213.0.11, joined gossip cluster"\n'
    time_simulated_recovery(swarm, time)
    assert any("40.0 s worker1 discovers manager1" in str(getattr(event, "text", "")) for event in events)


@pytest.mark.parametrize(("clock", "seconds"), [("right", [2, 3, 27]), ("changed", [12, 20, 0])])
def test_election_end_comes_from_the_logs_unless_the_clock_was_moved(
    swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed], clock: str, seconds: list[int]
) -> None:
    """`seconds` has the durations of the phases "start", "elect" and "nodes ready"."""
    time.now = 1795508400 - 4 + 0.5
    raft = line(f"newRaft {A} [peers: [], term: 2, commit: 9, applied: 0, lastindex: 9, lastterm: 2]", second=2.5)
    elected = line(f"raft.node: {A} elected leader {A} at term 3", second=5.5)
    swarm.logs |= dict.fromkeys(MANAGERS, f"{raft}\n{elected}\n")
    if clock == "changed":
        swarm.cluster.managers[0].taken.add(InjectedFault.CLOCK)  # `taken` holds the injected faults
    with time_recovery(swarm.cluster, ProbeService("web", "mesh"), message("the restore")):
        restart(time)
        for why in (STOP_REASON, START_REASON):
            time.now += 10
            trace_command("worker1", why, 10)
    assert list(phase_durations(timings[0]).values())[:5] == [3, 1, *seconds]


def test_start_without_a_stop_is_timed(swarm: DiscoverySwarm, time: FakeClock, timings: list[Timed]) -> None:
    with time_recovery(swarm.cluster, ProbeService("web", "mesh"), message("the restore")) as recovery:
        time.now += 7
        trace_command("manager1", START_REASON, 5)
    assert phase_durations(timings[0], "manager1")["start"] == phase_durations(timings[0])["start"] == 5
    assert round(recovery.seconds) == 7
