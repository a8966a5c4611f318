"""Skip the backups that a restore does not need: those of workers, and stray copies such as `manager1.bak`.

A `ScanResult` describes one file or directory at the backup location. For a readable backup, it is a `StateFiles`.
"""

import re
from collections.abc import Iterable, Iterator, Sequence, Set
from datetime import datetime
from pathlib import Path

from swarmdrill._internal.backup.inspector import archives
from swarmdrill._internal.backup.inspector.inspection import inspect
from swarmdrill._internal.backup.inspector.objects import ObjectKind
from swarmdrill._internal.backup.inspector.results import SAME_RUN_WINDOW, ScanResult, SkippedFile, UnreadableBackup
from swarmdrill._internal.backup.inspector.series import name_words
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.base.messages import message


def skip_spare_copies(results: Iterable[ScanResult], location: Path) -> Iterator[ScanResult]:
    """Replace each spare copy in `results` with a `SkippedFile` note.

    A backup is properly named if it is a directory, has an archive extension, or is the given `location` itself.
    Properly named backups are always kept. Another one, such as manager1.bak, is spare in two cases: its node also has
    a properly named backup, or there are properly named backups but none of its swarm.
    """
    results = list(results)
    proper_backups = [each for each in results if isinstance(each, StateFiles) and _is_properly_named(each, location)]
    proper_node_ids = {each.identity.node_id for each in proper_backups if each.identity}
    proper_swarm_ids = {each.identity.cluster_id for each in proper_backups if each.identity}

    def is_spare(files: StateFiles) -> bool:
        if not proper_swarm_ids or _is_properly_named(files, location) or not files.identity:
            return False
        return files.identity.node_id in proper_node_ids or files.identity.cluster_id not in proper_swarm_ids

    for each in results:
        if isinstance(each, StateFiles) and is_spare(each):
            note = message("Skipped an extra backup that is not named like an archive: {file}", file=each.name)
            yield SkippedFile(each.name, note)
        else:
            yield each


def _is_properly_named(files: StateFiles, location: Path) -> bool:
    source, _ = files.location  # the directory or archive that was read
    path = Path(str(source))
    # Both tests are needed: only the first accepts m.tar.bak, and only the second the formats other than tar.
    has_archive_name = archives.has_archive_name(path) or archives.has_definite_archive_name(path)
    return path == location or has_archive_name or path.is_dir()


def skip_worker_backups(
    results: Iterable[ScanResult], now: datetime, unlock_keys: Sequence[bytes]
) -> Iterator[ScanResult]:
    """Replace each worker's backup with a `SkippedFile` note, if there are managers' backups too.

    A worker's backup is kept if its node seems to be a former manager, because that demotion may have gone unnoticed.
    """
    results = list(results)
    manager_backups = [each for each in results if isinstance(each, StateFiles) and not each.is_worker]
    if not manager_backups or not any(map(_may_be_worker, results)):
        yield from results  # nothing can be skipped, so avoid parsing a manager's Raft log
        return
    newest_backup = max(manager_backups, key=lambda files: files.modified_at)
    manager_ids, worker_hosts = _read_node_roles(newest_backup, now, unlock_keys)
    for each in results:
        if isinstance(each, StateFiles) and each.is_worker:
            is_listed_as_manager = each.node_id in manager_ids
            was_manager = is_listed_as_manager or any(_seems_demoted(each, other) for other in manager_backups)
            yield each if was_manager else _worker_note(each.name)
        elif isinstance(each, UnreadableBackup) and any(_is_named_after(each, host) for host in worker_hosts):
            yield _worker_note(each.path)  # its content is unknown, but its name shows that it is a worker's
        else:
            yield each


def _read_node_roles(backup: StateFiles, now: datetime, unlock_keys: Sequence[bytes]) -> tuple[Set[str], Set[str]]:
    """Return the managers' node ids, and the short host names that only workers have, from a manager's backup."""
    state = inspect(backup, now, unlock_keys=unlock_keys).state
    if not state:
        return set(), set()
    short_names = {node.id: node.name.partition(".")[0] for node in state.of_kind(ObjectKind.NODE) if node.name}
    manager_hosts = {name for node_id, name in short_names.items() if node_id in state.manager_ids}
    return state.manager_ids, set(short_names.values()) - manager_hosts


def _worker_note(path: str) -> SkippedFile:
    return SkippedFile(path, message("Skipped the backup of a worker: {file}", file=path))


def _may_be_worker(result: ScanResult) -> bool:
    if isinstance(result, StateFiles):
        return result.is_worker
    return isinstance(result, UnreadableBackup) and bool(result.similar_backup)  # named like a readable backup


def _is_named_after(backup: UnreadableBackup, host: str) -> bool:
    """Return whether `host` is in this file's path (worker1.tar) but not in the similar backup's (manager1.tar)."""
    # A `host` that is in both paths may be a common directory's name, and says nothing about whose backup this is.
    similar_path = backup.similar_backup  # a readable backup that is named alike; empty if there is none
    return bool(similar_path) and _mentions_host(backup.path, host) and not _mentions_host(similar_path, host)


def _seems_demoted(worker: StateFiles, manager: StateFiles) -> bool:
    """Return whether the `worker` backup is a later one of the node that made the `manager` backup, going by name."""
    if worker.modified_at - manager.modified_at <= SAME_RUN_WINDOW:  # not from a later run of the backup job
        return False
    # `name_words` drops dates, so node1-2026-12-29.tar matches node1-2026-12-30.tar, but not node2-2026-12-30.tar.
    return name_words(worker.name, keep_host_numbers=True) == name_words(manager.name, keep_host_numbers=True)


def _mentions_host(path: str, host: str) -> bool:
    """Return whether `host` occurs in `path` with no letter or digit next to it."""
    return bool(re.search(rf"(?<![^\W_]){re.escape(host)}(?![^\W_])", path, re.IGNORECASE))
