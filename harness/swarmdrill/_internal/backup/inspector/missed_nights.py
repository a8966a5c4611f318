"""Find the directory of a run that left no state, where a job writes each run's archive to a new directory."""

import os
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from statistics import median_low

from swarmdrill._internal.backup.inspector.dated_paths import is_dated_before, sortable_dates
from swarmdrill._internal.backup.inspector.results import SAME_RUN_WINDOW
from swarmdrill._internal.backup.inspector.series import Words, run_words

_WINDOW = SAME_RUN_WINDOW.total_seconds()
_LATENESS_SECONDS = 1800  # by which one run's files may be written later than another's


@dataclass(frozen=True)
class MissedNight:
    """A directory without state that is newer than every archive with one.

    `was_due` is false if the job often leaves no state, and its usual interval has not passed yet.
    """

    folder: Path
    written: float
    last_good: Path
    was_due: bool


def find_missed_nights(top: Path, archives: Collection[Path]) -> Iterator[MissedNight]:
    """Yield the newest such directory of each job below `top`. `archives` are those that hold a state."""
    with_state: dict[Path, float] = {}  # the time of the newest archive below each directory
    for archive in archives:
        with suppress(OSError):  # rotation has just removed it
            written = archive.stat().st_mtime
            for folder in archive.parents:
                if folder != top and folder.is_relative_to(top):
                    with_state[folder] = max(written, with_state.get(folder, written))
    jobs = defaultdict[tuple[Path, Words], list[Path]](list)
    for folder in sorted(with_state, key=lambda folder: (sortable_dates(folder.name), with_state[folder])):
        jobs[folder.parent, run_words(folder.name)].append(folder)
    for (parent, words), runs in jobs.items():
        with suppress(OSError):  # the scan reports it
            siblings = [each for each in parent.iterdir() if each.is_dir() and not each.is_symlink()]
            stateless = [each for each in siblings if each not in with_state and run_words(each.name) == words]
            run_times = sorted(with_state[run] for run in runs)
            yield from _judge_newest(stateless, runs[-1], run_times, newest_state=max(with_state.values()))


def _judge_newest(
    stateless: Sequence[Path], last_good: Path, run_times: Sequence[float], newest_state: float
) -> Iterator[MissedNight]:
    times = {folder: _time_of_newest_file(folder) for folder in stateless}
    earlier = {each for each in stateless if is_dated_before(each.name, last_good.name)}
    earlier |= {each for each in stateless if times[each] < run_times[-1] - _LATENESS_SECONDS}
    if not (later := [each for each in stateless if each not in earlier]):
        return
    folder = max(later, key=lambda each: (sortable_dates(each.name), times[each]))
    waited = times[folder] - newest_state
    # A download gives all files the same time, so only the names tell the nights apart.
    is_later_by_name = abs(waited) < _LATENESS_SECONDS and not earlier and _day(folder) > _day(last_good) != ""
    if waited <= _WINDOW and not is_later_by_name:
        return
    was_due = True
    if earlier:  # another job may write such directories too, or this one saves the state only once a week
        intervals = [after - before for before, after in pairwise(run_times) if after - before > _WINDOW]
        was_due = bool(intervals) and waited > median_low(intervals) - _LATENESS_SECONDS
    yield MissedNight(folder, max(times[folder], newest_state), last_good, was_due)


def _day(folder: Path) -> str:
    return next((date[:8] for date in sortable_dates(folder.name) if date.startswith("20")), "")


def _time_of_newest_file(top: Path) -> float:
    """Return the time of the newest file below a directory, or its own if it has none."""
    files = (Path(folder, name) for folder, _, names in os.walk(top) for name in names)
    return max((file.lstat().st_mtime for file in files), default=top.stat().st_mtime)
