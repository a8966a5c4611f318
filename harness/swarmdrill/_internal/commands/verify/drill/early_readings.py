"""Read the restored data just before the tasks start, because an application's own writes change its fingerprints.

The agent's gate holds each starting task for a limited time. A reading that comes too late does no harm: it
differs from night to night, so it can only fail to show a standstill.
"""

import time
from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial

from swarmdrill._internal.agent.gate_protocol import GateCommand, GateRequest
from swarmdrill._internal.agent.protocol import Reading, Table
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.commands.verify.drill.readings import Copy, ListedFile, StoreReader
from swarmdrill._internal.data.containers import RunningContainer
from swarmdrill._internal.data.handover.gates import Gates, SwarmStatus
from swarmdrill._internal.data.handover.watch import polling_gates
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.lab.swarm.replies import DaemonError

_HOLD_SECONDS = 30
_HARMLESS_DELAY_SECONDS = 3
_READ_STARTS = 3  # of each service, so that a task that keeps crashing does not cause a reading each time
_SIZE_TOLERANCE = 0.1


def _is_alike(size: int, other: int) -> bool:
    return abs(size - other) <= _SIZE_TOLERANCE * max(size, other)


def count_rows(reading: Reading) -> int:
    return sum(table.rows for table in reading.tables)


def count_bytes(files: Collection[ListedFile]) -> int:
    return sum(file.size for file in files)


class EarlyReadings:
    """The readings of each store, the earliest first. There is another only if the restore has changed its size."""

    def __init__(self, reader: StoreReader) -> None:
        self.have_steps_ended = False
        self._reader = reader
        self._hold_programs_until = 0.0
        self._starts = Counter[str]()
        self._tables = defaultdict[str, list[Reading]](list)  # by the database's key
        self.files = defaultdict[Copy, list[Sequence[ListedFile]]](list)

    def find_tables(self, key: str, final: Reading) -> Sequence[Table] | None:
        """Return the first reading that had the data of the `final` one."""
        fitting = (early for early in self._tables[key] if _is_alike(count_rows(early), count_rows(final)))
        return next((early.tables for early in fitting), None)

    def has_tables(self, key: str) -> bool:
        return bool(self._tables[key])

    def poll(self, gates: Gates) -> None:
        status = self._release(gates, ())
        if not status.held:
            if self.have_steps_ended and {task.service for task in status.running} >= {*self._reader.declared.images}:
                gates.close()  # a task that starts from now on replaces one that has already written
            return
        self._starts.update({task.service for task in status.held})
        if any(self._starts[task.service] <= _READ_STARTS for task in status.held):
            began = time.monotonic()
            gates.ask(GateCommand(hold_programs=True))  # `dropdb` would fail while a reader is connected
            # The restore may be stopping Docker.
            with suppress(LabBroken, DaemonError), trace.hiding_command_output(), trace.polling():
                self._read_files(status.held)
                self._read_databases(status.running)
            # A restore that has slept to let its tasks start must lose as much time as they have.
            delay = min(time.monotonic() - began, _HOLD_SECONDS)
            self._hold_programs_until = time.monotonic() + delay - _HARMLESS_DELAY_SECONDS
        self._release(gates, status.held)

    def _release(self, gates: Gates, tasks: Sequence[RunningContainer]) -> SwarmStatus:
        holds = time.monotonic() < self._hold_programs_until
        return gates.ask(GateCommand([task.id for task in tasks], release_programs=not holds, hold_programs=holds))

    def _read_databases(self, tasks: Sequence[RunningContainer]) -> None:
        for database in self._reader.find_databases(tasks):
            if self.has_tables(database.key):
                counts = self._reader.read_database(database, with_digests=False)
                if self.find_tables(database.key, counts) is not None:
                    continue
            reading = self._reader.read_database(database, with_digests=True)
            if count_rows(reading):
                self._tables[database.key].append(reading)

    def _read_files(self, tasks: Sequence[RunningContainer]) -> None:
        for copy, place in self._reader.locate_copies(tasks).items():
            if earlier := self.files[copy]:
                sizes = self._reader.list_files(place, (), with_checksums=False)
                if _is_alike(count_bytes(sizes), count_bytes(earlier[-1])):
                    continue
            if files := self._reader.list_files(place, (), with_checksums=True):
                self.files[copy].append(files)


@contextmanager
def reading_before_starts(reader: StoreReader) -> Iterator[EarlyReadings]:
    """Take the readings during the block."""
    cluster, readings = reader.cluster, EarlyReadings(reader)
    if not reader.mounts and not reader.declared.data.databases:
        yield readings
        return
    scaled, pace = cluster.clock.seconds, cluster.lab.plan().pace
    services = [*reader.declared.images]
    request = GateRequest(services, [], OWN_PREFIX, scaled(_HOLD_SECONDS), scaled(_HOLD_SECONDS), pace)
    with closing(Gates(cluster.machines, request)) as gates, polling_gates(gates, partial(readings.poll, gates), pace):
        yield readings
