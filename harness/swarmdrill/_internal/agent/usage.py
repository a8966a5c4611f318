"""Collect, for the gate, where each service's tasks connect to and how each database server can be reached."""

from __future__ import annotations

import os
import re
import time
from collections import defaultdict
from collections.abc import Collection, Iterator
from contextlib import suppress
from pathlib import Path

from .connections import ConnectionLog
from .containers import Container
from .engines import is_server
from .gate_protocol import GateRequest, ServiceUsage
from .processes import Process, all_processes, option

_SERVER_SECONDS = 2
# An image may start its server through these. They reach a database only by starting another program.
_LAUNCHERS = re.compile(r"(ba|da|a)?sh|busybox|(docker|dumb)-init|tini(-static)?|catatonit|su|sudo|runuser")


class UsageLog:
    def __init__(self, request: GateRequest) -> None:
        self.by_service: dict[str, ServiceUsage] = defaultdict(ServiceUsage)
        self._request = request
        self._logs: dict[str, tuple[Container, ConnectionLog]] = {}  # by container id
        self._new: set[str] = set()  # the containers that were seen before they ran
        self._servers_read_at = 0.0

    def before_start(self, container: Container, runc_arguments: list[str]) -> None:
        """Begin a container's log while `runc start` waits. containerd keeps its PID beside runc's log."""
        if self._request.servers and container.id not in self._logs:
            with suppress(OSError, ValueError):  # `update` tries again
                pid = int(Path(option(runc_arguments, "--log")).with_name("init.pid").read_bytes())
                self._logs[container.id] = container, ConnectionLog(Process(pid))

    def expect(self, container: Container) -> None:
        self._new.add(container.id)

    def update(self, running: Collection[Container], starting: Collection[str]) -> None:
        if not self._request.servers:
            return
        for container in running:
            usage = self.by_service[container.service]
            usage.addresses |= container.addresses
            usage.mounts.update(filter(None, container.mounts.values()))  # a tmpfs has no source
            if container.id in self._logs:
                self._logs[container.id] = container, self._logs[container.id][1]  # its record has a PID by now
            else:
                self._begin_late(container)
        for container, log in list(self._logs.values()):
            usage = self.by_service[container.service]
            peers = (each for each in log.take() if container.on_host or not log.is_internal(each))
            usage.peers |= {(each.host, each.port) for each in peers}
            usage.is_incomplete |= log.has_overflowed()
            if container.id not in starting and not container.running:
                self._logs.pop(container.id)[1].close()  # it would keep the namespace alive
        if time.monotonic() - self._servers_read_at > _SERVER_SECONDS * self._request.pace:
            self._servers_read_at = time.monotonic()
            self._read_servers([each for each in running if each.service in self._request.servers])

    def _begin_late(self, container: Container) -> None:
        usage = self.by_service[container.service]
        try:
            self._logs[container.id] = container, ConnectionLog(container.init)
            usage.is_incomplete |= container.id in self._new and container.init.has_connected
        except OSError:
            usage.is_incomplete |= container.running

    def _read_servers(self, containers: list[Container]) -> None:
        children: dict[Process, list[Process]] = defaultdict(list)
        for process in all_processes() if containers else ():
            with suppress(ProcessLookupError):
                children[Process(process.status("PPid"))].append(process)

        def family(process: Process) -> Iterator[Process]:
            yield process
            for child in children.pop(process, ()):
                yield from family(child)

        for container in containers:
            with suppress(OSError):  # it has ended
                # Health checks, `docker exec` and swarmdrill's clients do not descend from its first process.
                self._read_server(container, [*family(container.init)])

    def _read_server(self, container: Container, processes: list[Process]) -> None:
        usage = self.by_service[container.service]
        servers = {each.link("exe"): each for each in reversed(processes) if is_server(each)}  # without their workers
        endpoints = [endpoint for each in servers.values() for endpoint in each.endpoints()]
        if not endpoints:
            return
        usage.has_listened = True
        usage.ports |= {each.port for each in endpoints if each.port} | container.published_ports
        with container.entered():
            sockets = [Path(os.path.realpath(each.host)) for each in endpoints if not each.port]
            for place, source in container.mounts.items():
                if any(each.is_relative_to(os.path.realpath(place)) for each in sockets):
                    usage.socket_mounts.add(source)
        # Only the latest state counts, since an image also runs programs while it creates an empty database.
        others = {each.link("exe") for each in processes} - {"", *servers}
        launchers = {each for each in others if _LAUNCHERS.fullmatch(Path(each).name)}
        parents = {each.status("PPid") for each in processes if each.link("exe")}
        has_own_work = any(each.link("exe") in launchers and each.pid not in parents for each in processes)
        usage.has_application = others != launchers or has_own_work
