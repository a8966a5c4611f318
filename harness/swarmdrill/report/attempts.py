"""The last command in a reports directory: that it began, which runs are its own, and how it ended.

A command that fails early stores no run. Without this note, `merge` would take the run before it for its result.
"""

import math
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from pydantic import TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.stored import OPEN
from swarmdrill.report import last_run

FILE = "swarmdrill-attempt.json"
MERGE = "merge"


@dataclass(frozen=True, config=OPEN)
class CommandAttempt:
    """`earlier` has the ids of the runs that were there before it. `runs` and the exit `status` come at its end.

    `began` is in seconds since the epoch.
    """

    command: str
    began: float
    earlier: tuple[str, ...]
    runs: tuple[str, ...] = ()
    status: int | None = None


_STORED = TypeAdapter(CommandAttempt)


def stored_ids(reports: Path) -> tuple[str, ...]:
    """The ids of all runs in a reports directory, the oldest first."""
    return tuple(sorted(path.stem for path in reports.glob("results/*Z-*.json")))


def begin(command: str, reports: Path) -> CommandAttempt:
    """Note that the runs in a directory are no longer its result."""
    attempt = CommandAttempt(command, time.time(), stored_ids(reports))
    _write(attempt, reports)
    return attempt


def end(attempt: CommandAttempt, reports: Path, status: int, runs: tuple[str, ...] = ()) -> None:
    """Note how it ended. Its runs are those that were stored since it began, unless `runs` names them."""
    since = tuple(each for each in stored_ids(reports) if each not in attempt.earlier)
    _write(replace(attempt, runs=runs or since, status=int(status)), reports)


def last(reports: Path) -> CommandAttempt | None:
    """None where there is no note, or where a run was stored after the command had ended."""
    if not (reports / FILE).is_file():
        return None
    try:
        attempt = _STORED.validate_json((reports / FILE).read_bytes())
    except ValidationError:
        return CommandAttempt("", math.inf, stored_ids(reports))
    is_over = attempt.status is not None and set(stored_ids(reports)) - {*attempt.earlier, *attempt.runs}
    return None if is_over else attempt


def remove_junit(reports: Path) -> None:
    """Remove the last JUnit file, which CI would show as this command's. Another program's file stays."""
    with suppress(UsageProblem, OSError):
        last_run.junit(reports).unlink()


def _write(attempt: CommandAttempt, reports: Path) -> None:
    # In place: a full disk leaves a damaged note, which vouches for no run. The command names the problem.
    with suppress(OSError):
        if (reports / "results").is_dir():
            (reports / FILE).write_bytes(_STORED.dump_json(attempt, indent=1) + b"\n")
