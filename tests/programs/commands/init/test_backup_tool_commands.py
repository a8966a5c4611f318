"""The restore commands in the backup tools' files choose the newest complete backup, in a real shell."""

import gzip
import io
import os
import subprocess
import tarfile
from pathlib import Path

import pytest

from swarmdrill._internal.commands.init.service_drill.destinations import fill_in
from swarmdrill._internal.request.backup_services.tool_files import load_tools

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


@pytest.mark.parametrize(
    ("pattern", "expected"),
    [
        ("", "backup-2020-01-01T00-00-00"),
        ("shop-%d.{{ .Extension }}", "shop-1"),
        ("%d my ${HOST}.tar.gz", "1 my host"),
    ],
)
def test_the_services_own_newest_archive_is_extracted(pattern, expected):
    for time, name in enumerate(["backup-2020-01-01T00-00-00", "1 my host", "shop-2", "shop-1", "shop-db-1", "wiki-1"]):
        with tarfile.open(f"vault/{name}.tar.gz", "w:gz") as archive:
            archive.addfile(tarfile.TarInfo(f"/backup/{name}"), io.BytesIO())
        os.utime(f"vault/{name}.tar.gz", (time, time))
    run(COMMANDS["offen/docker-volume-backup"].extract, BACKUP_FILENAME=pattern)
    assert [each.name for each in Path("staging/backup").iterdir()] == [expected]


def load_with_db_backup(restore='echo "$@"', **variables):
    """Run the load with the given body for the image's `restore`. What `psql` is asked to do goes to stderr."""
    programs = f"restore() {{ {restore}; }}\npsql() {{ cat; }}\n"
    return run(programs + COMMANDS["tiredofit/db-backup"].load, DB01_HOST="db", DB01_NAME="shop", **variables)


@pytest.mark.parametrize("prefix", ["DB01", "DB", "DEFAULT"])
@pytest.mark.parametrize(("engine", "file_prefix", "port"), [("pgsql", "pgsql", 5432), ("mysql", "mariadb", 3306)])
def test_db_backup_gets_its_own_newest_dump_and_every_answer(prefix, engine, file_prefix, port):
    for name in ("shop_db_1.sql.zst", "shop_db_2.sql.zst", "shop_db_2.sql.zst.md5", "test_shop_db_3.sql.zst"):
        Path(f"vault/{file_prefix}_{name}").touch()
    Path("secret").write_text("word\n")
    result = load_with_db_backup(**{f"{prefix}_TYPE": engine, f"{prefix}_USER": "me", f"{prefix}_PASS_FILE": "secret"})
    assert result.stdout == f"vault/{file_prefix}_shop_db_2.sql.zst {engine} db shop me word {port} false\n"
    assert result.returncode == 0
    assert ("drop database" in result.stderr) == (engine == "pgsql")


def test_db_backup_fails_without_a_dump_and_after_errors():
    variables = {"DB01_TYPE": "pgsql", "DB01_USER": "me", "DB01_PASS": "word", "DEFAULT_PORT": "6543"}
    without_dump = load_with_db_backup(**variables)
    assert without_dump.returncode != 0
    assert "drop database" not in without_dump.stderr
    Path("vault/pgsql_shop_db_1.sql").touch()
    assert "6543" in load_with_db_backup(**variables).stdout
    assert load_with_db_backup("echo Restore reported errors", **variables).returncode != 0
