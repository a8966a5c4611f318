"""`rewind-files` puts a directory tree back as it was, and names what it cannot."""

import json
import os
import subprocess
import sys
from importlib.resources import files

import pytest

PROGRAM = files("swarmdrill._internal.execution") / "on_machines" / "rewind-files"
LISTING = "find . -printf '%p %M %l\\n' -type f -printf '%p %T@\\n' -exec sha256sum {} + | sort"


def shell(root, line):
    return subprocess.run(["bash", "-ec", line], cwd=root, check=True, capture_output=True).stdout


def run(root, action):
    request = {"action": action, "directory": f"{root}-saved", "roots": [str(root)]}
    request |= {"excluded": [f"{root}/live"], "uncopied": [f"{root}/usr"]}
    return subprocess.check_output([sys.executable, "-IS", PROGRAM], input=json.dumps(request), text=True)


@pytest.fixture
def root(tmp_path):
    shell(
        tmp_path, "mkdir -p root/{backup,live,usr}; cd root; echo old | tee {backup,live,usr}/file; ln -s live latest"
    )
    run(tmp_path / "root", "save")
    return tmp_path / "root"


@pytest.mark.parametrize(
    "change",
    [
        "mkdir -p new/deep; touch new/deep/file usr/new $'\\xff'",
        "rm -r backup latest",
        "echo new > backup/file; touch -r usr/file backup/file",
        "cp -p backup/file time; echo new > backup/file; touch -r time backup/file",
        "chmod 700 backup backup/file",
        "ln -sfn backup latest",
        "rm -r backup; ln -s live backup",
        "rm backup/file; mkdir -p backup/file/deep",
    ],
)
def test_change_is_undone(root, change):
    before = shell(root, LISTING)
    shell(root, change)
    assert shell(root, LISTING) != before
    assert json.loads(run(root, "rewind")) == []
    assert shell(root, LISTING) == before


def test_excluded_file_stays_and_uncopied_one_is_reported(root):
    shell(root, "echo newer | tee live/file usr/file")
    assert json.loads(run(root, "rewind")) == [f"{root}/usr/file"]
    assert (root / "live/file").read_text() == "newer\n"


def test_changed_file_keeps_its_inode_through_several_rewinds(root):
    with (root / "backup/file").open("rb", buffering=0) as mounted:
        for _ in range(2):
            shell(root, "echo newer > backup/file")
            run(root, "rewind")
            assert os.pread(mounted.fileno(), 9, 0) == b"old\n"


@pytest.mark.skipif(os.geteuid() != 0, reason="chown needs root")
def test_owners_are_put_back(root):
    shell(root, "chown -hR 33:33 backup latest")
    run(root, "rewind")
    assert not shell(root, "find . -uid 33 -o -gid 33")
