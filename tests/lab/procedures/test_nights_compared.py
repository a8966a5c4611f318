"""`verify --drill` compares real restores part by part, although the application writes to each store as it starts."""

import io
import json
import shlex
import sqlite3
import tarfile
from contextlib import closing
from pathlib import Path

import pytest
import yaml

from product.checkout import PROVIDER
from product.database_images import require

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="verify --drill runs only on container nodes"),
]
STACK = """
services:
  db:
    image: cases/pg:1
    volumes: ['pgdata:/var/lib/postgresql/data']
    deploy: {endpoint_mode: dnsrr}
  app:
    image: cases/pg:1
    init: true
    entrypoint: [sh, -c]
    command:
      - |
        date +%N >> /uploads/log
        date +%N > /uploads/started
        psql -h db -U postgres -c 'INSERT INTO starts VALUES (now())'
        exec sleep 9999
    volumes: ['uploads:/uploads']
    deploy: {endpoint_mode: dnsrr}
  notes:
    image: cases/tools:1
    init: true
    command:
      - sh
      - -c
      - |
        sqlite3 /data/app.db 'CREATE TABLE IF NOT EXISTS notes (t); INSERT INTO notes VALUES (random())'
        exec sleep 9999
    volumes: ['notes:/data']
volumes: {pgdata: {}, uploads: {}, notes: {}}
"""
RESTORE = """set -e
docker service scale app_app=0 app_notes=0
while [ -n "$(docker ps -q --filter name=app_app --filter name=app_notes)" ]; do sleep 1; done
docker exec -i "$(docker ps -qf name=app_db)" psql -q -U postgres < /srv/backup/db.sql
tar -xf /srv/backup/uploads.tar -C /var/lib/docker/volumes/app_uploads/_data
cp /srv/backup/notes.db /var/lib/docker/volumes/app_notes/_data/app.db
docker service scale --detach app_app=1 app_notes=1
"""
DRILL = {
    "version": 2,
    "stack": "compose.yaml",
    "lab": {"managers": 1},
    "backup": [{"run": "true"}],
    "keep": ["/srv/backup"],
    "restore": [{"run": RESTORE, "on": "manager1"}],
    "disasters": ["volumes-lost"],
    "data": {
        "volumes": ["uploads"],
        "databases": ["db", {"service": "notes", "sqlite": "/data/app.db"}],
        "queries": [
            {"service": "db", "exec": "psql -qAtc 'SELECT count(*) FROM orders'", "min": 100},
            {"service": "notes", "exec": "sqlite3 /data/app.db 'SELECT count(*) FROM notes'", "min": 100},
        ],
        "backup_files": {"uploads": "uploads.tar", "db": "db.sql", "notes": "notes.db"},
    },
}


def write_backup(directory, *, version, tables):
    directory.mkdir(parents=True)
    statements = [f"CREATE TABLE {name} AS SELECT n, {version} v FROM generate_series(1, 500) n;" for name in tables]
    (directory / "db.sql").write_text("\n".join(["CREATE TABLE starts (at timestamptz);", *statements]))
    with tarfile.open(directory / "uploads.tar", "w") as archive:
        member = tarfile.TarInfo("acme/scan.pdf")
        member.size = 1000
        archive.addfile(member, io.BytesIO(bytes([version]) * 1000))
    with closing(sqlite3.connect(directory / "notes.db")) as notes, notes:
        notes.execute("CREATE TABLE notes (t)")
        notes.executemany("INSERT INTO notes VALUES (?)", [(version,)] * 500)


def test_same_data_has_the_same_fingerprints_and_a_lost_table_is_not_proven(product):
    require("build", "pg", "tools")
    project, reports = product.tmp_path / "project", product.tmp_path / "reports"
    project.mkdir()
    (project / "compose.yaml").write_text(STACK)
    (project / "drill.yaml").write_text(yaml.safe_dump(DRILL))

    printed = []

    def verify(night, **contents):
        write_backup(project / night / "manager1", **contents)
        options = (f"--drill={project}/drill.yaml", f"--reports-dir={reports}")
        process = product.swarmdrill("verify", *options, str(project / night), seconds=1200)
        print(process.stdout, process.stderr)
        printed.append(process.stdout)
        result = json.loads((reports / "verification.json").read_bytes())
        fingerprints = {size["name"]: {*size["fingerprints"]} for size in result["sizes"] if size["fingerprints"]}
        return process.returncode, fingerprints, result

    status, first, _ = verify("monday", version=1, tables=["orders", "acme_users"])
    assert (status, sorted(first)) == (0, ["app_db", "app_notes:/data/app.db", "app_uploads"])
    status, second, _ = verify("tuesday", version=1, tables=["orders", "acme_users"])
    assert (status, [name for name in first if first[name] & second[name]]) == (0, [*first])
    status, third, result = verify("wednesday", version=2, tables=["orders"])
    assert (status, [name for name in first if first[name] & third[name]]) == (3, [])
    assert [missing["name"] for missing in result["missing_proof"]] == ["database app_db"]
    assert "acme_users: vanished" in Path(result["private_log"]).read_text()
    assert not any(b"acme" in file.read_bytes() for file in reports.rglob("*") if file.is_file())
    assert [[*size["directories"].values()] for size in result["sizes"] if size["directories"]] == [[1], [1000]]

    command = shlex.split(printed[-1].splitlines()[-1].partition("accept it: ")[2])
    accepting = product.swarmdrill(*command[command.index("verify") :], seconds=300)
    assert accepting.returncode == 0, accepting.stdout + accepting.stderr
    assert "was not repeated" in accepting.stdout
