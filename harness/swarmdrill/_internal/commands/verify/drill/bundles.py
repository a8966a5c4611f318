"""Look inside an archive that bundles a night's files, which can be older than the archive itself."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from swarmdrill._internal.backup.inspector.age import bound_local_time
from swarmdrill._internal.backup.inspector.archives import (
    ARCHIVE_ERRORS,
    InnerArchive,
    TarMember,
    ZipMember,
    stream_members,
)
from swarmdrill._internal.backup.inspector.formats import UnsupportedFormat
from swarmdrill._internal.commands.verify.drill.dumps import starts_like_dump
from swarmdrill._internal.request.backup_patterns import compile_pattern


@dataclass(frozen=True)
class BundledFile:
    file: InnerArchive
    written: float


def find_newest_member(archive: Path, pattern: str) -> BundledFile | None:
    """Return the newest member whose path ends with the pattern; None if there is none, or the file is no archive."""
    expression = compile_pattern(pattern)
    matching = (member for member in _read_members(archive) if expression.search(member.path))
    newest = max(matching, key=lambda member: member.modified_at, default=None)
    return _describe(archive, newest) if newest else None


def list_bundled_dumps(archive: Path) -> list[BundledFile]:
    """Return the members that are SQL dumps by their content, the newest first."""
    dumps = []
    for member in _read_members(archive):
        with suppress(OSError, UnsupportedFormat, *ARCHIVE_ERRORS):
            if starts_like_dump(member.open()):
                dumps.append(_describe(archive, member))
    return sorted(dumps, key=lambda dump: dump.written, reverse=True)


def is_empty_archive(path: Path) -> bool:
    """Return whether a file is a complete archive of nothing but directories, and leaves no file to an earlier one."""
    with suppress(OSError, *ARCHIVE_ERRORS):
        for member in stream_members(path):
            if not member.is_folder or (isinstance(member, TarMember) and member.list_unchanged_files()):
                return False
        return True
    return False


def _describe(archive: Path, member: TarMember | ZipMember) -> BundledFile:
    written = member.modified_at
    if member.lacks_time_zone:  # the archive's own time is then the better one, if the zone can explain the difference
        earliest, latest = bound_local_time(datetime.fromtimestamp(written, UTC))
        archive_time = archive.stat().st_mtime
        written = archive_time if earliest.timestamp() <= archive_time <= latest.timestamp() else written
    return BundledFile(InnerArchive(archive, member.path), written)


def _read_members(archive: Path) -> Iterator[TarMember | ZipMember]:
    """Yield the files that have content, up to any damage, which the restore reports."""
    with suppress(OSError, *ARCHIVE_ERRORS):
        for member in stream_members(archive):
            if member.is_file and member.size:
                yield member
