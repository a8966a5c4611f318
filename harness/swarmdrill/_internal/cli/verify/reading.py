"""Read the backups named on the command line, and continue past unreadable ones."""

import glob
import shlex
import sys
from collections.abc import Iterator, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

from swarmdrill._internal.backup.inspector.latest import find_newer_namesakes, scan_latest
from swarmdrill._internal.backup.inspector.results import ScanResult, UnreadableBackup
from swarmdrill._internal.backup.inspector.selection import skip_spare_copies, skip_worker_backups
from swarmdrill._internal.backup.inspector.source import scan
from swarmdrill._internal.backup.inspector.state_directories import MemoryBudget
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.cli.verify import formatting


class ReadBackups(NamedTuple):
    state_directories: list[StateFiles]
    errors: list[UsageProblem]
    newer_archives: list[str]  # skipped by `--latest`, although they may be failed backups


def format_exclude_option(state: StateFiles) -> str:
    """Return the `--exclude` option that skips only this backup, quoted for a shell."""
    source, root = state.location
    is_whole_archive = state.name == str(source) and not Path(state.name).is_dir()
    path = Path(str(source), "" if is_whole_archive else root)
    return f"--exclude={shlex.quote(glob.escape(str(path)))}"


def read_all(
    backups: Sequence[Path],
    *,
    latest_only: bool = False,
    unlock_keys: Sequence[bytes] = (),
    exclude: Sequence[str] | None = None,
) -> tuple[list[StateFiles], list[UsageProblem]]:
    """Return the backups' state directories, and an error for each unreadable backup. List skipped files on stderr.

    `exclude` has the patterns of `--exclude`; None if the command lacks that option.
    """
    result = read_backup_arguments(backups, unlock_keys, latest_only=latest_only, exclude=exclude)
    return result.state_directories, result.errors


def read_backup_arguments(
    backups: Sequence[Path], unlock_keys: Sequence[bytes], *, latest_only: bool, exclude: Sequence[str] | None
) -> ReadBackups:
    """Read the backups as `read_all` does, and also return the newer archives that `--latest` has skipped."""
    selected = list(_select_backups(backups, latest_only, unlock_keys, exclude or ()))
    state_directories: list[StateFiles] = []
    errors: list[UsageProblem] = []
    lookalikes: list[UnreadableBackup] = []  # unreadable files that count only because they resemble a backup
    for each in selected:
        if isinstance(each, StateFiles):
            state_directories.append(each)
        elif isinstance(each, UnreadableBackup):
            errors.append(each.problem)
            if each.similar_backup and exclude is not None:
                lookalikes.append(each)
        else:  # a skipped file
            formatting.print_lines([message("· {note}", note=each.note)], sys.stderr)
    for each in lookalikes:
        note = message(
            "{file} counts as a backup because it resembles {other}. If it is unrelated, skip it with --exclude.",
            file=each.path,
            other=each.similar_backup,
        )
        formatting.print_lines([message("· {note}", note=note)], sys.stderr)
    if exclude and not (state_directories or errors):
        raise UsageProblem(message("--exclude matches every backup, so there is nothing to check"))
    newer_archives = list(find_newer_namesakes(selected)) if latest_only else []
    if newer_archives and exclude is not None:
        warning = message(
            "! The newest backup may have failed: {files:,}. If that is unrelated, skip it with --exclude.",
            files=newer_archives,
        )
        formatting.print_lines([warning], sys.stderr)
    return ReadBackups(state_directories, errors, newer_archives)


def _select_backups(
    backups: Sequence[Path], latest_only: bool, unlock_keys: Sequence[bytes], exclude: Sequence[str]
) -> Iterator[ScanResult]:
    now = datetime.now(UTC)
    if latest_only:
        yield from skip_worker_backups(scan_latest(backups, exclude, now, unlock_keys), now, unlock_keys)
    else:
        for backup in backups:
            results = skip_spare_copies(scan(backup, MemoryBudget(), exclude), backup)
            yield from skip_worker_backups(results, now, unlock_keys)
