"""The address at which a backed-up manager is restored."""

import json
from datetime import UTC, datetime

from fakes.logs.backup_builder import BackupBuilder
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.commands.verify.plan import inspect_backups, plan_restore


def test_manager_gets_its_raft_address_even_if_its_settings_name_an_interface(tmp_path):
    backup = BackupBuilder(days=36500).write_to(tmp_path / "backup")
    (settings,) = backup.rglob("docker-state.json")
    settings.write_text(json.dumps({"AdvertiseAddr": "eth0:2377", "LocalAddr": ""}))
    files = read_backup(backup)

    plan = plan_restore(files, inspect_backups(files, datetime.now(UTC), ()), ())

    assert [each.address for each in plan.members] == ["10.0.0.1"]
