"""Choose the lines of a failing task's output that a report shows, and redact them like the output of a step."""

from collections.abc import Mapping

from swarmdrill._internal.base import secret_values
from swarmdrill._internal.execution.error_lines import find_error_lines, safe_lines

_LAST_LINES = 3


def select_task_output(output: str, environment: Mapping[str, str]) -> tuple[str, ...]:
    """Return the last lines. If none reads like an error, as in a stack trace, the last one that does comes first."""
    secret_values.remember_variables(environment)
    lines = safe_lines(output)
    last_lines = lines[-_LAST_LINES:]
    errors = [line for line in lines if find_error_lines(line)]
    if errors and errors[-1] not in last_lines:
        last_lines = [errors[-1], "...", *last_lines[1:]]
    return tuple(dict.fromkeys(last_lines))
