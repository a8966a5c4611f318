"""The drill that `init` drafts for a backup service restores what it saves, and fails for what it leaves out."""

import json
import subprocess
from typing import Any

import pytest
import yaml

from product.checkout import BIN, PROVIDER
from product.running import Product
from swarmdrill._internal.base.documents.yaml_file import read_yaml

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
# By its variables, `backup` counts as a rebuilt resticker. SCRIPT does that tool's work.
STACK = """\
services:
  web: {image: nginx, volumes: ["uploads:/uploads", "forgotten:/forgotten"]}
  backup:
    image: nginx
    environment: {BACKUP_CRON: "@daily", RESTIC_BACKUP_SOURCES: /data}
    volumes: ["uploads:/data/uploads:ro", "./archives:/mnt/restic"]
    configs:
      - {source: script, target: /usr/bin/backup, mode: 0555}
      - {source: script, target: /usr/bin/restic, mode: 0555}
configs: {script: {file: backup.sh}}
volumes: {uploads: {}, forgotten: {}}
"""
SCRIPT = """\
#!/bin/sh
case $1 in
  "") cp -a /data "/mnt/restic/$(date +%s%N)" ;;
  restore) cp -a "$(ls -d /mnt/restic/* | tail -n 1)" "$4/data" ;;
esac
"""
SEED = {"service": "web", "run": "head -c 99999 /dev/urandom | tee /forgotten/a > /uploads/a; chown -R 70 /uploads"}


def draft(product: Product) -> Any:
    project = product.tmp_path
    (project / "compose.yaml").write_text(STACK, encoding="utf-8")
    (project / "backup.sh").write_text(SCRIPT, encoding="utf-8")
    subprocess.run([BIN / "swarmdrill", "init"], cwd=project, check=True)
    drill = read_yaml(project / "drill-backup-service.yaml").data
    drill["data"]["seed"] = [SEED]
    return drill


def certify(product: Product, drill: Any, *options: str, exit_code: int) -> Any:
    """Run a drill and return its certificate."""
    path, reports = product.tmp_path / "drill-backup-service.yaml", product.tmp_path / "reports"
    path.write_text(yaml.safe_dump(drill), encoding="utf-8")
    process = product.swarmdrill("certify", str(path), *options, f"--reports-dir={reports}", seconds=1500)
    assert process.returncode == exit_code, process.stdout + process.stderr
    return json.loads((reports / "certificate.json").read_bytes())


def test_the_draft_restores_only_what_the_service_saves(product: Product) -> None:
    drill = draft(product)
    stop = next(each for each in drill["restore"] if each["name"] == "stop the services")
    drill["restore"].insert(0, dict(stop))  # as if an earlier restore had failed halfway
    (result,) = certify(product, drill, exit_code=1)["disasters"]
    statuses = {each["name"]: each["status"] for each in result["coverage"]}
    assert (statuses["app_uploads"], statuses["app_forgotten"]) == ("restored", "lost")


def test_a_lock_left_by_the_timeout_is_not_blamed_on_the_backup_and_blocks_no_later_fault(product: Product) -> None:
    drill = draft(product)
    drill["data"] |= {"volumes": ["uploads"], "exclude": ["forgotten"]}
    drill["backup"][0] |= {"run": "mkdir /tmp/lock && { backup || sleep 900; } && rm -r /tmp/lock", "timeout": 15}
    certificate = certify(product, drill, "--fault=destination-full", "--fault=destination-down", exit_code=3)
    causes = [" ".join(each["unknown_causes"]) for each in certificate["faults"]["trials"]]
    assert ["Raise the step's timeout" in each for each in causes] == [True, True]
