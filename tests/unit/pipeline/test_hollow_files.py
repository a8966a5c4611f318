"""A tiny backup of data alone passes, unless its files hold nothing."""

import bz2
import gzip
import lzma
import tarfile
from io import BytesIO

import pytest

from swarmdrill._internal.pipeline.backup_checks import check_new_data_written
from swarmdrill._internal.pipeline.backup_transfer import BackupFile, MachineBackup

HEADER = b"-- MariaDB dump\n/*!40101 SET NAMES utf8 */;\n\n"


def pack(files):
    buffer = BytesIO()
    with tarfile.open(fileobj=buffer, mode="w:gz") as tar:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            tar.addfile(member, BytesIO(content))
    return buffer.getvalue()


@pytest.mark.parametrize(
    ("name", "content", "is_reported"),
    [
        ("a.sql.gz", gzip.compress(b""), True),
        ("a.sql.bz2", bz2.compress(HEADER), True),
        ("a.sql.xz", lzma.compress(b""), True),
        ("cut.sql.gz", gzip.compress(b"INSERT")[:-9], True),
        ("a.sql", b"", True),
        ("a.tgz", pack({}), True),
        ("a.tar.gpg", b"x" * 100, True),
        ("b.sql.gz", gzip.compress(HEADER + b"INSERT INTO a VALUES (1);"), False),
        ("b.tgz", pack({"index.html": b"hello"}), False),
        ("lock", b"", False),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_small_backup_is_reported_only_if_it_is_hollow(tmp_path, name, content, is_reported):
    files = {f"/srv/{name}": content, "/srv/made": b"today"}
    archive = tmp_path / "download.tar.gz"
    archive.write_bytes(pack({f".{path}": each for path, each in files.items()}))
    backup = MachineBackup("a", tuple(BackupFile(path, len(each), 0, path) for path, each in files.items()), archive)
    assert bool([*check_new_data_written({"a": backup}, state_expected=False)]) == is_reported
