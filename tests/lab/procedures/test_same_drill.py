"""`verify --drill` deploys the stack of a drill that restores only data, and counts nothing but the real backup."""

import io
import json
import tarfile
import time

import pytest
import yaml

from product.checkout import PROVIDER

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="verify --drill runs only on container nodes")
REAL_KEY, REAL_ORDER = "real-key-58213", "real-order-77310"
STACK = """
services:
  web:
    image: nginx
    command: [sh, -c, '[ -e /data/users ] || echo 1 > /data/users; exec sleep 9999']
    volumes: ['orders:/data']
    secrets: [key]
    deploy: {placement: {constraints: [node.hostname == swarm-m1]}}
  backup:
    image: nginx
    command: [sh, -c, 'while :; do tar -C /data -cf /backups/orders-$$(date +%s).tar .; sleep 1; done']
    volumes: ['orders:/data:ro', '/srv/backup:/backups']
volumes: {orders: {}}
secrets: {key: {external: true}}
"""
# It leaves data in the volume, and a backup of that data whose name sorts last.
PREPARE = """set -e
printf %s "$APP_KEY" | docker secret create key -
cd "$(docker volume inspect --format '{{.Mountpoint}}' "$(docker volume create app_orders)")"
echo prepared > order && touch -d yesterday order
mkdir -p /srv/backup && tar -cf /srv/backup/orders-9999999999.tar .
"""
# The pause gives the backup service time to write, if it still can.
RESTORE = """set -e
test "$(hostname) $NODE $(hostname -i)" = "swarm-m1 swarm-m1 $ADDRESS"
test "$(getent hosts manager1 | cut -d' ' -f1)" = "$ADDRESS"
sleep 3
tar -xf "$(ls /srv/backup/* | tail -1)" -C /var/lib/docker/volumes/app_orders/_data
"""
DRILL = {
    "version": 2,
    "stack": "compose.yaml",
    "lab": {"managers": 1, "nodes": {"manager1": {"hostname": "swarm-m1"}}},
    "variables": {"APP_KEY": "only-for-tests"},
    "prepare": [{"run": PREPARE}],
    "backup": [{"service": "backup", "run": "sleep 2"}],
    "keep": ["/srv/backup"],
    "restore": [{"name": "restore", "run": RESTORE, "on": "manager1"}],
    "disasters": ["data-damaged"],
    "probes": [
        {"service": "web", "exec": "cat /data/seeded", "test_only": True},
        {"service": "web", "exec": 'test ! -e /data/key || test "$(cat /data/key)" = "$(cat /run/secrets/key)"'},
    ],
    "data": {
        "volumes": ["orders"],
        "seed": [{"service": "web", "run": "echo test > /data/seeded"}],
        "queries": [{"service": "web", "exec": "cat /data/users", "min": 1}],
        "backup_files": {"orders": "orders-*.tar"},
    },
}


def verify(product, files, *options):
    """Verify a backup with these files, and return the exit code and the result as text."""
    project, reports = product.tmp_path / "project", product.tmp_path / "reports"
    (project / "copy" / "swarm-m1").mkdir(parents=True)
    with tarfile.open(project / "copy" / "swarm-m1" / "orders-1000000000.tar", "w") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(name)
            member.size, member.mtime = len(text), time.time() - 3600
            archive.addfile(member, io.BytesIO(text.encode()))
    (project / "compose.yaml").write_text(STACK)
    (project / "drill.yaml").write_text(yaml.safe_dump(DRILL))
    arguments = (f"--drill={project}/drill.yaml", f"--reports-dir={reports}", *options, str(project / "copy"))
    process = product.swarmdrill("verify", *arguments, seconds=1200)
    print(process.stdout, process.stderr)
    published = [process.stdout, process.stderr]
    published += [file.read_text(errors="replace") for file in reports.rglob("*") if file.is_file()]
    assert not any(private in text for text in published for private in (REAL_KEY, REAL_ORDER))
    return process.returncode, json.dumps(json.loads((reports / "verification.json").read_bytes()))


def test_real_backup_is_restored_into_the_deployed_stack(product, monkeypatch):
    monkeypatch.setenv("APP_KEY", REAL_KEY)
    status, result = verify(product, {"order": REAL_ORDER, "key": REAL_KEY}, "--env=APP_KEY")
    assert status == 0
    assert "Only for test data" in result


@pytest.mark.nightly
def test_nothing_that_the_lab_made_passes_for_an_empty_backup(product):
    status, result = verify(product, {})
    assert status == 1
    assert "is an archive without any files" in result
    assert "A new installation meets its min too" in result
    assert "instead of the backup" in result


@pytest.mark.nightly
def test_data_that_needs_the_real_secret_gives_no_verdict(product):
    status, result = verify(product, {"order": REAL_ORDER, "key": REAL_KEY})
    assert status == 3
    assert "the lab has placeholders for APP_KEY, key" in result
