"""Mark each start of `verify --drill`, so that an earlier good result cannot stand in for a run that ends without any.

A marker is an empty file whose name says when which drill began on which backup, so it fits on a full disk.
"""

import hashlib
import os
import re
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from enum import IntEnum
from pathlib import Path

from swarmdrill._internal.commands.verify.history.records import Origin, PastRun
from swarmdrill._internal.reports.signed_results import ARCHIVE_TIME_FORMAT, VERIFICATIONS_DIRECTORY

# It loads only on POSIX systems.
lazy from swarmdrill._internal.base import locks

_PREFIX = ".swarmdrill-started"
_MARKER_NAME = re.compile(rf"{re.escape(_PREFIX)}-(\d{{1,11}}\.\d+)-(\w+)-(\w+)")
_SHARED_MARKER = "swarmdrill-last-verification.txt"  # earlier versions kept one time for all drills


class Likeness(IntEnum):
    NONE = 0
    SAME_DRILL = 1
    SAME_BACKUP = 2  # and the same drill


@dataclass(frozen=True)
class Start:
    """A run that has no result. `drill` and `backup` are digests of their paths."""

    began: datetime
    drill: str = ""
    backup: str = ""
    is_running: bool = False

    def rate_likeness(self, run: PastRun) -> Likeness:
        if self.drill != _digest(run.origin.drill_file):
            return Likeness.NONE
        return Likeness.SAME_BACKUP if self.backup == _digest(run.origin.backup_directory) else Likeness.SAME_DRILL


@contextmanager
def marking(reports: Path, origin: Origin) -> Iterator[None]:
    """Leave a marker, which counts as running during the block. Without earlier results, none is needed."""
    with ExitStack() as held:
        with suppress(OSError):  # the run itself reports a directory that it cannot write
            if (reports / VERIFICATIONS_DIRECTORY).is_dir():
                name = f"{_PREFIX}-{datetime.now(UTC).timestamp():.6f}-{_identify(origin)}"
                held.enter_context(locks.hold_empty_file(reports / name))
        yield


def clear(reports: Path, origin: Origin) -> None:
    """Remove the markers of a drill and backup that now have a result."""
    for path in reports.glob(f"{_PREFIX}-*-{_identify(origin)}"):
        path.unlink()


def read_starts(reports: Path) -> Iterator[Start]:
    for path in reports.glob(f"{_PREFIX}-*"):
        if match := _MARKER_NAME.fullmatch(path.name):
            seconds, drill, backup = match.groups()
            is_running = sys.platform == "linux" and locks.is_lock_held(path)
            yield Start(datetime.fromtimestamp(float(seconds), UTC), drill, backup, is_running)
    with suppress(OSError, ValueError):
        text = (reports / _SHARED_MARKER).read_text(encoding="ascii")
        began = datetime.strptime(text, ARCHIVE_TIME_FORMAT).replace(tzinfo=UTC)
        if not any((reports / VERIFICATIONS_DIRECTORY).glob(f"{text}-*")):
            yield Start(began)


def _identify(origin: Origin) -> str:
    return f"{_digest(origin.drill_file)}-{_digest(origin.backup_directory)}"


def _digest(path: str) -> str:
    return hashlib.sha256(os.fsencode(path)).hexdigest()[:12]
