"""Recognise the services that keep a database in a volume or bind mount, from their Compose settings alone."""

import re
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import PurePosixPath
from typing import NamedTuple

from swarmdrill._internal.pipeline.stacks import placement
from swarmdrill._internal.pipeline.stacks.resolved import Model, ResolvedStack, section


class _Engine(NamedTuple):
    """Regular expressions for the last part of an image's name, the server's program, and its mount points."""

    image: str
    program: str
    own_directory: str  # no other software keeps data there, so it identifies an image of any name
    common_directory: str = ""


_ENGINES = (
    _Engine(
        "postgres(ql)?|postgis|timescaledb|pgvector|pgvecto-rs|pgautoupgrade",
        "postgres",
        r"/var/lib/postgresql(/(data|\d+)(/.*)?)?|/bitnami/postgresql(/data)?",
        "/bitnami",
    ),
    _Engine(
        "mysql(-server)?|mariadb|percona(-server)?",
        "mysqld|mariadbd",
        "/var/lib/mysql|/bitnami/(mysql|mariadb)(/data)?",
        "/bitnami",
    ),
    _Engine(
        "redis(-stack(-server)?)?|valkey",
        "(redis|valkey)-server",
        "/bitnami/(redis|valkey)(/data)?",
        "/data|/bitnami|/var/lib/redis",
    ),
    _Engine("mongo(db(-community-server)?)?", "mongod", "/bitnami/mongodb", "/data(/db)?|/bitnami"),
)
_SQLITE_SETTING = re.compile(r"sqlite3?(?:\+\w+)?:/*(/[^?]+)(?:\?.*)?|(/.+\.sqlite3?)")


def list_databases(stacks: Mapping[str, ResolvedStack]) -> list[str | dict[str, str]]:
    """Return the entries of `data.databases`."""
    entries: list[str | dict[str, str]] = []
    for stack_name, stack in stacks.items():
        users = Counter(mount["source"] for each in stack.services.values() for mount in _data_mounts(each))
        for name, service in stack.services.items():
            is_job = str(section(service, "deploy").get("mode")).endswith("-job")
            if is_job or not placement.required_node_count(service):
                continue
            if any(_runs_server(service, engine, users) for engine in _ENGINES):
                entries.append(f"{stack_name}_{name}")
            entries += [
                {"service": f"{stack_name}_{name}", "sqlite": path} for path in sorted({*_sqlite_files(service)})
            ]
    return entries


def is_database_directory(service: Model, target: str) -> bool:
    """Return whether a database server keeps its files in the mount at `target`."""
    is_usual = any(re.fullmatch(f"{each.own_directory}|{each.common_directory}", target) for each in _ENGINES)
    return is_usual or PurePosixPath(str(_environment(service).get("PGDATA"))).is_relative_to(target)


def _environment(service: Model) -> Model:
    variables = service.get("environment") or {}
    return variables if isinstance(variables, dict) else dict(str(each).partition("=")[::2] for each in variables)


def _data_mounts(service: Model) -> list[Model]:
    return [each for each in service.get("volumes") or () if each.get("source") and not each.get("read_only")]


def _runs_server(service: Model, engine: _Engine, users_by_source: Mapping[str, int]) -> bool:
    """Return whether a service runs the engine on a mount. Backup services use the same images with other commands."""
    parts = (service.get(key) or () for key in ("entrypoint", "command"))
    command = " ".join(each if isinstance(each, str) else " ".join(map(str, each)) for each in parts).strip()
    starts_server = re.search(rf"(^|/|exec |-c |\.sh |[;&\n] *)({engine.program})(\s|$)", command)
    if "sentinel" in command or (command and not command.startswith("-") and not starts_server):
        return False
    image_name = re.split("[:@]", str(service.get("image")).rpartition("/")[2])[0]
    is_known = bool(starts_server or re.fullmatch(engine.image, image_name))
    configured_directory = PurePosixPath(str(_environment(service).get("PGDATA")))
    for mount in _data_mounts(service):
        target = str(PurePosixPath(mount["target"]))
        if re.fullmatch(engine.own_directory, target) and (is_known or users_by_source[mount["source"]] == 1):
            return True
        if is_known and (re.fullmatch(engine.common_directory, target) or configured_directory.is_relative_to(target)):
            return True
    return False


def _sqlite_files(service: Model) -> Iterator[str]:
    for value in _environment(service).values():
        if match := _SQLITE_SETTING.fullmatch(str(value)):
            path = match[1] or match[2]
            if any(PurePosixPath(path).is_relative_to(each["target"]) for each in _data_mounts(service)):
                yield path
