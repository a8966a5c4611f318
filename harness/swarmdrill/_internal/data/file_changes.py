"""Find the moment of the restore at which each file came to differ from the backup.

The application's usual writes are measured for each sort of file: those with one extension in one directory.
"""

import filecmp
import math
import posixpath
import re
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path

from swarmdrill._internal.data.manifests import (
    Entry,
    FileChange,
    ReferenceManifests,
    classify_existing_file,
    is_busy,
    join_by_file,
)
from swarmdrill._internal.data.own_writes import count_own_writes
from swarmdrill._internal.data.restore_timeline import Timeline
from swarmdrill._internal.data.store_use import is_transient
from swarmdrill._internal.judge.data import damage_kind
from swarmdrill._internal.judge.recording import hmac_digest

_LOG = re.compile(r"(^|[/._-])logs?($|[/._-])", re.IGNORECASE)
_Sort = tuple[str, str]
_Write = tuple[_Sort, bool]  # with whether it is a deletion


@dataclass(frozen=True)
class _FileHistory:
    previous_backup: Entry | None
    versions: Sequence[Entry | None]  # from before the last backup to the disaster
    readings: Sequence[Entry | None]  # since the disaster

    @property
    def entry(self) -> Entry:
        return next(filter(None, (*self.versions, *self.readings, self.previous_backup)))

    @property
    def sort(self) -> _Sort:
        path = self.entry.path
        return posixpath.dirname(path), posixpath.splitext(path)[1]

    @property
    def is_busy(self) -> bool:
        return is_busy([*filter(None, self.versions)])

    def is_log_that_grew(self, since: int) -> bool:
        """Return whether it is a log that has grown in place since a reading, which a restore has no reason to do."""
        before, now = self.readings[since], self.readings[-1]
        if not before or not now or (before.created_at, before.access) != (now.created_at, now.access):
            return False
        return now.size > before.size and bool(_LOG.search(now.path))

    def was_left_out(self, handover: int) -> bool:
        """Return whether it is a busy file that only the application has put there. Any content would pass."""
        if self.readings[handover] or not self.is_busy or not self.entry.size:
            return False
        backed_up_at = max(each.modified_at for each in self.versions if each)
        return all(each.modified_at > backed_up_at for each in self.readings[handover:] if each)

    def matches_backup_end(self, reference: ReferenceManifests, handover: int) -> bool | None:
        """Return whether a file came back as it was after the backup; None if that adds nothing to its condition.

        The content from before the backup is not enough: the backup may have made the application save its data.
        """
        before, *later = self.versions
        restored = [*filter(None, self.readings[handover:])]
        if not before or not later or not restored or before.kind != "file" or is_transient(before.path):
            return None
        if {each.checksum for each in later if each} & {each.checksum for each in restored}:
            return True if self.is_busy else None
        if before.key in reference.appended:
            return None if restored[0].size >= before.size else False
        # The lab never saw what the stopped application had left, if its next task has written the file since.
        if self.is_busy and later[0] and later[0].modified_at >= reference.restarted_at:
            return None
        return False

    def judge_readings(self) -> list[bool]:
        """Return whether the file was right at each reading; nothing if the backup need not have it."""
        versions = [*filter(None, self.versions)]
        if len(versions) < len(self.versions):
            return []
        right = {
            each
            for each in {*self.readings}
            if each and not damage_kind(classify_existing_file(each, versions, self.previous_backup, None, math.inf))
        }
        return [each in right for each in self.readings]

    def list_writes(self) -> Iterator[tuple[_Write, int | None]]:
        """Yield its deletions and changes with their interval, which is None for the backup."""
        periods: list[tuple[int | None, tuple[Entry | None, Entry | None]]] = [
            (None, each) for each in pairwise(self.versions)
        ]
        periods += enumerate(pairwise(self.readings), start=1)
        for interval, (before, after) in periods:
            if before and not after:
                yield (self.sort, True), interval
            # A file that changes all the time, such as a log, says nothing about the others.
            elif before and after and before.checksum != after.checksum and not self.is_busy:
                yield (self.sort, False), interval


def _read_histories(reference: ReferenceManifests, manifests: Sequence[Path]) -> Iterator[_FileHistory]:
    """Yield the user's files and directories. The marker and a database's own files are judged only at the end."""
    backups = [reference.before_last_backup, *reference.later_scans]
    for previous, *entries in join_by_file([reference.before_previous_backup, *backups, *manifests]):
        history = _FileHistory(previous, entries[: len(backups)], entries[len(backups) :])
        if (entry := history.entry).kind != "marker" and not entry.role:
            yield history


def directory_digest(path: str) -> str:
    """Identify a file's directory without naming it."""
    return hmac_digest(posixpath.dirname(path))


def find_changes(reference: ReferenceManifests, manifests: Sequence[Path], timeline: Timeline) -> dict[str, FileChange]:
    """Return, by key, what happened to the files that are not as the restore should have left them."""
    matching: dict[_Sort, Counter[int]] = defaultdict(Counter)  # by reading
    writes = Counter[tuple[_Write, int | None]]()
    changes: dict[str, FileChange] = {}
    wrong: dict[tuple[_Write, int | None], list[Entry]] = defaultdict(list)  # by interval; None if it never was right
    changing: list[_FileHistory] = []
    for file in _read_histories(reference, manifests):
        writes.update(file.list_writes())
        are_right = file.judge_readings()
        if are_right and (file.is_busy or (file.readings[-1] and not are_right[-1])):
            changing.append(file)
        right_at = [index for index, is_right in enumerate(are_right) if is_right]
        matching[file.sort].update(right_at)
        if right_at and not are_right[-1] and file.is_log_that_grew(since=right_at[-1]):
            changes[file.entry.key] = FileChange(
                "application", is_usual=True, directory=directory_digest(file.entry.path)
            )
        elif are_right and not are_right[-1]:
            wrong[(file.sort, file.readings[-1] is None), right_at[-1] + 1 if right_at else None].append(file.entry)
    indexes = range(len(manifests))
    overall = [sum(each[index] for each in matching.values()) for index in indexes]
    timeline = timeline.with_arrival(overall)
    for (write, interval), entries in wrong.items():
        exposure = (
            [interval] if interval else timeline.exposure([matching[write[0]][each] for each in indexes], overall)
        )
        is_usual = len(entries) <= timeline.usual_count_in(exposure, writes[write, None], reference.seconds)
        # What a task that started without the files saves over them is no update of the restored data.
        is_overwritten = not write[1] and not is_usual and interval in timeline.find_outdated_stop(overall)
        if interval and timeline.intervals[interval].moment == "application" and not is_overwritten:
            change = FileChange("application", is_usual, directory=directory_digest(entries[0].path))
        elif exposure and (interval is None or timeline.intervals[interval].application_ran):
            usual = count_own_writes(
                timeline,
                exposure,
                {each: writes[write, each] for each in (None, *timeline.following(exposure))},
                backup_seconds=reference.seconds,
                seconds_before_restore=timeline.seconds_of([0]),
            )
            users = tuple(sorted(timeline.users_in(exposure)))
            change = FileChange("before-handover", is_usual=len(entries) <= usual, users=users)
        else:
            had_arrived = interval and timeline.intervals[interval].follows_handover and timeline.impact == "erased"
            change = FileChange("restore", directory=directory_digest(entries[0].path) if had_arrived else "")
        changes |= {each.key: change for each in entries}
    changes = dict(_find_recreated(reference, manifests, timeline)) | changes
    return changes | _compare_with_backup_end(reference, changing, timeline.handover, changes)


def find_changes_without_readings(reference: ReferenceManifests, manifest: Path) -> dict[str, FileChange]:
    """Return what the last scan alone shows of `find_changes`."""
    return _compare_with_backup_end(reference, _read_histories(reference, [manifest]), 0, {})


def _compare_with_backup_end(
    reference: ReferenceManifests, files: Iterable[_FileHistory], handover: int, changes: Mapping[str, FileChange]
) -> dict[str, FileChange]:
    """Return the `changes` of the files to which `matches_backup_end` applies, with that result."""
    compared = {}
    for file in files:
        key = file.entry.key
        if (matches := file.matches_backup_end(reference, handover)) is not None:
            compared[key] = changes.get(key, FileChange())._replace(matches_backup_end=matches)
    return compared


def list_grown_files(reference: ReferenceManifests) -> Iterator[Entry]:
    """Yield the entries from before the backup of the files that were larger at the latest scan."""
    for before, now in join_by_file([reference.before_last_backup, reference.later_scans[-1]]):
        if before and now and now.size > before.size and not before.role and not is_transient(before.path):
            yield before


def _find_recreated(
    reference: ReferenceManifests, manifests: Sequence[Path], timeline: Timeline
) -> Iterator[tuple[str, FileChange]]:
    """Yield the files that were written after the handover, whatever their content."""
    handover = timeline.handover
    # A task that stops for the backup may remove a busy file, as it does a PID file.
    needs_busy_files = reference.kept_running and not timeline.intervals[handover].application_ran
    for file in _read_histories(reference, manifests):
        handed_over, current = file.readings[handover], file.readings[-1]
        if current and all(file.versions) and needs_busy_files and file.was_left_out(handover):
            yield file.entry.key, FileChange("restore", was_left_out=True)
        elif current and handed_over and current.times != handed_over.times:
            yield file.entry.key, FileChange(recreated=True)


def list_missed_files(reference: ReferenceManifests, manifests: Sequence[Path]) -> Iterator[float]:
    """Yield the creation time of each file that appeared during the backup, and that did not come back."""
    if any(filecmp.cmp(reference.before_last_backup, each, shallow=False) for each in reference.later_scans):
        return
    for each in _read_histories(reference, manifests):
        before, *after = each.versions
        if not before and after and all(after) and not any(each.readings) and each.entry.kind == "file":
            yield each.entry.created_at
