"""Refuse an oversized file that a drill names, before anything reads it. `read_text` limits the files that it reads."""

from collections.abc import Iterable
from pathlib import Path

from swarmdrill._internal.base.documents.text_file import MAX_BYTES
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

MAX_COPIED_BYTES = 100 << 30


def require_text_size(file: Path) -> None:
    """Raise UsageProblem if a text file that Docker or Python will parse is too large. It need not exist."""
    if file.is_file() and file.stat().st_size > MAX_BYTES:
        raise UsageProblem(message("{file} exceeds the size limit of {limit} MiB", file=file, limit=MAX_BYTES >> 20))


def require_copyable_size(paths: Iterable[Path]) -> None:
    """Raise UsageProblem if a file or directory is too large to be copied to every node. It need not exist."""
    for path in paths:
        files = path.rglob("*") if path.is_dir() else [path]
        if sum(each.stat().st_size for each in files if each.is_file()) > MAX_COPIED_BYTES:
            limit = MAX_COPIED_BYTES >> 30
            raise UsageProblem(message("{file} exceeds the size limit of {limit} GiB", file=path, limit=limit))
