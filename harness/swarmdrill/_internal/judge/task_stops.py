"""Warn of tasks that a procedure stopped abruptly. Test data is saved in a moment, so no other check may notice."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.engine_log import SHUTDOWN_LINE, log_timestamp
from swarmdrill._internal.judge.reasons import Cause, Reason

# An engine that shuts down gives a container this long, whatever its service's grace period (moby#36955).
DOCKER_STOP_SECONDS = 10
_SIGKILL_EXIT_CODE = 137
_FORCED_STOP = re.compile("failed to exit within .* using the force")  # moby, daemon/stop.go
# Logged when a container's process has ended. The container itself is no evidence: a restart of Docker removes it.
_EXIT_EVENT = "topic=/tasks/delete"


@dataclass(frozen=True)
class WatchedTask:
    """A task that ran before the steps."""

    service: str
    machine: str
    container_id: str
    grace_seconds: float
    stores: tuple[str, ...]  # the volumes and bind mounts to which it can write
    exit_code: int | None = None  # as the managers know it


def check_task_stop(task: WatchedTask, engine_log: str, phase: str, began_at: float) -> Iterator[Reason]:
    """Yield the warnings about how a task ended. `phase` is `backup` or `restore`, whose steps began at `began_at`."""
    lines = engine_log.splitlines()
    kills = [line for line in lines if task.container_id in line and _FORCED_STOP.search(line)]
    exits = [line for line in lines if task.container_id in line and _EXIT_EVENT in line]
    ended_at = min(map(log_timestamp, [*kills, *exits]), default=0.0)
    if ended_at < began_at:
        return
    shutdowns = [line for line in lines if SHUTDOWN_LINE in line and began_at <= log_timestamp(line) < ended_at]
    if shutdowns and task.grace_seconds > DOCKER_STOP_SECONDS:
        text = message(
            "the {phase} stopped Docker under {service}, which then gets {wait:g} s of its {grace:g} s grace period",
            phase=phase,
            service=task.service,
            wait=DOCKER_STOP_SECONDS,
            grace=task.grace_seconds,
        )
        yield Reason(Cause.GRACE_PERIOD_IGNORED, text, task.machine, evidence=tuple(shutdowns), subject=task.service)
    if task.stores and (kills or task.exit_code == _SIGKILL_EXIT_CODE):
        text = message(
            "a task of {service}, which has data in {stores:,}, was killed during the {phase}",
            service=task.service,
            stores=task.stores,
            phase=phase,
        )
        evidence = tuple(kills) or (message("exit {status}", status=str(task.exit_code)),)
        yield Reason(Cause.TASK_KILLED, text, task.machine, evidence=evidence, subject=task.service)
