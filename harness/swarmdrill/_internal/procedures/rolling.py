"""Back up or restore without stopping the whole swarm: one manager at a time, or while Docker runs (hot copy)."""

from collections.abc import Callable, Sequence
from functools import partial

from swarmdrill._internal.backup import manifest
from swarmdrill._internal.backup.backup import BACKUP_DIR, Backup
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.copy_checks import read_backup_from
from swarmdrill._internal.procedures.interface import Restoration


def restore_single_manager(procedure: DocumentProcedure, cluster: Cluster, machine: Machine, backup: Backup) -> None:
    """Stop one manager, restore its state directory, and start it without waiting for it to rejoin.

    Raises UnfaithfulRestore, leaving Docker stopped, if the restored files differ from the backup.
    """
    with trace.phase("restore {machine} while the others run", machine=machine):
        machine.stop_docker()
        procedure.steps.delete(machine)
        procedure.steps.copy_back(machine, backup)
        manifest.require_kind(procedure.inspect(cluster, backup, [machine]), manifest.CopyKind.FAITHFUL)
        machine.start_docker()


def back_up_single_manager(
    procedure: DocumentProcedure, machine: Machine, *, while_stopped: Callable[[], None] = lambda: None
) -> Backup:
    """Stop a machine, call `while_stopped`, copy its state directory, and start it without waiting for it to rejoin."""
    with trace.phase("back up {machine} while the others run", machine=machine):
        machine.stop_docker()
        while_stopped()
        procedure.steps.copy_away(machine)
        machine.start_docker()
        return read_backup_from(BACKUP_DIR, [machine])


ManagerCallback = Callable[[Cluster, Machine], None]


def _do_nothing(cluster: Cluster, machine: Machine) -> None:
    """Do nothing; the default callback of `RollingBackup`."""


class RollingBackup:
    """Back up one manager after another, as a cautious operator would to avoid downtime.

    `before_each` is called before each manager is backed up, and `while_stopped` just before its state is copied.
    """

    def __init__(
        self, *, before_each: ManagerCallback = _do_nothing, while_stopped: ManagerCallback = _do_nothing
    ) -> None:
        self._before_each, self._while_stopped = before_each, while_stopped
        self._cold_backup = DocumentProcedure()

    def backup(self, cluster: Cluster) -> Backup:
        """Stop, copy and start each manager in turn while the others run. Raises CommandFailed, ConditionNotMet."""
        backups = []
        for machine in cluster.managers:
            self._before_each(cluster, machine)
            while_stopped = partial(self._while_stopped, cluster, machine)
            backups.append(back_up_single_manager(self._cold_backup, machine, while_stopped=while_stopped))
            cluster.wait_ready()
        return Backup.merge(backups)

    def restore(self, cluster: Cluster, backup: Backup, *, only: Sequence[Machine] | None = None) -> Restoration:
        return self._cold_backup.restore(cluster, backup, only=only)


class HotBackup:
    """Copy the state directories to `directory` while Docker runs, reading each copy back before starting the next.

    The copies are staggered, as when an operator types the commands or timers differ slightly.
    """

    def __init__(self, directory: str = BACKUP_DIR) -> None:
        self._directory = directory
        self._cold_backup = DocumentProcedure()

    def backup(self, cluster: Cluster) -> Backup:
        """Copy each manager's state in turn, tolerating files that vanish or grow during the copy."""
        with trace.phase("copy every state directory while the engines run"):
            return Backup.merge([self._copy(machine) for machine in cluster.managers])

    def _copy(self, machine: Machine) -> Backup:
        machine.run(f"cp -r {machine.swarm_dir()} {self._directory}", why=message("a hot copy"), check=False)
        return read_backup_from(self._directory, [machine])

    def restore(self, cluster: Cluster, backup: Backup, *, only: Sequence[Machine] | None = None) -> Restoration:
        """Restore with the cold backup procedure. If Docker cannot start from a hot copy, raises ConditionNotMet."""
        return self._cold_backup.restore(cluster, backup, only=only)
