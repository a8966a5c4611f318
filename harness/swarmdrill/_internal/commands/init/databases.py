"""Recognise the services that keep a database in a volume or bind mount, from their Compose settings alone."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.init.database_images import Engine, load_database_images
from swarmdrill._internal.commands.init.server_checks import describe_other_servers
from swarmdrill._internal.request.stacks.postgres_mounts import find_refused_mounts
from swarmdrill._internal.request.stacks.resolved import ResolvedStack
from swarmdrill._internal.request.stacks.stack_service import NodeMount, StackService, list_services

_SQLITE_SETTING = re.compile(r"sqlite3?(?:\+\w+)?:/*(/[^?]+)(?:\?.*)?|(/.+\.sqlite3?)")
# Other embedded databases use .db too, so these need a variable that suggests SQLite.
_DATABASE_FILE = re.compile(r"(?:file:/*)?(/[^?]+\.(?:db|sqlite3?))(?:\?.*)?")
_SQLITE_VARIABLE = re.compile(r"(?i)sqlite|database_url|__database__path")
_SQL_SERVER_SETTING = re.compile(r"(?i)=(postgres|mysql|mariadb|mssql)|(postgres|mysql)\w{0,8}(host|server)=.")
_BITNAMI_START = re.compile(r"/opt/bitnami/scripts/[\w-]+/run\.sh")


def list_databases(stacks: Mapping[str, ResolvedStack]) -> list[str | dict[str, str]]:
    """Return the entries of `data.databases`: a name for each server, and a mapping for each use of SQLite."""
    entries: list[str | dict[str, str]] = []
    services = _list_running(stacks)
    servers = find_servers(services)
    for service in services:
        if service in servers:
            entries.append(service.name)
        elif _has_built_in_sqlite(service, servers):
            entries.append({"service": service.name})
        entries += [{"service": service.name, "sqlite": path} for path in sorted({*_sqlite_files(service)})]
    return entries


def describe_databases(stacks: Mapping[str, ResolvedStack]) -> Iterator[Message]:
    """Yield what `list_databases` has assumed, and the servers that it cannot list."""
    services = _list_running(stacks)
    servers = find_servers(services)
    if names := [each.name for each in services if _has_built_in_sqlite(each, servers)]:
        yield message(
            "Assumed to use their built-in SQLite: {names:,}. Remove any that does not from data.databases.",
            names=names,
        )
    yield from describe_other_servers(stacks)
    yield from find_refused_mounts(stacks)


def find_servers(services: Sequence[StackService]) -> dict[StackService, Engine]:
    """Return the services that run a database server on a mount, each with its engine."""
    user_counts = Counter(mount.path for each in services for mount in _data_mounts(each))
    return {
        service: engine
        for service in services
        for engine in load_database_images().engines
        if not service.is_on_demand and _runs_server(service, engine, user_counts)
    }


def is_database_directory(service: StackService, engine: Engine, target: PurePosixPath) -> bool:
    """Return whether a server of the engine keeps its files in the mount at `target`."""
    of_image = [directory for images, directory in engine.directories.items() if _has_image(service, images)]
    of_official_image = list(engine.directories.values())[:1]
    patterns = [engine.own_directory, engine.likely_directory, *(of_image or of_official_image)]
    configured = PurePosixPath(service.environment.get("PGDATA", ""))
    return any(each.fullmatch(str(target)) for each in patterns) or configured.is_relative_to(target)


def _list_running(stacks: Mapping[str, ResolvedStack]) -> list[StackService]:
    return [each for each in list_services(stacks) if not each.is_on_demand]


def _has_image(service: StackService, images: re.Pattern[str]) -> bool:
    return bool(re.fullmatch(f"(.*/)?({images.pattern})", service.image))


def _data_mounts(service: StackService) -> list[NodeMount]:
    return [each for each in service.mounts if not each.read_only]


def _is_mounted(service: StackService, path: str) -> bool:
    return any(PurePosixPath(path).is_relative_to(each.target) for each in _data_mounts(service))


def _runs_server(service: StackService, engine: Engine, user_counts: Mapping[PurePosixPath, int]) -> bool:
    """Return whether a service runs the engine on a mount. Backup services use the same images with other commands."""
    command = service.command
    starts_server = re.search(rf"(^|/|exec |-c |\.sh |[;&\n] *)({engine.program.pattern})(\s|$)", command)
    has_only_arguments = not command or command.startswith("-") or engine.arguments.fullmatch(command.split()[0])
    if "sentinel" in command or not (starts_server or has_only_arguments or _BITNAMI_START.search(command)):
        return False
    if starts_server or any(_has_image(service, images) for images in engine.directories):
        return any(is_database_directory(service, engine, each.target) for each in _data_mounts(service))
    has_its_variables = any(map(engine.owner_variables.fullmatch, service.environment))
    is_likely = has_its_variables or engine.words.search(f"{service.key} {service.image}".lower())
    patterns = [engine.own_directory, engine.likely_directory] if is_likely else [engine.own_directory]
    unshared = [each for each in _data_mounts(service) if user_counts[each.path] == 1]
    return any(pattern.fullmatch(str(mount.target)) for mount in unshared for pattern in patterns)


def _sqlite_files(service: StackService) -> Iterator[str]:
    for name, value in service.environment.items():
        match = _SQLITE_SETTING.fullmatch(value)
        if not match and _SQLITE_VARIABLE.search(name):
            match = _DATABASE_FILE.fullmatch(value)
        if match and _is_mounted(service, path := match[1] or match[2]):
            yield path


def _has_built_in_sqlite(service: StackService, servers: Mapping[StackService, Engine]) -> bool:
    """Return whether a known application has its default database on a mount, and no setting names another."""
    variables = service.environment
    has_default_database = any(
        any(_is_mounted(service, directory) for directory in each.directories)
        for each in load_database_images().sqlite_applications
        if _has_image(service, each.images) and not any(map(each.unless.fullmatch, variables))
    )
    if not has_default_database or any(_sqlite_files(service)):
        return False
    if any(_SQL_SERVER_SETTING.search(f"{name}={value}") for name, value in variables.items()):
        return False
    references = [*variables.values(), *map(str, service.model.get("depends_on") or ())]
    with_accounts = (server for server, engine in servers.items() if engine.admin)  # a cache replaces no database
    return not any(server.is_named_in(text) for server in with_accounts for text in references)
