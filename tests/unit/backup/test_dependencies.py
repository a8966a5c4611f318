"""`inspect` and `verify` list the volumes and images that a recorded backup depends on."""

import json
from datetime import UTC, datetime
from pathlib import Path

import pytest

from manual.clock import reading_backups_at
from swarmdrill._internal.cli.main import main

BACKUP = str(Path(__file__).parents[1] / "commands" / "upgrade" / "recorded" / "backup.tar.gz")
BEFORE_ITS_CERTIFICATE_EXPIRES = datetime(2026, 12, 29, tzinfo=UTC)


@pytest.mark.parametrize("command", [["inspect"], ["verify", "--offline"]], ids=["inspect", "verify"])
@reading_backups_at(BEFORE_ITS_CERTIFICATE_EXPIRES)
def test_volumes_with_their_nodes_and_images_are_listed(capsys: pytest.CaptureFixture[str], command: list[str]) -> None:
    main([*command, BACKUP])
    text = capsys.readouterr().out
    assert "volume shop_pinned on worker1, used by shop_pinned" in text
    assert "image postgres:17, used by shop_db, shop_pinned" in text
    main([*command, BACKUP, "--json"])
    output = json.loads(capsys.readouterr().out)
    backup_report = output["backups"][0] if command == ["inspect"] else output  # `inspect` reports a list of backups
    volume_without_a_node = {"kind": "volume", "name": "shop_shared", "services": ["shop_idle"], "nodes": []}
    assert volume_without_a_node in backup_report["depends_on"]
    assert "planted" not in f"{text}{output}", "the backup's private values contain this word"
