"""Read the tables and files of a restored backup. Their names stay in memory and in the private log."""

import hashlib
from collections.abc import Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from swarmdrill._internal.agent.file_list import ListRequest
from swarmdrill._internal.agent.protocol import Reading, ReadRequest
from swarmdrill._internal.commands.verify.drill.data import listed_mounts
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer
from swarmdrill._internal.data.databases import remote
from swarmdrill._internal.data.databases.discovery import FoundDatabase, find_databases, mount_holding
from swarmdrill._internal.judge.data_model import ON_SHARE
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.declared import DeclaredData, Mount

type Copy = tuple[str, str]  # a store's name and location
type Place = tuple[str, str]  # a machine and a path


class ListedFile(NamedTuple):
    name: str
    size: int
    checksum: int


def fingerprint(items: Iterable[object]) -> str:
    """Return a hash that does not depend on the items' order. It must be sealed before it reaches a report."""
    return hashlib.sha256("\n".join(sorted(map(ascii, items))).encode()).hexdigest()


class StoreReader:
    """Finds and reads the listed stores and databases. Its methods raise LabBroken.

    `own_period` has the Unix times between which the lab ran the stacks without the backup. Their files are left out.
    """

    def __init__(self, declared: DeclaredData, cluster: Cluster, own_period: tuple[float, float]) -> None:
        self.declared, self.cluster, self._own_period = declared, cluster, own_period
        self.mounts = _list_measured_mounts(declared)

    def find_databases(self, tasks: Sequence[RunningContainer]) -> list[FoundDatabase]:
        """An SQLite file that the drill does not list is one file among the others of its volume."""
        found = find_databases(self.declared, self.cluster, tasks)
        return [database for database in found if database.is_listed or not database.sqlite]

    def read_database(self, database: FoundDatabase, *, with_digests: bool) -> Reading:
        """Count each table's rows with a query. A server's own statistics are empty or stale after a restore."""
        target = database.target(database.task.id, {})
        request = ReadRequest(target, contents=True, counts_only=not with_digests, quick=True, prints_rows=False)
        reply_file = self.cluster.lab.directory / "databases" / "sizes"
        reading = remote.read(self.cluster.machine(database.task.machine), request, reply_file)
        reply_file.unlink(missing_ok=True)
        return reading

    def list_files(self, place: Place, ignored: Sequence[str], *, with_checksums: bool) -> list[ListedFile]:
        machine, path = place
        request = ListRequest(path, [*self.declared.data.ignore, *ignored], with_checksums, *self._own_period)
        return [ListedFile(*file) for file in remote.list_files(self.cluster.machine(machine), request)]

    def locate_files(self, task: RunningContainer, patterns: Sequence[str]) -> Iterator[tuple[Copy, str]]:
        """Turn patterns of paths in a container into patterns within the measured stores."""
        for copy, mount in self._list_copies(task):
            for pattern in patterns:
                if fnmatchcase(mount.target, pattern) or fnmatchcase(mount.target, f"{pattern}/*"):
                    yield copy, "/*"
                elif mount_holding(task, pattern) == mount:
                    yield copy, pattern.removeprefix(mount.target)

    def locate_copies(self, tasks: Sequence[RunningContainer]) -> dict[Copy, Place]:
        places = {}
        for task in tasks:
            for copy, mount in self._list_copies(task):
                path = mount.source
                if mount.kind == "volume":
                    path = f"{self.cluster.machine(task.machine).data_root()}/volumes/{mount.source}/_data"
                places[copy] = (task.machine, path)
        return places

    def _list_copies(self, task: RunningContainer) -> Iterator[tuple[Copy, ContainerMount]]:
        for store in self.mounts:
            for mount in task.mounts:
                if (store.service, store.target) == (task.service, mount.target):
                    location = ON_SHARE if self.declared.shared_path_of(mount.source) else task.machine
                    yield (store.name, location), mount


def _list_measured_mounts(declared: DeclaredData) -> list[Mount]:
    """Return the mounts of the listed stores, and of those that only a query checks."""
    mounts = listed_mounts(declared)
    for query in declared.data.queries:
        services, named = declared.resolve_services(query.service), declared.stores_for_query(query)
        for mount in declared.mounts:
            is_checked = mount.name in named if named else not mount.read_only
            is_data = not mount.unsupported_reason and mount.name not in declared.excluded_stores
            if mount.service in services and is_checked and is_data:
                mounts.append(mount)
    return [*dict.fromkeys(mounts)]
