"""Describe how tasks use a store: which files they hold open, and which known server keeps its data there."""

import json
import posixpath
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property

from swarmdrill._internal.data.other_servers import OtherServer, load_other_servers

_TRANSIENT = re.compile(r"(^|[/._-])(logs?|(lock|pid)(file)?|lck|te?mp)($|[/._-])", re.IGNORECASE)


def is_transient(path: str) -> bool:
    """Whether a path names a log, lock, PID or temporary file, which programs recreate whenever they start."""
    return bool(_TRANSIENT.search(path))


@dataclass(frozen=True)
class StoreUse:
    """What a scan saw besides the manifest. Paths are relative to the store, and must stay out of reports."""

    read_at: float = 0.0  # by the node's clock
    open_paths: frozenset[str] = frozenset()  # the files that its tasks hold open
    ignored: Mapping[str, int] = field(default_factory=dict)  # the number of files, by pattern of `data.ignore`
    known: OtherServer | None = None
    directory: str = ""  # that server's data directory, with a final slash; empty for the whole store
    is_partial: bool = False  # a task or a node could not be read
    deleted_names: frozenset[str] = frozenset()  # the base names of deleted files that its tasks still hold open
    stamp: float | None = None  # the modification time that this scan gave a mount of one file, in place of a marker

    @classmethod
    def parse(cls, text: str) -> StoreUse:
        """Read the details that `volume-files` prints. A server counts only if it has its own files open here."""
        if not text:
            return cls()
        details = json.loads(text)
        paths = sorted(details["open"])
        running = (each for each in load_other_servers() if each.name in details["programs"])
        found = ((each, directory) for each in running for path in paths for directory in _data_directories(each, path))
        server, directory = next(found, (None, ""))
        deleted = frozenset(details.get("deleted", ()))
        use = cls(details["time"], frozenset(paths), details["ignored"], server, directory, deleted_names=deleted)
        return replace(use, stamp=details.get("stamp"))

    def with_task(self, task: StoreUse) -> StoreUse:
        """Add what a node sees of one task that uses this store on a share."""
        source = task if task.known else self
        return replace(
            self,
            open_paths=self.open_paths | task.open_paths,
            deleted_names=self.deleted_names | task.deleted_names,
            known=source.known,
            directory=source.directory,
            is_partial=self.is_partial or task.is_partial,
        )

    @property
    def server(self) -> str:
        return self.known.name if self.known else ""

    @cached_property
    def _own_pattern(self) -> str:
        """A regular expression for the server's data directory and its own files; empty without a known server."""
        if not self.known:
            return ""
        itself = re.escape(posixpath.dirname(self.directory))
        return f"{itself}|{re.escape(self.directory)}({self.known.own_files.pattern})"

    def is_own(self, path: str) -> bool:
        return bool(self.known and re.fullmatch(self._own_pattern, path))

    def is_from_snapshot(self, path: str) -> bool:
        inside = path.removeprefix(self.directory)
        return bool(self.known and self.is_own(path) and self.known.snapshot_files.fullmatch(inside))


def list_programs() -> dict[str, str]:
    """Return the pattern of each known server's command line, by its name."""
    return {each.name: each.program.pattern for each in load_other_servers()}


def _data_directories(server: OtherServer, path: str) -> Iterator[str]:
    """Yield each directory below which `path` is one of the server's own files, the outermost first."""
    starts = [0, *(each.end() for each in re.finditer("/", path))]
    return (path[:start] for start in starts if server.own_files.fullmatch(path[start:]))
