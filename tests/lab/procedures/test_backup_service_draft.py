"""The drill that `init` drafts for a backup service restores what it saves, and fails for what it leaves out."""

import json
import subprocess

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


def test_the_draft_reaches_a_true_verdict_with_only_test_data_added(product: Product) -> None:
    project = product.tmp_path
    (project / "compose.yaml").write_text(STACK, encoding="utf-8")
    (project / "backup.sh").write_text(SCRIPT, encoding="utf-8")
    subprocess.run([BIN / "swarmdrill", "init"], cwd=project, check=True)
    path = project / "drill-backup-service.yaml"
    drill = read_yaml(path).data
    drill["data"]["seed"] = [SEED]
    path.write_text(yaml.safe_dump(drill), encoding="utf-8")
    process = product.swarmdrill("certify", str(path), f"--reports-dir={project / 'reports'}", seconds=1500)
    assert process.returncode == 1, process.stdout + process.stderr
    (result,) = json.loads((project / "reports/certificate.json").read_bytes())["disasters"]
    statuses = {each["name"]: each["status"] for each in result["coverage"]}
    assert (statuses["app_uploads"], statuses["app_forgotten"]) == ("restored", "lost")
