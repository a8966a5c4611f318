"""Whether a file is a whole database of bbolt's, by its first two pages: each says how large the file has to be.

The format is in bbolt's db.go and page.go: behind a header of 16 bytes a page has the magic number, a version, the size
of pages, and at its end a checksum of that (FNV-1a, 64 bits). An engine takes the newer one of the two that are whole.
"""

import struct
from functools import reduce

_HEADER = 16
_MAGIC, _VERSION = 0xED0CDAED, 2
# Magic number, version, page size, flags; root and its sequence; free list, pages in use, transaction, checksum.
_META = struct.Struct("<IIIIQQQQQQ")
# Pages are as large as the machine's.
_PAGES = (4096, 8192, 16384, 32768, 65536)
# As much as is needed of the file.
BEGINNING = 2 * max(_PAGES)


def check(beginning: bytes, size: int) -> None:
    """Raise ValueError where a file of `size` bytes that begins like this is no whole database."""
    found = [each for at in (0, *_PAGES) if (each := _meta(beginning, at + _HEADER))]
    if not found:
        raise ValueError("it is not a database")
    _, used = max(found)
    if size < used:
        raise ValueError(f"it has only {size} of {used} bytes")


def _meta(content: bytes, at: int) -> tuple[int, int] | None:
    """Transaction and used bytes by what is at a place; None where that is no page of this kind, or not whole."""
    if at + _META.size > len(content):
        return None
    magic, version, page, *_, pages, transaction, checksum = _META.unpack_from(content, at)
    if (magic, version, checksum) != (_MAGIC, _VERSION, fnv1a(content[at : at + _META.size - 8])):
        return None
    return transaction, pages * page


def fnv1a(content: bytes) -> int:
    """The checksum FNV-1a of 64 bits."""
    return reduce(lambda value, byte: (value ^ byte) * 0x100000001B3 & (1 << 64) - 1, content, 0xCBF29CE484222325)
