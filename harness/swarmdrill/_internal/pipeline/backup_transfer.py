"""Download a backup's files from each machine to this host, inspect them, and upload them before a restore."""

import shlex
import shutil
import tarfile
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from io import BytesIO
from pathlib import Path, PurePosixPath
from tempfile import TemporaryDirectory

from swarmdrill._internal.backup.inspector import archives
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.data.locations import paths_held_by
from swarmdrill._internal.lab.servers.shares import Share
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.parallel import on_each
from swarmdrill._internal.observe.state import ClusterState

COPY_TIMEOUT_SECONDS = 600  # the timeout for transferring one machine's files
# Pack at low priority, because services may be restarting meanwhile and their outage is measured.
_PACK = "nice tar --create --sparse --gzip"


@dataclass(frozen=True)
class BackupFile:
    path: str
    size_bytes: int
    written_at: float  # its ctime, by the machine's clock; a copy can keep an older mtime
    identity: str  # its inode, birth time, mtime and size, which survive a change of name, mode or owner


@dataclass(frozen=True)
class MachineBackup:
    """One machine's backup `files`, their `archive` on this host if any, and the files from before the backup."""

    machine: str
    files: tuple[BackupFile, ...]
    archive: Path | None  # the tarball in which swarmdrill downloaded them; None if no path existed
    preexisting_files: tuple[BackupFile, ...] = ()

    @property
    def new_files(self) -> tuple[BackupFile, ...]:
        """The files that the backup wrote, not just renamed or chmodded. This does not rely on any clock."""
        known = {file.identity for file in self.preexisting_files}
        return tuple(file for file in self.files if file.identity not in known)


@dataclass(frozen=True)
class TakenBackup:
    """One of a drill's two backups: the user's objects when it began, and the files that it wrote."""

    state: ClusterState
    started_at: float
    ended_at: float
    machine_backups: Mapping[str, MachineBackup]


def list_files(machine: Machine, paths: Sequence[str], shares: Sequence[Share] = ()) -> tuple[BackupFile, ...]:
    """List the files at or below these paths. Links in the paths are resolved, as they are in the archive."""
    paths = paths_held_by(machine, paths, shares)
    # Inodes are reused at once and `cp -a` keeps the mtime, so only the birth time (%W) identifies a new copy.
    stat = r'stat --dereference --printf="%s %.3Z %i-%.9W-%.9Y-%s %n\0"'  # size, ctime, identity, path
    find = f'find "$(readlink -f "$path")" -type f -exec {stat} {{}} +'
    output = machine.shell.quietly(f'for path in {shlex.join(paths)}; do [ ! -e "$path" ] || {find}; done')
    rows = (each.split(" ", 3) for each in output.split("\0") if each)
    return tuple(BackupFile(path, int(size), float(ctime), identity) for size, ctime, identity, path in rows)


def download(
    machines: Sequence[Machine],
    paths: Sequence[str],
    directory: Path,
    preexisting_files: Mapping[str, tuple[BackupFile, ...]],
    shares: Sequence[Share] = (),
) -> Mapping[str, MachineBackup]:
    """Download each machine's `paths` as one archive in `directory`. `preexisting_files` comes from `list_files`."""
    directory.mkdir(mode=0o700, parents=True, exist_ok=True)

    def download_from(machine: Machine) -> MachineBackup:
        return _download_one(machine, paths_held_by(machine, paths, shares), directory / f"{machine.name}.tar.gz")

    copies = on_each(download_from, machines)
    return {name: replace(copy, preexisting_files=preexisting_files.get(name, ())) for name, copy in copies.items()}


def _download_one(machine: Machine, paths: Sequence[str], archive: Path) -> MachineBackup:
    files = list_files(machine, paths)
    # Pack each existing path and its link target, with empty directories, because scripts test for them.
    # If no path exists, print nothing. Tolerate tar's status 1, which means that a file changed while it was read.
    pack = (
        f"cd / && found=(); for path in {shlex.join(paths)}; do "
        '[ ! -e "$path" ] || found+=(".$path" ".$(readlink -f "$path")"); done; [ ${#found[@]} = 0 ] || '
        f'{{ {_PACK} --file=- "${{found[@]}}" || [ $? = 1 ]; }}'
    )
    archive.touch(mode=0o600)
    machine.shell.stream(pack, stdout=archive, timeout=COPY_TIMEOUT_SECONDS)
    return MachineBackup(machine.name, files, archive if archive.stat().st_size else None)


def changed_paths(
    backup: MachineBackup, current_files: Sequence[BackupFile], paths: Sequence[str], excluded_paths: Sequence[str] = ()
) -> list[str]:
    """Return the `paths` whose files differ between `backup` and `current_files`, ignoring `excluded_paths`."""

    def files_below(roots: Sequence[str], files: Iterable[BackupFile]) -> set[BackupFile]:
        return {each for each in files if any(PurePosixPath(each.path).is_relative_to(root) for root in roots)}

    all_files = (*backup.files, *current_files)
    in_backup = {(each.path, each.identity) for each in backup.files}
    unchanged = in_backup & {(each.path, each.identity) for each in current_files}
    changed = {each for each in all_files if (each.path, each.identity) not in unchanged}  # added, removed or rewritten
    changed -= files_below(excluded_paths, changed)
    paths_with_changes = [path for path in paths if files_below([path], changed)]
    # A path that is a symbolic link seems to have no files, because they are listed under its target. So a change
    # outside all `paths` may belong to any path without files.
    changed_outside_paths = changed - files_below(paths, changed)
    paths_without_files = [path for path in paths if not files_below([path], all_files)]
    return paths_with_changes + (paths_without_files if changed_outside_paths else [])


def upload(machine: Machine, backup: MachineBackup, paths: Sequence[str], excluded_paths: Sequence[str] = ()) -> None:
    """Replace a machine's files, except below `excluded_paths`, with its backup. Keeps owners, modes and times."""
    # Remove each path, unless an excluded path is below it. A directory is only emptied: a task may have mounted it.
    for path in paths:
        if not any(PurePosixPath(each).is_relative_to(path) for each in excluded_paths):
            quoted = shlex.quote(path)
            empty = f"find {quoted} -mindepth 1 -delete"
            machine.shell.quietly(f"if [ -d {quoted} ] && [ ! -L {quoted} ]; then {empty}; else rm -f -- {quoted}; fi")
    if backup.archive:
        unpack = "tar --extract --gzip --preserve-permissions --same-owner --file=- --directory=/"
        unpack += "".join(f" --anchored --no-wildcards --exclude={shlex.quote(f'.{each}')}" for each in excluded_paths)
        machine.shell.stream(unpack, stdin=backup.archive, timeout=COPY_TIMEOUT_SECONDS)


@dataclass(frozen=True)
class BackupContents:
    """The swarm state directories and the truncated archives that are visible in a backup without the user's keys."""

    state_directories: tuple[Inspection, ...]
    truncated_archives: tuple[Message, ...]


def inspect_copy(backup: MachineBackup) -> BackupContents:
    """Inspect the state directories, plain or archived, among a machine's backup files."""
    if backup.archive is None:
        return BackupContents((), ())
    new_paths = {each.path.lstrip("/") for each in backup.new_files}
    states: list[Inspection] = []
    truncated: list[Message] = []
    with (
        trace.step("inspect {machine}'s backup", machine=backup.machine),
        # Unpack in the lab's directory: the archives hold keys, and that directory is cleaned up even after a kill.
        TemporaryDirectory(dir=backup.archive.parent) as scratch,
    ):
        with suppress(UsageProblem):  # raised if no state directory is readable; `unread` skips bad archives
            states += [inspect(each, datetime.now(UTC)) for each in read_backup(backup.archive, unread=[])]
        for path, archive in _extract_archives(backup.archive, new_paths, Path(scratch)):  # the user's archives
            try:
                states += [inspect(each, datetime.now(UTC)) for each in read_backup(archive)]
            except UsageProblem as problem:
                if damage := archives.find_archive_damage(archive):
                    truncated.append(message("{path}: {problem}", path=f"/{path}", problem=damage))
                else:
                    trace.observe(message("an archive without a state directory"), summarize_error(problem))
    return BackupContents(tuple(states), tuple(truncated))


def _extract_archives(tarball: Path, paths: Collection[str], directory: Path) -> Iterator[tuple[str, Path]]:
    """Extract the archives among `paths` from a downloaded `tarball`. Yield each one's path and local copy."""
    with tarfile.open(tarball) as tar:
        for member in tar:
            # Spell the path as in `paths`, which came through a shell that replaces invalid UTF-8.
            path = member.name.encode(errors="surrogateescape").decode(errors="replace").removeprefix("./")
            local_copy = directory / Path(path).name
            if member.isreg() and path in paths and archives.has_archive_name(local_copy):
                with local_copy.open("wb") as file:
                    shutil.copyfileobj(tar.extractfile(member) or BytesIO(), file)
                if archives.is_readable_archive(local_copy):
                    yield path, local_copy
