"""Group a backup's archives and dumps into series, one for each job, and find when each job last wrote a file."""

import os
import re
import stat
import time
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

from swarmdrill._internal.backup.inspector.source import Exclusions
from swarmdrill._internal.commands.verify.drill.file_names import FileKind, FileName, names_a_run, words_in
from swarmdrill._internal.commands.verify.drill.layout import CLOCK_SKEW_SECONDS, BackupPart
from swarmdrill._internal.request.declared import DeclaredData

_MEMBER_KINDS = (FileKind.ARCHIVE, FileKind.DUMP, FileKind.SNAPSHOT)
# What is often saved once, or only when it changes.
_IMAGE_WORDS = {"image", "images"}
_STATIC_WORDS = {
    *_IMAGE_WORDS,
    *("config", "configs", "conf", "etc", "cert", "certs", "secret", "secrets", "key", "keys", "stacks", "compose"),
    *("schema", "init", "initdb", "seed", "migrations", "roles", "globals", "grants"),
}
_POSTGRES_BASE_WORDS = {"base", "basebackup", "pgbase", "pgdata", "pg", "postgres", "postgresql"}
_MYSQL_BASE_WORDS = {"xtrabackup", "mariabackup", "mysql", "mariadb", "mongo", "mongodb"}
_VERSION = re.compile(r"\d\.\d")


@dataclass(frozen=True)
class BackupFile:
    part: BackupPart
    path: Path  # on this host
    name: FileName
    written: float


@dataclass(frozen=True)
class Series:
    """The like-named files of one job.

    Args:
        written: when the job last wrote a member, or a database log that continues them.
        is_regular: whether the names show that each run writes a member, so that an old series means a stopped job.
        maybe_continued: the time of the newest increment or log that may, or may not, belong to it.
    """

    members: Sequence[BackupFile]
    written: float
    is_regular: bool
    maybe_continued: float = 0.0

    @property
    def newest(self) -> BackupFile:
        return max(self.members, key=lambda each: (each.written, each.path))


@dataclass(frozen=True)
class DataNames:
    """The words in the names of what a drill lists under `data`. An archive is often named after what it holds."""

    stores: Collection[frozenset[str]] = ()
    databases: Collection[frozenset[str]] = ()

    @classmethod
    def of(cls, declared: DeclaredData) -> "DataNames":
        listed = declared.resolve_stores(*declared.data.volumes, *declared.data.binds)
        entries = [each.service for each in declared.data.databases]
        services = {name for each in entries for name in declared.resolve_services(each)}
        stores: set[frozenset[str]] = set()
        databases = {*map(words_in, entries)}
        for mount in declared.mounts:
            names = {words_in(PurePosixPath(each).name) for each in (mount.name, *mount.aliases)}
            if mount.service in services and not mount.read_only:
                databases |= names
            elif mount.name in listed:
                stores |= names
        return cls([*filter(None, stores)], [*filter(None, databases)])

    def has_store(self, words: frozenset[str]) -> bool:
        return any(each <= words for each in self.stores)

    def has_any(self, words: frozenset[str]) -> bool:
        return any(each <= words for each in (*self.stores, *self.databases))


def find_series(parts: Sequence[BackupPart], data: DataNames, exclusions: Exclusions) -> list[Series]:
    """Return the series in the backup, the oldest first. Files in different parts belong to different series."""
    files = [each for part in parts for each in _list_job_files(part, data, exclusions)]
    groups = defaultdict[tuple[BackupPart, frozenset[str]], list[BackupFile]](list)
    newest_by_kind = defaultdict[FileKind, float](float)
    for file in files:
        newest_by_kind[file.name.kind] = max(newest_by_kind[file.name.kind], file.written)
        if file.name.kind in _MEMBER_KINDS:
            groups[file.part, file.name.series_key].append(file)
    # Increments without a full backup of the same name belong to a series that is named differently.
    stray_increments = [group for group in groups.values() if all(each.name.is_increment for each in group)]
    newest_increment = max((each.written for group in stray_increments for each in group), default=0.0)
    postgres_log, other_log = newest_by_kind[FileKind.POSTGRES_LOG], newest_by_kind[FileKind.OTHER_LOG]
    series = []
    for members in groups.values():
        newest = max(members, key=lambda each: each.written)
        name, written = newest.name, newest.written
        maybe_continued = newest_increment if name.is_full or not data.has_any(name.words) else 0.0
        if name.kind is FileKind.DUMP or name.words & _MYSQL_BASE_WORDS:  # PostgreSQL cannot apply its log to a dump
            written = max(written, other_log)
        elif not data.has_store(name.words):
            if name.words & _POSTGRES_BASE_WORDS:
                written = max(written, postgres_log)
            maybe_continued = max(maybe_continued, postgres_log, other_log)
        series.append(Series(members, written, _is_regular(name, len(members), data), maybe_continued))
    return sorted(series, key=lambda each: (each.written, each.newest.path))


def _is_regular(name: FileName, count: int, data: DataNames) -> bool:
    is_dated, is_listed = names_a_run(name.path.name), data.has_any(name.words)
    if name.kind is FileKind.SNAPSHOT or (is_dated and is_listed):
        return True
    if name.words & _IMAGE_WORDS or (_VERSION.search(name.path.name) and not is_dated):  # one file for each release
        return False
    if name.words & _STATIC_WORDS:
        return is_dated and count > 1
    if count > 1 or names_a_run(str(name.path)):
        return True
    # One file with a fixed name, which its job may overwrite. A plain .sql file may also be a handwritten script.
    is_script = name.extensions[-1:] == ["sql"] and not name.words & {"dump", "backup"}
    is_live_database = bool(name.extensions) and name.extensions[-1] in ("db", "sqlite", "rdb")  # it may be idle
    if name.kind is FileKind.DUMP and not is_script:
        return True
    return (is_listed or "swarm" in name.words) and not is_live_database


def _list_job_files(part: BackupPart, data: DataNames, exclusions: Exclusions) -> Iterator[BackupFile]:
    """Yield the archives, dumps and logs, except those that an application stored in a copied directory."""
    found: list[tuple[Path, FileName]] = []
    documents = Counter[PurePosixPath]()  # by directory
    for path, name in _walk(part.source, exclusions):
        if name.kind is FileKind.DOCUMENT:
            documents[name.path.parent] += 1
        elif name.kind is not FileKind.OTHER:
            found.append((path, name))
    archives = Counter(name.path.parent for _, name in found)
    above_documents = {parent for each in documents for parent in (each, *each.parents)}

    def belongs_to_application(name: FileName) -> bool:
        directory = name.path.parent
        stores = {each for each in name.path.parents if words_in(each.name) in data.stores}
        is_users_zip = "zip" in name.extensions and not data.has_store(words_in(name.path.name))
        return (
            ("_data" in directory.parts and not any("backup" in each for each in directory.parts))
            or bool(directory.name and documents[directory] >= archives[directory])
            or bool(stores & above_documents)
            or bool(stores and is_users_zip)
        )

    future_limit = time.time() + CLOCK_SKEW_SECONDS
    for path, name in found:
        if not belongs_to_application(name):
            try:
                status = path.stat() if path == part.source else path.lstat()
            except OSError:  # it has just been removed, which the copy into the lab reports
                continue
            # A link only names another member, and a job that fails can leave an empty file.
            if stat.S_ISREG(status.st_mode) and status.st_size and status.st_mtime < future_limit:
                yield BackupFile(part, path, name, status.st_mtime)


def _walk(top: Path, exclusions: Exclusions) -> Iterator[tuple[Path, FileName]]:
    if exclusions.matches(top):
        return
    if top.is_file():
        yield top, FileName(PurePosixPath(top.name))
    for directory, subdirectories, names in os.walk(top):
        here = Path(directory)
        relative = PurePosixPath(here.relative_to(top))
        if {"raft", "certificates"} <= {*subdirectories}:  # a swarm's state, whose age comes from its log
            subdirectories.clear()
        subdirectories[:] = [each for each in subdirectories if not exclusions.matches(here / each)]
        for path in (here / each for each in names):
            if not exclusions.matches(path):
                yield path, FileName(relative / path.name)
