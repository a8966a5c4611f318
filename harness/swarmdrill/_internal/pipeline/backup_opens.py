"""Watch which of the backup's files a restore opens.

That can show the age of a mount of one file, which has no marker, if the restore does not keep modification times.
"""

import json
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.execution.background import install_units, read_watcher_log, start_watcher, stop_watcher
from swarmdrill._internal.lab.servers.shares import list_shares
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.backup_transfer import list_files
from swarmdrill._internal.pipeline.context import DrillContext

_WATCHER = "watch-opens"
_READY = "ready"
_START_SECONDS = 60


@dataclass
class _OpenWatch:
    context: DrillContext
    # For each watched file, in the watcher's order: whether the last backup wrote it.
    are_new: dict[Machine, list[bool]] = field(default_factory=dict)

    def start(self) -> None:
        """Raise LabBroken or ConditionNotMet if a machine cannot watch."""
        context = self.context
        backups, shares = context.journal.backups[-1].machine_backups, list_shares(context.cluster.lab)
        old_names = {new_name: old_name for new_name, (old_name, _address) in context.roles.predecessors.items()}
        for machine in context.roles.all_machines:
            backup = backups.get(old_names.get(machine.name, machine.name))
            new_paths = {file.path for file in backup.new_files} if backup else set()
            if paths := [file.path for file in list_files(machine, context.spec.keep, shares)]:
                self.are_new[machine] = [path in new_paths for path in paths]
                install_units(machine)
                start_watcher(machine, _WATCHER, json.dumps(paths))
                what = message("{machine} watches the backup's files", machine=machine)
                context.cluster.wait(what, partial(_poll_ready, machine), seconds=_START_SECONDS)

    def has_opened_only_last_backup(self) -> bool:
        opened = set[bool]()
        for machine, are_new in self.are_new.items():
            try:
                lines = read_watcher_log(machine, _WATCHER)
            except LabBroken:  # other checks report the machine
                return False
            # A line before it names a file that could not be watched, and a second one follows a reboot.
            if lines[:1] != [_READY] or _READY in lines[1:]:
                return False
            opened.update(are_new[int(line)] for line in lines[1:] if line)
        return opened == {True}

    def stop(self) -> None:
        for machine in self.are_new:
            with suppress(LabBroken):
                stop_watcher(machine, _WATCHER)


@contextmanager
def watching_backup_opens(context: DrillContext) -> Iterator[None]:
    """Let the data checks in the block ask what the restore has opened, if a mount of one file may need that."""
    tracker, backups = context.data_tracker, context.journal.backups
    has_single_file = any(original.reference.use.stamp is not None for original in tracker.list_originals())
    # A fault drill keeps no list of its backups' files, and an earlier archive could come from a bucket unseen.
    can_watch = bool(backups and backups[-1].machine_backups) and not context.spec.servers.s3
    if not has_single_file or not can_watch or tracker.baseline.is_first_backup:
        yield
        return
    watch = _OpenWatch(context)
    try:
        with suppress(ConditionNotMet, LabBroken), trace.hiding_command_output(), trace.polling():
            watch.start()
            tracker.has_opened_only_last_backup = watch.has_opened_only_last_backup
        yield
    finally:
        tracker.has_opened_only_last_backup = None
        with trace.hiding_command_output(), trace.polling():
            watch.stop()


def _poll_ready(machine: Machine) -> Answer[Message]:
    return done_if(message("the watcher is starting"), holds=_READY in read_watcher_log(machine, _WATCHER))
