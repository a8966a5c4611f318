"""Wrap backup and restore steps with deliberate mistakes. Step numbers refer to `cold_backup.STEPS`."""

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.faults.disks import fill_disk
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.procedures.steps import Steps, StepsAround

# Half of a Raft log (WAL) segment, which is preallocated to 64,000,000 bytes, in ulimit(1)'s units of 1024 bytes.
HALF_WAL_SEGMENT_KIB = 31_250


class VictimSteps(StepsAround):
    """A base class for mistakes that affect only one machine, the victim."""

    def __init__(self, inner: Steps, victim: Machine) -> None:
        super().__init__(inner)
        self._victim = victim


class InterruptedCopy(VictimSteps):
    """The victim's restore is killed in the middle of the Raft log, and the exit status is ignored."""

    def copy_back(self, machine: Machine, backup: Backup) -> None:
        """Run step 14. On the victim, `cp` hits a file size limit and dies of SIGXFSZ, imitating a full disk."""
        if machine != self._victim:
            self.inner.copy_back(machine, backup)
            return
        command = f"(ulimit -f {HALF_WAL_SEGMENT_KIB}; cp -r {backup.directory} {machine.swarm_dir()})"
        machine.run(command, why=message("an interrupted copy"), check=False)


class ForgottenMachine(VictimSteps):
    """The restore skips the victim, which keeps its old state directory."""

    def delete(self, machine: Machine) -> None:
        if machine != self._victim:
            self.inner.delete(machine)

    def copy_back(self, machine: Machine, backup: Backup) -> None:
        if machine != self._victim:
            self.inner.copy_back(machine, backup)


class FullDisk(VictimSteps):
    """The victim's disk fills up, except for `free_megabytes`, after Docker stops and before the backup.

    Filling it earlier would not work: on exit Docker frees a preallocated 64 MB WAL segment (`0.tmp`), and the backup
    would fit into that space.
    """

    def __init__(self, inner: Steps, victim: Machine, *, free_megabytes: int) -> None:
        super().__init__(inner, victim)
        self._free_megabytes = free_megabytes

    def copy_away(self, machine: Machine) -> None:
        """Run step 8, with only `free_megabytes` free on the victim."""
        if machine == self._victim:
            fill_disk(machine, "/var/lib/docker", free_megabytes=self._free_megabytes)
        self.inner.copy_away(machine)


class SkippedDeletion(StepsAround):
    """The restore skips step 13, deleting the state directory, on every machine."""

    def delete(self, machine: Machine) -> None:
        detail = message("{directory} is not deleted", directory=machine.swarm_dir())
        trace.observe(message("the deletion is left out on purpose"), detail, machine=machine.name)


class CopiedOver(SkippedDeletion):
    """The restore skips step 13, and copies the backup's contents over the state directory."""

    def copy_back(self, machine: Machine, backup: Backup) -> None:
        machine.run(f"cp -r {backup.directory}/* {machine.swarm_dir()}/")
