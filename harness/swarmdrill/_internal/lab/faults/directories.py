"""Damage a swarm state directory or its Raft write-ahead log (WAL) in realistic ways, to see how Docker reacts."""

from base64 import b64decode
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.backup.layout import RAFT_DIRECTORY, STATE_DIR_NAME, SWARM_DIR, WAL
from swarmdrill._internal.backup.wal import frame_at
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.faults.interface import AlwaysAvailable
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine

READ_BYTES = 64 * 1024  # the length of the prefix of a WAL segment that is searched for a record


@dataclass(frozen=True)
class DamageTarget:
    """The input of each function in `DAMAGES`: the manager to damage, another to take files from, and their backup."""

    victim: Machine
    donor: Machine
    backup: Backup


Damage = Callable[[DamageTarget], None]


def _damage_by_command(command: str, why: Message) -> Damage:
    def damage(target: DamageTarget) -> None:
        target.victim.run(target.victim.with_data_root(command), why=why)

    return damage


def _swap_in_donor_log(target: DamageTarget) -> None:
    donor_log = f"{target.backup.directory}/{RAFT_DIRECTORY}"
    target.donor.send(donor_log, target.victim)
    victim_log = f"{target.victim.swarm_dir()}/{RAFT_DIRECTORY}"
    why = message("swap in another manager's log")
    target.victim.run(f"rm -r {victim_log} && cp -r {donor_log} {victim_log}", why=why)


DAMAGES: Mapping[str, Damage] = {
    "no certificates": _damage_by_command(f"rm -r {SWARM_DIR}/certificates", message("the keys are not in the backup")),
    "no log": _damage_by_command(f"rm -r {SWARM_DIR}/{RAFT_DIRECTORY}", message("the log is not in the backup")),
    "empty directory": _damage_by_command(f"rm -r {SWARM_DIR}/*", message("nothing is in the backup")),
    "another manager's log": _swap_in_donor_log,
    "log cut off": lambda target: truncate_log(target.victim, SWARM_DIR),
    "flipped byte in the log": lambda target: flip_byte(target.victim, SWARM_DIR),
    "open modes": _damage_by_command(f"chmod -R a+rwX {SWARM_DIR}", message("file modes were not preserved")),
    "another owner": _damage_by_command(f"chown -R nobody {SWARM_DIR}", message("file owners were not preserved")),
}


def flip_byte(machine: Machine, state_directory: str) -> None:
    """Invert one byte inside a Raft log record in a state directory or a backup, as a failing disk would.

    The byte is in the record's payload, because Docker never reads the padding after it.
    """
    segment = _wal_segments(machine, state_directory)[0]
    offset = _offset_in_record(machine, segment, near_offset=2048)
    machine.run(
        f"byte=$(od -An -tu1 -j{offset} -N1 {segment} | tr -d ' ') && "
        f'printf "\\\\$(printf %03o $((255 - byte)))" | dd of={segment} bs=1 seek={offset} conv=notrunc status=none',
        why=message("corrupt one byte"),
    )


def _wal_segments(machine: Machine, state_directory: str) -> list[str]:
    """Return the paths of the WAL segments, oldest first. Raises CommandFailed if there are none."""
    if state_directory == SWARM_DIR:  # the machine may have a custom data root
        state_directory = machine.swarm_dir()
    return machine.run(f"ls {state_directory}/{WAL}/*.wal", why=message("list the log's segments")).stdout.split()


def _offset_in_record(machine: Machine, segment: str, near_offset: int) -> int:
    """Return an offset in the middle of the payload of the record that contains byte `near_offset`."""
    text = machine.run(f"head -c {READ_BYTES} {segment} | base64", why=message("locate the log's records")).stdout
    return frame_at(b64decode(text), near_offset).middle_offset


def swap_backups(one: Machine, other: Machine, backup: Backup) -> None:
    with trace.step("exchange the backups of {one} and {other}", one=one, other=other):
        temporary_copy = f"{backup.directory}.aside"
        other.run(f"cp -r {backup.directory} {temporary_copy}")
        one.send(backup.directory, other)  # copies it to the same path on `other`
        other.send(temporary_copy, one)
        one.run(f"rm -r {backup.directory} && mv {temporary_copy} {backup.directory}")
        other.run(f"rm -r {temporary_copy}")


def truncate_log(machine: Machine, state_directory: str) -> None:
    """Truncate the last WAL segment inside a record, as a full disk would.

    A cut between records or inside a length field is a different fault: engines that reject one repair the other.
    """
    segment = _wal_segments(machine, state_directory)[-1]
    offset = _offset_in_record(machine, segment, near_offset=4096)
    machine.run(f"truncate --size {offset} {segment}", why=message("truncate the log"))


# A node's local task database, and ways to damage it. The managers have the same data and send it again.
_TASK_DB = f"{SWARM_DIR}/worker/tasks.db"
TASK_DB_DAMAGES: Mapping[str, str] = {
    "empty": f"truncate --size 0 {_TASK_DB}",
    "cut in half": f"truncate --size $(($(stat --format %s {_TASK_DB}) / 2)) {_TASK_DB}",
    "a page of zeroes": f"dd if=/dev/zero of={_TASK_DB} bs=4096 seek=2 count=1 conv=notrunc status=none",
}


def damage_task_db(machine: Machine, damage: str) -> None:
    """Damage a stopped node's task database. `damage` is a key of `TASK_DB_DAMAGES`."""
    why = message("damage the task database: {way}", way=damage)
    machine.run(machine.with_data_root(TASK_DB_DAMAGES[damage]), why=why)


def delete_task_db(machine: Machine) -> None:
    machine.run(machine.with_data_root(f"rm {_TASK_DB}"), why=message("delete the task database"))


def delete_all_but_state(machine: Machine) -> None:
    exclusions = " ".join(f"! -name {name}" for name in (STATE_DIR_NAME, "image", "overlay2", "volumes"))
    why = message("delete everything except the swarm state, images and volumes")
    machine.run(f"find {machine.data_root()} -mindepth 1 -maxdepth 1 {exclusions} -exec rm -r {{}} +", why=why)


def delete_raft_log(machine: Machine) -> None:
    machine.run(f"rm -r {machine.swarm_dir()}/{RAFT_DIRECTORY}", why=message("the log is lost"))


def delete_certificate(machine: Machine) -> None:
    machine.run(f"rm {machine.swarm_dir()}/certificates/swarm-node.crt", why=message("the certificate is deleted"))


@dataclass(frozen=True)
class FlippedByte(AlwaysAvailable):
    """A fault that corrupts one byte of the Raft log in a state directory or a backup."""

    directory: str = SWARM_DIR
    name: str = "flipped-byte"

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        cluster.on_each(lambda machine: flip_byte(machine, self.directory), victims)


@dataclass(frozen=True)
class LogCutOff(AlwaysAvailable):
    """A fault that truncates the Raft log in a state directory or a backup."""

    directory: str = SWARM_DIR
    name: str = "log-cut-off"

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        cluster.on_each(lambda machine: truncate_log(machine, self.directory), victims)
