"""Carry out the `write` command."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from contextlib import closing
from dataclasses import replace

from .containers import Container, running_containers
from .engines import open_adapter
from .errors import DatabaseError, Unavailable
from .linux import NoPermissionEvents
from .protocol import WriteEvent, WriteRequest

_INTERVAL_SECONDS = 0.05
_EMULATED_INTERVAL_SECONDS = 1.0  # the usual rate would leave an emulated machine no time for health checks
_RECONNECT_SECONDS = 0.25
_START_SECONDS = 20.0


def _find_task(request: WriteRequest) -> Container:
    for container in running_containers(request.target.container):
        return container
    for container in running_containers():
        if not container.service or container.service != request.service:
            continue
        if request.source:
            if os.path.normpath(request.source) in map(os.path.normpath, container.mounts.values()):
                return container
        elif container.task.startswith(f"{request.service}.{request.slot}."):
            return container
    raise Unavailable("the service has no running task on this node")


def write(request: WriteRequest, report: Callable[[WriteEvent], None]) -> None:
    """Write until the process is told to end. Return only if the first write is impossible."""
    target, number = request.target, request.first
    interval = _EMULATED_INTERVAL_SECONDS if request.is_emulated else _INTERVAL_SECONDS
    started = False
    deadline = time.monotonic() + _START_SECONDS
    while True:
        try:
            with closing(open_adapter(_find_task(request), target)) as adapter:
                adapter.start_writing(request.create and not started)
                target = replace(target, choices=adapter.choices)
                while True:
                    number += 1  # first, because a write that fails may have been committed
                    while not adapter.write(number - 1):
                        if not started and time.monotonic() > deadline:
                            raise Unavailable("the database is locked")
                        time.sleep(_INTERVAL_SECONDS)
                    report(WriteEvent(number - 1, time.time()))
                    started = True
                    time.sleep(interval)
        except (DatabaseError, OSError) as error:
            may_pass = isinstance(error, (Unavailable, OSError)) and time.monotonic() < deadline
            if not started and (not may_pass or isinstance(error, NoPermissionEvents)):
                report(WriteEvent(refused=str(error)))
                return
        time.sleep(max(interval, _RECONNECT_SECONDS))
