"""Fill a machine's disk, to make a backup or a restore fail."""

from collections.abc import Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.faults.interface import AlwaysAvailable
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine

_FILLER_FILE = "swarmdrill-ballast"


def fill_disk(machine: Machine, directory: str, *, free_megabytes: int) -> None:
    """Fill the file system of `directory` until only `free_megabytes` are left. `free_disk` undoes it.

    Space reserved for root counts as free, because the copies run as root. statfs(2) does not tell it from ext4's own
    reserve, which can grow with the disk. So the disk is filled completely, and the rest is given back.
    """
    machine.taken.add(InjectedFault.DISK)  # so that health checks know that the full disk is intended
    filler = f"{directory}/{_FILLER_FILE}"
    machine.run(  # $1 is the number of free blocks, and $2 the block size. ext4 keeps a partial allocation.
        f"set -- $(stat --file-system --format '%f %S' {directory}) && "
        f"{{ fallocate --length $(($1 * $2)) {filler} || [ -s {filler} ]; }} && "
        f"truncate --size=-{free_megabytes}M {filler}",
        why=message("fill the disk, leaving {leaving} MB", leaving=free_megabytes),
    )


def free_disk(machine: Machine, directory: str) -> None:
    machine.run(f"rm {directory}/{_FILLER_FILE}", why=message("free the disk space"))
    machine.taken.discard(InjectedFault.DISK)


@dataclass(frozen=True)
class DiskFull(AlwaysAvailable):
    """A fault that fills the disk of `directory` except for `free_megabytes`. `free_disk` undoes it."""

    directory: str = "/var/lib/docker"
    free_megabytes: int = 1
    name: str = "disk-full"

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        cluster.on_each(lambda machine: fill_disk(machine, self.directory, free_megabytes=self.free_megabytes), victims)
