"""The `data.change` steps run before each backup, also in a drill that has no volume or query to check."""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.data import commands
from swarmdrill._internal.data.tracker import DataTracker


@pytest.mark.parametrize(
    ("is_healthy", "expected"), [(True, [("change", 2)]), (False, [])], ids=["healthy", "unhealthy"]
)
def test_change_steps_run_on_a_healthy_swarm_without_volumes(tmp_path, monkeypatch, is_healthy, expected):
    calls = []  # the key below `data` and the backup's number, for each list of steps that ran
    monkeypatch.setattr(commands, "run_steps", lambda _declared, key, _roles, number: calls.append((key, number)))
    declared_data = SimpleNamespace(data=SimpleNamespace(ignore=()))
    tracker = DataTracker(declared_data, tmp_path)
    tracker.before_backup(roles=None, backup_number=2, is_healthy=is_healthy)
    assert calls == expected
