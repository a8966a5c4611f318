"""Check that a file is a complete bbolt database, using the size that its two meta pages record.

The format is in bbolt's db.go and page.go. After a 16-byte header, a meta page has the magic number, the version, the
page size and, at its end, a 64-bit FNV-1a checksum. bbolt uses the newer of the valid meta pages.
"""

import struct

_HEADER_BYTES = 16
_MAGIC, _VERSION = 0xED0CDAED, 2
# Magic number, version, page size, flags; root and its sequence; free list, pages in use, transaction, checksum.
_META = struct.Struct("<IIIIQQQQQQ")
_PAGE_SIZES = (4096, 8192, 16384, 32768, 65536)  # bbolt uses that of the machine that wrote the file
META_PAGES_BYTES = 2 * max(_PAGE_SIZES)  # the length of `first_bytes` that `require_complete_database` needs


def require_complete_database(first_bytes: bytes, file_size: int) -> None:
    """Raise ValueError unless a file of `file_size` bytes that starts with `first_bytes` is a complete database."""
    # The first meta page is at offset 0. The second starts one page later, but the page size is not known yet.
    candidates = [_parse_meta_page(first_bytes, offset + _HEADER_BYTES) for offset in (0, *_PAGE_SIZES)]
    meta_pages = [page for page in candidates if page]
    if not meta_pages:
        raise ValueError("it is not a database")
    _, used_bytes = max(meta_pages)  # the page with the latest transaction
    if file_size < used_bytes:
        raise ValueError(f"it has only {file_size} of {used_bytes} bytes")


def _parse_meta_page(content: bytes, offset: int) -> tuple[int, int] | None:
    """Return the transaction id and used bytes of a meta page, or None if it is not valid."""
    if offset + _META.size > len(content):
        return None
    magic, version, page_size, *_, page_count, transaction, checksum = _META.unpack_from(content, offset)
    checksummed_bytes = content[offset : offset + _META.size - 8]  # all but the 8-byte checksum itself
    if magic != _MAGIC or version != _VERSION or checksum != fnv1a(checksummed_bytes):
        return None
    return transaction, page_count * page_size


def fnv1a(content: bytes) -> int:
    """Return the 64-bit FNV-1a hash, which bbolt uses as the checksum of a meta page."""
    value = 0xCBF29CE484222325  # FNV's offset basis
    for byte in content:
        value = ((value ^ byte) * 0x100000001B3) % 2**64  # FNV's prime
    return value
