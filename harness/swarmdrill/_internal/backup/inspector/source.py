"""Find the state directories in a backup: a directory, an archive or a pipe. Nothing is written to disk.

A state directory is a copy of /var/lib/docker/swarm. `StateFiles.location` is (backup, path inside the backup).
A file with a definite archive name, such as m.tar.gz, is expected to be an archive. One with a possible archive name,
such as m.tar.bak, is so only if it also starts like an archive. A file without swarm state is an `UnidentifiedFile`
at first. It becomes a failed backup if it resembles a good one, such as another day's archive from the same job.
"""

import errno
import math
import os
import stat
import sys
import zlib
from collections.abc import Iterable, Iterator, Sequence
from contextlib import nullcontext, suppress
from dataclasses import dataclass, field, replace
from io import BufferedReader
from pathlib import Path, PurePath, PurePosixPath

from swarmdrill._internal.backup.inspector import archives, formats
from swarmdrill._internal.backup.inspector.dated_paths import job_of
from swarmdrill._internal.backup.inspector.missed_nights import find_missed_nights
from swarmdrill._internal.backup.inspector.old_archives import OldArchives
from swarmdrill._internal.backup.inspector.repositories import RepositoryFormat, find_repository, recognise_repository
from swarmdrill._internal.backup.inspector.results import (
    NoSwarmState,
    ScanResult,
    SkippedFile,
    UnidentifiedFile,
    UnreadableBackup,
)
from swarmdrill._internal.backup.inspector.selection import skip_spare_copies
from swarmdrill._internal.backup.inspector.series import BackupSeries, find_stateless_siblings, name_words
from swarmdrill._internal.backup.inspector.split_archives import split_archive_error
from swarmdrill._internal.backup.inspector.state_directories import BackupTooLarge, MemoryBudget, StateFileCollector
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

STDIN = Path("-")
_MAX_FILES, _MAX_INNER_ARCHIVES = 200_000, 1000
# Directories next to swarm/ in Docker's data root. They hold image and application files, which are not swarm state.
_STORAGE_DRIVER_FOLDERS = {"overlay2", "fuse-overlayfs", "aufs", "vfs"}
_OTHER_DATA_FOLDERS = {"btrfs", "zfs", "rootfs", "volumes", "containers", "containerd", "image", "buildkit", "plugins"}
_DOCKER_STORAGE_FOLDERS = _STORAGE_DRIVER_FOLDERS | _OTHER_DATA_FOLDERS
# Inside an archive, files below these are not tested for being archives. `docker save` keeps layers in blobs/.
_SKIPPED_FOLDERS = {*_DOCKER_STORAGE_FOLDERS, "blobs"}
# Only root can read the first. The second has rdiff-backup's differences, under the names of the files beside it.
_IGNORED_FOLDERS = {"lost+found", "rdiff-backup-data"}
# The errors that come from this host's access to a file, and say nothing about its contents.
_ACCESS_ERRORS = {errno.EACCES, errno.EPERM, errno.EIO, errno.ESTALE, errno.ENOTCONN, errno.ETIMEDOUT, errno.EMFILE}
_SAMPLE_BYTES = 4096  # enough to identify a file's format
# Beyond this many files, an archive holds uploads or the like. Only those that are archives are then examined.
_MAX_SAMPLED_FILES = 1000
_MAX_KEPT_PATH_LENGTH = 256  # bounds the memory for an archive's list of files

# A `ScanResult` is a state directory (`StateFiles`), an error (`UnreadableBackup`) or a note (`SkippedFile`).
_Result = ScanResult | UnidentifiedFile  # `scan` turns each unidentified file into an error, a note or nothing


class Exclusions:
    """The paths to skip, as glob patterns that match the end of a path, or all of it if they are absolute."""

    def __init__(self, patterns: Sequence[str] = ()) -> None:
        for pattern in patterns:
            if not PurePath(pattern).parts:
                why = message(
                    "--exclude {pattern!r}: expected a name or pattern, such as node7 or '*.gpg'", pattern=pattern
                )
                raise UsageProblem(why)
        self._patterns = patterns

    def matches(self, path: Path) -> bool:
        return any(path.match(each) or path.absolute().match(each) for each in self._patterns)

    def matches_below(self, top: Path, path: Path) -> bool:
        """Return whether a path, or a directory between `top` and it, is excluded."""
        if not self._patterns:
            return False
        return any(self.matches(each) for each in (path, *path.parents) if each != top and each.is_relative_to(top))


def read_backup(backup: Path, unread: list[UsageProblem] | None = None) -> tuple[StateFiles, ...]:
    """Return every state directory in a backup, nested archives included. Raises UsageProblem if none is readable.

    `backup` is a directory, an archive, a path that continues inside an archive, a pipe, or `-` for standard input.
    The errors of unreadable archives are added to the list `unread`. Without it, the first one is raised.
    """
    results = list(skip_spare_copies(scan(backup, MemoryBudget()), location=backup))
    states = tuple(each for each in results if isinstance(each, StateFiles))
    problems = [each.problem for each in results if isinstance(each, UnreadableBackup)]
    if unread is not None:
        unread += problems if states else problems[1:]  # without any state, the first error is raised below
    if problems and (unread is None or not states):
        raise problems[0]
    return states


def scan(
    backup: Path, budget: MemoryBudget | None, exclude: Sequence[str] = (), old_archives: OldArchives | None = None
) -> Iterator[ScanResult]:
    """Yield what a backup holds: at least one state directory or error, unless the backup itself is excluded.

    `budget` limits the memory for all backups together; with None, each has its own. `exclude` has glob patterns.
    `old_archives`, if given, selects the outdated archives in each directory, which are then not read.
    """
    exclusions = Exclusions(exclude)
    if exclusions.matches(backup):
        yield _exclusion_note(backup)
        return
    reader = _Reader(budget, exclusions, old_archives=old_archives)
    series = BackupSeries(str(backup))  # the backups found so far
    unidentified: list[UnidentifiedFile] = []
    with_state: set[Path] = set()  # the archives and directories
    reported: list[UnreadableBackup | SkippedFile] = []
    for each in _read_path(reader, backup):  # hold unidentified files back until all backups are known
        if not isinstance(each, SkippedFile) and exclusions.matches_below(backup, _path_of(each)):
            reported.append(_exclusion_note(_path_of(each)))
            yield reported[-1]
        elif isinstance(each, UnidentifiedFile):
            unidentified.append(each)
        elif isinstance(each, StateFiles):
            series.add(each)
            with_state.add(_outermost_path(each))
            yield each
        else:
            reported.append(each)
            yield each
    if series:  # backups were found, so judge the files without state by their resemblance to them
        if old_archives and unidentified:  # a file without state may be an encrypted copy of a skipped archive
            for old_archive in old_archives.skipped_mtimes:
                series.add_unread(old_archive)
        classified = (_classify_stateless_file(each, series.find_similar_backup(each)) for each in unidentified)
        for result in filter(None, classified):
            reported.append(result)
            yield result
        if backup.is_dir():
            yield from _report_missed_nights(backup, with_state, reported, exclusions, old_archives)
    elif any(each.problem for each in unidentified):  # no backup was found, so any unreadable file may have been one
        unreadable = [each for each in unidentified if each.problem]
        shown = [each for each in unreadable if each.is_archive] or unreadable[:1]  # there may be thousands of chunks
        yield from (UnreadableBackup(one.path, one.problem, one.modified_at) for one in shown if one.problem)
    elif not any(isinstance(each, UnreadableBackup) for each in reported):
        yield UnreadableBackup(str(backup), _no_state_error(backup))


def _report_missed_nights(
    top: Path,
    with_state: set[Path],
    reported: Sequence[UnreadableBackup | SkippedFile],
    exclusions: Exclusions,
    old_archives: OldArchives | None,
) -> Iterator[UnreadableBackup | SkippedFile]:
    """Report each job's last directory if it has no state, unless a file in it has been reported as the backup."""
    files = {path for path in with_state if path.is_file()}  # `_find_failed_run_folders` covers unpacked states
    jobs = {job_of(str(path)) for path in files}
    unread = {path for path in (old_archives.skipped_mtimes if old_archives else ()) if job_of(str(path)) in jobs}
    names = {name_words(path.name) for path in files}
    explained = [*with_state]
    for each in reported:
        if isinstance(each, UnreadableBackup) or name_words(Path(each.path).name) in names:
            explained.append(Path(each.path))
    for night in find_missed_nights(top, files | unread):
        folder = night.folder
        if exclusions.matches_below(top, folder) or any(path.is_relative_to(folder) for path in explained):
            continue
        if night.was_due:
            yield UnreadableBackup(str(folder), _no_state_error(folder), night.written, str(night.last_good))
        else:
            note = message("Skipped a newer directory without swarm state: {file}", file=folder)
            yield SkippedFile(str(folder), note)


def _outermost_path(files: StateFiles) -> Path:
    """Return the file or the state directory, on this host, from which a state was read."""
    source, _ = files.location
    if isinstance(source, Path) and source.is_dir():
        return _path_of(files)
    return Path(str(source.outer if isinstance(source, archives.InnerArchive) else source))


def _read_path(reader: _Reader, path: Path) -> Iterator[_Result]:
    """Return the results of a path, which may continue inside an archive, as in all.tar/manager1."""
    enclosing_archive = None if path.exists() else next(filter(Path.is_file, path.parents), None)
    if enclosing_archive:
        return (each for each in reader.read(enclosing_archive) if _belongs_to_path(each, path))
    return reader.read(path)


def _classify_stateless_file(file: UnidentifiedFile, similar_backup: str) -> UnreadableBackup | SkippedFile | None:
    """Classify a file without state: a failure if it resembles a backup, a note if it is an archive, else None."""
    if similar_backup:
        return UnreadableBackup(file.path, file.problem or _no_state_error(file.path), file.modified_at, similar_backup)
    if file.problem:
        note = message("Skipped an unreadable archive that is not named like a backup: {file}", file=file.path)
    else:
        note = message("Skipped an archive without swarm state: {file}", file=file.path)
    return SkippedFile(file.path, note, file.modified_at) if file.is_archive else None


def _exclusion_note(path: Path) -> SkippedFile:
    return SkippedFile(str(path), message("Skipped an excluded path: {file}", file=path))


def unreadable_file_error(problem: OSError, file: Path) -> UsageProblem:
    """Return the error for a file that cannot be read. `file` is used if `problem` names none."""
    reason = problem.strerror or str(problem)
    text = message("{file} cannot be read: {reason}", file=problem.filename or file, reason=reason)
    return formats.UnsupportedFormat(text) if problem.errno in _ACCESS_ERRORS else UsageProblem(text)


def _too_large_error(backup: Path | str, limit: BackupTooLarge) -> formats.UnsupportedFormat:
    why = message(
        "{backup} was not checked, because it contains {problem}, which is beyond swarmdrill's limits. "
        "Use --latest or --exclude, or name one manager's backup. To test a larger state, use `verify --drill`.",
        backup=backup,
        problem=str(limit),
    )
    return formats.UnsupportedFormat(why)


def _no_state_error(backup: Path | str) -> UsageProblem:
    why = message(
        "{backup} contains no swarm state: raft/, certificates/ and docker-state.json are all missing", backup=backup
    )
    return NoSwarmState(why)


def _path_of(result: _Result) -> Path:
    if not isinstance(result, StateFiles):
        return Path(result.path)
    source, state_directory = result.location  # the backup, and the path inside it
    return Path(str(source), state_directory)


def _belongs_to_path(result: _Result, path: Path) -> bool:
    """Return whether a result lies below `path`, or is a failed or unidentified file that contains `path`."""
    result_path = _path_of(result)
    return result_path.is_relative_to(path) or (not isinstance(result, StateFiles) and path.is_relative_to(result_path))


@dataclass
class _Listing:
    """The entries of a directory tree, except state files."""

    expected_backups: list[Path] = field(default_factory=list)  # links to directories, and files named like archives
    other_files: list[Path] = field(default_factory=list)
    excluded: list[Path] = field(default_factory=list)
    repositories: dict[Path, RepositoryFormat] = field(default_factory=dict)
    folders: set[PurePosixPath] = field(default_factory=set)  # those with a file at any depth, relative to the top

    def add_file(self, path: Path, relative_folder: PurePosixPath) -> None:
        if relative_folder not in self.folders:
            self.folders.update((relative_folder, *relative_folder.parents))
        if not _has_decrypted_copy(path):  # skip x.tar.gpg if x.tar is there too
            paths = self.expected_backups if _is_backup_candidate(path) else self.other_files
            paths.append(path)


@dataclass(frozen=True)
class _Reader:
    """Reads directories and files. `ancestors` are the directories that are being read, to avoid link loops."""

    budget: MemoryBudget | None
    exclusions: Exclusions
    ancestors: tuple[Path, ...] = ()
    old_archives: OldArchives | None = None

    def read(self, backup: Path, *, expect_backup: bool = True) -> Iterator[_Result]:
        """Yield one path's results. If `expect_backup`, its name marks it as a backup, so it must be readable."""
        modified_at = math.inf  # an unknown time counts as the newest
        try:
            if backup != STDIN and backup.is_dir():
                nested_reader = replace(self, ancestors=(*self.ancestors, backup.resolve()))
                yield from nested_reader._read_directory(backup)
                return
            source: archives.Archive = backup
            if backup == STDIN or backup.is_fifo():
                source = _read_pipe(backup)
            else:
                modified_at = backup.stat().st_mtime
            budget = self.budget or MemoryBudget()
            with source.open("rb") as stream:
                yield from _read_archive(source, stream, modified_at, budget, expect_archive=expect_backup)
        except BackupTooLarge as limit:
            yield UnreadableBackup(str(backup), _too_large_error(backup, limit), modified_at)
        except OSError as problem:
            error = unreadable_file_error(problem, backup)
            if not self.ancestors:  # a wrong argument, unlike a dangling link among the backups
                error = formats.UnsupportedFormat(error.message)
            if expect_backup:
                yield UnreadableBackup(str(backup), error, modified_at)
            else:
                yield UnidentifiedFile(str(backup), modified_at, error, is_archive=False)
        except UsageProblem as problem:
            yield UnreadableBackup(str(backup), problem, modified_at)

    def _read_directory(self, top: Path) -> Iterator[_Result]:
        """Yield the unpacked state directories below `top`, then the results of its other files and links."""
        collector = StateFileCollector(top, self.budget or MemoryBudget())
        listing = self._walk(collector, top)
        states = collector.state_directories()
        yield from (self._read_state(collector, each) for each in states)  # one at a time: there may be weeks of them
        for folder, repository in listing.repositories.items():
            yield UnidentifiedFile(str(folder), math.inf, repository.error(str(folder)))
        yield from map(_exclusion_note, listing.excluded)
        paths_with_backup: set[Path] = set()  # the backups (good, bad or skipped), and the folders above them
        other_files = set(listing.other_files)
        if self.old_archives:
            self.old_archives.choose_from(listing.expected_backups)
        for path in sorted((*listing.expected_backups, *other_files)):
            if self.old_archives and path in self.old_archives.skipped_mtimes:
                paths_with_backup.update((path, *path.parents))
                continue
            for each in self.read(path, expect_backup=path not in other_files):
                if not isinstance(each, UnidentifiedFile):
                    paths_with_backup.update((path, *path.parents))
                yield each
        yield from _find_failed_run_folders(top, states, listing.folders, paths_with_backup)

    def _read_state(self, collector: StateFileCollector, unread: StateFiles) -> StateFiles | UnreadableBackup:
        try:
            return collector.read_deferred(unread, self.budget or MemoryBudget())
        except BackupTooLarge as limit:
            if self.budget and self.budget.remaining_bytes < 0:  # the other directories would not fit either
                raise
            return UnreadableBackup(unread.name, _too_large_error(unread.name, limit), unread.modified_at.timestamp())

    def _walk(self, collector: StateFileCollector, top: Path) -> _Listing:
        """Register the unpacked state files with `collector`, and list everything else."""
        listing = _Listing()
        file_count = 0
        data_roots: list[Path] = []  # copies of the whole /var/lib/docker
        for folder, subfolders, names in os.walk(top, onerror=_raise_walk_error):
            here = Path(folder)
            relative_folder = PurePosixPath(here.relative_to(top).as_posix())
            ignored = list_ignored_folders(subfolders, names)
            if repository := recognise_repository((*names, *subfolders)):
                listing.repositories[here] = repository
                names[:] = [each for each in names if not repository.owns(each)]
            if _is_data_root(subfolders):
                data_roots.append(here)
            subfolders[:] = [each for each in subfolders if each not in ignored]  # `os.walk` enters only these
            file_count += len(names)
            if file_count > _MAX_FILES:
                raise BackupTooLarge(f"more than {_MAX_FILES} files")
            for name in sorted((*names, *subfolders)):
                path, relative = here / name, str(relative_folder / name)
                status = path.lstat()
                is_link = stat.S_ISLNK(status.st_mode)
                if collector.is_state_file(relative):  # a part of a state directory; `--exclude` does not apply to it
                    if stat.S_ISREG(status.st_mode):
                        collector.defer_file(relative, status.st_mtime, lambda path=path: path.open("rb"))  # type: ignore[misc]
                    elif not stat.S_ISDIR(status.st_mode):
                        collector.add_special_file(relative, message("a link or a device"))
                elif self.exclusions.matches(path) and not collector.is_state_file(str(relative_folder)):
                    listing.excluded.append(path)
                    subfolders[:] = [each for each in subfolders if each != name]
                elif stat.S_ISREG(status.st_mode) or (is_link and self._should_follow_link(path, data_roots)):
                    listing.add_file(path, relative_folder)
        return listing

    def _should_follow_link(self, link: Path, data_roots: Sequence[Path]) -> bool:
        """Return whether a symlink may point to a backup outside the directories that are already being read."""
        if any(link.is_relative_to(root) for root in data_roots):
            return False
        if not link.exists():  # a dangling link that is named like an archive is a missing backup
            return archives.has_definite_archive_name(link)
        # The files in /proc have no size, and reading one can block.
        is_candidate_file = link.is_file() and (link.stat().st_size > 0 or archives.has_definite_archive_name(link))
        if not (link.is_dir() or is_candidate_file):
            return False
        target = link.resolve()
        return not any(target.is_relative_to(each) or each.is_relative_to(target) for each in self.ancestors)


def list_ignored_folders(subfolders: Sequence[str], files: Sequence[str]) -> set[str]:
    """Return the names of a directory's subfolders in which no backup of the state is looked for."""
    ignored = set(_IGNORED_FOLDERS)
    if repository := recognise_repository((*files, *subfolders)):
        ignored.update(filter(repository.owns, subfolders))
    return ignored | _DOCKER_STORAGE_FOLDERS if _is_data_root(subfolders) else ignored


def _is_data_root(subfolders: Sequence[str]) -> bool:
    has_swarm_and_storage = "swarm" in subfolders and _DOCKER_STORAGE_FOLDERS.intersection(subfolders)
    return bool(has_swarm_and_storage or _STORAGE_DRIVER_FOLDERS.intersection(subfolders))


def _find_failed_run_folders(
    top: Path, states: Iterable[StateFiles], relative_folders: set[PurePosixPath], paths_with_backup: set[Path]
) -> Iterator[UnreadableBackup]:
    """Yield an error for each folder that has no backup, but is named like a sibling with state and is not older."""
    state_roots = {PurePosixPath(each.location[1]) for each in states}  # the state directories, relative to `top`
    for relative_folder, relative_sibling in find_stateless_siblings(state_roots, relative_folders).items():
        folder, sibling = top / relative_folder, top / relative_sibling
        changed_at = folder.stat().st_ctime
        if folder not in paths_with_backup and changed_at >= sibling.stat().st_mtime:  # a backup run that failed
            yield UnreadableBackup(str(folder), _no_state_error(folder), changed_at, similar_backup=str(sibling))


def _read_pipe(path: Path) -> archives.PipedArchive:
    if path == STDIN and (not sys.stdin or sys.stdin.isatty()):
        raise formats.UnsupportedFormat(message("Nothing is piped to standard input. Pipe an archive, or name a file."))
    with nullcontext(sys.stdin.buffer) if path == STDIN else path.open("rb") as pipe:
        return archives.PipedArchive(str(path), archives.read_into_memory(pipe))


def _has_possible_archive_name(path: Path) -> bool:
    return archives.has_archive_name(path) and ".log" not in path.suffixes  # m.tar.bak may be one, m.tar.log not


def _has_decrypted_copy(file: Path) -> bool:
    return file.suffix in archives.ENCRYPTED_SUFFIXES and file.with_suffix("").is_file()


def _is_backup_candidate(path: Path) -> bool:
    if path.is_dir() or archives.has_definite_archive_name(path):
        return True
    return _has_possible_archive_name(path) and archives.is_readable_archive(path)


def _raise_walk_error(problem: OSError) -> None:
    raise problem


@dataclass
class _MemberReader:
    """Reads one archive's members. If that fails midway, the fields still describe the members read until then."""

    source: archives.Archive
    collector: StateFileCollector  # receives the state files
    budget: MemoryBudget
    inner_results: dict[str, list[_Result]] = field(default_factory=dict)  # by path of a member that may be an archive
    file_count: int = 0
    named_archive_count: int = 0  # the inner archives that are named like one
    other_paths_checksum: int = 0  # of the paths of all non-state files; used to recognize similar archives
    other_paths: list[str] = field(default_factory=list)
    lacks_time_zone: bool = False  # whether the times of its state files do
    is_increment: bool = False  # whether it leaves a node's certificates to an earlier archive

    def read_members(self, stream: BufferedReader) -> None:
        for member in archives.stream_members(stream):
            if member.is_file:
                self.file_count += 1
                if self.collector.is_state_file(member.path):
                    self.collector.add_file(member.path, member.modified_at, member.open)
                    self.lacks_time_zone |= member.lacks_time_zone
                    continue
                self.other_paths_checksum += zlib.crc32(member.path.encode(errors="replace"))
                self.other_paths.append(member.path[-_MAX_KEPT_PATH_LENGTH:])
                if not isinstance(self.source, archives.InnerArchive):  # archives are opened only one level deep
                    self._read_inner(archives.InnerArchive(self.source, member.path), member)
            elif member.link_target:
                self.collector.add_hard_link(member.path, member.modified_at, member.link_target)
            elif not member.is_folder:
                self.collector.add_special_file(member.path, message("a link or a device"))
            elif isinstance(member, archives.TarMember) and member.path.endswith("certificates"):
                self.is_increment |= any(map(self.collector.is_state_file, member.list_unchanged_files()))

    def find_unread_contents(self) -> formats.UnsupportedFormat | None:
        """Return why an archive in which no state was found may hold some nevertheless."""
        name = str(self.source)
        if repository := find_repository(self.other_paths):
            return repository.error(name, is_directory=False)
        is_inner = isinstance(self.source, archives.InnerArchive)
        if is_inner and any(archives.has_definite_archive_name(Path(each)) for each in self.other_paths):
            why = message("{file} holds further archives, which were not opened. Extract it first.", file=name)
            return formats.UnsupportedFormat(why)
        return None

    def _read_inner(self, inner: archives.InnerArchive, member: archives.TarMember | archives.ZipMember) -> None:
        """Try to read a member as an archive. It must be one if its name is definite, such as m.tar.gz."""
        path = Path(member.path)
        has_definite_name = archives.has_definite_archive_name(path)
        if has_definite_name or _has_possible_archive_name(path):
            stream = member.open()
            if archives.starts_like_archive(stream) or has_definite_name:
                self.named_archive_count += 1
                if self.named_archive_count > _MAX_INNER_ARCHIVES:
                    raise BackupTooLarge(f"more than {_MAX_INNER_ARCHIVES} archives")
                results = _read_archive(inner, stream, member.modified_at, self.budget, expect_archive=True)
                self.inner_results[member.path] = results
        elif _SKIPPED_FOLDERS.isdisjoint(path.parts):
            with suppress(formats.UnsupportedFormat):  # an encrypted member of a zip archive
                stream = member.open()
                if len(self.inner_results) < _MAX_SAMPLED_FILES or archives.looks_like_archive(path, stream):
                    results = _read_archive(inner, stream, member.modified_at, self.budget, expect_archive=False)
                    self.inner_results[member.path] = results


def _read_archive(
    source: archives.Archive, stream: BufferedReader, modified_at: float, budget: MemoryBudget, *, expect_archive: bool
) -> list[_Result]:
    """Read an archive, and those directly inside it. Without `expect_archive`, it may be any other kind of file."""
    name = str(source)
    collector = StateFileCollector(source, budget)
    members = _MemberReader(source, collector, budget)
    header = stream.peek(_SAMPLE_BYTES)[:_SAMPLE_BYTES]  # identifies the format if reading fails
    non_archive_result: list[_Result] = [UnidentifiedFile(name, modified_at, is_archive=False)]
    if not expect_archive and not archives.looks_like_archive(Path(name), stream):
        return [UnidentifiedFile(name, modified_at, formats.unknown_format_error(name, header), is_archive=False)]
    is_known_format = archives.looks_like_archive(Path(name), stream)
    try:
        members.read_members(stream)
    except (*archives.ARCHIVE_ERRORS, OSError, formats.UnsupportedFormat) as error:
        # A file that is named like a plain archive is damaged, however random its bytes look.
        may_be_other_format = formats.needs_external_program(name) or not archives.has_definite_archive_name(Path(name))
        unknown_format = None
        if may_be_other_format and not members.file_count:  # of a compressed file, only the name says anything
            unknown_format = formats.unknown_format_error(name, header[:1] if is_known_format else header)
        if not expect_archive and not members.file_count:  # it only started like an archive
            return [UnidentifiedFile(name, modified_at, unknown_format, is_archive=False)]
        problem = _unreadable_archive_error(source, stream, header, error)
        if unknown_format and not isinstance(problem, formats.UnsupportedFormat):
            problem = unknown_format
        # An encrypted or unsupported file may hold anything, so its name alone does not make it a failed backup.
        is_opaque = isinstance(problem, formats.UnsupportedFormat) or formats.needs_external_program(name)
        had_state_before_error = collector.has_state or any(map(_has_state, members.inner_results.values()))
        if had_state_before_error or (expect_archive and not is_opaque):
            return [UnreadableBackup(name, problem, modified_at)]
        return [UnidentifiedFile(name, modified_at, problem)]  # `scan` decides whether it is a failed backup
    if members.is_increment:
        why = message(
            "{file} is an incremental archive. Extract the full archive and its increments in order, "
            "and check that directory.",
            file=name,
        )
        return [UnreadableBackup(name, formats.UnsupportedFormat(why), modified_at)]
    # In a copy of Docker's whole data root, ignore any state that lies inside a volume or image.
    data_roots = [root.parent for root in map(PurePosixPath, collector.roots) if root.name == "swarm"]
    storage_prefixes = tuple(f"{root / folder}/" for root in data_roots for folder in _DOCKER_STORAGE_FOLDERS)
    collector.discard(storage_prefixes)
    try:
        states = collector.state_directories()
    except UsageProblem as problem:
        return [UnreadableBackup(name, problem, modified_at)]
    results: list[_Result] = [
        replace(state, other_paths_checksum=members.other_paths_checksum, lacks_time_zone=members.lacks_time_zone)
        for state in states
    ]
    results += _select_inner_results(members.inner_results, storage_prefixes)
    if not members.file_count:  # an empty archive
        return [UnreadableBackup(name, _no_state_error(name), modified_at)] if expect_archive else non_archive_result
    if not _has_state(results):  # `scan` decides whether it is a failed backup or an unrelated archive
        unread = members.find_unread_contents()
        results.append(UnidentifiedFile(name, modified_at, unread, paths_checksum=members.other_paths_checksum))
    return results


def _select_inner_results(by_path: dict[str, list[_Result]], storage_prefixes: tuple[str, ...]) -> Iterator[_Result]:
    """Yield the inner archives' results. One in a volume or image is no backup: it only gets a note if unreadable."""
    encrypted_copies = {path + suffix for path in by_path for suffix in archives.ENCRYPTED_SUFFIXES}
    for path, results in by_path.items():
        if path.startswith(storage_prefixes):
            for each in results:
                if isinstance(each, UnreadableBackup | UnidentifiedFile) and each.problem:
                    note = message("Skipped an unreadable archive in a volume or image: {file}", file=each.path)
                    yield SkippedFile(each.path, note)
        elif path not in encrypted_copies:  # skip x.tar.gpg if x.tar is there too
            yield from results


def _has_state(results: Iterable[_Result]) -> bool:
    return any(isinstance(each, StateFiles) for each in results)


def _unreadable_archive_error(
    source: archives.Archive, stream: BufferedReader, header: bytes, error: Exception
) -> UsageProblem:
    name = str(source)
    if isinstance(error, formats.UnsupportedFormat):
        return formats.UnsupportedFormat(message("{file}: {problem}", file=name, problem=error.message))
    if isinstance(error, OSError) and error.errno in _ACCESS_ERRORS:
        return unreadable_file_error(error, Path(name))
    if isinstance(error, archives.ArchiveTooLarge):
        why = message("{file}: {problem}. Extract swarm/ and check that directory.", file=name, problem=error)
        return formats.UnsupportedFormat(why)
    if problem := formats.unsupported_format_error(name, header):
        return problem
    if not isinstance(source, archives.InnerArchive):  # a member of a compressed tar cannot seek backwards
        with suppress(OSError, ValueError):  # the file's end shows whether it is a part of a split zip
            size = stream.seek(0, os.SEEK_END)
            stream.seek(max(0, size - formats.TAIL_BYTES))
            problem = formats.split_zip_error(name, header, stream.read(formats.TAIL_BYTES), size)
    return problem or split_archive_error(source) or _damaged_archive_error(name, error)


def _damaged_archive_error(name: str, problem: Exception) -> UsageProblem:
    reason = str(problem) or type(problem).__name__
    if name == "-":
        return UsageProblem(message("The pipe did not deliver a complete archive: {problem}", problem=reason))
    why = message("{backup} is neither a directory nor a complete archive: {problem}", backup=name, problem=reason)
    return UsageProblem(why)
