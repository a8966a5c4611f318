"""List the adapters, and recognise their engines in containers."""

from __future__ import annotations

from contextlib import suppress

from .adapter import Adapter
from .containers import Container, find_container
from .errors import Unavailable
from .mongodb import MongoDB
from .mysql import MySQL
from .postgresql import PostgreSQL
from .processes import Process
from .protocol import Detected, DetectRequest, Target
from .redis import Redis
from .server import Server
from .sqlite import SQLite
from .sqlite_files import find_databases

ADAPTERS: dict[str, type[Adapter]] = {
    "postgresql": PostgreSQL,
    "mysql": MySQL,
    "redis": Redis,
    "mongodb": MongoDB,
    "sqlite": SQLite,
}


def open_adapter(container: Container, target: Target) -> Adapter:
    if not container.active:
        raise Unavailable("the container is paused or has ended")
    return ADAPTERS[target.engine](container, target)


def is_server(process: Process) -> bool:
    return any(issubclass(each, Server) and each.is_server(process) for each in ADAPTERS.values())


def servers_in(container: Container) -> list[str]:
    """Return the engines whose servers run in the container."""
    return [
        engine
        for engine, adapter in ADAPTERS.items()
        if issubclass(adapter, Server) and any(map(adapter.is_server, container.processes))
    ]


def detect(request: DetectRequest) -> list[Detected]:
    found = []
    for identifier, directories in request.containers.items():
        with suppress(Unavailable, FileNotFoundError, ProcessLookupError):  # the container has ended
            container = find_container(identifier)
            found += [Detected(identifier, engine) for engine in servers_in(container)]
            found += [Detected(identifier, "sqlite", path) for path in find_databases(container, directories)]
    return found
