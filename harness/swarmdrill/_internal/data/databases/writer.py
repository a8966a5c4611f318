"""Run the writer of one database, and keep the record of its acknowledged writes.

All times are those of the writer's node, so that its clock need not agree with this host's.
"""

import math
from collections.abc import Collection
from dataclasses import replace
from itertools import count, pairwise

from swarmdrill._internal.agent.protocol import WriteEvent, WriteRequest
from swarmdrill._internal.data.databases import remote
from swarmdrill._internal.judge.database_model import ExpectedWrites, Ranges
from swarmdrill._internal.judge.database_writes import to_ranges
from swarmdrill._internal.lab.swarm.machine import Machine

# Each start has its own range of numbers, because the last numbers of a writer that died with its node are unknown.
_NUMBERS_PER_START = 1_000_000
_start_numbers = count()


class Writer:
    """A writer on one node. The methods that take a machine raise LabBroken if it cannot be reached."""

    def __init__(self, machine: Machine, request: WriteRequest) -> None:
        self.machine_name = machine.name
        self.refusal = ""  # why it could not start
        self.is_stopped = False
        self._request = request
        self._acknowledged_at: dict[int, float] = {}  # by number, ascending
        self._backup_periods: dict[float, float] = {}  # the end of each, by its start
        self._process = self._start(machine)

    def _start(self, machine: Machine) -> remote.BackgroundAgent:
        number = next(_start_numbers)
        process = remote.BackgroundAgent("write", number)
        first = number * _NUMBERS_PER_START + 1
        process.start(machine, replace(self._request, first=first, create=not self._acknowledged_at))
        return process

    def collect(self, machine: Machine, *, stop: bool = False) -> bool:
        """Fetch new acknowledgements, and return whether there were any. Start again after a reboot of the node."""
        if self.is_stopped:
            return False
        is_running, lines = self._process.poll(machine, stop=stop)
        events = [remote.parse_reply(WriteEvent, line) for line in lines]
        acknowledged = {each.number: each.at for each in events if not each.refused}
        self._acknowledged_at |= acknowledged
        if not self._acknowledged_at:
            self.refusal = next((each.refused for each in events), "")
        self.is_stopped = stop or bool(self.refusal)
        if not is_running and not self.is_stopped:
            self._process = self._start(machine)
        return bool(acknowledged)

    def move(self, old: Machine, new: Machine) -> None:
        """Continue on another node. The lab keeps its nodes' clocks in step."""
        self.collect(old, stop=True)
        if not self.refusal:
            self.machine_name, self.is_stopped, self._process = new.name, False, self._start(new)

    @property
    def last_write_at(self) -> float:
        return next(reversed(self._acknowledged_at.values()), -math.inf)

    def acknowledged(self, until: float = math.inf) -> Ranges:
        return to_ranges(number for number, at in self._acknowledged_at.items() if at <= until)

    def keep_only(self, numbers: Collection[int]) -> None:
        """Forget the other writes, which the lab itself has made the database lose."""
        self._acknowledged_at = {number: at for number, at in self._acknowledged_at.items() if number in numbers}

    def note_backup(self, began_at: float) -> None:
        """Record that a backup has lasted from `began_at` until now."""
        self._backup_periods[began_at] = self.last_write_at

    def expect(self, backup_at: float, previous_backup_at: float, lag: float, *, are_atomic: bool) -> ExpectedWrites:
        waits = (
            later - earlier
            for earlier, later in pairwise(self._acknowledged_at.values())
            if any(began <= earlier <= ended for began, ended in self._backup_periods.items())
        )
        return ExpectedWrites(
            last_backup=self.acknowledged(backup_at),
            previous_backup=self.acknowledged(previous_backup_at),
            beyond_lag=self.acknowledged(backup_at - lag),
            are_atomic=are_atomic,
            longest_wait=round(max(waits, default=0.0), 2),
        )

    def time_of_newest(self, numbers: Collection[int]) -> float | None:
        return max((at for number, at in self._acknowledged_at.items() if number in numbers), default=None)
