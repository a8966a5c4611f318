"""Select each manager's newest backup, without letting an older good backup hide a newer failed one.

Each scan result is a `StateFiles` (one backup of one node), an `UnreadableBackup` or a `SkippedFile` (a note).
"""

import math
from collections.abc import Iterable, Iterator, Mapping, Sequence
from datetime import datetime
from functools import partial
from pathlib import Path

from swarmdrill._internal.backup.inspector.archives import InnerArchive
from swarmdrill._internal.backup.inspector.backup_set import assess_backup_set
from swarmdrill._internal.backup.inspector.dated_paths import is_dated_before, job_of, sortable_dates
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect
from swarmdrill._internal.backup.inspector.old_archives import OldArchives
from swarmdrill._internal.backup.inspector.predecessor import compare_with_earlier, is_of_other_swarm
from swarmdrill._internal.backup.inspector.results import SAME_RUN_WINDOW, ScanResult, SkippedFile, UnreadableBackup
from swarmdrill._internal.backup.inspector.series import name_words
from swarmdrill._internal.backup.inspector.source import STDIN, Exclusions, scan
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message


def scan_latest(
    backups: Sequence[Path], exclude: Sequence[str], now: datetime, unlock_keys: Sequence[bytes]
) -> Iterable[ScanResult]:
    """Scan the backups and apply `select_latest` to them. To save time, first try to do without the old archives."""
    if STDIN not in backups and not any(map(Path.is_fifo, backups)):  # a pipe can be read only once
        for may_skip_states in (True, False):
            old_archives = OldArchives(partial(scan, budget=None, exclude=exclude), may_skip_states=may_skip_states)
            selected = _select_without_old_archives(backups, exclude, old_archives, now, unlock_keys)
            if selected is not None:
                return selected
    results = (each for backup in backups for each in scan(backup, budget=None, exclude=exclude))
    return select_latest(results, now, unlock_keys)


def _select_without_old_archives(
    backups: Sequence[Path],
    exclude: Sequence[str],
    old_archives: OldArchives,
    now: datetime,
    unlock_keys: Sequence[bytes],
) -> list[ScanResult] | None:
    """Select from the recent backups only. Return None if an unread archive might change the selection."""
    exclusions = Exclusions(exclude)
    # Choose the archives to leave unread among the given paths. `scan` chooses more, inside each directory.
    old_archives.choose_from(each for each in backups if not exclusions.matches(each))
    to_read = [each for each in backups if each not in old_archives.skipped_mtimes]
    results = (each for path in to_read for each in scan(path, budget=None, exclude=exclude, old_archives=old_archives))
    selected = list(select_latest(results, now, unlock_keys))
    unread_mtimes = old_archives.skipped_mtimes  # by path
    if not unread_mtimes:
        return selected
    managers = [each for each in selected if isinstance(each, StateFiles) and not each.is_worker]
    inspected = [(files, inspect(files, now, unlock_keys=unlock_keys)) for files in managers]
    clock_margin = SAME_RUN_WINDOW.total_seconds()  # the clocks of the nodes and of the storage may differ
    if old_archives.newest_skipped_state + clock_margin >= _oldest_good_backup_time(inspected):
        return None  # an unread archive may be newer than some manager's good backup
    count = len(unread_mtimes)
    note = message("Older archives not read, because there are newer good backups: {count}", count=count)
    return [SkippedFile(str(min(unread_mtimes)), note), *selected]


def select_latest(results: Iterable[ScanResult], now: datetime, unlock_keys: Sequence[bytes]) -> Iterator[ScanResult]:
    """Yield each node's newest backup and the failed backups. Skip old backups of former managers and swarms.

    A backup has failed if it is unreadable or cannot be restored. It is skipped with a note only if the selected
    backups are all good and newer.
    """
    newest_by_node: dict[str, StateFiles] = {}  # by node id
    previous_by_node: dict[str, StateFiles] = {}  # the backup before each of those
    failures: list[UnreadableBackup] = []
    for result in results:
        if isinstance(result, SkippedFile):
            yield result
        elif isinstance(result, UnreadableBackup):
            failures.append(result)
        elif not result.node_id:  # its certificate is missing or damaged
            failures += _failure_if_unusable(result, now, unlock_keys)
        elif result.node_id not in newest_by_node:
            newest_by_node[result.node_id] = result  # the node's first backup
        else:
            older, newer = _in_order(newest_by_node[result.node_id], result)
            newest_by_node[result.node_id] = newer
            if older.modified_at != newer.modified_at:  # otherwise it is a second copy, such as latest.tar
                _, previous_by_node[result.node_id] = _in_order(previous_by_node.get(result.node_id, older), older)
            # `modified_at` is the newest file's time, so a later backup that lost that file only looks older. Check it.
            may_be_later = _backup_time_upper_bound(older) >= newer.modified_at.timestamp()
            if may_be_later and not older.is_worker and not _is_earlier_run(older, newer):
                # An expired certificate or an earlier unlock key is no sign of that: old backups have them.
                valid_until = older.identity.valid_until if older.identity else now
                failures += _failure_if_unusable(older, min(now, valid_until), unlock_keys=())
    yield from (files for files in newest_by_node.values() if files.is_worker)
    manager_backups = [files for files in newest_by_node.values() if not files.is_worker]
    yield from _skip_outdated(manager_backups, failures, now, unlock_keys)
    if manager_backups:
        yield from _compare_newest(manager_backups, previous_by_node, now, unlock_keys)


def _compare_newest(
    manager_backups: Sequence[StateFiles],
    previous_by_node: Mapping[str, StateFiles],
    now: datetime,
    unlock_keys: Sequence[bytes],
) -> Iterator[ScanResult]:
    """Compare the newest of the managers' backups with the run before it, and with the last of an earlier swarm."""
    *others, newest_files = sorted(manager_backups, key=lambda files: files.modified_at)
    newest = inspect(newest_files, now, unlock_keys=unlock_keys)
    foreign = (files for files in reversed(others) if _cluster_id(files) != _cluster_id(newest_files))
    inspected = (inspect(files, now, unlock_keys=unlock_keys) for files in foreign)
    earlier_swarm = next((each for each in inspected if _is_of_earlier_swarm(each, newest)), None)
    own_previous = previous_by_node.get(newest_files.node_id)
    previous = inspect(own_previous, now, unlock_keys=unlock_keys) if own_previous else earlier_swarm
    yield from compare_with_earlier(newest, previous, earlier_swarm)


def _cluster_id(files: StateFiles) -> str:
    return identity.cluster_id if (identity := files.identity) else ""


def _in_order(one: StateFiles, other: StateFiles) -> tuple[StateFiles, StateFiles]:
    """Return the older and the newer of a node's backups. After `cp -r`, only the dates in their paths tell."""
    older, newer = sorted((one, other), key=lambda files: (files.modified_at, _backup_time_upper_bound(files)))
    if newer.modified_at - older.modified_at < SAME_RUN_WINDOW and _is_earlier_run(newer, older):
        return newer, older
    return older, newer


def _is_earlier_run(one: StateFiles, other: StateFiles) -> bool:
    return job_of(one.name) == job_of(other.name) and is_dated_before(one.name, other.name)


def find_newer_namesakes(selected: Sequence[ScanResult]) -> Iterator[str]:
    """Yield the skipped archives that are newer than a selected backup, and have its file name in another directory.

    Their paths do not tell a failed run (red/m1.tgz, then blue/m1.tgz) from another job (state/m1.tgz, volumes/m1.tgz).
    """
    backups = [each for each in selected if isinstance(each, StateFiles)]
    # Of the skipped files, only the archives in which no state was found have a time.
    archives = (each for each in selected if isinstance(each, SkippedFile) and math.isfinite(each.modified_at))
    return (each.path for each in archives if any(_is_newer_namesake(each, backup) for backup in backups))


def _is_newer_namesake(archive: SkippedFile, backup: StateFiles) -> bool:
    source, _ = backup.location
    if archive.modified_at <= backup.modified_at.timestamp() and not is_dated_before(str(source), archive.path):
        return False
    path = Path(archive.path)
    backup_paths = [str(source), str(source.outer)] if isinstance(source, InnerArchive) else [str(source)]
    return any(
        each.parent != path.parent and name_words(each.name) == name_words(path.name)
        for each in map(Path, backup_paths)
    )


def _skip_outdated(
    manager_backups: Sequence[StateFiles], failures: Sequence[UnreadableBackup], now: datetime, keys: Sequence[bytes]
) -> Iterator[ScanResult]:
    """Yield the backups and the failures, with a note instead of each outdated backup and each old failure."""
    current_backups = []  # without those of former managers and earlier swarms
    if manager_backups:
        newest = inspect(max(manager_backups, key=lambda files: files.modified_at), now, unlock_keys=keys)
        for files in manager_backups:
            inspection = inspect(files, now, unlock_keys=keys)
            if _is_of_former_manager(files, inspection, newest):
                note = message("Skipped the backup of a former manager: {file}", file=files.name)
                yield SkippedFile(files.name, note)
            elif _is_of_earlier_swarm(inspection, newest):
                note = message("Skipped the backup of an earlier swarm: {file}", file=files.name)
                yield SkippedFile(files.name, note)
            else:
                current_backups.append((files, inspection))
                yield files
    if not failures:
        return
    superseded_before = _oldest_good_backup_time(current_backups)
    backup_set = assess_backup_set(current_backups, keys)
    is_complete = bool(backup_set and backup_set.managers and not backup_set.without_backup)  # `managers` is a count
    current = [files for files, _ in current_backups]
    for failure in failures:
        margin = 0.0 if is_complete else _margin_for_missing_manager(failure, current)
        if _is_superseded(failure, current, superseded_before - margin):
            yield SkippedFile(failure.path, message("Skipped an older, unusable backup: {file}", file=failure.path))
        else:
            yield failure


def _margin_for_missing_manager(failure: UnreadableBackup, current: Sequence[StateFiles]) -> float:
    """Return by how many seconds a failure must precede the `current` backups, if some manager has none.

    It may be that manager's newest backup if it is from their run, or is named like theirs with another host number.
    """
    if any(_is_of_job(failure, files) for files in current):
        return 0.0
    names = {" ".join(job_of(str(files.location[0]))) for files in current}
    name = " ".join(job_of(failure.path))
    is_named_alike = name_words(name) in map(name_words, names)
    has_same_host = name_words(name, keep_host_numbers=True) in {
        name_words(other, keep_host_numbers=True) for other in names
    }
    return math.inf if is_named_alike and not has_same_host else SAME_RUN_WINDOW.total_seconds()


def _is_of_job(failure: UnreadableBackup, files: StateFiles) -> bool:
    return job_of(failure.path) == job_of(str(files.location[0]))


def _is_superseded(failure: UnreadableBackup, current: Sequence[StateFiles], superseded_before: float) -> bool:
    """Whether the `current` backups are all good and newer than a failed one."""
    if superseded_before == -math.inf:
        return False
    if failure.modified_at < superseded_before:
        return not _may_be_newer_than_its_mtime(failure, [str(files.location[0]) for files in current])
    return _is_older_than_its_mtime(failure, current)


def _is_older_than_its_mtime(failure: UnreadableBackup, current: Sequence[StateFiles]) -> bool:
    """Whether a failed backup's path has an earlier date than all `current` archives, and it was copied with them.

    A download, or `cp` without `-p`, gives every archive the time of the copy. A file that was written well after the
    good archives is a later run, whatever its name says.
    """
    sources = [files.location[0] for files in current]
    return any(_is_of_job(failure, files) for files in current) and all(
        isinstance(each, Path)
        and each.is_file()
        and is_dated_before(failure.path, str(each))
        and failure.modified_at < each.stat().st_mtime + SAME_RUN_WINDOW.total_seconds()
        for each in sources
    )


def _may_be_newer_than_its_mtime(failure: UnreadableBackup, current_paths: Sequence[str]) -> bool:
    """Whether a failed backup's path has a later date than its job's good backup, or its time is unknown.

    An interrupted copy may have any time. For example, `rsync --partial` dates what it leaves behind at the epoch.
    """
    dates = sortable_dates(failure.path)
    good_dates = [sortable_dates(each) for each in current_paths if job_of(each) == job_of(failure.path)]
    if good_dates and dates != min(good_dates):
        return dates > min(good_dates)
    return failure.modified_at <= 0


def _is_of_former_manager(files: StateFiles, inspection: Inspection, newest: Inspection) -> bool:
    """Whether a backup, given as `files` and their `inspection`, is of a manager that left before the `newest` one."""
    if not newest.state or not newest.is_good or files.node_id in newest.state.manager_ids:
        return False
    if not inspection.identity or not newest.identity or inspection.identity.cluster_id != newest.identity.cluster_id:
        return False  # it may belong to another swarm
    # A non-member that was backed up by the same run of the backup job suggests a split cluster, so it is kept.
    return newest.written - files.modified_at > SAME_RUN_WINDOW  # `written` is the time of its newest file


def _is_of_earlier_swarm(backup: Inspection, newest: Inspection) -> bool:
    """Whether a backup is of another swarm than the `newest`, and from an earlier run. Two live swarms are refused."""
    return is_of_other_swarm(backup, newest) and newest.state_time - backup.state_time > SAME_RUN_WINDOW


def _oldest_good_backup_time(newest: Sequence[tuple[StateFiles, Inspection]]) -> float:
    """Return the Unix time of the oldest of the managers' `newest` backups; -inf if one is bad, or there is none."""
    if newest and all(inspection.is_good for _, inspection in newest):
        return min(files.modified_at for files, _ in newest).timestamp()
    return -math.inf


def _backup_time_upper_bound(files: StateFiles) -> float:
    """Return an upper bound for the time at which the backup was taken, in seconds since the epoch."""
    source, root = files.location  # the directory or archive, and the state directory's path inside it
    if not isinstance(source, Path):
        return math.inf  # a piped or nested archive has no file of its own to date it
    # Use a directory's ctime, because cp -a and rsync -a give it the modification time of its original.
    return (source / root).stat().st_ctime if source.is_dir() else source.stat().st_mtime


def _failure_if_unusable(files: StateFiles, now: datetime, unlock_keys: Sequence[bytes]) -> Iterator[UnreadableBackup]:
    if fatal := inspect(files, now, unlock_keys=unlock_keys).fatal:  # the problems that prevent a restore
        problem = UsageProblem(message("{backup}: {what:,}", backup=files.name, what=fatal))
        yield UnreadableBackup(files.name, problem, _backup_time_upper_bound(files))
