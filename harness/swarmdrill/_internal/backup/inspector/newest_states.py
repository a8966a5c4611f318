"""Find the newest swarm states among the files of a whole backup, without reading every night or every upload.

A candidate is an unpacked state directory, or a file that starts like an archive. Candidates whose paths differ only
in dates, weekdays or rotation numbers form a series, of which only the last run is read.
"""

import math
import os
import stat
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from swarmdrill._internal.backup.inspector import archives
from swarmdrill._internal.backup.inspector.dated_paths import is_dated_before, job_of, sortable_dates
from swarmdrill._internal.backup.inspector.formats import UnsupportedFormat
from swarmdrill._internal.backup.inspector.identity import CERTIFICATE_FILE
from swarmdrill._internal.backup.inspector.results import SAME_RUN_WINDOW, NoSwarmState, UnreadableBackup
from swarmdrill._internal.backup.inspector.series import Words, name_words
from swarmdrill._internal.backup.inspector.source import Exclusions, list_ignored_folders, scan
from swarmdrill._internal.backup.inspector.state_directories import MAX_UNIX_TIME, is_distinctive_state_file
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.backup.layout import WAL

_MAX_READS_IN_VAIN = 7  # in one series


@dataclass(frozen=True)
class UnreadState:
    """A state directory, or an archive with one, that could not be read. `written` is the time of its files."""

    path: str
    written: datetime
    is_damaged: bool  # otherwise it is beyond a limit, and may be intact


@dataclass(frozen=True)
class _Candidate:
    path: Path
    written: float

    def precedes(self, other: _Candidate) -> bool:
        """Whether its path has an earlier date, and the file times, which a download resets, do not contradict that."""
        is_written_later = self.written > other.written + SAME_RUN_WINDOW.total_seconds()
        return is_dated_before(str(self.path), str(other.path)) and not is_written_later


def find_newest_states(top: Path, exclude: Sequence[str] = ()) -> Iterator[StateFiles | UnreadState]:
    """Yield the states of each series' last run at or below `top`. After a damaged one, yield the run before too."""
    by_words: dict[Words, list[_Candidate]] = defaultdict(list)
    for candidate in _list_candidates(top, Exclusions(exclude)):
        undated = " ".join(job_of(str(candidate.path.relative_to(top))))
        by_words[name_words(undated, keep_host_numbers=True)].append(candidate)
    for series in by_words.values():
        series.sort(key=lambda candidate: (sortable_dates(str(candidate.path)), candidate.written), reverse=True)
        yield from _read_last_run(series, exclude)


def _read_last_run(newest_first: Sequence[_Candidate], exclude: Sequence[str]) -> Iterator[StateFiles | UnreadState]:
    newest_time = -math.inf  # of the states so far
    read_by_job: dict[tuple[str, ...], _Candidate] = {}  # the first with a state among those that differ only in dates
    jobs_without_state: set[tuple[str, ...]] = set()
    reads_in_vain = 0
    for candidate in newest_first:
        job = job_of(str(candidate.path))
        is_earlier_run = candidate.written < newest_time - SAME_RUN_WINDOW.total_seconds()
        if is_earlier_run or job in jobs_without_state or candidate.precedes(read_by_job.get(job, candidate)):
            continue
        found = list(_read(candidate.path, exclude))
        yield from found
        if times := [state.modified_at.timestamp() for state in found if isinstance(state, StateFiles)]:
            newest_time = max(newest_time, *times)
            read_by_job.setdefault(job, candidate)
            continue
        if any(isinstance(state, UnreadState) and not state.is_damaged for state in found):
            return
        if not found and job not in read_by_job:
            jobs_without_state.add(job)
        reads_in_vain += 1
        if reads_in_vain == _MAX_READS_IN_VAIN:
            return


def _read(path: Path, exclude: Sequence[str]) -> Iterator[StateFiles | UnreadState]:
    results = list(scan(path, budget=None, exclude=exclude))
    states = [result for result in results if isinstance(result, StateFiles)]
    yield from states
    failure = next(
        (result for result in results if isinstance(result, UnreadableBackup) and result.path == str(path)), None
    )
    if (
        failure
        and not states
        and not isinstance(failure.problem, NoSwarmState)
        and (written := _time_of_state_files(path)) is not None
    ):
        is_damaged = not isinstance(failure.problem, UnsupportedFormat)
        yield UnreadState(str(path), datetime.fromtimestamp(written, UTC), is_damaged)


def _time_of_state_files(path: Path) -> float | None:
    """Return the Unix time of the newest state file in a state directory or an archive; None if there is none."""
    times: list[float] = []
    with suppress(OSError, UnsupportedFormat, *archives.ARCHIVE_ERRORS):  # the files before the damage count
        if path.is_dir():
            for file in (*path.glob("certificates/*"), *path.glob("raft/*/*")):
                times.append(file.lstat().st_mtime)
        else:
            for member in archives.stream_members(path, is_limited=False):
                if member.is_file and is_distinctive_state_file(member.path):
                    times.append(member.modified_at)
    return max((time for time in times if 0 <= time < MAX_UNIX_TIME), default=None)


def _list_candidates(top: Path, exclusions: Exclusions) -> Iterator[_Candidate]:
    yield from _as_archive(top, exclusions)
    for folder, subfolders, names in os.walk(top):
        here = Path(folder)
        if exclusions.matches(here):
            subfolders.clear()
        elif any(here.glob(WAL)) or any(here.glob(CERTIFICATE_FILE)):
            subfolders.clear()  # `scan` reads all that is below it
            yield _Candidate(here, _time_of_state_files(here) or 0.0)
        else:
            ignored = list_ignored_folders(subfolders, names)
            subfolders[:] = sorted(set(subfolders) - ignored)
            for name in sorted(names):
                yield from _as_archive(here / name, exclusions)


def _as_archive(path: Path, exclusions: Exclusions) -> Iterator[_Candidate]:
    with suppress(OSError):  # copying the backup into the lab reports it
        status = path.stat()
        if stat.S_ISREG(status.st_mode) and status.st_size:
            with archives.open_for_head(path) as file:
                is_archive = archives.looks_like_archive(path, file)
            if is_archive and not exclusions.matches(path):
                yield _Candidate(path, status.st_mtime)
