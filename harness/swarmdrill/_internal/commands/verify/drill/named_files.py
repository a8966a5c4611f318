"""Judge the files that a pattern names. Its newest match must be recent, complete, and opened by the restore."""

import filecmp
import re
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime, timedelta

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill import dumps
from swarmdrill._internal.commands.verify.drill.ages import STALE_ADVICE, AgeLimit, AgeReport, RestoreTrace, format_time
from swarmdrill._internal.commands.verify.drill.backup_files import BackupFile, Matches, select
from swarmdrill._internal.commands.verify.drill.bundles import is_empty_archive, list_bundled_dumps
from swarmdrill._internal.commands.verify.drill.dated_stores import DatedStore
from swarmdrill._internal.commands.verify.drill.suggestions import (
    PLACEHOLDER,
    derive_pattern,
    format_line,
    suggest_lines,
)
from swarmdrill._internal.judge.reasons import Cause, Reason

_DATE_IN_NAME = re.compile(r"(?<!\d)(20\d\d)[-_.]?(0[1-9]|1[0-2])[-_.]?(0[1-9]|[12]\d|3[01])")
_NAME_TOLERANCE = timedelta(days=2)  # a name has the start of a day, in any time zone, and a job takes time
_EARLIER_NIGHTS = 7  # how far to look back for a dump, if the newest file is empty once decompressed
CHOOSE_NEWEST = message(
    "Make the restore choose the newest backup: names with the day first do not sort by date. "
    "If that file is no backup, narrow the pattern."
)


def with_empty_dump(matches: Matches, empty_files: Sequence[BackupFile]) -> Matches:
    """Put last night's file first if it has no bytes, and is named like the SQL dump of the night before."""
    newest = matches.newest
    for file in select(empty_files, matches.pattern):
        is_later = file.part == newest.part and file.written > newest.written
        if is_later and derive_pattern(file.name) == derive_pattern(newest.name) and dumps.is_sql_dump(newest.path):
            return replace(matches, files=[file, *matches.files])
    return matches


def check_pattern(
    store: DatedStore, found: Sequence[Matches], trace: RestoreTrace, limit: AgeLimit | None
) -> AgeReport:
    """Judge a pattern's matches in each destination that the restore has read, or else in the most recent one."""
    used = [matches for matches in found if trace.select_opened(matches.files)] or found[:1]
    report = AgeReport()
    for matches in found:
        if matches in used:
            report.add(_check_matches(store, matches, trace, limit))
        elif limit and matches.written < limit.oldest_allowed:
            report.notes.append(message("{old}. The restore did not open it.", old=_describe_age(matches, limit)))
    return report


def _check_matches(store: DatedStore, matches: Matches, trace: RestoreTrace, limit: AgeLimit | None) -> AgeReport:
    report = AgeReport()
    newest = _describe_match(matches, matches.newest)
    if dumps.is_unfinished_dump(matches.member.file) if matches.member else is_unfinished(matches.files):
        report.failures.append(dumps.report_unfinished_dump(newest))
    older = find_older_choice(matches.files, trace)
    report.times.append(older.written if older else matches.written)
    if not limit:
        return report
    if matches.written < limit.oldest_allowed:
        report.failures.append(Reason(Cause.STALE_BACKUP, _describe_age(matches, limit), specific_advice=STALE_ADVICE))
        return report
    renewed_days = _list_renewed_days(matches.files, limit)
    # One such day may be that of a full backup, whose increments are new. In a plain copy, users choose the names.
    if len(renewed_days) > 1 and not store.queries and not matches.pattern.endswith("**"):
        why = message(
            "The files of several old nights, such as {file}, have recent times, so the copy has lost their real times",
            file=newest,
        )
        next_step = message("Check that the backup job runs, and copy its files with their times, as `rsync -a` does.")
        report.missing_proof.append(store.report_unproven(why, next_step))
    elif renewed_days:
        note = message(
            "The date in the name of {file} is older than {age}, but its file time is not. Copy it with its time.",
            file=newest,
            age=limit.text,
        )
        report.notes.append(note)
    report.add(_find_doubts(store, matches, trace, limit))
    if report.missing_proof and not older:
        report.times.clear()  # the newest file's time says nothing about the data
    return report


def check_for_empty_archives(found: Sequence[Matches], trace: RestoreTrace) -> AgeReport:
    """Fail a store without proof of restored data if all of its files that the restore opened are empty archives."""
    opened = [(matches, file) for matches in found for file in trace.select_opened(matches.files)]
    if not opened or not all(is_empty_archive(file.path) for _, file in opened):
        return AgeReport()
    matches, file = opened[0]
    text = message("{file} is an archive without any files", file=_describe_match(matches, file))
    advice = message("Check that the backup job reads the right volume or path, on the node where its service runs.")
    return AgeReport(failures=[Reason(Cause.DATA_EMPTY, text, specific_advice=advice)])


def is_unfinished(files: Sequence[BackupFile]) -> bool:
    """Whether the first file is an unfinished dump, or is empty once decompressed although its job writes dumps."""
    newest, *earlier = (file.path for file in files[: _EARLIER_NIGHTS + 1])
    return dumps.is_unfinished_dump(newest) or (dumps.is_empty(newest) and any(map(dumps.is_sql_dump, earlier)))


def find_older_choice(files: Sequence[BackupFile], trace: RestoreTrace) -> BackupFile | None:
    """Return the file that the restore has opened instead of the newest, unless it is a copy of that."""
    opened = trace.select_opened(files)
    if not opened or opened[0] == files[0]:
        return None
    with suppress(OSError):
        if filecmp.cmp(opened[0].path, files[0].path, shallow=False):
            return None
    return opened[0]


def _describe_match(matches: Matches, file: BackupFile) -> Message:
    """Identify a file by its pattern and time. Its name may be a user's."""
    return message(
        "{files} (match {number} of {count}, from {day})",
        files=matches.location,
        number=matches.files.index(file) + 1,
        count=len(matches.files) + matches.unwatched,
        day=format_time(matches.written if file == matches.newest else file.written),
    )


def describe_older_choice(matches: Matches, older: BackupFile) -> Message:
    return message(
        "The restore opened {older}, but never the newest match, from {day}",
        older=_describe_match(matches, older),
        day=format_time(matches.newest.written),
    )


def _describe_age(matches: Matches, limit: AgeLimit) -> Message:
    file = _describe_match(matches, matches.newest)
    return message("{file} is the newest of its kind, but is older than {age}", file=file, age=limit.text)


def _find_doubts(store: DatedStore, matches: Matches, trace: RestoreTrace, limit: AgeLimit) -> AgeReport:
    """Report why a recent file does not show that the restored data is recent."""
    if older := find_older_choice(matches.files, trace):
        return AgeReport(missing_proof=[store.report_unproven(describe_older_choice(matches, older), CHOOSE_NEWEST)])
    if trace.is_complete and not trace.select_opened(matches.files):
        newest = _describe_match(matches, matches.newest)
        why = message("The restore did not open {file}, the newest match of its pattern", file=newest)
        next_step = message("Under data.backup_files, name the files that the restore reads.")
        return AgeReport(missing_proof=[store.report_unproven(why, next_step)])
    return _doubt_bundled_dumps(store, matches, limit) if store.is_database and not matches.member else AgeReport()


def _doubt_bundled_dumps(store: DatedStore, matches: Matches, limit: AgeLimit) -> AgeReport:
    """A new archive can hold an old dump. Only the user knows whether the restore loads that one."""
    for dump in list_bundled_dumps(matches.newest.path):
        if dump.written < limit.oldest_allowed or dumps.is_unfinished_dump(dump.file):
            why = message("{file} has an old or unfinished dump", file=_describe_match(matches, matches.newest))
            next_step = message(
                "Under data.backup_files, name the file in the archive that the restore loads, as in `{line}`.",
                line=format_line(store.entry, f"{matches.pattern}/{PLACEHOLDER}"),
            )
            guess = suggest_lines([format_line(store.entry, f"{matches.pattern}/{derive_pattern(dump.file.path)}")])
            return AgeReport(missing_proof=[store.report_unproven(why, next_step)], suggestions=[guess])
    return AgeReport()


def _list_renewed_days(files: Sequence[BackupFile], limit: AgeLimit) -> set[str]:
    """Return the days in the names of the recent files, if every file is named after a day before the limit."""
    old_day = datetime.fromtimestamp(max(0, limit.oldest_allowed - _NAME_TOLERANCE.total_seconds()), UTC)
    renewed = set()
    for file in files:
        days = ["".join(date) for date in _DATE_IN_NAME.findall(file.name)]
        if file.repository or not days or max(days) >= f"{old_day:%Y%m%d}":
            return set()
        if file.written >= limit.oldest_allowed:
            renewed.add(max(days))
    return renewed
