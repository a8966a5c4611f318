"""Reading `backup.conf` without a shell."""

from pathlib import Path

import pytest

from swarmdrill._internal.preflight.backup_conf import BackupConf


@pytest.mark.parametrize(
    ("value", "has_logic"), [("'a", True), ('a"', True), ("(a ')", True), ("'a'", False), ("(a 'b')", False)]
)
def test_value_with_an_open_quote_is_left_to_bash(value, has_logic):
    assert BackupConf(Path("backup.conf"), f"NODES={value}\n".encode()).has_logic is has_logic
