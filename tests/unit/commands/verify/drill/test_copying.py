"""The detection of restore errors that the backup's mount may have caused."""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.commands.verify.drill.copying import SuppliedBackup
from swarmdrill._internal.execution.steps import CommandExit


@pytest.mark.parametrize("has_mounts", [True, False])
@pytest.mark.parametrize(
    ("output", "is_from_mount"),
    [
        ("mv: cannot move '/srv/backup' to '/srv/old': Device or resource busy", True),
        ("rm: can't remove '/backup': Resource busy", True),
        ("ln: failed to create hard link 'a' => '/srv/backup/a': Invalid cross-device link", True),
        ("gzip: stdin: unexpected end of file", False),
    ],
)
def test_only_a_mount_points_error_asks_for_a_copy(has_mounts, output, is_from_mount):
    run = SimpleNamespace(result=CommandExit(1, NO_MESSAGE, output))
    assert SuppliedBackup(has_mounts=has_mounts).has_hindered([run]) is (has_mounts and is_from_mount)
