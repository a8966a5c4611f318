"""Carry out the `list` command: list a store's files, for the comparison of one night's backup with another's."""

from __future__ import annotations

import os
import stat
import zlib
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import Path

_BLOCK_BYTES = 1 << 20


@dataclass
class ListRequest:
    path: str
    ignore: list[str]
    checksums: bool  # without them, each is 0
    # Unix times. Files that were last modified between them are left out.
    skip_from: float = 0.0
    skip_until: float = 0.0


def to_glob(pattern: str, root: str = "") -> str:
    """Return the glob for an `ignore` pattern below `root`. As in .gitignore, a bare name matches at every depth."""
    parent = root if "/" in pattern.rstrip("/") else "*"
    return f"{parent}/{pattern.strip('/')}"


def is_ignored(name: str, patterns: Sequence[str]) -> bool:
    """Whether a pattern matches a path such as /a/b, or one of its parents."""
    return any(fnmatchcase(name, glob) or fnmatchcase(name, f"{glob}/*") for glob in map(to_glob, patterns))


def list_files(request: ListRequest) -> Iterator[tuple[str, int, int]]:
    """Yield the path within the store, the size and the checksum of each file that has content."""
    root = request.path.rstrip("/")
    if Path(root).is_file():  # a bind mount of one file
        yield from _describe(Path(root).resolve(), "/file", request)
    for directory, subdirectories, names in os.walk(root):
        prefix = directory[len(root) :]
        subdirectories[:] = [name for name in subdirectories if not is_ignored(f"{prefix}/{name}", request.ignore)]
        for name in names:
            yield from _describe(Path(directory, name), f"{prefix}/{name}", request)


def _describe(path: Path, name: str, request: ListRequest) -> Iterator[tuple[str, int, int]]:
    with suppress(FileNotFoundError):  # the application has just removed it
        status = path.lstat()
        is_skipped = request.skip_from < status.st_mtime < request.skip_until or is_ignored(name, request.ignore)
        if stat.S_ISREG(status.st_mode) and status.st_size and not is_skipped:
            yield name, status.st_size, _checksum(path) if request.checksums else 0


def _checksum(path: Path) -> int:
    checksum = 0
    with path.open("rb", buffering=0) as file:
        while block := file.read(_BLOCK_BYTES):
            checksum = zlib.crc32(block, checksum)
    return checksum
