"""Repack a backup's state directory in memory, so that no copy is written on this host."""

import tarfile
from collections.abc import Callable, Iterator, Mapping
from functools import partial
from io import BytesIO
from pathlib import Path, PurePosixPath
from typing import BinaryIO, NamedTuple

from swarmdrill._internal.backup.inspector import archives
from swarmdrill._internal.backup.inspector.archives import Archive
from swarmdrill._internal.backup.inspector.state_files import StateFiles


class _BackupFile(NamedTuple):
    path: str  # relative to the state directory
    size: int
    mtime: float
    open_file: Callable[[], BinaryIO]
    link_target: str = ""  # for a hard link: the path of another file, anywhere in the archive


def repack_state(files: StateFiles) -> bytes:
    """Return an archive of the state directory, without any other files in the backup."""
    source, root = files.location  # the backup (an archive or directory), and the state directory's path in it
    packed = BytesIO()
    hard_link_targets: dict[str, str] = {}  # by the link's path; resolved in a second pass over the archive
    with tarfile.open(fileobj=packed, mode="w:gz", compresslevel=1) as output:
        for file in _list_files(source, root):
            if file.path not in files.contents:  # not a state file
                continue
            if file.link_target:
                hard_link_targets[file.path] = file.link_target
            else:
                _add_file(output, file)
        if hard_link_targets:
            _add_hard_links(output, source, hard_link_targets)
    return packed.getvalue()


def _add_file(output: tarfile.TarFile, file: _BackupFile) -> None:
    info = tarfile.TarInfo(file.path)
    info.size, info.mtime, info.mode = file.size, int(file.mtime), 0o600
    with file.open_file() as stream:
        output.addfile(info, stream)


def _add_hard_links(output: tarfile.TarFile, source: Archive, hard_link_targets: Mapping[str, str]) -> None:
    """Add each hard link as a regular file with its target's content. `rsync --link-dest` makes such links."""
    for member in archives.stream_members(source):
        for path, link_target in hard_link_targets.items():
            if link_target == member.path and member.is_file:
                _add_file(output, _BackupFile(path, member.size, member.modified_at, member.open))


def _open_binary(path: Path) -> BinaryIO:
    return path.open("rb")


def _list_files(source: Archive, root: str) -> Iterator[_BackupFile]:
    if isinstance(source, Path) and source.is_dir():
        top = source / root
        for path in sorted(top.rglob("*")):
            if path.is_file() and not path.is_symlink():
                info = path.stat()
                yield _BackupFile(str(path.relative_to(top)), info.st_size, info.st_mtime, partial(_open_binary, path))
        return
    for member in archives.stream_members(source):
        path_in_archive = PurePosixPath(member.path)
        if (member.is_file or member.link_target) and path_in_archive.is_relative_to(root or "."):
            relative_path = str(path_in_archive.relative_to(root or "."))
            yield _BackupFile(relative_path, member.size, member.modified_at, member.open, member.link_target)
