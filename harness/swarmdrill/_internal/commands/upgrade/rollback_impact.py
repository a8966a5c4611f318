"""Describe what the lab saw during a rollback: its outages, and what became of the listed data."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.phases import Milestone
from swarmdrill._internal.commands.upgrade import load
from swarmdrill._internal.commands.upgrade.outcome import Downtime
from swarmdrill._internal.judge.coverage import build_coverage_table
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.results import CoverageRow
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.pipeline.recovery_times import RecoveryTimes


def describe_outages(
    deployment: Deployment, times: RecoveryTimes | None, since: float, until: float
) -> Iterator[Message]:
    """Yield the outages between two Unix times. `times` has the progress of the recovery, if it was reached."""
    monitor = deployment.context.monitor
    if times and (moment := times.ended_at(Milestone.SERVICES_RUN)):
        yield message("all services ran after {seconds:.0f} s", seconds=moment - since)
    if times and (moment := times.ended_at(Milestone.DISCOVERY_WORKS)):
        yield message("service discovery failed, and worked again after {seconds:.0f} s", seconds=moment - since)
    requests = load.summarize_requests(monitor, deployment.required_responses, since, until)
    if requests.sent:
        yield message(
            "behind a load balancer, {failed} of {sent} requests would have failed",
            failed=requests.failed_behind_balancer or 0,
            sent=requests.sent,
        )
    if longest := requests.longest_outage_seconds:
        yield message("service outage {longest:.1f} s", longest=longest)
    if unmanaged := load.longest_outage_seconds(monitor.management_samples, since, until):
        yield message("management outage {unmanaged:.1f} s", unmanaged=unmanaged)


def describe_downtime(downtimes: Sequence[Downtime]) -> Iterator[Message]:
    if stopped := [downtime for downtime in downtimes if downtime.seconds]:
        times = [message("{service} for {seconds:.0f} s", service=one.service, seconds=one.seconds) for one in stopped]
        yield message("without a running task: {services:,}", services=times)


def weigh_listed_stores(checkpoints: Sequence[Checkpoint]) -> list[CoverageRow]:
    """Return the result of each listed store at the last of a rollback's checkpoints; none if it has none."""
    last = checkpoints[-1:]
    listed = {(each.kind, each.name) for one in last for each in one.baseline.data.stores if each.is_listed}
    return [each for each in build_coverage_table(last) if (each.kind, each.name) in listed]
