"""Carry out the `read` command."""

from __future__ import annotations

import shutil
import tempfile
from contextlib import closing
from typing import IO

from .adapter import Adapter
from .containers import find_container
from .contents import Collector
from .engines import open_adapter
from .errors import Corrupt, DatabaseError, Unavailable
from .protocol import OTHER_SERVERS, Reading, ReadRequest
from .server import Server

_RECORDS_IN_MEMORY = 8 << 20  # bytes


def read(request: ReadRequest, output: IO[bytes]) -> Reading:
    """Read a database, and write its ROW records to `output`."""
    with tempfile.SpooledTemporaryFile(_RECORDS_IN_MEMORY, dir="/var/tmp") as records:
        collector = Collector(request, records)
        reading = collector.reading
        try:
            _collect(collector)
        except Corrupt:
            collector.add_corrupt("system catalog")
        except DatabaseError as error:
            return Reading(error.problem, str(error), request.target.choices, reading.directory, reading.files)
        records.seek(0)
        shutil.copyfileobj(records, output)
        return reading


def _collect(collector: Collector) -> None:
    target = collector.request.target
    try:
        with closing(open_adapter(find_container(target.container), target)) as adapter:
            collector.reading.choices = adapter.choices
            adapter.read(collector)
            if isinstance(adapter, Server) and (others := adapter.find_other_servers()):
                places = ", ".join(dict.fromkeys(f"port {each.port}" if each.port else each.host for each in others))
                collector.reading.skipped[OTHER_SERVERS] = f"only the container's oldest server is read, not {places}"
            _try_application(adapter, collector.request, collector.reading)
    except (FileNotFoundError, ProcessLookupError):
        raise Unavailable("the server or its files went away") from None
    except OSError as error:
        find_container(target.container)  # raises Unavailable if that is the cause
        raise DatabaseError(str(error)) from None


def _try_application(adapter: Adapter, request: ReadRequest, reading: Reading) -> None:
    """Try the application's account. The first reading always does, in order to record how it logs in."""
    requested = request.try_login or request.try_write
    if request.target.choices and not requested:
        return
    try:
        adapter.try_application(request.try_write and not reading.replica)
    except DatabaseError as error:
        if requested and isinstance(error, Unavailable):
            raise
        if requested:
            reading.unusable = str(error)
