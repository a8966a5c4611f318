"""`MachineBackup.new_files` has the files that a second backup wrote, but not those left by the first. The files are
listed with this host's `find` and `stat`.

`kept` is the directory in which backups are stored. `second_backup` is the shell command that stands for the backup.
"""

import subprocess
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.pipeline.backup_transfer import MachineBackup, list_files


@pytest.mark.parametrize(
    ("second_backup", "is_new"),
    [
        pytest.param("true", False, id="nothing written"),
        pytest.param("chmod -R go-rwx kept/", False, id="mode changed"),
        pytest.param("ln kept/a kept/b", False, id="hard link added"),
        pytest.param("mv kept/a kept/b", False, id="renamed"),
        pytest.param("echo other > kept/a", True, id="overwritten"),
        pytest.param("cp -a source 'kept/a b'", True, id="copied with its old time"),
        pytest.param("echo other > kept/a; touch --date=1999-01-01 kept/a", True, id="overwritten and backdated"),
    ],
)
def test_only_written_files_are_new(tmp_path: Path, second_backup: str, is_new: bool) -> None:
    def run(line: str) -> str:
        return subprocess.run(["bash", "-c", line], cwd=tmp_path, capture_output=True, text=True, check=True).stdout

    machine: Any = SimpleNamespace(shell=SimpleNamespace(quietly=run))
    run("mkdir real; ln -s real kept; echo first > source; touch --date=2001-01-01 source; cp -a source kept/a")
    earlier = list_files(machine, ["kept", "not there"])
    resolved_path = f"{tmp_path.resolve()}/real/a"  # `kept` is a link to `real`
    assert [(each.path, each.size_bytes) for each in earlier] == [(resolved_path, len("first\n"))]

    run(second_backup)

    backup = MachineBackup("manager1", files=list_files(machine, ["kept"]), archive=None, preexisting_files=earlier)
    assert bool(backup.new_files) is is_new
