"""Read the backups that a command names: one that cannot be read hides no other."""

from collections.abc import Sequence
from pathlib import Path

from swarmdrill.backup.inspector.source import read_backup
from swarmdrill.backup.inspector.state_files import StateFiles
from swarmdrill.base.errors import UsageProblem


def read_all(backups: Sequence[Path]) -> tuple[list[StateFiles], list[UsageProblem]]:
    """The state directories in the backups, and why others cannot be read."""
    files, unread = list[StateFiles](), list[UsageProblem]()
    for backup in backups:
        try:
            files += read_backup(backup, unread)
        except UsageProblem as problem:
            unread.append(problem)
    return files, unread
