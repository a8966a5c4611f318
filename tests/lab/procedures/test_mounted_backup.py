"""`verify --drill` mounts a backup, and a restore can treat it like a copy without changing the original."""

import json
import os
import stat
import time

import pytest
import yaml

from nightly.real_backups.cases import fingerprint_tree
from product.checkout import PROVIDER

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="verify --drill runs only on container nodes")
STACK = """
services:
  web:
    image: nginx
    volumes: ['orders:/data']
  tools:
    image: nginx
    volumes: ['/srv/backup:/whole', '/srv/backup/nights:/part:ro', '/srv:/parent:ro', 'archive:/archive']
volumes: {orders: {}, archive: {}}
"""
ORDERS, ARCHIVE = "/var/lib/docker/volumes/app_orders/_data", "/var/lib/docker/volumes/app_archive/_data"
LAST_NIGHT = int(time.time()) - 3600
ON_NODE = f"""set -ex
mountpoint /srv/backup
mountpoint {ARCHIVE}
test -s /root/.ssh/authorized_keys -a -s /root/saved  # it had files, so this part was copied
cd /srv/backup
test "$(stat -c '%Y %u %a %h' nights/count-2)" = '{LAST_NIGHT} {os.getuid()} 444 2'
chown -R 99:99 .
cp --preserve=timestamps latest {ORDERS}/count
echo changed > nights/count-1
echo from-node > new
mv nights/old nights/renamed
rm -r nights/renamed {ARCHIVE}/first
ssh backups 'set -ex; cd /srv/repository; mountpoint .; test "$(cat data/pack)" = 1; touch locks/1; rm -r data'
"""
# The container was running before the backup arrived.
IN_TASK = """set -ex
test "$(cat /whole/new) $(cat /parent/backup/new) $(cat /archive/second)" = 'from-node from-node 2'
test "$(cat /part/count-1)" = changed
test ! -e /archive/first
if (: > /part/x) || (: > /parent/backup/x); then exit 1; fi
rm -r /whole/* /archive/*
"""
DRILL = {
    "version": 2,
    "stack": "compose.yaml",
    "lab": {"managers": 1},
    "servers": {"sftp": {"host": "backups", "user": "saver", "directories": ["/srv/repository"]}},
    "external": {"binds": ["/srv/backup/", "/srv/backup/nights/"]},
    "backup": [{"run": "true"}],
    "keep": ["/srv/backup", "archive", "/root"],
    "restore": [{"name": "on the node", "run": ON_NODE}, {"name": "in the task", "service": "tools", "run": IN_TASK}],
    "disasters": ["data-damaged"],
    "data": {
        "volumes": ["orders"],
        "backup_files": {"orders": "count-*"},
        "queries": [{"service": "web", "exec": "cat /data/count", "min": 1000}],
    },
}
# Each file's content and age in days.
FILES = {
    "manager1/srv/backup/nights/count-1": (1400, 1),
    "manager1/srv/backup/nights/count-2": (1500, 0),
    "manager1/srv/backup/nights/old/count-0": (1300, 2),
    "manager1/archive/first": (1, 0),
    "manager1/archive/second": (2, 0),
    "manager1/root/saved": (1, 0),
    "sftp/srv/repository/data/pack": (1, 0),
    "sftp/srv/repository/locks/old": (1, 0),
}


def verify(product, drill, whiteouts=()):
    """Return the exit code and the result, after checking that the backup is unchanged."""
    backup, reports = product.tmp_path / "a backup, copied", product.tmp_path / "reports"
    for name, (content, days) in FILES.items():
        (file := backup / name).parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"{content}\n")
        file.chmod(0o444)
        os.utime(file, (LAST_NIGHT - days * 86400,) * 2)
    (backup / "manager1/srv/backup/latest").hardlink_to(backup / "manager1/srv/backup/nights/count-2")
    for name in whiteouts:
        os.mknod(backup / name, stat.S_IFCHR, 0)
    (product.tmp_path / "compose.yaml").write_text(STACK)
    (drill_file := product.tmp_path / "drill.yaml").write_text(yaml.safe_dump(drill))
    before = fingerprint_tree(backup)
    options = (f"--drill={drill_file}", f"--reports-dir={reports}")
    process = product.swarmdrill("verify", *options, str(backup), seconds=1200)
    print(process.stdout, process.stderr)
    assert fingerprint_tree(backup) == before
    return process.returncode, json.loads((reports / "verification.json").read_bytes())


def test_restore_may_change_and_delete_what_is_mounted(product):
    status, result = verify(product, DRILL)
    assert (status, result["findings"]) == (0, [])


@pytest.mark.nightly
def test_restore_that_opens_only_an_old_night_is_not_proven(product):
    restore = [{"run": f"cp -p /srv/backup/nights/old/count-0 {ORDERS}/count"}]
    status, result = verify(product, DRILL | {"restore": restore})
    assert status == 3
    assert "(match 3 of 3, " in json.dumps(result["unknown_causes"])


@pytest.mark.nightly
def test_restore_that_moves_the_directory_is_repeated_on_a_copy(product):
    restore = [{"run": f"mv /srv/backup /srv/used && cp -p /srv/used/nights/count-2 {ORDERS}/count"}]
    status, result = verify(product, DRILL | {"restore": restore})
    assert (status, result["findings"]) == (0, [])
    assert "repeated on a copy" in json.dumps(result["notes"])


@pytest.mark.nightly
def test_backup_with_whiteouts_restores(product):
    """A copy of Docker's data root has one for each file that an image's layer deletes."""
    run = f"""set -ex
cp -a /srv/backup/nights /var/lib/docker/restored
test -c /var/lib/docker/restored/deleted
cp -p /var/lib/docker/restored/count-2 {ORDERS}/count
"""
    status, result = verify(product, DRILL | {"restore": [{"run": run}]}, ["manager1/srv/backup/nights/deleted"])
    assert (status, result["findings"]) == (0, [])
