"""Stopping Docker under a long grace period, or killing a task with data, gets a warning. A proper stop does not."""

from dataclasses import replace

import pytest

from swarmdrill._internal.judge.task_stops import WatchedTask, check_task_stop

BEGAN_AT = 10
SHUTDOWN = """time="1970-01-01T00:00:30Z" level=info msg="Processing signal 'terminated'"\n"""
KILL = (
    'time="1970-01-01T00:00:40Z" level=info '
    'msg="Container failed to exit within 10s of signal 15 - using the force" container=abc123\n'
)
DATABASE = WatchedTask("app_db", "manager1", "abc123", grace_seconds=120, stores=("app_rows",))
IGNORED, KILLED = "grace-period-ignored", "task-killed"


def exit_at(second):
    return (
        f'time="1970-01-01T00:00:{second:04.1f}Z" level=info msg="ignoring event" container=abc123 '
        'module=libcontainerd namespace=moby topic=/tasks/delete type="*events.TaskDelete"\n'
    )


@pytest.mark.parametrize(
    ("fields", "log", "expected"),
    [
        pytest.param({}, SHUTDOWN + KILL + exit_at(40.1), [IGNORED, KILLED], id="killed by the stop"),
        pytest.param({}, SHUTDOWN + exit_at(30.1), [IGNORED], id="little test data"),
        pytest.param({"stores": ()}, SHUTDOWN + KILL, [IGNORED], id="no data"),
        pytest.param({"grace_seconds": 10}, SHUTDOWN + KILL, [KILLED], id="default grace period"),
        pytest.param({"exit_code": 137}, exit_at(20), [KILLED], id="docker kill"),
        pytest.param({"exit_code": 143}, exit_at(29.9) + SHUTDOWN, [], id="ended before Docker stopped"),
        pytest.param({}, "", [], id="still running"),
        pytest.param({"container_id": "def456"}, SHUTDOWN + KILL, [], id="another task was killed"),
        pytest.param({"exit_code": 137}, exit_at(5) + SHUTDOWN, [], id="killed before the steps"),
    ],
)
def test_warnings(fields, log, expected):
    warnings = list(check_task_stop(replace(DATABASE, **fields), log, "backup", BEGAN_AT))
    assert [each.cause for each in warnings] == expected
    assert all("app_db" in each.text and each.evidence for each in warnings)


def test_stop_during_an_earlier_backup_does_not_count():
    assert list(check_task_stop(DATABASE, SHUTDOWN + exit_at(55), "backup", began_at=50)) == []
