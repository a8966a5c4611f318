"""Derive patterns from a backup's files, and write the lines that a drill lacks.

No test tells a job's archive from one that a user has uploaded. So a derived pattern is only ever in a suggestion,
which goes to the terminal and the private log. The advice in a result has a placeholder instead.
"""

import calendar
import json
import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path, PurePosixPath

from swarmdrill._internal.backup.inspector.archives import looks_like_archive
from swarmdrill._internal.backup.inspector.formats import unsupported_format_error
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.verify.drill.backup_files import BackupFile
from swarmdrill._internal.commands.verify.drill.bundles import list_bundled_dumps
from swarmdrill._internal.commands.verify.drill.dated_stores import DatedStore, list_dated_stores
from swarmdrill._internal.commands.verify.drill.dumps import is_sql_dump
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.request.declared import DeclaredData

MAX_GROUPS = 1000  # a plain copy of a volume has a group for each file
PLACEHOLDER = "PATTERN"
PLAIN_COPY_ADVICE = message("For a plain copy of a directory, use a pattern such as `uploads/**`.")
_MAX_SHOWN = 8
_HEAD_BYTES = 512
_DAY_OR_MONTH = "|".join([*calendar.day_name, *calendar.day_abbr, *calendar.month_name[1:], *calendar.month_abbr[1:]])
_NAMED_DATE = rf"(?<![A-Za-z])(?:{_DAY_OR_MONTH})(?![A-Za-z])"
# Such as 2027-01-05, 05.01.27, 20270105, or seconds since 1970; then any time of day, weekday or month.
_FIRST_FIELD = rf"(?<!\d)(?:\d{{6,}}|20\d\d(?!\d)|\d\d[-_.]\d\d[-_.]\d\d+|(?:\d\d?[-_.])?{_NAMED_DATE})"
_RUN_STAMP = re.compile(rf"{_FIRST_FIELD}(?:[-_.:T +]?(?:W?\d+(?:[hmsZ]|(?![A-Za-z])|(?=T))|{_NAMED_DATE})|Z)*")
_NUMBERED_DIRECTORY = re.compile(r"(?<![^/])\d+(?=/)")


@dataclass(frozen=True)
class FileGroup:
    """The files of one destination whose names differ only in a date, the newest first."""

    pattern: str
    files: Sequence[BackupFile]

    @property
    def newest(self) -> BackupFile:
        return self.files[0]

    @cached_property
    def is_dump(self) -> bool:
        return is_sql_dump(self.newest.path)

    @property
    def is_sealed(self) -> bool:
        """Whether only another program can read it, because it is encrypted or a repository."""
        return bool(self.newest.repository or unsupported_format_error("", self._head))

    @cached_property
    def may_be_backup(self) -> bool:
        """Whether a job may have written it, as opposed to a user of the application. This is a guess."""
        if self.is_dump or self.is_sealed or ("/" not in self.pattern and b"\0" in self._head):
            return True
        with suppress(OSError), self.newest.path.open("rb") as file:
            return looks_like_archive(self.newest.path, file)
        return False

    @property
    def directories(self) -> Sequence[str]:
        """The names of the directories from its part down to its newest file."""
        return self.newest.path.relative_to(self.newest.part.source.parent).parts[:-1]

    def seems_written_for(self, name: str) -> bool:
        """Whether it is a repository, has a file for each night, or is named after the store."""
        is_dated = "*" in self.pattern and (len(self.files) > 1 or self.directories[-1] == name)
        return bool(self.newest.repository) or is_dated or name in self.newest.path.name

    @cached_property
    def _head(self) -> bytes:
        with suppress(OSError), self.newest.path.open("rb") as file:
            return file.read(_HEAD_BYTES)
        return b""


def derive_pattern(name: str) -> str:
    """Return a pattern for a path, with `*` in place of its dates."""
    literal = re.sub(r"[][*?{}]", "?", name)
    return _NUMBERED_DIRECTORY.sub("*", _RUN_STAMP.sub("*", literal))


def group_files(files: Iterable[BackupFile]) -> list[FileGroup]:
    """Group the files, which are sorted newest first. The groups near the top of their destination come first."""
    groups = defaultdict[tuple[str, Path], list[BackupFile]](list)
    for file in files:
        if file.repository:
            pattern = "index.*" if file.path.parent == file.repository else "snapshots/*"
        else:
            pattern = derive_pattern(file.name)
        groups[pattern, file.repository or file.part.source].append(file)
    found = [FileGroup(pattern, members) for (pattern, _), members in groups.items()]
    return sorted(found, key=lambda group: group.pattern.count("/"))


class PatternAdvisor:
    """Says what to add to the drill. A guess is safe here, because the restore must open what a pattern names."""

    def __init__(self, groups: Sequence[FileGroup]) -> None:
        self._groups = groups[:MAX_GROUPS]

    @cached_property
    def _candidates(self) -> list[FileGroup]:
        candidates = (group for group in self._groups if group.may_be_backup)
        return sorted(candidates, key=lambda group: group.newest.written, reverse=True)

    def list_patterns(self) -> list[Message]:
        """Return a suggestion with the patterns of the likely backups, if there are any."""
        patterns = [*dict.fromkeys(group.pattern for group in self._candidates)]
        return (
            [message("The backup has files such as {patterns:,}.", patterns=patterns[:_MAX_SHOWN])] if patterns else []
        )

    def suggest_patterns(self, stores: Sequence[DatedStore]) -> list[Message]:
        """Return suggestions for the stores whose advice has only a placeholder."""
        undecided = [store for store in stores if not self._find_plain_copy(store)]
        lines = []
        for store in undecided:
            if pattern := self._guess_pattern(store):
                lines.append(format_line(store.entry, pattern))
        suggestions = [suggest_lines(lines)] if lines else []
        return suggestions if len(lines) == len(undecided) else [*suggestions, *self.list_patterns()]

    def describe_missing_evidence(self, stores: Sequence[DatedStore]) -> list[MissingProof]:
        """Return the missing proof of the stores that have neither a query, a pattern nor a waiver."""
        why = message("Nothing in the drill shows how old its data is")
        missing = [store.report_unproven(why, self._advise_on_database(store)) for store in stores if store.is_database]
        if volumes := [store for store in stores if not store.is_database]:
            advice = message(
                "Name the backup's files with `backup_files: {lines}` under `data`. "
                "To check all but the age, write `any_age: [{names}]` there.",
                lines="{" + ", ".join(map(self._format_public_line, volumes)) + "}",
                names=", ".join(quote_key(store.entry) for store in volumes),
            )
            if not all(map(self._find_plain_copy, volumes)):
                advice = message("{first} {second}", first=advice, second=PLAIN_COPY_ADVICE)
            missing += [store.report_unproven(why, advice) for store in volumes]
        return missing

    def _advise_on_database(self, store: DatedStore) -> Message:
        if not store.needs_query:
            return message(
                "Add `{line}` to data.backup_files. To check all but the age, add {name} to data.any_age.",
                line=self._format_public_line(store),
                name=store.entry,
            )
        return message(
            "Add `{line}` to data.backup_files, and `{query}` to data.queries, with a command that counts the rows of "
            "a main table. To check all but the age, add {name} to data.any_age.",
            query=_suggest_query(store),
            line=self._format_public_line(store),
            name=store.entry,
        )

    def _format_public_line(self, store: DatedStore) -> str:
        directory = self._find_plain_copy(store)
        return format_line(store.entry, f"{directory}/**" if directory else PLACEHOLDER)

    def _find_plain_copy(self, store: DatedStore) -> str:
        """Return the store's name, in the form in which a directory of loose files has it; empty if none does."""
        if store.is_database:
            return ""
        names = [PurePosixPath(key).name for key in (store.entry, *store.keys)]
        for name in filter(None, [*names, names[0].partition("_")[2]]):
            inside = [group for group in self._groups if name in group.directories]
            backups = [group for group in inside if group.may_be_backup]
            if len(backups) < len(inside) and not any(group.seems_written_for(name) for group in backups):
                return name
        return ""

    def _guess_pattern(self, store: DatedStore) -> str:
        group = self._choose(store)
        if group and store.is_database and (dumps := list_bundled_dumps(group.newest.path)):
            return f"{group.pattern}/{derive_pattern(dumps[0].file.path)}"
        return group.pattern if group else ""

    def _choose(self, store: DatedStore) -> FileGroup | None:
        """Return the newest group that is named after the store, its newest dump, or the only repository or group."""
        dumps = [group for group in self._candidates if group.is_dump]
        others = [group for group in self._candidates if not group.is_dump]
        fitting = dumps if store.is_database and dumps else others
        name = PurePosixPath(store.entry).name.casefold()
        for word in (name, name.partition("_")[2]):  # with and without a stack's prefix
            if named := [group for group in fitting if word and word in group.pattern.casefold()]:
                return named[0]
        if fitting is others:  # beside a repository, there is at least its `config`
            fitting = [group for group in others if group.newest.repository] or others
        is_clear = fitting is dumps or len({group.pattern for group in fitting}) == 1
        return fitting[0] if is_clear else None


def describe_missing_queries(declared: DeclaredData) -> Iterator[MissingProof]:
    """Yield the missing proof of each database that no restore could prove, because it has no query."""
    for store in list_dated_stores(declared):
        if store.needs_query:
            why = message("No query with `min` or `max_age` tells its data from that of a new installation")
            advice = message(
                "Add `{query}` to data.queries, with a command that counts the rows of a main table.",
                query=_suggest_query(store),
            )
            yield store.report_unproven(why, advice)


def _suggest_query(store: DatedStore) -> str:
    return f"{{service: {quote_key(store.entry)}, exec: COMMAND, min: NUMBER}}"


def suggest_lines(lines: Iterable[str]) -> Message:
    """Return a suggestion for the placeholder, from entries of `data.backup_files`."""
    return message("The backup's files suggest `backup_files: {lines}`.", lines="{" + ", ".join(lines) + "}")


def format_line(entry: str, pattern: str) -> str:
    """Return an entry of `data.backup_files` as YAML."""
    return f"{quote_key(entry)}: {json.dumps(pattern, ensure_ascii=False)}"


def quote_key(name: str) -> str:
    return name if re.fullmatch(r"[A-Za-z/.][\w./-]*", name) else json.dumps(name, ensure_ascii=False)
