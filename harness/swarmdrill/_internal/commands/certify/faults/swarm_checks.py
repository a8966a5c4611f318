"""Observe the swarm after each backup and restore of a fault drill, and rule out the lab when something has failed."""

from collections.abc import Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.health import read_drill_health
from swarmdrill._internal.execution.steps import StepRun, show_failures
from swarmdrill._internal.judge import checks
from swarmdrill._internal.judge.attribution import find_culprit, is_timeout
from swarmdrill._internal.judge.data import check_data
from swarmdrill._internal.judge.faults.observation import StepResults
from swarmdrill._internal.judge.plain_containers import check_plain_containers
from swarmdrill._internal.judge.reasons import Reason, without_warnings
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.observe.observer import Observer
from swarmdrill._internal.pipeline.backup_checks import check_steps
from swarmdrill._internal.pipeline.backup_stage import build_backup_baseline
from swarmdrill._internal.pipeline.context import Deployment, DrillContext
from swarmdrill._internal.pipeline.recovery import create_observer, wait_until_healthy

# Service discovery and overlay traffic are left to the restores: they take up to a minute to heal after each restart.
_RUNNING_CHECKS = (
    checks.check_leader,
    checks.check_engines,
    checks.check_nodes,
    checks.check_services,
    checks.check_containers,
    check_plain_containers,
    checks.check_probes,
    check_data,
)
_OUTPUT_LINES = 5


def create_quick_observer(deployment: Deployment, since: float) -> Observer:
    """Return an observer that neither tests the network nor schedules a task."""
    return replace(create_observer(deployment, since), read_only=True, tests_network=False)


def check_running(deployment: Deployment, since: float) -> Checkpoint:
    """Wait until the nodes and services run as they did in the baseline, each service with its data."""
    observer = create_quick_observer(deployment, since)
    baseline = build_backup_baseline(deployment)
    return wait_until_healthy(deployment.context, message("backup"), observer, baseline, _RUNNING_CHECKS)


def summarize_steps(runs: Sequence[StepRun], not_run: Sequence[Message] = ()) -> StepResults:
    """Return the failures of a backup's or restore's steps, and their last lines of output. Mark them in the trace."""
    show_failures(runs)
    failures = [
        message("{machine}: {line}", machine=each.machine, line=each.text)
        for each in without_warnings(check_steps(runs))
    ]
    failed_runs = [each for each in runs if not each.succeeded]
    lines = []
    for run in failed_runs or runs:
        lines += [f"{run.machine}: {line}" for line in run.result.masked_output.splitlines()[-_OUTPUT_LINES:]]
    return StepResults((*failures, *not_run), tuple(dict.fromkeys(lines)))


def find_lab_failures(context: DrillContext, failures: Sequence[Reason], first_run_index: int) -> tuple[Message, ...]:
    """Return the lab's or Docker's problems that could explain `failures`, in the steps from `first_run_index`."""
    if not failures:
        return ()
    health = read_drill_health(context.cluster, failures, context.step_runner.runs[first_run_index:])
    if not all(map(is_timeout, failures)):  # overload can explain only timeouts
        health = replace(health, machines=tuple(replace(each, overloaded=False) for each in health.machines))
    return find_culprit({each.cause for each in failures}, health).explanation
