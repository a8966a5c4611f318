"""Give a lab's swarm the past that every real one has: Raft snapshots, and earlier tasks (`earlier_tasks`).

A swarm that is minutes old has its whole state in one log segment. So a backup without snapshots, or a restore that
leaves newer files in place, would work in the lab and fail in production.
"""

import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from importlib.resources import files

from swarmdrill._internal.backup.layout import WAL
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import in_background
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import Message, message, summarize_error
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.engine import SOCKET
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.raft_history import list_reachable_managers, write_raft_snapshot
from swarmdrill._internal.lab.swarm.replies import DaemonError
from swarmdrill._internal.pipeline.context import Deployment

_FIRST_SEGMENT = f"{0:016x}-{0:016x}.wal"
_FILL_SECONDS, _DELETE_SECONDS = 180, 30


@contextmanager
def making_history() -> Iterator[None]:
    """Raise LabBroken for whatever fails in the block, because no step of the user's runs in it."""
    try:
        yield
    except (ConditionNotMet, DaemonError, LabBroken) as problem:
        why = summarize_error(problem)
        raise LabBroken(message("the lab could not give the swarm a history: {why}", why=why)) from problem


@contextmanager
def ageing_raft_log(cluster: Cluster, *, drops_first_segment: bool) -> Iterator[None]:
    """Write the first snapshot in the background, while the block waits for the stacks. Raises LabBroken."""

    def age() -> None:
        with making_history(), trace.step("in the background: age the Raft log"), trace.polling():
            leader = wait_for_leader(cluster)
            filled = list_reachable_managers(cluster, leader) if drops_first_segment else []
            for manager in filled:  # one after the other: the first fills the others' logs too
                _fill_first_segment(manager)
            write_raft_snapshot(cluster, leader, drop_older=True)
            for manager in filled:
                what = message("{machine} has deleted its first log segment", machine=manager)
                cluster.wait(what, partial(_poll_first_segment_gone, manager), seconds=_DELETE_SECONDS)

    with in_background(age) as ageing:
        yield
    ageing.result()


def _fill_first_segment(manager: Machine) -> None:
    """Raft deletes only whole segments, so snapshots alone would leave a log that starts at its first entry."""
    program = (files("swarmdrill._internal.execution") / "on_machines" / "fill-raft-log").read_text(encoding="utf-8")
    manager.shell.quietly(f"python3 -IS - {SOCKET} {manager.swarm_dir()}/{WAL}", program, timeout=_FILL_SECONDS)


def _poll_first_segment_gone(manager: Machine) -> Answer[Message]:
    found = manager.shell.quietly(f"find {manager.swarm_dir()}/{WAL} -name {_FIRST_SEGMENT}").strip()
    return done_if(message("{text}", text=found), holds=not found)


def add_snapshot(deployment: Deployment) -> None:
    """Write a snapshot that the last backup lacks. Call it only while the swarm is healthy. Raises LabBroken."""
    context = deployment.context
    if deployment.has_lab_history:
        context.journal.snapshot_times.append(time.time())
        with making_history():
            write_raft_snapshot(context.cluster, wait_for_leader(context.cluster))
