"""Look at the files that no pattern names, and that the restore opens all the same.

Opening a file is not using it: a restore may fetch the whole destination. So an old file never fails here.
"""

from collections.abc import Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill import dumps
from swarmdrill._internal.commands.verify.drill.ages import AgeReport, RestoreTrace, format_time
from swarmdrill._internal.commands.verify.drill.backup_files import BackupFile
from swarmdrill._internal.commands.verify.drill.named_files import is_unfinished
from swarmdrill._internal.commands.verify.drill.suggestions import (
    MAX_GROUPS,
    PLACEHOLDER,
    FileGroup,
    format_line,
    suggest_lines,
)
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.request.age_entries import SWARM_STATE

_WATCHED_PER_GROUP = 40


class UnnamedFiles:
    """The dumps and the encrypted files among `groups`. A file is old if it was written before `oldest_allowed`."""

    def __init__(self, groups: Sequence[FileGroup], oldest_allowed: float) -> None:
        self._oldest_allowed = oldest_allowed
        self._recent: list[FileGroup] = []
        self._old: list[FileGroup] = []
        for position, group in enumerate(groups):
            watched = FileGroup(group.pattern, group.files[:_WATCHED_PER_GROUP])
            if not self._is_old(group):
                if dumps.is_dump_or_empty(group.newest.path):
                    self._recent.append(watched)
            elif position < MAX_GROUPS and (watched.is_dump or watched.is_sealed):
                self._old.append(watched)

    def _is_old(self, group: FileGroup) -> bool:
        return group.newest.written < self._oldest_allowed

    @property
    def watched_files(self) -> list[BackupFile]:
        return [file for group in (*self._recent, *self._old) for file in group.files]

    def check_dumps(self, trace: RestoreTrace) -> AgeReport:
        """Fail for an unfinished dump that the restore has opened, unless it also opened a later night's."""
        report = AgeReport()
        for group in (*self._recent, *self._old):
            opened = trace.select_opened(group.files)
            is_chosen = len(opened) < len(group.files)
            may_be_loaded = bool(opened) and (is_chosen or not self._is_old(group))
            if may_be_loaded and is_unfinished(group.files[group.files.index(opened[0]) :]):
                report.failures.append(dumps.report_unfinished_dump(_describe_file(opened[0])))
                report.suggestions.append(message("Look at the unfinished dump {file}.", file=opened[0].path))
        return report

    def check_ages(self, trace: RestoreTrace, oldest_dump: float, *, is_state_unknown: bool) -> AgeReport:
        """Ask for a pattern where an old file may be restored data, and note the other old files that were opened.

        Args:
            oldest_dump: the time before which no database's dump may have been written.
            is_state_unknown: whether the drill restores a swarm state whose age nothing shows.
        """
        report = AgeReport()
        others = []
        for group in (*self._recent, *self._old):
            opened = trace.select_opened(group.files)
            if not opened:
                continue
            is_chosen = len(opened) < len(group.files)  # it took one night of several, so it did not just fetch them
            if group.is_dump and is_chosen and opened[0].written < oldest_dump:
                report.add(_ask_for_pattern(group, opened[0], "DATABASE"))
            elif self._is_old(group) and group.is_sealed and is_state_unknown:
                report.add(_ask_for_pattern(group, opened[0], SWARM_STATE))
            elif self._is_old(group):
                others.append(opened[0])
        if others:
            report.notes.append(_describe_others(others))
        return report


def _describe_file(file: BackupFile) -> Message:
    """Identify a file by its time. Its name may be a user's."""
    return message("a file from {day} in {path}", day=format_time(file.written), path=file.public_directory)


def _ask_for_pattern(group: FileGroup, file: BackupFile, entry: str) -> AgeReport:
    why = message("The restore opened this file, which no pattern names")
    next_step = message(
        "Add its pattern to data.backup_files, as in `{line}`. If it is meant to be that old, pass --exclude=PATTERN.",
        line=format_line(entry, PLACEHOLDER),
    )
    missing = MissingProof(_describe_file(file), why, next_step)
    return AgeReport(missing_proof=[missing], suggestions=[suggest_lines([format_line(entry, group.pattern)])])


def _describe_others(files: Sequence[BackupFile]) -> Message:
    return message(
        "Old files that the restore opened are not judged unless data.backup_files names them: {count} in {paths:,}, "
        "the oldest from {day}",
        count=len(files),
        paths=dict.fromkeys(file.public_directory for file in files),
        day=format_time(min(file.written for file in files)),
    )
