"""Find the databases in the running tasks, and the volumes and bind mounts (stores) that hold their files."""

import os
from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import dataclass
from fnmatch import fnmatchcase
from pathlib import PurePosixPath

from swarmdrill._internal.agent import protocol
from swarmdrill._internal.data.containers import ContainerMount, RunningContainer
from swarmdrill._internal.data.databases import remote
from swarmdrill._internal.judge.data_model import ON_SHARE, Store
from swarmdrill._internal.judge.recording import hmac_digest
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.databases import DatabaseAccount, DatabaseEntry
from swarmdrill._internal.request.declared import DeclaredData, why_bind_unsupported

_MAX_UNLISTED_FILES = 5  # SQLite files per task; some applications keep one for each of their users


@dataclass(frozen=True)
class FoundDatabase:
    """A database in one task. `entry_index` is its place in `data.databases`; None if it is not listed there."""

    task: RunningContainer
    engine: str
    sqlite: str
    entry: DatabaseEntry
    entry_index: int | None

    @property
    def is_listed(self) -> bool:
        return self.entry_index is not None

    @property
    def name(self) -> str:
        """Its name in reports, which have no file names from a volume but those in drill.yaml."""
        return _name_of(self.task.service, self.entry)

    @property
    def key(self) -> str:
        which = hmac_digest(self.sqlite) if self.sqlite else self.engine
        return f"{self.task.service}@{self.task.slot or self.task.machine} {which}"

    def target(self, container: str, choices: dict[str, str]) -> protocol.Target:
        def account(each: DatabaseAccount) -> protocol.Account:
            return protocol.Account(each.user, each.password, each.password_file or "")

        return protocol.Target(
            container,
            self.engine,
            sqlite=self.sqlite,
            database=self.entry.database,
            application=account(self.entry.application),
            admin=account(self.entry.admin),
            ignore=self.entry.ignore,
            choices=choices,
        )


def service_of(entry: DatabaseEntry, declared: DeclaredData) -> str:
    return min(declared.resolve_services(entry.service))  # the preflight check allows only one match


def _name_of(service: str, entry: DatabaseEntry) -> str:
    return f"{service}:{entry.sqlite}" if entry.sqlite else service


def list_entries(declared: DeclaredData) -> list[tuple[str, int, DatabaseEntry]]:
    """Return each listed database's service, place and entry. A repeated entry is merged into the first."""
    entries: dict[str, tuple[str, int, DatabaseEntry]] = {}
    for index, entry in enumerate(declared.data.databases):
        service = service_of(entry, declared)
        name = _name_of(service, entry)
        _, place, first = entries.get(name, (service, index, entry))
        update = {key: getattr(entry, key) for key in entry.model_fields_set - first.model_fields_set}
        update["ignore"] = [*dict.fromkeys([*first.ignore, *entry.ignore])]
        entries[name] = service, place, first.model_copy(update=update)
    return [*entries.values()]


def entries_by_name(declared: DeclaredData) -> dict[str, DatabaseEntry]:
    return {_name_of(service, entry): entry for service, _, entry in list_entries(declared)}


def find_databases(
    declared: DeclaredData,
    cluster: Cluster,
    running: Sequence[RunningContainer],
    on_failure: Callable[[set[str]], None] = lambda _: None,
) -> list[FoundDatabase]:
    """Return the listed databases, and then the others in services whose data is listed or queried.

    `on_failure` gets those of the other services that could not be searched.
    """
    entries = list_entries(declared)
    listed_services = {service for service, _, _ in entries}
    services = (listed_services | _services_with_listed_data(declared)) - declared.stand_in_services
    tasks = sorted((each for each in running if each.service in services), key=lambda each: (each.service, each.slot))
    detected = _detect(cluster, tasks, listed_services, on_failure)
    found: list[FoundDatabase] = []
    for service, index, entry in entries:
        for task in (each for each in tasks if each.service == service):
            in_task = [each for each in detected if each.container == task.id]
            servers = [each for each in in_task if not each.sqlite]
            chosen = [protocol.Detected(task.id, "sqlite", entry.sqlite)] if entry.sqlite else servers or in_task
            found += [FoundDatabase(task, each.engine, each.sqlite, entry, index) for each in chosen]
    for task in (each for each in tasks if each.service not in listed_services):
        entry = DatabaseEntry(service=task.service, writer=False)
        in_task = [each for each in detected if each.container == task.id][:_MAX_UNLISTED_FILES]
        found += [FoundDatabase(task, each.engine, each.sqlite, entry, None) for each in in_task]
    distinct: dict[tuple[str, str], FoundDatabase] = {}
    for each in found:
        distinct.setdefault(_identify(each, declared), each)
    return list(distinct.values())


def _services_with_listed_data(declared: DeclaredData) -> set[str]:
    stores = declared.resolve_stores(*declared.data.volumes, *declared.data.binds)
    stores = stores.union(*map(declared.stores_for_query, declared.data.queries))
    mounting = {each.service for each in declared.mounts if each.name in stores and not each.read_only}
    return mounting.union(*(declared.resolve_services(each.service) for each in declared.data.queries))


def _detect(
    cluster: Cluster,
    tasks: Sequence[RunningContainer],
    listed_services: set[str],
    on_failure: Callable[[set[str]], None],
) -> list[protocol.Detected]:
    def data_directories(task: RunningContainer) -> list[str]:
        writable = (each for each in task.mounts if each.writable)
        return [each.target for each in writable if each.kind != "bind" or not why_bind_unsupported(each.source)]

    detected = []
    for name in sorted({each.machine for each in tasks}):
        on_node = [each for each in tasks if each.machine == name]
        try:
            request = protocol.DetectRequest({each.id: data_directories(each) for each in on_node})
            detected += remote.detect(cluster.machine(name), request)
        except remote.AGENT_FAILURES:
            # A drill that lists no database still has all the checks that it asked for.
            if any(each.service in listed_services for each in on_node):
                raise
            on_failure({each.service for each in on_node})
    return detected


def _identify(database: FoundDatabase, declared: DeclaredData) -> tuple[str, str]:
    """Return a location and a name, which are the same for all tasks that open one SQLite file."""
    if database.sqlite and (mount := mount_holding(database.task, database.sqlite)):
        file = os.path.relpath(database.sqlite, mount.target)
        if path := declared.shared_path_of(mount.source):
            return ON_SHARE, os.path.normpath(f"{path}/{file}")
        return database.task.machine, f"{mount.source}/{file}"
    return database.task.machine, database.key


def mount_holding(task: RunningContainer, path: str) -> ContainerMount | None:
    """Return the innermost mount that has this path of the container."""
    enclosing = (each for each in task.mounts if PurePosixPath(path).is_relative_to(each.target))
    return max(enclosing, key=lambda each: len(each.target), default=None)


def locate_files(task: RunningContainer, patterns: Sequence[str], stores: Collection[Store]) -> dict[str, list[str]]:
    """Turn patterns of paths in a container into patterns within its stores, by store name."""

    def within(mount: ContainerMount) -> Iterator[str]:
        for pattern in (*patterns, *(f"{each}/*" for each in patterns)):  # a directory includes its contents
            if mount_holding(task, pattern) == mount:
                yield pattern.removeprefix(mount.target).lstrip("/")
            elif fnmatchcase(mount.target, pattern):  # such as a volume for the log, inside the data directory
                yield "*"

    mounts = {store.name: mount for store in stores if (mount := task.mount_of(store)) and mount.writable}
    return {name: found for name, mount in mounts.items() if (found := list(within(mount)))}
