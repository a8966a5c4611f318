"""Decide which files and databases `data-damaged` must spare."""

import posixpath
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property

from swarmdrill._internal.data.databases.discovery import mount_holding
from swarmdrill._internal.data.databases.tracked import TrackedDatabase
from swarmdrill._internal.judge.data_model import Store


@dataclass(frozen=True)
class Scope:
    """Compares paths on the node, because one store can lie inside another."""

    stores: Sequence[Store]
    databases: Sequence[TrackedDatabase]
    keep: Sequence[str]

    def spares_file(self, store: Store, name: str) -> bool:
        root = _root_of(store)
        inner_stores = [each for each in map(_root_of, self.stores) if each.startswith(f"{root}/")]
        spared = [*self._off_limits, *self._server_directories, *inner_stores]
        return store.policy != "files" or bool(store.unsupported) or _is_within(f"{root}/{name}", spared)

    def spares_database(self, database: TrackedDatabase) -> bool:
        places = [*self.locate(database)]
        return not database.found.is_listed or any(
            store.unsupported or _is_within(f"{_root_of(store)}/{directory}", self._off_limits)
            for store, directory in places
        )

    def locate(self, database: TrackedDatabase) -> Iterator[tuple[Store, str]]:
        """Yield each store that may hold a part of the database, with its directory in that store."""
        task, directory = database.found.task, database.first.directory
        for store in self.stores:
            mount = task.mount_of(store)
            if mount and directory and mount == mount_holding(task, directory):
                yield store, posixpath.relpath(directory, mount.target)
            elif mount and (store.name in database.stores or (not directory and mount.writable)):
                yield store, "."

    @cached_property
    def _off_limits(self) -> list[str]:
        """The `keep` paths and the excluded stores, without those that only enclose listed data, as `/` would."""
        listed = [_root_of(each) for each in self.stores if each.is_listed]
        excluded = [_root_of(each) for each in self.stores if each.policy == "excluded"]
        innermost = [path for path in excluded if not any(each != path and _is_within(each, [path]) for each in listed)]
        return [*(posixpath.normpath(each) for each in self.keep if each.startswith("/")), *innermost]

    @cached_property
    def _server_directories(self) -> list[str]:
        places = (place for each in self.databases if not each.found.sqlite for place in self.locate(each))
        return [posixpath.normpath(f"{_root_of(store)}/{directory}") for store, directory in places]


def _root_of(store: Store) -> str:
    return posixpath.normpath(store.path or store.name)  # an anonymous volume has no lasting path


def _is_within(path: str, directories: Sequence[str]) -> bool:
    return f"{posixpath.normpath(path)}/".startswith(tuple(f"{each.rstrip('/')}/" for each in directories))
