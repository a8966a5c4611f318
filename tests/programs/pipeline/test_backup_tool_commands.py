"""The restore commands in the backup tools' files choose the newest complete backup, in a real shell."""

import gzip
import io
import os
import subprocess
import tarfile
from pathlib import Path

import pytest

from swarmdrill._internal.commands.certify.scaffold.service_drill.destinations import fill_in
from swarmdrill._internal.pipeline.backup_services.tool_files import load_tools

COMMANDS = {each.name: each.commands for each in load_tools()}
DUMP = b"--\nnewest\n-- PostgreSQL database dump complete\n"


@pytest.fixture(autouse=True)
def directories(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("vault").mkdir()
    Path("staging").mkdir()


def run(command, **variables):
    script = fill_in(command, destination="vault", staging="staging")
    environment = {"PATH": os.environ["PATH"], **variables}
    return subprocess.run(["/bin/sh", "-ec", script], env=environment, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("tool", COMMANDS)
def test_every_command_is_valid_shell(tool):
    subprocess.run(["/bin/sh", "-nc", "\n".join(COMMANDS[tool].model_dump().values())], check=True)


@pytest.mark.parametrize("encode", [bytes, gzip.compress])
def test_the_newest_daily_dump_is_read_and_a_truncated_one_is_refused(encode):
    Path("vault/daily").mkdir()
    Path("vault/daily/shop-20200101.sql.gz").write_bytes(encode(DUMP.replace(b"newest", b"old")))
    newest = Path("vault/daily/shop-20200102.sql.gz")
    newest.write_bytes(encode(DUMP))
    extract = COMMANDS["postgres-backup-local"].extract
    assert run(extract, POSTGRES_DB="shop").returncode == 0
    assert Path("staging/shop").read_bytes() == DUMP
    newest.write_bytes(encode(DUMP)[:30])
    assert run(extract, POSTGRES_DB="shop").returncode != 0


@pytest.mark.parametrize(("pattern", "expected"), [("", "wiki-1"), ("shop-%d.{{ .Extension }}", "shop-1")])
def test_the_newest_archive_with_the_services_prefix_is_extracted(pattern, expected):
    for time, name in enumerate(["shop-2", "shop-1", "wiki-1"]):
        with tarfile.open(f"vault/{name}.tar.gz", "w:gz") as archive:
            archive.addfile(tarfile.TarInfo(f"/backup/{name}"), io.BytesIO())
        os.utime(f"vault/{name}.tar.gz", (time, time))
    run(COMMANDS["offen/docker-volume-backup"].extract, BACKUP_FILENAME=pattern)
    assert [each.name for each in Path("staging/backup").iterdir()] == [expected]


def test_db_backup_gets_the_newest_dump_and_every_answer():
    for name in ("1.sql.zst", "2.sql.zst", "2.sql.zst.md5"):
        Path(f"vault/pgsql_shop_db_{name}").touch()
    Path("secret").write_text("word\n")
    command = 'restore() { echo "$@"; }\n' + COMMANDS["tiredofit/db-backup"].load
    result = run(command, DB01_TYPE="pgsql", DB01_HOST="db", DB01_NAME="shop", DB01_USER="me", DB01_PASS_FILE="secret")
    assert result.stdout == "vault/pgsql_shop_db_2.sql.zst pgsql db shop me word 5432 false\n"
