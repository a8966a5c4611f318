"""The address and the files with which a backed-up manager is restored."""

import json
import os
import shutil
import tarfile
from datetime import UTC, datetime
from io import BytesIO
from unittest.mock import patch

from fakes.logs.backup_builder import BackupBuilder
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.commands.verify.packing import repack_state
from swarmdrill._internal.commands.verify.plan import inspect_backups, plan_restore


def test_manager_gets_its_raft_address_even_if_its_settings_name_an_interface(tmp_path):
    backup = BackupBuilder(days=36500).write_to(tmp_path / "backup")
    (settings,) = backup.rglob("docker-state.json")
    settings.write_text(json.dumps({"AdvertiseAddr": "eth0:2377", "LocalAddr": ""}))
    files = read_backup(backup)

    plan = plan_restore(files, inspect_backups(files, datetime.now(UTC), ()), ())

    assert [each.address for each in plan.members] == ["10.0.0.1"]


def test_hard_link_in_an_archive_is_restored_with_its_content(tmp_path):
    (settings,) = BackupBuilder(days=36500).write_to(tmp_path / "backup").rglob("docker-state.json")
    shutil.copytree(tmp_path / "backup", tmp_path / "older", copy_function=os.link)
    with tarfile.open(tmp_path / "backup.tar", "w") as archive, patch.multiple(tarfile, pwd=None, grp=None):
        for name in ("older", "backup"):
            archive.add(tmp_path / name, name)
    (files,) = (each for each in read_backup(tmp_path / "backup.tar") if each.location[1] == "backup")

    with tarfile.open(fileobj=BytesIO(repack_state(files))) as packed:
        assert packed.extractfile("docker-state.json").read() == settings.read_bytes()
