"""Stream the members of tar and zip archives, with any common compression, without extracting them to disk."""

import bz2
import gzip
import lzma
import re
import stat
import struct
import tarfile
import time
import zipfile
import zlib
from collections.abc import Callable, Iterator, Mapping
from compression import zstd
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field
from io import BufferedReader, BytesIO, FileIO
from pathlib import Path, PurePosixPath
from typing import Any, BinaryIO

from swarmdrill._internal.backup.inspector.formats import UnsupportedFormat
from swarmdrill._internal.base.messages import message

ARCHIVE_ERRORS = (  # raised for a file that is not a complete archive
    tarfile.TarError,
    zipfile.BadZipFile,
    zstd.ZstdError,
    lzma.LZMAError,
    zlib.error,
    EOFError,
    ValueError,
)
# Allows for the suffixes that backup rotation adds: `manager1.tar.gz.1`.
_TAR_NAME = re.compile(r".*\.(?:tar|tgz|tbz2?|txz|tzst)(?:[.~-].*)?", re.IGNORECASE | re.DOTALL)
ENCRYPTED_SUFFIXES = (".gpg", ".pgp", ".age", ".enc")
# An archive extension, followed at most by a number, a date or `~`.
_DEFINITE_ARCHIVE_NAME = re.compile(
    r"(?!\._).*\.(tar(\.(gz|bz2|xz|zstd?|lz[4o]?))?|tgz|tbz2?|txz|tzst|zip|7z)([.-]\d[\dTZ:_.-]*|~)?",
    re.IGNORECASE | re.DOTALL,
)
_MAX_MEMBERS = 200_000
_MAX_UNPACKED_BYTES = 16 << 30
# An archive is padded to a whole block, which can be a few megabytes (tar --blocking-factor).
_MAX_TRAILING_BYTES = 64 << 20
# GNU tar's incremental archives have their own type for directories. They also store times in the header's path prefix
# field, which tarfile turns into a leading directory of 11 octal digits.
_INCREMENTAL_FOLDER_TYPE = b"D"
_PATH_PREFIX = re.compile(r"\A(?:[0-7]{11}/)?/*")
_MAX_READ_BYTES = 8 << 20
_EXTENDED_HEADERS = (b"L", b"K", b"x", b"g", b"X")  # the types of GNU's long names and links, and of pax headers
_MAX_BUFFERED_BYTES = 1 << 30
# The last two signatures mark the output of `zip -s`, which may have needed only one part.
_ZIP_MAGICS = (b"PK\x03\x04", b"PK\x05\x06", b"PK\x07\x08", b"PK00")
_ZIPPED_PROGRAM_SUFFIXES = {".jar", ".war", ".ear", ".whl", ".egg", ".apk", ".nupkg"}
_ZIPPED_DOCUMENT_SUFFIXES = {".docx", ".xlsx", ".pptx", ".odt", ".ods"}
_TAR_MAGIC = re.compile(rb"ustar(?:\x0000|  \x00)")  # in the POSIX and the GNU format
_TAR_MAGIC_OFFSET = 257
_EXTENDED_TIMESTAMP_ID = 0x5455  # one of the extra fields of a zip member


class ArchiveTooLarge(ValueError):
    """An archive exceeds the limit on members or unpacked size."""

    def __init__(self, reason: str, member: str = "") -> None:
        super().__init__(reason)
        self.member = member


def _open_zstandard(file: BinaryIO) -> AbstractContextManager[Any]:
    return zstd.open(file, options={zstd.DecompressionParameter.window_log_max: 31})  # as for `zstd --long=31`


_OPENERS_BY_MAGIC: Mapping[bytes, Callable[[BinaryIO], AbstractContextManager[Any]]] = {
    b"\x1f\x8b": gzip.open,
    b"BZh": bz2.open,
    b"\xfd7zXZ\x00": lzma.open,
    b"\x28\xb5\x2f\xfd": _open_zstandard,
    # A skippable frame, with which pzstd starts.
    **{bytes([first]) + b"\x2a\x4d\x18": _open_zstandard for first in range(0x50, 0x60)},
}
_COMPRESSION_MAGICS = tuple(_OPENERS_BY_MAGIC)
_HEAD_BUFFER_BYTES = 4096


def open_for_head(path: Path) -> BufferedReader:
    """Open a file of which only the start is needed. The default buffer would read 128 KiB of every upload."""
    return BufferedReader(FileIO(path), _HEAD_BUFFER_BYTES)


def open_decompressed(file: BufferedReader) -> AbstractContextManager[Any]:
    """Return a stream of the file's contents, decompressed if they start with the mark of a known compression."""
    beginning = file.peek(tarfile.BLOCKSIZE)
    if not beginning.startswith(_COMPRESSION_MAGICS):
        return nullcontext(file)
    openers = (opener for magic, opener in _OPENERS_BY_MAGIC.items() if beginning.startswith(magic))
    return next(openers)(file)


def read_into_memory(stream: BinaryIO) -> bytes:
    """Read a stream into memory, so that its keys never reach the disk. Raises UnsupportedFormat above 1 GiB."""
    content = BytesIO()
    while chunk := stream.read(_MAX_READ_BYTES):
        content.write(chunk)
        if content.tell() > _MAX_BUFFERED_BYTES:
            raise UnsupportedFormat(message("A piped archive is limited to 1 GiB. Compress it, or save it to a file."))
    return content.getvalue()


@dataclass(frozen=True)
class PipedArchive:
    """An archive from a pipe, kept so that a restore can read it again."""

    name: str
    content: bytes = field(repr=False)

    def __str__(self) -> str:
        return self.name

    def open(self, mode: str = "rb") -> BufferedReader:
        assert mode == "rb"
        return BufferedReader(BytesIO(self.content))


@dataclass(frozen=True)
class InnerArchive:
    """An archive that is stored at `path` inside the archive `outer`."""

    outer: Path | PipedArchive
    path: str

    def __str__(self) -> str:
        return f"{self.outer}/{self.path}"

    @contextmanager
    def open(self, mode: str = "rb") -> Iterator[BufferedReader]:
        """Open the inner archive again, by reading the outer one up to it. Raises one of ARCHIVE_ERRORS."""
        assert mode == "rb"
        for member in stream_members(self.outer):
            if member.path == self.path:
                yield member.open()
                return
        raise ValueError(f"{self.path} no longer exists")


Archive = Path | InnerArchive | PipedArchive


def has_archive_name(path: Path) -> bool:
    """Return whether the name has a tar extension, whatever follows it. So m.tar.sha256 matches too."""
    return _TAR_NAME.fullmatch(path.name) is not None


def has_definite_archive_name(path: Path) -> bool:
    """Return whether a file with this name must be an archive, unlike m.tar.sha256 or the ._m.tar of macOS."""
    return bool(_DEFINITE_ARCHIVE_NAME.fullmatch(path.stem if path.suffix in ENCRYPTED_SUFFIXES else path.name))


def looks_like_archive(path: Path, file: BufferedReader) -> bool:
    """Return whether the file starts like a tar, compressed or zip file. Zipped programs and documents do not count."""
    if starts_like_archive(file):
        return True
    is_zip = file.peek(4).startswith(_ZIP_MAGICS)
    return is_zip and path.suffix.lower() not in _ZIPPED_PROGRAM_SUFFIXES | _ZIPPED_DOCUMENT_SUFFIXES


def is_readable_archive(path: Path) -> bool:
    """Whether a file starts like a tar or compressed file. An encrypted `swarm.tar.gpg` does not, despite its name."""
    with path.open("rb") as file:
        return starts_like_archive(file)


def starts_like_archive(file: BufferedReader) -> bool:
    """Whether a stream starts like a tar or compressed file. Its position is not changed."""
    beginning = file.peek(tarfile.BLOCKSIZE)[: tarfile.BLOCKSIZE]
    return beginning.startswith(_COMPRESSION_MAGICS) or _is_tar_header(beginning)


def _is_tar_header(first_bytes: bytes) -> bool:
    """Whether the bytes are a tar header in any format, or the end marker of an empty archive."""
    if not first_bytes.strip(b"\0"):  # the end marker is all zeros
        return True
    try:
        tarfile.TarInfo.frombuf(first_bytes, tarfile.ENCODING, "surrogateescape")
    except tarfile.TarError:
        return False
    return True


def find_archive_damage(archive: Path) -> str:
    """Read an archive to its end, and return why it is damaged, or "" if it is intact."""
    try:
        for _ in stream_members(archive):
            pass
    except (*ARCHIVE_ERRORS, gzip.BadGzipFile) as problem:
        return str(problem) or type(problem).__name__
    return ""


class TarMember:
    """A member of a tar archive. `link_target` is the target of a hard link, and empty for other members."""

    def __init__(self, archive: tarfile.TarFile, header: tarfile.TarInfo) -> None:
        self._archive, self._header = archive, header
        self.path = _normalize_member_path(header.name)
        self.modified_at = header.mtime
        self.lacks_time_zone = False
        self.size = header.size
        self.is_file = header.isreg()
        self.is_folder = header.isdir() or header.type == _INCREMENTAL_FOLDER_TYPE
        self.link_target = _normalize_member_path(header.linkname) if header.islnk() else ""

    def open(self) -> BufferedReader:
        stream = self._archive.extractfile(self._header)
        assert isinstance(stream, BufferedReader)  # true for regular files
        return stream

    def list_unchanged_files(self) -> list[str]:
        """Return the paths of this directory's files that an incremental archive leaves to an earlier one."""
        if self._header.type != _INCREMENTAL_FOLDER_TYPE:
            return []
        entries = self.open().read(_MAX_READ_BYTES).decode(errors="replace").split("\0")  # GNU tar manual, "Dumpdir"
        return [f"{self.path}/{each[1:]}" for each in entries if each.startswith("N")]


class ZipMember:
    """A member of a zip archive, with the attributes of `TarMember`."""

    def __init__(self, archive: zipfile.ZipFile, header: zipfile.ZipInfo) -> None:
        self._archive, self._header = archive, header
        name = header.filename.replace("\\", "/")
        self.path = _normalize_member_path(name)
        unix_time = _read_extended_timestamp(header)
        self.lacks_time_zone = unix_time is None
        # The standard field has a local time. -1 means that daylight saving is unknown.
        self.modified_at = time.mktime((*header.date_time, 0, 0, -1)) if unix_time is None else unix_time
        self.size = header.file_size
        self.link_target = ""
        self.is_folder = name.endswith("/")
        self.is_file = not self.is_folder and not stat.S_ISLNK(header.external_attr >> 16)  # the Unix mode

    def open(self) -> BufferedReader:
        """Open the file. Raises UnsupportedFormat if it needs a password or an unknown compression method."""
        try:
            return BufferedReader(self._archive.open(self._header))  # type: ignore[arg-type]
        except RuntimeError:
            why = message(
                "{file} is encrypted or uses unsupported compression. Extract the zip archive first.", file=self.path
            )
            raise UnsupportedFormat(why) from None


def _read_extended_timestamp(header: zipfile.ZipInfo) -> float | None:
    """Return a member's modification time as a Unix time, which not every program stores."""
    extra = header.extra  # a sequence of fields, each with a 2-byte id, a 2-byte size and its data
    while len(extra) >= struct.calcsize("<HHBI"):
        field_id, size, flags, seconds = struct.unpack_from("<HHBI", extra)
        if field_id == _EXTENDED_TIMESTAMP_ID and flags & 1:  # bit 0: the field has a modification time
            return float(seconds)
        extra = extra[4 + size :]
    return None


def _normalize_member_path(name: str) -> str:
    path = PurePosixPath(_PATH_PREFIX.sub("", name))
    if ".." in path.parts:
        raise ValueError(f"{name} points outside the archive")
    return str(path)


def stream_members(archive: Archive | BufferedReader, *, is_limited: bool = True) -> Iterator[TarMember | ZipMember]:
    """Yield the members of an archive or an open stream. Raises one of ARCHIVE_ERRORS, also for a wrong checksum."""
    unpacked_bytes = 0
    with nullcontext(archive) if isinstance(archive, BufferedReader) else archive.open("rb") as file:
        is_zip = file.peek(4).startswith(_ZIP_MAGICS)
        all_members: Iterator[TarMember | ZipMember] = _zip_members(file) if is_zip else _tar_members(file)
        for number, member in enumerate(all_members):
            unpacked_bytes += member.size
            if is_limited and (number > _MAX_MEMBERS or unpacked_bytes > _MAX_UNPACKED_BYTES):
                limit = f"{_MAX_UNPACKED_BYTES >> 30} GiB and {_MAX_MEMBERS:,} files"
                reason = f"it exceeds swarmdrill's limits at {member.path} ({limit})"
                raise ArchiveTooLarge(reason, member.path)
            yield member


def _zip_members(file: BufferedReader) -> Iterator[ZipMember]:
    # A zip archive is read from its end, and a member of a compressed tar cannot seek backwards.
    if isinstance(file, tarfile.ExFileObject):  # the zip is itself a member of a tar
        file = BufferedReader(BytesIO(read_into_memory(file)))
    try:
        with zipfile.ZipFile(file) as archive:
            yield from (ZipMember(archive, header) for header in archive.infolist())
    except NotImplementedError as problem:
        raise zipfile.BadZipFile(problem) from None


def _tar_members(file: BufferedReader) -> Iterator[TarMember]:
    with _open_tar(file) as (stream, archive):
        for header in archive:
            # Free the headers, which tarfile would otherwise keep for look-ups by name.
            archive.members.clear()  # type: ignore[attr-defined]
            yield TarMember(archive, header)
        _read_tar_end(stream)


def _read_tar_end(stream: _TarStream) -> None:
    """Read to the end, because only then does the decompressor verify its checksum. Raises one of ARCHIVE_ERRORS.

    tarfile takes a damaged header for the archive's end. If bytes were inserted into a member, as a terminal does, it
    may also find zeros there, and the real header a little later.
    """
    is_damaged = any(stream.last_read)
    trailing_bytes, has_seen_header = 0, False
    while not is_damaged and (chunk := stream.read(_MAX_READ_BYTES)):
        if not has_seen_header and (magic := _TAR_MAGIC.search(chunk)):
            has_seen_header = True  # it is aligned if another archive was appended
            is_damaged = (trailing_bytes + magic.start()) % tarfile.BLOCKSIZE != _TAR_MAGIC_OFFSET
        trailing_bytes += len(chunk)
        if trailing_bytes > _MAX_TRAILING_BYTES and not is_damaged:
            raise ValueError("it is followed by unexpected data")
    if is_damaged:
        raise ValueError("a member's header is damaged; a terminal (ssh -t, docker run -t) can cause that")


class _BoundedMember(tarfile.TarInfo):
    """Rejects a large extended header, because tarfile keeps a name in memory, however long it claims to be."""

    def _proc_member(self, archive: tarfile.TarFile) -> Any:  # tarfile's entry point for subclasses
        if self.type in _EXTENDED_HEADERS and self.size > _MAX_READ_BYTES:
            raise ValueError("a file name is too long")
        return super()._proc_member(archive)  # type: ignore[misc]


class _TarStream:
    """A stream that remembers what tarfile read last."""

    def __init__(self, stream: BinaryIO) -> None:
        self.seek, self.tell, self._stream = stream.seek, stream.tell, stream
        self.last_read = b""

    def read(self, size: int = -1) -> bytes:
        self.last_read = self._stream.read(size)
        return self.last_read

    def seekable(self) -> bool:
        """Return True: decompressors can seek forwards, and tarfile never seeks backwards."""
        return True


@contextmanager
def _open_tar(file: BufferedReader) -> Iterator[tuple[_TarStream, tarfile.TarFile]]:
    """Yield the decompressed stream and its tar archive."""
    with open_decompressed(file) as stream:
        reader = _TarStream(stream)
        with tarfile.open(fileobj=reader, mode="r:", tarinfo=_BoundedMember) as archive:  # type: ignore[call-overload]
            yield reader, archive
