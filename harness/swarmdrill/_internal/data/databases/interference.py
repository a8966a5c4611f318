"""Keep the database writer's own tables from being blamed on a procedure."""

from collections.abc import Sequence

from swarmdrill._internal.agent.protocol import WRITER_NAME
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.execution.steps import StepRun, title_of


def require_steps_unaffected_by_writer(runs: Sequence[StepRun]) -> None:
    """Raise UsageProblem if a step failed, and all its errors are about the writer's tables."""
    for run in (each for each in runs if not each.succeeded and not each.step.allow_failure):
        errors = run.result.error_lines
        if errors and all(WRITER_NAME in line for line in errors):
            raise UsageProblem(
                message(
                    "The {phase} step `{line}` failed on a table of swarmdrill's writer: {error}. If the procedure "
                    "handles only the tables that it knows, set writer: false in data.databases.",
                    phase=run.phase,
                    line=title_of(run.step),
                    error=run.result.masked_errors[0],
                )
            )
