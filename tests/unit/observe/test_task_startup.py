"""The time that a running task took to pass its health check, which does not count towards its stability."""

import time
from datetime import UTC, datetime

import pytest

from swarmdrill._internal.observe.tasks import Container, TaskReader

SPEC = {"Name": "api", "Mode": {"Replicated": {"Replicas": 1}}, "TaskTemplate": {}}
AGE = 20


def startup_seconds(reader, reported_after, *, has_health_check=True, clock_offset=0):
    """Return the startup time of a container that is `AGE` seconds old. Its node reported it as running afterwards."""
    started_at = time.time() - AGE
    container = Container(
        *("worker1", "api", "t1", "1", 7, {}, (), "/", started_at),
        has_health_check=has_health_check,
        clock_offset=clock_offset,
    )
    timestamp = datetime.fromtimestamp(started_at + reported_after + clock_offset, UTC).isoformat()
    task = {
        "ID": "t1",
        "CreatedAt": "",
        "DesiredState": "running",
        "Status": {"State": "running", "Timestamp": timestamp},
    }
    (run,) = reader.summarize_service(SPEC, [task], [container], action_started_at=0, action_ended_at=0).running
    return run.startup_seconds


@pytest.mark.parametrize("clock_offset", [0, 3600, -3600])
def test_startup_lasts_until_the_node_reports_the_task_as_running(clock_offset):
    assert startup_seconds(TaskReader(), 15, clock_offset=clock_offset) == 15


def test_task_without_a_health_check_has_no_startup():
    assert startup_seconds(TaskReader(), 15, has_health_check=False) == 0


def test_later_report_does_not_lengthen_the_startup():
    reader = TaskReader()
    assert [startup_seconds(reader, each) for each in (5, 19)] == [5, 5]


def test_startup_stays_within_the_run_if_the_clock_jumps():
    assert startup_seconds(TaskReader(), -3600) == 0
    assert AGE <= startup_seconds(TaskReader(), 3600) < 3600
