"""Decide which file or directory to create on the lab's nodes as the source of a bind mount. An entry is a path under
`external.binds` in drill.yaml, and the project is the directory that contains drill.yaml.
"""

import os
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.note_kinds import NoteKind

MAX_MEGABYTES, MAX_FILES = 20, 5000
_IGNORED_NAMES = (".git", locations.STATE_DIRECTORY_NAME)
_TYPICAL_FILE_NAME = re.compile(r".+\.[A-Za-z]\w+|\.env|\.ht\w+|.*file|localtime|timezone|machine-id|os-release")
# The paths below /dev that are not devices.
_DEVICE_DIRECTORY = re.compile(
    r"/dev/(bus(/usb)?|disk(/.*)?|dri|dvb|hugepages|input|mapper|mqueue|net|pts|shm(/.*)?|snd)"
)


@dataclass(frozen=True)
class Bind:
    """A bind mount's source path on every node."""

    path: Path
    is_directory: bool
    content: tuple[Path, ...] = ()  # the project's files and directories to copy there
    substitution: Message = NO_MESSAGE  # tells the user how the lab's copy differs from the original, if it does


def entry_to_path(entry: str, project: Path) -> Path:
    """Return the path that an entry of drill.yaml names, without resolving links."""
    return Path(os.path.normpath(project.absolute() / entry))


def path_to_entry(path: str, project: Path) -> str:
    """Return a path as drill.yaml names it: relative if it is inside the project."""
    root = entry_to_path(".", project)
    return f"./{Path(path).relative_to(root)}".removesuffix("/.") if Path(path).is_relative_to(root) else path


def bind_entry(path: str, target: str, project: Path) -> str:
    """Return the entry for mounting the node's `path` at a container's `target`. A directory's entry ends in `/`."""
    entry = path_to_entry(path, project)
    is_in_project = entry.startswith(".")
    if is_in_project and Path(path).exists():
        return f"{entry}/" if Path(path).is_dir() else entry
    return entry if looks_like_file(path, target) else f"{entry}/"


def looks_like_file(path: str, target: str) -> bool:
    """Guess from its names whether the source of a bind mount is a file or a device, and not a directory."""
    return is_device(path) or all(_TYPICAL_FILE_NAME.fullmatch(Path(each).name) for each in (path, target))


def is_device(path: str) -> bool:
    return path.startswith("/dev/") and not _DEVICE_DIRECTORY.fullmatch(os.path.normpath(path))


def read_bind(entry: str, project: Path) -> Bind:
    """List the files to copy for a bind mount: only for relative paths in the project, and never through links."""
    root, path = entry_to_path(".", project), entry_to_path(entry, project)
    is_inside = not entry.startswith("/") and path.is_relative_to(root)
    is_inside_without_links = is_inside and Path(os.path.realpath(path)) == root.resolve() / path.relative_to(root)
    if not is_inside_without_links or not path.exists():  # nothing to copy
        return Bind(path, is_directory=entry.endswith("/"), substitution=_describe_empty_bind(entry))
    content: list[Path] = []
    skipped: list[str] = []
    size = 0
    for each in _walk(path):
        can_copy = each.is_symlink() or (os.access(each, os.R_OK) and (each.is_file() or each.is_dir()))
        if not can_copy:
            skipped.append(each.name)
            continue
        content.append(each)
        size += each.lstat().st_size
        if size > MAX_MEGABYTES * 1_000_000 or len(content) > MAX_FILES:
            text = message(
                "bind mount {path}: created empty, because it exceeds {megabytes} MB or {files} files",
                path=entry,
                megabytes=MAX_MEGABYTES,
                files=MAX_FILES,
            )
            return Bind(path, is_directory=path.is_dir(), substitution=text)
    text = message("bind mount {path}: copied without {names:,}", path=entry, names=skipped) if skipped else NO_MESSAGE
    return Bind(path, is_directory=path.is_dir(), content=tuple(content), substitution=text)


def _describe_empty_bind(entry: str) -> Message:
    if is_device(entry):
        return message("device {path}: the lab node's own, or a placeholder if it has none", path=entry.rstrip("/"))
    if may_exist_on_nodes(entry):
        return message("bind mount {path}: created empty, unless the lab node has it", path=entry).with_kind(
            NoteKind.ROUTINE
        )
    return message("bind mount {path}: created empty", path=entry).with_kind(NoteKind.ROUTINE)


def _walk(path: Path) -> Iterator[Path]:
    yield path
    if not path.is_symlink() and path.is_dir() and os.access(path, os.R_OK | os.X_OK):
        for each in sorted(path.iterdir()):
            if each.name not in _IGNORED_NAMES:
                yield from _walk(each)


def may_exist_on_nodes(entry: str) -> bool:
    """Whether a path is in a system directory that every node has, so that only a lab can tell if it is missing."""
    system = r"/(bin|boot|dev|etc|lib|opt/procedure|run|sbin|usr|var/(backups|cache|lib|log|run|tmp))/.*|/(mnt|media)/"
    return re.fullmatch(system, entry) is not None


def may_exist_on_some_nodes(entry: str) -> bool:
    """Whether only some providers or packages create this path. A missing entry is then a warning, not an error."""
    paths = r"/(lib\w+|opt/containerd|(root|home/\w+)/\.[^/]+|home/vagrant|var/(local|lock|mail|opt|spool))(/.*)?"
    return re.fullmatch(paths, entry) is not None
