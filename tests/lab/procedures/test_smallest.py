"""`swarmdrill verify` and `swarmdrill upgrade` succeed on the smallest lab that exercises each command."""

import json
from base64 import b64decode

import pytest

from product.checkout import NEWER_ENGINE, PROVIDER, ROOT
from swarmdrill._internal.judge.recording import OBSERVATIONS_FILE, read_recordings

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")
PASSWORD = "planted-password"


def test_upgrade_of_one_manager_and_one_worker_is_a_go(product):
    reports = product.tmp_path / "reports"
    drill = ROOT / "examples" / "procedures" / "document" / "drill.yaml"
    options = ("--from=26.1.5", f"--to={NEWER_ENGINE}", "--managers=1", "--workers=1", f"--drill={drill}")
    process = product.swarmdrill("upgrade", *options, f"--reports-dir={reports}", seconds=1200)
    assert process.returncode == 0, process.stdout + process.stderr
    report = json.loads((reports / "upgrade.json").read_bytes())
    # `way_back` lists the tested rollbacks: a downgrade alone, and a downgrade with a restore.
    assert [(rollback["way"], rollback["works"]) for rollback in report["way_back"]] == [
        ("engines", True),
        ("backup", True),
    ]
    assert report["services"] == [{"name": "app_web", "before": "2/2", "after": "2/2", "ok": True}]
    (recording,) = read_recordings((reports / OBSERVATIONS_FILE).read_bytes())
    # At every check, full-size packets from both nodes crossed the overlay network.
    for checkpoint in recording.checkpoints:
        working = {(path.network, path.kind, path.source) for path in checkpoint.observation.paths if path.works}
        assert {("app_front", "full-size", "manager1"), ("app_front", "full-size", "worker1")} <= working


def test_verify_of_one_manager_restores_its_service(product, whole_checkout):
    backup = product.tmp_path / "manager1.tar.gz"
    reports = product.tmp_path / "reports"
    script = (
        f"docker service create --quiet --no-resolve-image --name web --env WORD={PASSWORD} nginx >/dev/null && "
        "sudo systemctl stop docker.socket docker && sudo tar -czC /var/lib/docker swarm | base64"
    )
    try:
        up = product.start("up", f"--provider={PROVIDER}", "--managers=1")
        assert up.wait() == 0, up.text()
        backup.write_bytes(b64decode(product.swarmdrill("ssh", "manager1", "--", script).stdout))
    finally:
        product.swarmdrill("down")
    process = product.swarmdrill("verify", str(backup), "--json", f"--reports-dir={reports}")
    assert process.returncode == 0, process.stdout + process.stderr
    assert [each["runs"] for each in json.loads(process.stdout)["objects"] if each["name"] == "web"] == [True]
    (recording,) = read_recordings((reports / OBSERVATIONS_FILE).read_bytes())
    # `scheduling` is the error of a test task, and is empty if the task ran.
    assert recording.checkpoints[0].observation.scheduling == ""
    assert PASSWORD not in (reports / OBSERVATIONS_FILE).read_text()
