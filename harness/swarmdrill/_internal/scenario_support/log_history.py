"""Record how far each manager's Raft log reaches across a backup and its restores, for the reports' table and picture.

No verdict depends on these readings. One that fails is shown as unknown.
"""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from functools import partial

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.backup.raft.elections import parse_start_positions
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import SwarmdrillError, is_unmet_expectation
from swarmdrill._internal.base.events import LogRow, StackPresence
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.raft_logs import read_raft_log

_Entries = dict[str, int | None]


class LogHistory:
    """Shows in the reports what the restores do to each manager's Raft log, and to a stack that was removed.

    Create it after the backup and before the stack's removal. Put each restore and its checks in a `with` block.
    """

    def __init__(self, cluster: Cluster, stack: Stack, backup: Backup) -> None:
        self._cluster = cluster
        self._stack = stack
        with trace.polling():
            entries = self._read_each(lambda manager: read_raft_log(manager, backup.directory).last_index)
            presence = self._read_stack(if_listed=StackPresence.PRESENT)
        self._rows = [LogRow(message("Backup"), message("then the stack is removed"), entries, presence)]

    def restoring_only(self, manager: Machine) -> AbstractContextManager[None]:
        """Record the logs with which Docker starts in the block, and the logs and the stack at its end."""
        return self._recording(partial(self._rows_of_partial_restore, manager))

    def restoring_all(self) -> AbstractContextManager[None]:
        """Record the logs with which Docker starts in the block, and the stack at its end."""
        return self._recording(self._rows_of_full_restore)

    def _rows_of_partial_restore(self, restored: Machine, at_start: _Entries) -> Iterator[LogRow]:
        moment = message("Only {manager} restored", manager=restored)
        yield LogRow(moment, message("as Docker starts again"), at_start, restored=(restored.name,))
        entries = self._read_each(lambda manager: read_raft_log(manager).last_index)
        presence = self._read_stack(if_listed=StackPresence.BACK)
        if presence is StackPresence.UNKNOWN:  # there may have been no election
            yield LogRow(message("Afterwards"), message("the stacks could not be listed"), entries, presence)
        else:
            yield LogRow(message("After the election"), message("the leader's log applies"), entries, presence)

    def _rows_of_full_restore(self, at_start: _Entries) -> Iterator[LogRow]:
        presence = self._read_stack(if_listed=StackPresence.BACK)
        yield LogRow(message("All restored"), message("each from its own backup"), at_start, presence, tuple(at_start))

    @contextmanager
    def _recording(self, read_rows: Callable[[_Entries], Iterator[LogRow]]) -> Iterator[None]:
        """Report the rows after the block, also if an expectation fails in it. A broken lab is not read."""
        with trace.polling():
            mark = self._cluster.mark_logs(self._cluster.managers)

        def read_first_start(manager: Machine) -> int | None:
            return next((each.last_index for each in parse_start_positions(mark.read_since(manager))), None)

        def report() -> None:
            with trace.polling():
                at_start = self._read_each(read_first_start)
                if any(at_start.values()):  # otherwise the restore did not get as far as starting Docker
                    self._rows += read_rows(at_start)
            trace.emit_logs_compared(summarize_logs(self._rows), self._rows)

        try:
            yield
        except Exception as problem:
            if is_unmet_expectation(problem):
                report()
            raise
        report()

    def _read_each(self, read: Callable[[Machine], int | None]) -> _Entries:
        def read_or_none(manager: Machine) -> int | None:
            with suppress(SwarmdrillError):
                return read(manager)
            return None

        return dict(self._cluster.on_each(read_or_none, self._cluster.managers))

    def _read_stack(self, *, if_listed: StackPresence) -> StackPresence:
        with suppress(SwarmdrillError):
            view = self._stack.view(self._cluster.client)
            if not view.error:
                return if_listed if view.services else StackPresence.GONE
        return StackPresence.UNKNOWN


def summarize_logs(rows: list[LogRow]) -> Message:
    """Return the picture's headline. It states a conclusion only if the rows show it, including the control."""
    if [row.stack for row in rows] == [StackPresence.PRESENT, None, StackPresence.GONE, StackPresence.BACK]:
        _, at_start, afterwards, _ = rows
        (restored,) = at_start.restored
        before, after = at_start.entries[restored], afterwards.entries[restored]
        others = [count or 0 for name, count in at_start.entries.items() if name != restored]
        if before and after and before < min(others, default=0) <= after:
            return message("Restoring one manager is not enough: the others' newer log wins")
    return message("The managers' Raft logs in this run")
