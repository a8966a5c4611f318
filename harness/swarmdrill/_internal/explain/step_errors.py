"""Collect and quote the error messages that a drill's steps printed, which explain a failure or qualify a pass."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.text import collapse_whitespace
from swarmdrill._internal.execution.error_lines import WARNING_WORD, is_harmless, is_notice
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge.reasons import Cause, Reason, without_warnings
from swarmdrill._internal.judge.wording import append_omitted_count
from swarmdrill._internal.pipeline.outcome import StepErrors

MAX_STEPS = 4
_MAX_QUOTED_ERRORS = 3
_STEP_FAILURES = (Cause.STEP_FAILED, Cause.STEP_TIMED_OUT)
_ErrorKey = tuple[str, str, Sequence[str]]  # a step's phase, title and error lines


def collect_step_errors(
    runs: Sequence[StepRun], findings: Sequence[Reason], deploy_errors: Collection[str] = ()
) -> tuple[StepErrors, ...]:
    """Return the errors in the order in which they were printed. Identical errors of one step are listed once.

    Steps that exited with 0 count too, because a script can ignore an error. If there are too many, the failed steps
    are kept first, and then those on the machines of the `findings`. If nothing failed, the restore's are kept first.
    Otherwise the backup's first error is always kept, because the later ones may only follow from it.
    """
    runs_by_errors: dict[_ErrorKey, list[StepRun]] = {}
    for run in runs:
        routine = {*_list_routine_lines(run, runs, findings), *deploy_errors}
        if notable := tuple(line for line in run.result.masked_errors if line not in routine):
            runs_by_errors.setdefault((run.phase, run.title, notable), []).append(run)
    affected_machines = {each.machine for each in without_warnings(findings)}

    def sort_key(key: _ErrorKey) -> tuple[bool, ...]:
        all_succeeded = all(run.succeeded for run in runs_by_errors[key])
        is_unrelated = affected_machines.isdisjoint(run.machine for run in runs_by_errors[key])
        phase, _title, lines = key
        yields_to_restore = phase != "restore" and not without_warnings(findings)
        return all_succeeded, all(map(is_harmless, lines)), is_unrelated, yields_to_restore  # False sorts first

    collected = {}
    for key, same_runs in runs_by_errors.items():
        phase, title, lines = key
        machines = tuple(dict.fromkeys(run.machine for run in same_runs))
        collected[key] = StepErrors(phase, title, machines, lines, succeeded=all(run.succeeded for run in same_runs))
    ranked = sorted(collected, key=sort_key)
    if without_warnings(findings):
        failed_backups = [key for key, errors in collected.items() if _is_backup_error(errors)]
        ranked = [*dict.fromkeys([*failed_backups[:1], *ranked])]
    return tuple(errors for key, errors in collected.items() if key in ranked[:MAX_STEPS])


def _list_routine_lines(run: StepRun, runs: Sequence[StepRun], findings: Sequence[Reason]) -> set[str]:
    """Return the lines that cannot explain the failures, because they were also printed when all went well."""
    failures = without_warnings(findings)
    is_backup_good = all(each.at_fault == "restore" and each.cause not in _STEP_FAILURES for each in failures)
    failed_runs = [other for other in runs if not other.succeeded and not other.step.allow_failure]
    routine = set[str]()
    for other in runs if failures else ():
        if not other.succeeded:
            continue
        did_better = (other.phase, other.step) == (run.phase, run.step) and not run.succeeded
        is_setup = other.phase not in ("backup", "restore")
        precedes_failure = any(failed.phase == "restore" or failed.step == other.step for failed in failed_runs)
        if did_better or (other.phase == "backup" and is_backup_good):
            routine.update(other.result.masked_errors)
        elif is_setup or (other.phase == "backup" and precedes_failure):  # an error that it ignored may matter
            routine.update(filter(is_notice, other.result.masked_errors))
    return routine


def without_notices_of(step_errors: Iterable[StepErrors], passed: Sequence[StepErrors]) -> Iterator[StepErrors]:
    """Leave out the notices that the same step also printed in a drill that `passed`."""
    for errors in step_errors:
        same_step = [other for other in passed if (other.phase, other.step) == (errors.phase, errors.step)]
        routine = {line for other in same_step for line in other.lines if is_notice(line)}
        if lines := tuple(line for line in errors.lines if line not in routine):
            yield replace(errors, lines=lines)


def has_backup_error(step_errors: Iterable[StepErrors]) -> bool:
    return any(map(_is_backup_error, step_errors))


def _is_backup_error(errors: StepErrors) -> bool:
    """Return whether these are a backup's lines, and one of them is neither harmless nor a mere warning."""
    is_serious = (not is_harmless(line) and not WARNING_WORD.search(line) for line in errors.lines)
    return errors.phase == "backup" and any(is_serious)


def without_harmless_errors(step_errors: Iterable[StepErrors]) -> Iterator[StepErrors]:
    """Leave out the errors that a correct procedure prints too. If a step stopped at one, its finding quotes it."""
    for errors in step_errors:
        if lines := [line for line in errors.lines if not is_harmless(line)]:
            yield replace(errors, lines=lines)


def quote_step_errors(step_errors: Iterable[StepErrors], findings: Iterable[str]) -> Iterator[Message]:
    """Quote what the steps printed, apart from harmless errors and those that one of the `findings` already quotes."""
    shown = collapse_whitespace(" ".join(findings))
    for errors in without_harmless_errors(step_errors):
        lines = [line for line in errors.lines if line not in shown]
        if not lines:
            continue
        printed = append_omitted_count(" | ".join(lines[:_MAX_QUOTED_ERRORS]), len(lines[_MAX_QUOTED_ERRORS:]))
        step = message(
            "the {phase} step `{step}` on {machines:,}", phase=errors.phase, step=errors.step, machines=errors.machines
        )
        if errors.succeeded:
            yield message("{step} exited 0, but printed: {lines}", step=step, lines=printed)
        else:
            yield message("{step} printed: {lines}", step=step, lines=printed)
