"""Compute a drill's recovery time (RTO), recovery point (RPO) and outages from the monitor's samples.

A sample is one result of a periodic check, such as a user's probe. A mark (`timed_writes`) is a config that the monitor
wrote at a known time; the lost marks determine the RPO. A `Span` is a finished phase of a recovery, named by `what`.
`required_responses` maps each probe to the number of nodes that must answer it; it is empty if there are no probes.
`combine_samples` merges the samples of all probes and nodes into one series, which passes while those numbers are met.
"""

import math
import time
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import pairwise, product

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import Span
from swarmdrill._internal.base.messages import Message, as_message, message
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.pipeline.backup_transfer import TakenBackup
from swarmdrill._internal.pipeline.durations import measurements_by_target
from swarmdrill._internal.pipeline.monitoring import availability
from swarmdrill._internal.pipeline.monitoring.availability import Period
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor, Sample, Samples, find_outages
from swarmdrill._internal.pipeline.monitoring.probe_counts import combine_samples
from swarmdrill._internal.pipeline.outcome import Costs, Outage
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes
from swarmdrill._internal.request.drill_file import Targets

# The recovery has no RTO unless these phases end: a leader is elected, the probes pass, and the services run. Other
# unfinished phases are reported as findings instead.
_RTO_PHASES = {Milestone.LEADER, Milestone.PROBES_PASS, Milestone.SERVICES_RUN}


def measure_costs(
    monitor: Monitor,
    backups: Sequence[TakenBackup],
    recovery: RecoveryTimes,
    required_responses: Mapping[str, int],
    disaster_started_at: float,
    restored_marks: Collection[str],
    *,
    lab_work_times: Collection[float] = (),
) -> Costs:
    """Return the recovery time and point, the outages during the backups, and the size of the last backup.

    At the `lab_work_times`, the lab began work of its own between two backups, which is charged to neither.
    """
    is_data_missing = math.isinf(recovery.data_restored_at)  # infinite until the data is back
    is_unfinished = is_data_missing or recovery.is_network_broken or not _RTO_PHASES.isdisjoint(recovery.problems)
    if recovery.spans and is_unfinished:
        trace.emit_timing(message("phases reached in the incomplete recovery"), recovery.spans)
    elif recovery.spans:
        trace.emit_timing(message("recovery after the restore"), recovery.spans)
    rto = _measure_rto(monitor, recovery, recovery.required_responses or required_responses)
    at_risk_count, lost_count, rpo = _measure_data_loss(monitor, backups[-1], disaster_started_at, restored_marks)
    node_backups = backups[-1].machine_backups.values()
    # Outages are measured from the start of each backup until the next backup or the disaster.
    windows = list(pairwise([*(each.started_at for each in backups), disaster_started_at]))
    windows = [(since, min([until, *(at for at in lab_work_times if at > since)])) for since, until in windows]
    degraded = service_outage = None  # unknown without probes
    if required_responses:  # the drill has probes
        # A request that the disaster cut off says nothing about the backup.
        before_disaster = availability.answered_before(monitor.samples_until(disaster_started_at), disaster_started_at)
        outages = _find_service_outages(before_disaster, required_responses, windows)
        degraded = _measure_outage(combine_samples(before_disaster, required_responses), windows, outages)
        service_outage = _measure_service_outage(before_disaster, required_responses, outages)
    return Costs(
        rto=None if is_unfinished else rto,
        more_than=round(recovery.seconds_until(time.time()), 1) if is_unfinished else None,  # a lower bound for the RTO
        changes=at_risk_count,  # the marks written since the last backup began
        changes_lost=lost_count,
        rpo=rpo,
        management=_measure_outage(monitor.management_samples, windows),  # the swarm had no leader
        services=degraded,  # too few nodes answered a probe
        service_outage=service_outage,  # no node answered it
        backup_bytes=sum(file.size_bytes for each in node_backups for file in each.new_files) if node_backups else None,
    )


def _measure_rto(monitor: Monitor, recovery: RecoveryTimes, required_responses: Mapping[str, int]) -> float | None:
    """Return the seconds until both service and data were back, or None if neither probes nor tasks can show it."""
    services_ran_at = next((span.ended for span in recovery.spans if span.what == Milestone.SERVICES_RUN.value), None)
    if not required_responses and services_ran_at is None:
        return None
    probe_samples = combine_samples(monitor.samples(), required_responses) if required_responses else []
    since_restore = [sample for sample in probe_samples if sample.at >= recovery.began]
    served_at = last_recovery_time(since_restore) if since_restore else services_ran_at  # no probes: rely on the tasks
    recovered_at = max(served_at or recovery.began, recovery.data_restored_at, recovery.began)  # whichever is later
    return round(recovery.seconds_until(recovered_at), 1)


def _measure_data_loss(
    monitor: Monitor, last_backup: TakenBackup, disaster_started_at: float, restored_marks: Collection[str]
) -> tuple[int, int, float | None]:
    """Return the number of marks at risk (written since the backup began), the number lost, and the RPO."""
    writes = [each for each in monitor.timed_writes if each.requested_at < disaster_started_at]
    at_risk = [each for each in writes if each.requested_at >= last_backup.started_at]
    lost = [each for each in at_risk if each.name not in restored_marks]
    restored_write_times = [each.requested_at for each in writes if each.name in restored_marks]
    rpo: float | None = None  # unknown if no write was at risk, or if none was restored
    if at_risk and not lost:
        rpo = 0.0
    elif lost and restored_write_times:
        rpo = round(disaster_started_at - max(restored_write_times), 1)  # the age of the newest restored mark
    return len(at_risk), len(lost), rpo


def last_recovery_time(samples: Sequence[Sample]) -> float:
    """Return when the samples last changed from failing to passing, or the first sample's time if they never did."""
    recovered_at = samples[0].at if samples else 0.0
    for before, after in pairwise(samples):
        if after.passed and not before.passed:
            recovered_at = after.at + after.delay_seconds + after.duration_seconds  # when its response arrived
    return recovered_at


def _measure_outage(samples: Sequence[Sample], windows: Sequence[Period], known: Sequence[Period] = ()) -> Outage:
    """Measure the total and the longest time for which the samples failed within the (start, end) windows.

    The `known` outages count too. They include stalls, in which requests were answered late but none failed.
    """
    periods = [period for since, until in windows for period in find_outages(samples, since, until)]
    lengths = [end - began for began, end in availability.merge_periods([*periods, *known])]
    last_passed_at = max((sample.at for sample in samples if sample.passed), default=-math.inf)
    has_ended = all(last_passed_at >= end for _, end in periods)  # a sample passed after every outage
    first_start, _ = windows[0]
    _, last_end = windows[-1]
    gaps = availability.find_unobserved_periods(samples, first_start, last_end)
    unobserved = sum(end - began for began, end in gaps)
    longest = max(lengths, default=0.0)
    return Outage(round(sum(lengths), 1), round(longest, 1), ended=has_ended, not_observed=round(unobserved, 1))


def _find_service_outages(samples: Samples, probes: Collection[str], windows: Sequence[Period]) -> list[Period]:
    """Return the periods within the windows in which no node answered one of the probes. They may overlap."""
    periods: list[Period] = []
    for probe, (since, until) in product(probes, windows):
        periods += availability.service_outages(samples, probe, since, until)
    return periods


def _measure_service_outage(samples: Samples, probes: Collection[str], periods: Sequence[Period]) -> Outage:
    """Measure the total and the longest time of the probes' outage `periods`."""
    total = sum(end - began for began, end in availability.merge_periods(periods))
    longest = max((end - began for began, end in periods), default=0.0)
    any_node_samples = combine_samples(samples, required_responses=dict.fromkeys(probes, 1))  # one answer is enough
    return Outage(round(total, 1), round(longest, 1), ended=not any_node_samples or any_node_samples[-1].passed)


def find_missed_targets(costs: Costs, targets: Targets) -> Iterator[Reason]:
    for name, measurement in measurements_by_target(costs).items():
        limit = getattr(targets, name)  # the seconds that drill.yaml allows, if it sets this target
        value = measurement.formatted
        if limit is not None and measurement.seconds > limit:
            text = message(
                "{target} is {seconds}; the target is {wanted:g} s", target=name, seconds=value, wanted=limit
            )
            if name == "service_outage":
                text = message("{missed} (this target also counts degraded service)", missed=text)
            yield Reason(Cause.TARGET_MISSED, text)


def find_undecided_targets(costs: Costs, targets: Targets) -> Iterator[Message]:
    """Yield a message for each target whose measurement is missing, or only a lower bound."""
    measurements = measurements_by_target(costs)
    for name in (name for name, limit in targets if limit is not None):
        measurement = measurements.get(name)
        if measurement is None:
            yield message("{target} was not measured", target=name)
        elif measurement.is_lower_bound:
            yield message(
                "{target} is {seconds}, but the measurement is incomplete, so the target cannot be checked",
                target=name,
                seconds=measurement.formatted,
            )


def time_recovery_phases(
    monitor: Monitor, confirmed_phases: Sequence[Span], started_at: float, required_responses: Mapping[str, int]
) -> list[Span]:
    """Return the phases of a recovery in the order in which they ended, timed by the monitor's samples.

    `confirmed_phases` were timed by the checks that follow the restore. Those start only after its last step, so their
    times are late, and are used only for a phase whose samples do not show the recovery.
    """
    # Readiness is sampled only while there is a leader, so a failed leader poll counts as "not ready".
    leaderless = (each for each in monitor.management_samples if not each.passed)
    samples_by_phase: dict[str, Sequence[Sample]] = {
        Milestone.LEADER: monitor.management_samples,
        Milestone.NODES_READY: sorted([*monitor.readiness_samples, *leaderless], key=lambda each: each.at),
        Milestone.PROBES_PASS: combine_samples(monitor.samples(), required_responses) if required_responses else [],
    }
    end_by_phase = {}
    for span in confirmed_phases:
        if span.what == Milestone.SERVICES_RUN.value:
            end_by_phase[span.what] = _find_tasks_running_time(monitor.task_samples, started_at, span.ended)
        else:
            end_by_phase[span.what] = _find_phase_end(span, samples_by_phase.get(span.what, ()), started_at)
    # Nodes cannot be ready before there is a leader, although one response can show both.
    ready_phase = as_message(Milestone.NODES_READY)
    if ready_phase in end_by_phase:
        leader_elected_at = end_by_phase.get(as_message(Milestone.LEADER), started_at)
        end_by_phase[ready_phase] = max(end_by_phase[ready_phase], leader_elected_at)
    phases: list[Span] = []  # each begins when the previous one ends
    for name in sorted(end_by_phase, key=lambda name: end_by_phase[name]):
        phases.append(Span(name, began=phases[-1].ended if phases else started_at, ended=end_by_phase[name]))
    return phases


def _find_phase_end(confirmed: Span, all_samples: Sequence[Sample], started_at: float) -> float:
    """Return when a phase's samples began to pass for good, or the confirmed end if they do not end with a pass."""
    samples = [each for each in all_samples if each.at >= started_at and each.was_observed]
    if confirmed.what != Milestone.PROBES_PASS.value:  # for probes, a later failure is real and delays the end
        # Ignore samples after the confirmed end: on a busy host, a slow answer would look like another election.
        samples = [each for each in samples if each.at <= confirmed.ended]
    return last_recovery_time(samples) if samples and samples[-1].passed else confirmed.ended


def _find_tasks_running_time(
    samples: Sequence[tuple[float, frozenset[str]]], started_at: float, confirmed_at: float
) -> float:
    """Return when all the recovered tasks first ran, or else `confirmed_at`. A sample is (time, running task ids)."""
    recovered_ids = next((running_ids for at, running_ids in samples if at >= confirmed_at), None)  # the final tasks
    for at, running_ids in samples:
        if recovered_ids and started_at <= at < confirmed_at and recovered_ids.issubset(running_ids):
            return at
    return confirmed_at
