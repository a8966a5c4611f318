"""After a disaster, the lab itself puts two kinds of files on the machines:

- The backup's directories (`keep` in drill.yaml), if they differ from the lab's saved copy. See `changed_paths`.
- The content of bind mounts. See `supplied_binds`.

Paths that the user's procedure must restore are withheld: the lab puts no files there.
"""

from dataclasses import replace

import pytest

from swarmdrill._internal.execution.prerequisites import supplied_binds
from swarmdrill._internal.pipeline.backup_transfer import BackupFile, MachineBackup, changed_paths
from swarmdrill._internal.request.drill_file import read_drill

ARCHIVE = BackupFile("/srv/backup/a.tar", size_bytes=1, written_at=0, identity="a")
CONFIG = BackupFile("/srv/conf/site", size_bytes=1, written_at=0, identity="b")
KEEP_PATHS = ["/srv/backup", "/srv/conf"]


@pytest.mark.parametrize(
    ("current_files", "withheld", "changed"),
    [
        pytest.param((ARCHIVE, CONFIG), (), [], id="all intact"),
        pytest.param((), (), KEEP_PATHS, id="all lost"),
        pytest.param((CONFIG,), (), ["/srv/backup"], id="archive lost"),
        pytest.param((replace(ARCHIVE, identity="overwritten"), CONFIG), (), ["/srv/backup"], id="archive overwritten"),
        pytest.param((), ("/srv/conf",), ["/srv/backup"], id="all lost, one withheld"),
    ],
)
def test_backup_directory_is_changed_if_it_differs_from_the_saved_copy_unless_withheld(
    current_files, withheld, changed
):
    saved_copy = MachineBackup("manager1", files=(ARCHIVE, CONFIG), archive=None)
    assert changed_paths(saved_copy, current_files, KEEP_PATHS, withheld) == changed


def test_symlinked_backup_directory_is_changed_if_its_targets_files_are_gone():
    """/backup links to /srv/backup. Files are listed by their resolved paths, so none is listed under /backup."""
    saved_copy = MachineBackup("manager1", files=(ARCHIVE,), archive=None)
    assert changed_paths(saved_copy, current_files=(), paths=["/backup"]) == ["/backup"]


@pytest.mark.parametrize(
    ("withheld", "gets_files"),
    [
        pytest.param([], {"./conf/": True, "./app.ini": True, "/srv/certs/": False}, id="nothing withheld"),
        pytest.param(
            ["conf"], {"./conf/": False, "./app.ini": True, "/srv/certs/": False}, id="one directory withheld"
        ),
        # The single file is left out altogether, because the lab creates nothing for it.
        pytest.param(["/"], {"./conf/": False, "/srv/certs/": False}, id="everything withheld"),
    ],
)
def test_lab_does_not_fill_bind_mounts_that_the_restore_must_fill(tmp_path, withheld, gets_files):
    """`gets_files` says for each bind whether the lab fills it. With False, it only creates an empty directory.

    The project has files for the relative binds only, so /srv/certs/ is always empty.
    """
    (tmp_path / "conf").mkdir()
    for name in ("conf/site", "app.ini", "stack.yml"):
        (tmp_path / name).write_text("text")
    (tmp_path / "drill.yaml").write_text(
        "{version: 1, stack: stack.yml, backup: [run: a], restore: [run: b],"
        " external: {binds: [./conf/, ./app.ini, /srv/certs/]}}"
    )
    paths = [str(tmp_path / each) for each in withheld]
    assert supplied_binds(read_drill(tmp_path / "drill.yaml"), stacks={}, excluded_paths=paths) == gets_files
