"""Find SQL dumps that stop before their end.

A dump that loses its connection ends after a whole statement, and `mariadb-dump | gzip` packs it into a valid file.
It then loads without any error, although the remaining rows and tables are missing.
"""

import re
from collections import Counter
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from io import BufferedReader
from itertools import chain
from pathlib import Path

from swarmdrill._internal.backup.inspector.archives import (
    ARCHIVE_ERRORS,
    InnerArchive,
    open_decompressed,
    open_for_head,
)
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.reasons import Cause, Reason

_HEAD_BYTES = 1024  # a few warnings may precede the opening line
_CHUNK_BYTES = 1 << 20
_OVERLAP_BYTES = 512  # more than the length of any marker
# The lines with which each tool opens and closes the parts of a dump. A group KIND is closed by KIND_end.
_MYSQL_MARKERS = re.compile(
    rb"\n(?:-- (?:(?P<dump>(?:MySQL|MariaDB) dump \d)|(?P<dump_end>Dump completed))"
    # `--skip-comments` omits those, but still saves and restores the session's settings. MariaDB 11 does not restore
    # UNIQUE_CHECKS after --no-create-info, whereas SQL_MODE is always paired.
    rb"|/\*!40101 SET (?:(?P<session>@OLD_SQL_MODE=)|(?P<session_end>SQL_MODE=@OLD))"
    # With `--force`, a dump that loses its connection writes its last lines, but does not finish the table.
    rb"|(?P<lock>LOCK TABLES [^\n]{1,300} WRITE;)|(?P<lock_end>UNLOCK TABLES;)"
    rb"|/\*!40000 ALTER TABLE [^\n]{1,300} (?:(?P<keys>DISABLE)|(?P<keys_end>ENABLE)) KEYS)"
)
_POSTGRES_MARKERS = re.compile(
    rb"\n-- PostgreSQL database (?:cluster )?dump(?:(?P<dump>[\r\n])|(?P<dump_end> complete))"
)
_ADVICE = message(
    "Read the backup job's log, and make the job report a failed dump: a pipe needs `set -o pipefail`. "
    "If the job removes the closing line on purpose, pass --exclude=PATTERN."
)


def is_sql_dump(path: Path) -> bool:
    """Whether a file, which may be compressed, starts like an SQL dump."""
    return _find_markers(b"\n" + (_read_head(path) or b"")) is not None


def starts_like_dump(file: BufferedReader) -> bool:
    """Whether a stream, which may be compressed, starts like an SQL dump. Raises one of ARCHIVE_ERRORS."""
    with open_decompressed(file) as stream:
        return _find_markers(b"\n" + stream.read(_HEAD_BYTES)) is not None


def is_dump_or_empty(path: Path) -> bool:
    """Whether a file starts like an SQL dump, or has no content once it is decompressed."""
    head = _read_head(path)
    return head is not None and (not head or _find_markers(b"\n" + head) is not None)


def is_empty(path: Path) -> bool:
    """Whether a file has no content once it is decompressed."""
    return _read_head(path) == b""


def _read_head(path: Path) -> bytes | None:
    with suppress(OSError, *ARCHIVE_ERRORS), open_for_head(path) as file, open_decompressed(file) as stream:
        return bytes(stream.read(_HEAD_BYTES))
    return None


def _find_markers(head: bytes) -> re.Pattern[bytes] | None:
    if b"\0" in head:  # a tar archive can start with a dump, but may hold those of several nights
        return None
    for markers in (_MYSQL_MARKERS, _POSTGRES_MARKERS):
        if any(match.lastgroup in ("dump", "session") for match in markers.finditer(head)):
            return markers
    return None


def is_unfinished_dump(path: Path | InnerArchive) -> bool:
    """Whether a file, which may be compressed, leaves an SQL dump or a table open. False if it cannot be read."""
    with suppress(OSError, *ARCHIVE_ERRORS):
        with path.open("rb") as file, open_decompressed(file) as stream:
            head = b"\n" + stream.read(_HEAD_BYTES)
            markers = _find_markers(head)
            chunks = chain([head], iter(partial(stream.read, _CHUNK_BYTES), b""))
            if markers is None or not _leaves_open(chunks, markers):
                return False
        if markers is not _POSTGRES_MARKERS:
            return True
        # With --inserts, a row can quote a marker on a line of its own. Ruling that out is slow, so it comes last.
        with path.open("rb") as file, open_decompressed(file) as stream:
            return _leaves_open(_read_comments(BufferedReader(stream)), markers)
    return False


def _leaves_open(chunks: Iterable[bytes], markers: re.Pattern[bytes]) -> bool:
    """Whether some kind of marker opens more often than it closes."""
    counts, earlier = Counter[str | None](), b"\n"
    with suppress(EOFError):  # a truncated compressed file ends here
        for chunk in chunks:
            text = earlier + chunk
            counts.update(match.lastgroup for match in markers.finditer(text) if match.end() > len(earlier))
            earlier = text[-_OVERLAP_BYTES:]
    return any(counts[kind] > counts[f"{kind}_end"] for kind in ("dump", "session", "lock", "keys"))


def _read_comments(lines: Iterable[bytes]) -> Iterator[bytes]:
    """Yield the comment lines of a PostgreSQL dump, except those in the text of an INSERT statement."""
    is_in_text = False
    for line in lines:
        if is_in_text or line.startswith((b"INSERT INTO ", b"\t(")):  # --rows-per-insert indents each row
            is_in_text ^= line.count(b"'") % 2 == 1
        elif line.startswith(b"-- "):
            yield line + b"\n"


def report_unfinished_dump(file: str) -> Reason:
    text = message(
        "{file} is an unfinished dump: it is empty, or lacks the closing line of the dump or of a table", file=file
    )
    return Reason(Cause.INCOMPLETE_BACKUP, text, specific_advice=_ADVICE)
