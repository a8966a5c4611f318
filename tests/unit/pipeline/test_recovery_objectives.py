"""Recovery times are computed from the monitor's samples, and a gap in monitoring is not an outage.

The monitor samples the swarm during a drill. A gap is a run of samples that could not observe it. A management outage
is time without a quorum, and a target is the user's limit for such a time. The RTO is the time that a recovery takes.
"""

from pathlib import Path
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import Span
from swarmdrill._internal.base.messages import as_message, message
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.commands.upgrade import load
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.replies import DaemonSilent
from swarmdrill._internal.pipeline import recovery_objectives
from swarmdrill._internal.pipeline.monitoring import availability
from swarmdrill._internal.pipeline.monitoring.monitor import NOT_OBSERVED, Monitor, Sample, find_outages
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.request.drill_file import Targets

UNREACHABLE = MachineUnreachable(message("connection lost"))
ENGINE_STOPPED = DaemonSilent("manager1", "node ls", "no daemon")


def parse_samples(text):
    """Return one sample per second: `.` passed, `x` failed, `?` was not observed."""
    error_by_sign = {".": "", "x": "refused", "?": NOT_OBSERVED}
    return [Sample(at=float(second), error=error_by_sign[sign]) for second, sign in enumerate(text)]


def monitor_with(cluster=None, **series):
    """Return a monitor that has already collected these series of samples.

    `management_samples` say whether there is a leader, `readiness_samples` whether the nodes are ready, `task_samples`
    which tasks run, and `exec_samples` whether each probe passes.
    """
    return Monitor(cluster, client=None, probes=[], resolve_service=lambda _: (), mark_file=Path(), **series)


def measure_recovery_costs(monitor, required_responses, phases=(), disaster_began=8, problems=()):
    """Return the measurements (outages and RTO) of a drill whose backup ran from second 0 until `disaster_began`.

    `required_responses` has the number of nodes that must answer each probe, and `phases` the phases of the recovery.
    `problems` names the phases that were unfinished at the end.
    """
    backup = SimpleNamespace(started_at=0, machine_backups={})
    recovery = RecoveryTimes(disaster_began, phases, problems)
    return recovery_objectives.measure_costs(
        monitor, [backup], recovery, required_responses, disaster_began, restored_marks=()
    )


@pytest.mark.parametrize(
    ("errors", "observed"),
    [
        pytest.param([UNREACHABLE] * 3, False, id="all unreachable"),
        pytest.param([UNREACHABLE, UNREACHABLE, ENGINE_STOPPED], False, id="two of three unreachable"),
        pytest.param([ENGINE_STOPPED, ENGINE_STOPPED, UNREACHABLE], True, id="one of three unreachable"),
    ],
)
def test_leader_sample_is_unobserved_if_most_managers_are_unreachable(errors, observed):
    """`errors` has each manager's error. An unreachable majority may still have a leader, so it proves no outage."""

    def failing_manager(number, error):
        engine = FakeEngine(f"manager{number}")
        engine.listed = Mock(side_effect=error)  # the monitor lists the nodes with `listed`
        return machine(engine.name, engine)

    monitor = monitor_with(cluster=cluster(*(failing_manager(*each) for each in enumerate(errors, 1))))
    _manager, error, sampled_at = monitor._find_manager()
    assert Sample(sampled_at, error).was_observed is observed


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param(".???.", [], id="gap without an outage"),
        pytest.param(".x??.", [(1, 2)], id="gap after an outage"),
        pytest.param(".x?x.", [(1, 4)], id="gap inside an outage"),
    ],
)
def test_unobserved_time_counts_only_inside_an_outage(text, expected):
    """`expected` has each outage's start and end, in seconds. A gap counts only between two failed samples."""
    assert find_outages(parse_samples(text), since=0, until=9) == expected


def test_unobserved_time_neither_misses_nor_meets_a_target():
    """No outage was seen, but the gap of 4 s could hide one that exceeds the target of 2 s."""
    measured = measure_recovery_costs(
        monitor_with(management_samples=parse_samples(".????....")), required_responses={}
    )
    targets = Targets(management_outage=2)
    management_outage = measured.management
    assert management_outage.longest == 0
    assert management_outage.not_observed == 4
    assert not list(recovery_objectives.find_missed_targets(measured, targets))
    assert list(recovery_objectives.find_undecided_targets(measured, targets))


@pytest.mark.parametrize(
    ("text", "is_reported"),
    [
        pytest.param(".???????.", True, id="long gap"),
        pytest.param(".?.......", False, id="short gap"),
        pytest.param(".x??????.", False, id="gap after an outage"),
    ],
)
def test_upgrade_reports_a_long_gap_in_monitoring(text, is_reported):
    """A gap of over 5 s could hide an outage. Next to one it is expected: a node being replaced is unreachable."""
    monitor = monitor_with(management_samples=parse_samples(text))
    unmonitored = load.find_unmonitored_targets(monitor, until=9)
    assert bool(unmonitored) is is_reported


def test_one_node_down_is_degraded_and_all_nodes_down_is_an_outage():
    """Node a fails in seconds 1 to 3, and node b in 3 to 5. Both fail only in second 3."""
    measured = measure_recovery_costs(
        monitor_with(exec_samples={"web on a": parse_samples(".xxx....."), "web on b": parse_samples("...xxx...")}),
        required_responses={"web": 2},
    )
    assert measured.services.longest == 5  # seconds with fewer than two nodes answering
    assert measured.service_outage.longest == 1  # seconds with none


@pytest.mark.parametrize(
    ("response_seconds", "outage", "is_target_missed"),
    [pytest.param(1.5, 1.5, True, id="stalled"), pytest.param(0.1, 0, False, id="prompt")],
)
def test_degraded_time_includes_a_stall_in_which_no_request_failed(response_seconds, outage, is_target_missed):
    samples = [Sample(at=0, error=""), Sample(at=2, error="", duration_seconds=response_seconds)]
    measured = measure_recovery_costs(monitor_with(exec_samples={"web on a": samples}), required_responses={"web": 1})
    assert measured.service_outage.total == measured.services.total == measured.services.longest == outage
    assert measured.services.ended
    assert any(recovery_objectives.find_missed_targets(measured, Targets(service_outage=1))) is is_target_missed


@pytest.mark.parametrize(
    ("problems", "title"),
    [((), "recovery after the restore"), (("users served",), "phases reached in the incomplete recovery")],
)
def test_phases_of_a_failed_recovery_are_not_titled_as_a_recovery_time(monkeypatch, problems, title):
    """The probe passed at second 3. In the second case it failed again later."""
    monkeypatch.setattr(trace, "emit_timing", emit_timing := Mock())
    phases = [Span(message("users served"), began=0, ended=3)]
    measure_recovery_costs(monitor_with(), {}, phases, problems=problems)
    emit_timing.assert_called_once_with(title, phases)


def test_a_slow_last_step_delays_neither_the_phases_nor_the_rto():
    """The samples show a leader from second 3, ready nodes from 4, both tasks from 5, and a passing probe from 6."""
    monitor = monitor_with(
        management_samples=parse_samples(".xx......"),
        readiness_samples=parse_samples(".xxx....."),
        task_samples=[(1, {"old"}), (4, {"a"}), (5, {"a", "b"}), (33, {"a", "b"})],  # (second, running tasks)
        exec_samples={"web": parse_samples("xxxxxx...")},
    )
    # The drill confirms the phases only after the restore's last step, at 32 s. The samples show their real ends.
    confirmed_phases = [
        Span(message(name), began=0, ended=32) for name in ("leader", "nodes ready", "services run", "users served")
    ]
    phases = recovery_objectives.time_recovery_phases(
        monitor, confirmed_phases, started_at=0, required_responses={"web": 1}
    )
    assert [(each.began, each.ended) for each in phases] == [(0, 3), (3, 4), (4, 5), (5, 6)]
    # The recovery ends when the probe passes or, without probes, when the services run.
    assert measure_recovery_costs(monitor, {"web": 1}, phases, disaster_began=0).rto == 6
    assert measure_recovery_costs(monitor, {}, phases, disaster_began=0).rto == 5


def test_failed_sample_after_the_recovery_does_not_change_the_election_time():
    """The leader is back at second 3. The failure at 7 follows the confirmed end at 5, so it is only a slow answer."""
    monitor = monitor_with(management_samples=parse_samples(".xx....x."), readiness_samples=parse_samples(".xxx....."))
    confirmed_phases = [Span(message(name), began=0, ended=5) for name in ("leader", "nodes ready")]
    phases = recovery_objectives.time_recovery_phases(monitor, confirmed_phases, started_at=0, required_responses={})
    assert [each.ended for each in phases] == [3, 4]


@pytest.mark.parametrize(
    ("usual", "slowest", "is_outage"),
    [(0.002, 0.15, False), (0.002, 0.3, True), (0.1, 0.8, False), (0.1, 1.5, True), (0.6, 0.9, False), (0.6, 2, True)],
)
def test_slow_answer_is_an_outage_only_if_it_clearly_exceeds_the_usual_time(usual, slowest, is_outage):
    samples = [Sample(second, "", duration_seconds=usual) for second in range(10)]
    samples.append(Sample(10, "", duration_seconds=slowest))
    assert bool(availability.service_outages({"page": samples}, "page", since=5, until=20)) is is_outage


@pytest.mark.parametrize(("duration", "has_ended"), [(1.0, True), (0.1, False)])
def test_request_that_the_disaster_cuts_off_is_no_outage_of_the_backup(duration, has_ended):
    samples = [*parse_samples("..x....."), Sample(7.5, "reset", duration_seconds=duration)]
    costs = measure_recovery_costs(monitor_with(exec_samples={"page": samples}), {"page": 1})
    assert costs.service_outage.ended is has_ended


@pytest.mark.parametrize(("is_broken", "rto", "more_than"), [(False, 4, None), (True, None, 92)])
def test_running_tasks_behind_a_broken_network_have_not_recovered(monkeypatch, is_broken, rto, more_than):
    monkeypatch.setattr("time.time", lambda: 100)
    recovery = RecoveryTimes(8, [Span(as_message(Milestone.SERVICES_RUN), 8, 12)], is_network_broken=is_broken)
    backup = SimpleNamespace(started_at=0, machine_backups={})
    costs = recovery_objectives.measure_costs(monitor_with(), [backup], recovery, {}, 8, restored_marks=())
    assert (costs.rto, costs.more_than) == (rto, more_than)
