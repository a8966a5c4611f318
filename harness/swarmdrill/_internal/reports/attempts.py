"""Record the last command that wrote to a reports directory: its start time, stored runs and exit status.

A command that fails early stores no run. Without this record, `merge` would mistake the previous run for its result.
"""

import math
import time
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from pydantic import TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.serialization import IGNORE_UNKNOWN_FIELDS
from swarmdrill._internal.reports import owned_files

ATTEMPT_FILE = "swarmdrill-attempt.json"
MERGE_COMMAND = "merge"
# A second record, which other commands leave alone, so that they cannot hide a drill that ended without a certificate.
_DRILL_ATTEMPT_FILE = "swarmdrill-last-drill.json"
_DRILL_COMMANDS = ("certify", MERGE_COMMAND)


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class CommandAttempt:
    """One execution of a command. `began` is in seconds since the epoch. `earlier` has the ids of the runs that were
    stored before the command started. `runs` and the exit `status` are set when the command ends.
    """

    command: str
    began: float
    earlier: tuple[str, ...]
    runs: tuple[str, ...] = ()
    status: int | None = None


_ADAPTER = TypeAdapter(CommandAttempt)


def stored_run_ids(reports: Path) -> tuple[str, ...]:
    """Return the ids of all runs in a reports directory, oldest first."""
    return tuple(sorted(path.stem for path in reports.glob("results/*Z-*.json")))


def record_start(command: str, reports: Path) -> CommandAttempt:
    """Record that a command has started, so that earlier runs do not count as the directory's result."""
    attempt = CommandAttempt(command, time.time(), stored_run_ids(reports))
    _write(attempt, reports)
    return attempt


def record_end(attempt: CommandAttempt, reports: Path, status: int, runs: tuple[str, ...] = ()) -> None:
    """Record the command's exit status and runs. `runs` defaults to those stored since it started."""
    new_runs = tuple(each for each in stored_run_ids(reports) if each not in attempt.earlier)
    _write(replace(attempt, runs=runs or new_runs, status=int(status)), reports)


def read_last_attempt(reports: Path) -> CommandAttempt | None:
    """Return the last recorded command, or None if there is none or a run was stored after it ended."""
    if not (reports / ATTEMPT_FILE).is_file():
        return None
    attempt = _read(reports / ATTEMPT_FILE)
    if attempt.status is None:  # the command has not ended
        return attempt
    later_runs = set(stored_run_ids(reports)) - {*attempt.earlier, *attempt.runs}
    return None if later_runs else attempt


def read_last_drill_attempt(reports: Path) -> CommandAttempt | None:
    """Return the last recorded `certify` or `merge`, whatever other commands have run since."""
    for path in (reports / _DRILL_ATTEMPT_FILE, reports / ATTEMPT_FILE):  # earlier versions wrote only the second
        if path.is_file() and (attempt := _read(path)).command in _DRILL_COMMANDS:
            return attempt
    return None


def _read(path: Path) -> CommandAttempt:
    try:
        return _ADAPTER.validate_json(path.read_bytes())
    except ValidationError:
        # Treat a damaged record as an unfinished command that began after every stored run, so that none counts.
        command = "certify" if path.name == _DRILL_ATTEMPT_FILE else ""
        return CommandAttempt(command, began=math.inf, earlier=stored_run_ids(path.parent))


def remove_junit(reports: Path) -> None:
    """Remove the previous command's JUnit file, which CI would show as this one's result. Keep a foreign file."""
    with suppress(UsageProblem, OSError):
        owned_files.junit_file_path(reports).unlink()


def _write(attempt: CommandAttempt, reports: Path) -> None:
    # Not atomic on purpose: a full disk must leave a damaged record, so that no earlier run counts as the result.
    with suppress(OSError):
        content = _ADAPTER.dump_json(attempt, indent=1) + b"\n"
        has_runs = (reports / "results").is_dir()
        if has_runs:
            (reports / ATTEMPT_FILE).write_bytes(content)
        if attempt.command in _DRILL_COMMANDS and (has_runs or (reports / "certificates").is_dir()):
            (reports / _DRILL_ATTEMPT_FILE).write_bytes(content)
