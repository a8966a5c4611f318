"""Examine a manager's state directory by its file names and sizes."""

from collections.abc import Iterable
from functools import partial

from swarmdrill._internal.backup.layout import RAFT_DIRECTORY, SNAPSHOTS, WAL
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.restart_analysis import parse_last_start_position

SNAPSHOT_SECONDS = 60
# While old snapshots are being purged, an intermediate count does not last this long.
STABLE_COUNT_SECONDS = 10


def is_hot_copy(machine: Machine, directory: str) -> bool:
    """Whether a copy was taken from a running or crashed engine.

    A running engine keeps a preallocated WAL segment, `0.tmp`, and removes it on stopping (etcd wal/file_pipeline.go).
    """
    why = message("look for files that only a hot copy has")
    return ".tmp" in machine.run(f"ls {directory}/{WAL}", why=why).stdout


def list_state_files(machine: Machine) -> tuple[str, ...]:
    """Return the sorted relative paths of the state directory's files. Raises CommandFailed if it is missing."""
    why = message("list the remaining state files")
    result = machine.run(f"cd {machine.swarm_dir()} && find . -type f -printf '%P\\n'", why=why)
    return tuple(sorted(result.stdout.splitlines()))


def filter_raft_files(paths: Iterable[str]) -> tuple[str, ...]:
    return tuple(path for path in paths if path.startswith(f"{RAFT_DIRECTORY}/"))


def read_raft_id(machine: Machine) -> str:
    """Return the manager's Raft id at its last start. Raises LabBroken if its engine log shows no start."""
    return parse_last_start_position(machine.name, machine.engine_log(since=0)).raft_id


def wait_for_snapshot_count(cluster: Cluster, machine: Machine, count: int) -> Message:
    """Wait until the machine has exactly `count` Raft snapshots and keeps that many. Return their names.

    SwarmKit purges old snapshots in the background every 30 s. Raises ConditionNotMet after 60 s, or if the count
    changes within 10 s of being reached (both scaled).
    """
    what = message("{count} snapshots are kept", count=count)
    has_count = partial(poll_snapshot_count, machine, count)
    cluster.wait(what, has_count, seconds=SNAPSHOT_SECONDS)
    return cluster.require_stable(what, has_count, seconds=STABLE_COUNT_SECONDS)


def largest_snapshot_megabytes(machine: Machine) -> int:
    """Return the size of the largest Raft snapshot in 10^6 bytes. Raises CommandFailed if there is none."""
    why = message("read the snapshot's size")
    result = machine.run(f"stat --format=%s {machine.swarm_dir()}/{SNAPSHOTS}/*.snap", why=why)
    return max(map(int, result.stdout.split())) // 10**6


def poll_snapshot_count(machine: Machine, count: int) -> Answer[Message]:
    names = machine.run(f"ls {machine.swarm_dir()}/{SNAPSHOTS}", why=message("list the Raft snapshots")).stdout.split()
    return done_if(message("{number} snapshots: {names:,}", number=len(names), names=names), holds=len(names) == count)
