"""Work out which of the stacks' data each backup service saves, and what all of them leave out."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from fnmatch import fnmatchcase
from itertools import product
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.databases import is_database_directory
from swarmdrill._internal.commands.init.mounts import is_for_backups, may_hold_data, name_of
from swarmdrill._internal.commands.init.service_drill.dumps import Servers, find_dumped, find_hooked
from swarmdrill._internal.commands.init.service_drill.mount_guesses import SETTINGS_WORD
from swarmdrill._internal.request.backup_services.recognition import BackupService
from swarmdrill._internal.request.backup_services.tool_settings import UNREADABLE
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.stack_service import NodeMount, StackService

_DOCKER_ROOT = PurePosixPath("/var/lib/docker")
_SWARM_STATE = _DOCKER_ROOT / "swarm"
_TOOL_DIRECTORY = re.compile(f"{SETTINGS_WORD.pattern}|^/(root|run|tmp|usr|var/tmp)|ssh|hook|rclone", re.I)
_CREATED_DATABASE = re.compile("POSTGRES_DB|(POSTGRESQL|MYSQL|MARIADB)_DATABASE")


@dataclass(eq=False)
class Store:
    """A volume or bind mount that holds data. Its `users` are the services, other than backups, that mount it."""

    mount: NodeMount
    users: list[StackService] = field(default_factory=list)
    database: StackService | None = None  # the server whose files it holds

    @property
    def name(self) -> str:
        return name_of(self.mount)


@dataclass(frozen=True)
class Copy:
    """The part of a store that a backup reads at `source` in its container, and that is at `path` on the node."""

    store: Store
    source: PurePosixPath
    path: PurePosixPath


@dataclass(frozen=True)
class Coverage:
    backup: BackupService
    copies: Sequence[Copy]
    databases: Sequence[StackService]  # those that the tool dumps
    hooked_databases: Sequence[StackService]  # those that the user's own command dumps for the tool


def list_stores(
    applications: Sequence[StackService],
    backups: Sequence[BackupService],
    servers: Servers,
    guessed_sources: Collection[PurePosixPath],
) -> list[Store]:
    stores: dict[PurePosixPath, Store] = {}
    # A tool's settings can show that a service is a database, although its image does not.
    others = {each for backup in backups for each in find_dumped(backup, applications, servers)} - {*servers}
    for service in applications:
        for mount in filter(may_hold_data, service.mounts):
            store = stores.setdefault(mount.path, Store(mount))
            store.users.append(service)
            holds_database = service in servers and is_database_directory(service, servers[service], mount.target)
            if holds_database or (service in others and not mount.read_only):
                store.database = service
    for backup in backups:  # a source may belong to a stack that was not named
        for mount in _list_possible_sources(backup):
            is_known = any(each.is_relative_to(mount.path) or mount.path.is_relative_to(each) for each in stores)
            if not is_known and may_hold_data(mount) and (backup.is_understood or mount.path in guessed_sources):
                stores[mount.path] = Store(mount)
    return list(stores.values())


def _list_possible_sources(backup: BackupService) -> Iterator[NodeMount]:
    """Yield the mounted sources, and for a tool that saves files, the mounts that its settings may have forgotten."""
    yield from (mount for _, mount in _mounted_sources(backup))
    if backup.settings and backup.settings.read(backup.settings.tool.sources):
        for mount in backup.service.mounts:
            if not (_TOOL_DIRECTORY.search(str(mount.target)) or is_for_backups(mount)):
                yield mount


def find_coverage(
    backup: BackupService, stores: Sequence[Store], services: Sequence[StackService], servers: Servers
) -> Coverage:
    """Return what a backup saves. An unknown tool is taken to save all that it mounts, and each database it names."""
    copies = []
    for source, mount in _mounted_sources(backup):
        path = mount.path_of(source)
        for store in stores:
            if store.mount.path.is_relative_to(path):
                copies.append(Copy(store, source / store.mount.path.relative_to(path), store.mount.path))
            elif path.is_relative_to(store.mount.path):
                copies.append(Copy(store, source, path))
    dumped = find_dumped(backup, services, servers)
    hooked = [each for each in find_hooked(backup, servers) if each not in dumped]
    return Coverage(backup, copies, dumped, hooked)


def find_unsaved(coverages: Sequence[Coverage], stores: Sequence[Store]) -> list[Store]:
    copied = {copy.store for each in coverages for copy in each.copies}
    dumped = {database for each in coverages for database in (*each.databases, *each.hooked_databases)}
    return [each for each in stores if each not in copied and each.database not in dumped]


def list_saved(coverage: Coverage) -> list[str]:
    """Return the names of the stores and database servers that a backup can save."""
    stores = [each.store for each in coverage.copies if not _is_out_of_reach(each.store, coverage.backup.service)]
    servers = [each for each in coverage.databases if not _undumped_names(each, [coverage])]
    names = [each.name for each in stores] + [each.name for each in (*servers, *coverage.hooked_databases)]
    return list(dict.fromkeys(names))


def describe_unused_sources(coverages: Sequence[Coverage]) -> Iterator[Message]:
    for each in coverages:
        unused = {copy.store.name for copy in each.copies if copy.store.mount.volume and not copy.store.users}
        unused -= {mount.volume for other in coverages for mount in other.backup.service.mounts if not mount.read_only}
        if unused:
            yield message(
                "{backup} reads {names:,}, which no application in these stacks mounts. Check the name: "
                "Docker creates a missing volume, and its backup is empty.",
                backup=each.backup.service.name,
                names=sorted(unused),
            )


def are_kept_apart(one: StackService, other: StackService) -> bool:
    """Return whether no node can satisfy the constraints of both services."""
    for first, second in product(placement.constraints_of(one.model), placement.constraints_of(other.model)):
        if first.key != second.key or first.key == "node.ip":  # different networks can hold the same address
            continue
        has_same_value = first.value.casefold() == second.value.casefold()
        if {first.operator, second.operator} == ({"==", "!="} if has_same_value else {"=="}):
            return True
    return False


def describe_gaps(coverages: Sequence[Coverage], stores: Sequence[Store]) -> Iterator[Message]:
    """Yield each thing that the backups leave out."""
    if unsaved := find_unsaved(coverages, stores):
        yield message("{names:,}: neither mounted as a source nor dumped", names=[each.name for each in unsaved])
    for server in dict.fromkeys(server for each in coverages for server in each.databases):
        for name in _undumped_names(server, coverages):
            yield message("the database {name} in {server}: only others are dumped", name=name, server=server.name)
    for store in stores:
        copies = [(each.backup.service, copy) for each in coverages for copy in each.copies if copy.store is store]
        if not copies or any(store.database in each.databases for each in coverages):
            continue
        if all(_is_out_of_reach(store, backup) for backup, _ in copies):
            yield message(
                "{name}: constraints keep {backup} off the nodes that hold this data",
                name=store.name,
                backup=copies[0][0].name,
            )
            continue
        if all(copy.path != store.mount.path for _, copy in copies):
            parts = [str(copy.path.relative_to(store.mount.path)) for _, copy in copies]
            yield message("{name}: everything except {parts:,}", name=store.name, parts=parts)
        apart = [user.name for user in store.users if not any(_runs_beside(backup, user) for backup, _ in copies)]
        if apart and not store.mount.is_remote:
            yield message(
                "{name} on nodes where {backup} does not run: no constraint keeps it beside {services:,}",
                name=store.name,
                backup=copies[0][0].name,
                services=list(dict.fromkeys(apart)),
            )
    sources = (mount.path_of(source) for each in coverages for source, mount in _mounted_sources(each.backup))
    if any(_SWARM_STATE.is_relative_to(each) for each in sources):
        yield message("a consistent swarm state, with its secrets and configs: it is copied while Docker runs")
    else:
        yield message("the swarm state, with its secrets and configs")


def _is_out_of_reach(store: Store, backup: StackService) -> bool:
    """Return whether a local volume is only on other nodes. A bind mount may be on a shared file system."""
    is_local = store.mount.path.is_relative_to(_DOCKER_ROOT) and not store.mount.is_remote
    return is_local and bool(store.users) and all(are_kept_apart(backup, each) for each in store.users)


def _undumped_names(server: StackService, coverages: Sequence[Coverage]) -> list[str]:
    """Return the databases that a server creates and no dump names; none if a backup may save the whole server."""
    missing = _split_names(text for name, text in server.environment.items() if _CREATED_DATABASE.fullmatch(name))
    for each in coverages:
        if server in each.hooked_databases or any(copy.store.database is server for copy in each.copies):
            return []
        if server in each.databases:
            settings = each.backup.settings
            if not settings or settings.read(settings.tool.all_databases):
                return []
            named = _split_names(value.text for value in settings.read(settings.tool.database_names))
            if not named or any(map(_is_unknown, named | missing)):
                return []
            missing -= named
    return sorted(missing)


def _is_unknown(name: str) -> bool:
    """Return whether a name stands for a secret, or for a variable that is not exported."""
    return name == UNREADABLE or "placeholder" in name


def _split_names(texts: Iterable[str]) -> set[str]:
    return {name for text in texts for name in text.replace(",", " ").split()}


def _mounted_sources(backup: BackupService) -> Iterator[tuple[PurePosixPath, NodeMount]]:
    """Yield each path in the container that is saved and comes from a mount."""
    settings, service = backup.settings, backup.service
    if not settings or settings.lacks_config:
        yield from ((each.target, each) for each in service.mounts)
        return
    for value in settings.read(settings.tool.sources):
        source = PurePosixPath("/", value.text.removesuffix("/*"))
        if mount := service.mount_at(source):
            yield source, mount
        for each in service.mounts:
            if each != mount and (source in each.target.parents or fnmatchcase(str(each.target), str(source))):
                yield each.target, each


def _runs_beside(backup: StackService, user: StackService) -> bool:
    """Return whether their constraints put a task of the backup on each node that the other service can run on."""
    required = {each for each in placement.constraints_of(backup.model) if each.key != "node.platform.os"}
    if placement.is_global(backup.model) and required <= {*placement.constraints_of(user.model)}:
        return True
    shared = {*placement.host_selectors(backup.model)} & {*placement.host_selectors(user.model)}
    has_one_task = not placement.is_global(user.model) and user.model.get("deploy", {}).get("replicas", 1) <= 1
    # A label is taken to select one node, unless the service has several tasks.
    return any(has_one_task or ".labels." not in each.key for each in shared)
