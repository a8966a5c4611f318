"""Collect the error messages that a drill's steps printed, which explain a failure or qualify a pass."""

from collections.abc import Sequence

from swarmdrill._internal.judge.reasons import Reason, without_warnings
from swarmdrill._internal.pipeline.execution.steps import StepRun
from swarmdrill._internal.pipeline.outcome import StepErrors

MAX_STEPS = 4
_ErrorKey = tuple[str, str, Sequence[str]]  # a step's phase, title and error lines


def collect_step_errors(runs: Sequence[StepRun], findings: Sequence[Reason]) -> tuple[StepErrors, ...]:
    """Return the errors in the order in which they were printed. Identical errors of one step are listed once.

    Steps that exited with 0 count too, because a script can ignore an error. If there are too many, the failed steps
    are kept first, and then those on the machines of the `findings`. If nothing failed, the restore's are kept first.
    """
    runs_by_errors: dict[_ErrorKey, list[StepRun]] = {}
    for run in runs:
        if run.result.error_lines:
            runs_by_errors.setdefault((run.phase, run.title, run.result.error_lines), []).append(run)
    affected_machines = {each.machine for each in without_warnings(findings)}

    def sort_key(key: _ErrorKey) -> tuple[bool, bool, bool]:
        all_succeeded = all(run.succeeded for run in runs_by_errors[key])
        is_unrelated = affected_machines.isdisjoint(run.machine for run in runs_by_errors[key])
        phase, _title, _lines = key
        yields_to_restore = phase != "restore" and not without_warnings(findings)
        return all_succeeded, is_unrelated, yields_to_restore  # False sorts first

    most_relevant = sorted(runs_by_errors, key=sort_key)[:MAX_STEPS]
    return tuple(
        StepErrors(phase, title, tuple(dict.fromkeys(each.machine for each in same_runs)), lines)
        for (phase, title, lines), same_runs in runs_by_errors.items()
        if (phase, title, lines) in most_relevant
    )
