"""Read the backups that a command names: one that cannot be read hides no other."""

import argparse
import sys
from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from pathlib import Path

from swarmdrill.backup.inspector.latest import select_latest
from swarmdrill.backup.inspector.source import ScanResult, Unreadable, scan
from swarmdrill.backup.inspector.state_directories import Room
from swarmdrill.backup.inspector.state_files import StateFiles
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.cli.backups import words


def add_latest_option(parser: argparse.ArgumentParser) -> None:
    """Add `--latest`."""
    parser.add_argument("--latest", action="store_true", help=said("check only the newest backup of each manager"))


def read_all(
    backups: Sequence[Path], *, latest: bool = False, keys: Sequence[bytes] = ()
) -> tuple[list[StateFiles], list[UsageProblem]]:
    """Return the state directories in the backups, and the errors. Skipped files are named on standard error."""
    results: Iterable[ScanResult] = (each for backup in backups for each in scan(backup, None if latest else Room()))
    if latest:
        results = select_latest(results, datetime.now(UTC), keys)
    files, unread = list[StateFiles](), list[UsageProblem]()
    for each in results:
        if isinstance(each, StateFiles):
            files.append(each)
        elif isinstance(each, Unreadable):
            unread.append(each.problem)
        else:
            words.show([said("· {note}", note=each.note)], sys.stderr)
    return files, unread
