"""Typical scripts get the right verdict from the draft of `init`, with a seed and only the edits that it asks for.

The expected results are model-labelled, and were written before the cases first ran.
"""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from product.checkout import BIN, PROVIDER
from product.database_images import require
from product.running import Product
from swarmdrill._internal.base.documents.yaml_file import read_yaml

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
CASES = Path(__file__).with_name("own-scripts")
SCRIPTS = ("--backup=backup.sh", "--restore=restore.sh", "--backup-on=manager1", "--restore-on=manager1")
VOLUME_SCRIPTS = (*SCRIPTS, "--destination=/srv/backup", "--disaster=volumes-lost")
UPLOAD = {"service": "web", "run": "echo hello > /uploads/hello.txt"}


def draft(product: Product, case: str, *options: str, file: str = "drill.yaml") -> Any:
    require("build")
    project = shutil.copytree(CASES / case, product.tmp_path / "project")
    command = [BIN / "swarmdrill", "init", "stack.yml", "--stack-name=site", *options]
    subprocess.run(command, cwd=project, stdin=subprocess.DEVNULL, check=True)
    return read_yaml(project / file).data


def certify(product: Product, drill: Any, *options: str, exit_code: int) -> Any:
    """Run a drill and return its certificate."""
    path, reports = product.tmp_path / "project" / "drill.yaml", product.tmp_path / "reports"
    path.write_text(yaml.safe_dump(drill), encoding="utf-8")
    process = product.swarmdrill("certify", str(path), *options, f"--reports-dir={reports}", seconds=1500)
    print(process.stdout, process.stderr)
    assert process.returncode == exit_code
    return json.loads((reports / "certificate.json").read_bytes())


def reasons(certificate: Any) -> dict[str, Any]:
    return {reason["id"]: reason for reason in certificate["reasons"]}


def coverage(certificate: Any) -> dict[str, str]:
    return {row["name"]: row["status"] for row in certificate["disasters"][0]["coverage"]}


def test_backup_that_waits_until_no_task_runs_passes(product: Product) -> None:
    drill = draft(product, "wait-until-no-task-runs", *VOLUME_SCRIPTS)
    drill["data"]["seed"] = [UPLOAD]
    assert coverage(certify(product, drill, exit_code=0))["site_uploads"] == "restored"


def test_first_backup_that_hangs_ends_the_whole_drill(product: Product) -> None:
    drill = draft(product, "wait-until-no-task-runs", *VOLUME_SCRIPTS)
    drill["data"]["seed"] = [UPLOAD]
    drill["backup"][0] |= {"run": "docker service scale --detach site_web=0; sleep 600", "timeout": 15}
    drill["disasters"].append("data-damaged")
    certificate = certify(product, drill, "--side-by-side=1", exit_code=1)
    assert reasons(certificate).keys() - {"task-killed"} == {"step-timed-out", "procedure-changed-the-swarm"}
    (result,) = certificate["disasters"]
    assert [step["phase"] for step in result["steps"]] == ["backup"]
    assert (certificate["verdict"], certificate["left_out"]) == ("does-not-restore", ["data-damaged"])


def test_scripts_that_scale_every_service_down_pass(product: Product) -> None:
    drill = draft(product, "scale-down-tar-volumes", *VOLUME_SCRIPTS)
    drill["data"]["seed"] = [
        {"service": "db", "run": 'psql -U postgres shop -c "create table orders as select generate_series(1, 500) id"'},
        {"service": "queue", "run": "redis-cli rpush jobs one two three"},
        UPLOAD,
    ]
    statuses = coverage(certify(product, drill, exit_code=0))
    assert [statuses[name] for name in ("site_pgdata", "site_queue", "site_uploads")] == ["restored"] * 3


def test_state_that_is_unpacked_too_deep_fails(product: Product) -> None:
    options = (*SCRIPTS, "--destination=/srv/backup", "--disaster=stack-removed")
    drill = draft(product, "state-unpacked-too-deep", *options)
    drill["lab"]["managers"] = 1
    assert "nested-copy" in reasons(certify(product, drill, exit_code=1))


def test_files_that_are_restored_under_a_running_database_fail(product: Product) -> None:
    options = (*SCRIPTS, "--destination=/backups", "--disaster=data-damaged")
    drill = draft(product, "files-under-running-postgres", *options)
    posts = "create table posts(id serial primary key, body text); "
    posts += "insert into posts(body) select md5(n::text) from generate_series(1, 500) n"
    drill["data"]["seed"] = [
        {"service": "postgres", "run": f'psql -U chat chat -c "{posts}"'},
        {"service": "app", "run": "for n in 1 2 3 4 5; do echo upload $n > /files/$n.txt; done"},
    ]
    drill["disasters"].append("volumes-lost")  # `--check` asks for it
    certificate = certify(product, drill, "--disaster=data-damaged", exit_code=1)
    assert coverage(certificate)["site_postgres_data"] == "lost"


def test_volume_of_a_worker_that_no_step_reaches_is_lost(product: Product) -> None:
    drill = draft(product, "volumes-from-local-tasks", *VOLUME_SCRIPTS)
    drill["data"]["seed"] = [
        {"service": "wiki", "run": "echo hello > /pages/home.txt"},
        {"service": "media", "run": "head -c 100000 /dev/urandom > /photos/one.jpg"},
    ]
    loss = reasons(certify(product, drill, exit_code=1))["data-empty"]
    assert loss["machine"] == "worker1"
    assert "worker1" in loss["advice"]


def test_live_copy_of_sqlite_is_not_proven(product: Product) -> None:
    drill = draft(product, "global-service-live-sqlite", file="drill-backup-service.yaml")
    notes = "insert into notes(body) select value from generate_series(1, 500)"
    drill["data"]["seed"] = [{"service": "notes", "run": f'sqlite3 -cmd ".timeout 5000" /data/app.db "{notes}"'}]
    drill["backup"][0]["run"] = "/usr/local/bin/backup.sh"
    drill |= {"carry": ["restore.sh"], "restore": [{"name": "restore", "run": "./restore.sh", "on": "manager1"}]}
    certificate = certify(product, drill, exit_code=3)
    assert any("/mnt/appdata/notes" in name for name in certificate["unproven"])


def test_backup_and_rollback_of_upgrade_see_neither_the_probe_nor_the_added_web_server(product: Product) -> None:
    options = (*SCRIPTS, "--destination=/srv/backup", "--disaster=stack-removed")
    drill = draft(product, "state-unpacked-too-deep", *options)
    count = {"run": "test $(docker service ls -q | wc -l) = 1 && ! docker ps -a | grep swarmdrill", "on": "manager1"}
    prune = {"run": "docker system prune --all --force", "on": "manager1"}
    restore = "systemctl stop docker && rm -r /var/lib/docker/swarm && tar -xzf /srv/backup/backup.tar.gz -C /"
    drill["lab"]["managers"] = 1
    drill |= {"probes": [], "backup": [count, prune, *drill["backup"]]}
    drill["restore"] = [count, {"run": f"{restore} && systemctl start docker", "on": "manager1"}]
    path, reports = product.tmp_path / "project" / "drill.yaml", product.tmp_path / "reports"
    path.write_text(yaml.safe_dump(drill), encoding="utf-8")
    arguments = ("--from=26.1.5", "--to=28.5.2", f"--drill={path}", f"--reports-dir={reports}")
    process = product.swarmdrill("upgrade", *arguments, seconds=1500)
    print(process.stdout, process.stderr)
    assert process.returncode == 0
    assert all(rollback["works"] for rollback in json.loads((reports / "upgrade.json").read_bytes())["way_back"])
