"""Classification of why a task's container exited, from the engine's records."""

import pytest

from fakes.cluster import machine
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.observe.tasks import _parse_container

# Unix times of the engine's start: before the container started, and after it exited.
BEFORE_START, AFTER_EXIT = 1, 4_000_000_000


@pytest.mark.parametrize(
    ("exit_code", "was_stopped", "failed_checks", "engine_started", "exit_reason"),
    [
        (0, False, 0, BEFORE_START, "completed"),
        (0, False, 1, BEFORE_START, "completed"),
        (1, False, 0, BEFORE_START, "other"),
        (0, True, 0, BEFORE_START, "other"),
        (0, True, 2, BEFORE_START, "unhealthy"),
        (0, True, 2, AFTER_EXIT, "interrupted"),
    ],
    ids=[
        "exit 0",
        "exit 0 despite a failed health check",
        "exit 1",
        "stopped while healthy",
        "stopped while unhealthy",
        "went down with its engine",
    ],
)
def test_exited_container_is_classified(
    exit_code: int, was_stopped: bool, failed_checks: int, engine_started: int, exit_reason: str
) -> None:
    """`was_stopped` means that the container did not exit by itself. `failed_checks` counts failed health checks."""
    labels = {"task.name": "api.1.t", "service.name": "api", "task.id": "t"}
    inspected = {
        "Config": {"Labels": {f"com.docker.swarm.{key}": value for key, value in labels.items()}},
        "NetworkSettings": {"Networks": {}},
        "HostnamePath": "/var/lib/docker/containers/c/hostname",
        "State": {
            "Status": "exited",
            "Pid": 0,
            "StartedAt": "2026-01-01T00:00:00Z",
            "FinishedAt": "2026-01-01T00:00:09Z",
            "ExitCode": exit_code,
            "Health": {"FailingStreak": failed_checks},
        },
    }
    # The machine prints grep's status (1 if the container was stopped manually), then the time of the engine's start.
    output = f"{int(was_stopped)}\n{engine_started}\n"
    worker = machine("worker1", run=lambda _: CommandResult(0, stdout=output, stderr="", duration=0.0))
    assert _parse_container(worker, inspected, clock_offset=0).exit_reason == exit_reason
