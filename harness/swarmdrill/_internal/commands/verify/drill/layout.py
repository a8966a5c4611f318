"""Split the user's backup into parts (files or directories), and find where the drill's restore steps expect each."""

import hashlib
import os
import time
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path, PurePosixPath
from typing import Literal

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.request.drill_file import Drill, NodeSection

CLIENT = "client"  # the lab machine outside the swarm, which runs the SFTP and S3 servers
CLOCK_SKEW_SECONDS = 3600  # a file time further in the future than this is taken to be wrong


@dataclass(frozen=True)
class BackupPart:
    """A file or directory of the backup, and where in the lab it must be copied."""

    kind: Literal["keep", "sftp", "s3"]  # "keep" is a path on a node
    source: Path
    machine: str
    target: str  # a bucket's name or a path; a relative SFTP path is in the home directory of the server's user


@dataclass(frozen=True)
class BackupSize:
    """The regular files of a backup.

    Args:
        newest_mtime: the latest modification, in seconds since the epoch.
        listing: a digest of their paths, sizes and times. It must not be published, since it could confirm a name.
    """

    files: int = 0
    bytes: int = 0
    newest_mtime: float = 0.0
    listing: int = field(default=0, compare=False, repr=False)


def name_machines(node_names: Sequence[str], declared: Mapping[str, NodeSection]) -> dict[str, str]:
    """Return the lab's machine for each name that a backup may use: a production host name, or a name in the lab."""
    names = {node.hostname: name for name, node in declared.items() if node.hostname and name in node_names}
    return names | {name: name for name in (*node_names, CLIENT)}


def find_parts(root: Path, drill: Drill, node_names: Mapping[str, str]) -> list[BackupPart]:
    """Return the parts of the backup in `root`. `node_names` maps each accepted directory name to a lab machine.

    A drill's backups go to destinations: SFTP directories, S3 buckets, and paths on the nodes (`keep:` in drill.yaml).
    `root` has one of two layouts:
    - general: a subdirectory for each destination, named `sftp/DIRECTORY`, `s3/BUCKET`, or after a node;
    - flat: `root` itself is the content of the drill's only SFTP directory or bucket.

    Raises UsageProblem if the drill has no destination, or `root` has files but no part.
    """
    server_parts = [*_server_parts(root, drill)]
    node_parts = [each for name, machine in node_names.items() for each in _node_parts(root / name, machine, drill)]
    if not server_parts and not drill.keep:
        text = message("The drill does not say where its backups go. Add keep, servers.sftp or servers.s3.buckets.")
        raise UsageProblem(text)
    existing_parts = [each for each in (*node_parts, *server_parts) if each.source.exists()]
    # With `keep` paths, one server is not the only destination, so a matching subdirectory means the general layout.
    is_general_layout = len(server_parts) != 1 or bool(drill.keep and existing_parts)
    if not is_general_layout:
        return [replace(server_parts[0], source=root)]
    if not existing_parts and measure_backup(root).files:
        expected = [str(each.source.relative_to(root)) for each in (*node_parts, *server_parts)]
        raise UsageProblem(message("{path} has none of these: {names:,}", path=root, names=expected))
    return existing_parts


def _server_parts(root: Path, drill: Drill) -> Iterator[BackupPart]:
    if sftp := drill.servers.sftp:
        for directory in sftp.directories or ["."]:
            yield BackupPart("sftp", root / "sftp" / directory.lstrip("/"), CLIENT, directory)
    for bucket in dict.fromkeys(drill.servers.s3.buckets if drill.servers.s3 else ()):
        yield BackupPart("s3", root / "s3" / bucket, CLIENT, bucket)


def _node_parts(directory: Path, machine: str, drill: Drill) -> Iterator[BackupPart]:
    """Yield a part for each of the drill's `keep` paths, from one node's `directory`.

    With several `keep` paths, /srv/backup is read from DIRECTORY/srv/backup. If /srv/backup is the only path, it is
    read from DIRECTORY. A single file, such as /srv/swarm.tar, is read from DIRECTORY/swarm.tar.
    """
    for entry in drill.keep:
        path = PurePosixPath(entry)
        if len(drill.keep) > 1:
            source = directory / str(path).lstrip("/")
        else:
            is_one_file = bool(path.suffix) and (directory / path.name).is_file()
            source = directory / path.name if is_one_file else directory
        yield BackupPart("keep", source, machine, str(path) if path.is_absolute() else entry)


def measure_backup(*paths: Path) -> BackupSize:
    """Count the files at or below `paths`, without following the links in them. Raises UsageProblem."""
    file_count = total_bytes = listing = 0
    newest_mtime = 0.0
    seen_inodes: set[tuple[int, int]] = set()
    future_limit = time.time() + CLOCK_SKEW_SECONDS  # later modification times are ignored
    for path in paths:
        try:
            for name, status in _stat_files(path) if path.is_dir() else [(str(path), path.stat())]:
                file_count += 1
                entry = os.fsencode(f"{status.st_size} {status.st_mtime_ns} {name}")
                listing += int.from_bytes(hashlib.sha256(entry).digest())  # a sum needs no order
                inode = (status.st_dev, status.st_ino)
                if inode not in seen_inodes:  # a file with several hard links adds its size once
                    total_bytes += status.st_size
                if status.st_nlink > 1:  # only such a file can appear again
                    seen_inodes.add(inode)
                if status.st_mtime < future_limit:
                    newest_mtime = max(newest_mtime, status.st_mtime)
        except OSError as error:
            raise UsageProblem(message("{file} cannot be read: {why}", file=path, why=error.strerror or "")) from None
    return BackupSize(file_count, total_bytes, newest_mtime, listing)


def _stat_files(directory: Path | os.DirEntry[str]) -> Iterator[tuple[str, os.stat_result]]:
    with os.scandir(directory) as entries:
        for entry in entries:
            if entry.is_dir(follow_symlinks=False):
                yield from _stat_files(entry)
            elif entry.is_file(follow_symlinks=False):
                yield entry.path, entry.stat()
