"""`Backup.machines_with_snapshots` finds the machines whose backed-up files include a Raft snapshot."""

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.backup.manifest import File

FILE = File(1, "00", "600")


def test_with_snapshots_names_the_machines_whose_backup_has_one() -> None:
    with_one = {"raft/snap-v3-encrypted/0000000000000002-000000000000000f.snap": FILE}
    without = {"raft/wal-v3-encrypted/0000000000000000-0000000000000000.wal": FILE}
    assert Backup("/b", {"manager1": with_one, "manager2": without}).machines_with_snapshots() == ("manager1",)
