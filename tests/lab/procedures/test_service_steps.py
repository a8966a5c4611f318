"""Backup and restore steps run in each kind of service, with a volume as the destination."""

import json
from pathlib import Path

import pytest

from product.checkout import PROVIDER

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")


def certify(product, case):
    reports = product.tmp_path / "reports"
    drill = Path(__file__).with_name(case) / "drill.yaml"
    process = product.swarmdrill("certify", str(drill), f"--reports-dir={reports}", seconds=1200)
    print(process.stdout, process.stderr)
    assert process.returncode == 0
    return json.loads((reports / "certificate.json").read_bytes())


@pytest.mark.nightly
def test_backup_service_with_a_slow_health_check_restores(product):
    certificate = certify(product, "backup-service")
    assert (certificate["reasons"], certificate["unproven"]) == ([], [])
    assert certificate["assumptions"] == ["assumes that the disaster spares the backup in app_backups"]
    assert "every 5 s instead of 300 s, with 180 retries" in certificate["substitutions"][0]
    assert any("schedule" in line for line in certificate["does_not_prove"])
    step = certificate["disasters"][0]["steps"][0]
    assert (step["machine"], step["service"]) == ("manager1", "app_backup")


@pytest.mark.nightly
def test_steps_run_in_global_services_jobs_and_images_without_a_shell(product):
    steps = certify(product, "service-kinds")["disasters"][0]["steps"]
    for service in ("app_agent", "app_job"):
        assert {each["machine"] for each in steps if each["service"] == service} == {"manager1", "worker1"}
    failures = {(each["line"], each["status"]) for each in steps if each["status"] != 0}
    assert failures == {("start broken", 7), ("sleep 777", None)}


@pytest.mark.nightly
def test_traffic_runs_during_each_backup_and_has_ended_at_each_restore(product):
    """The drill's own steps check that, and their `user` and `stdin_file`. The step sign-up works only once."""
    certificate = certify(product, "traffic")
    (warning,) = certificate["reasons"]
    assert (warning["id"], certificate["unproven"]) == ("traffic-failed", [])
    assert warning["text"].startswith("sign-up ")
    assert "already failed before the restore" in warning["text"]
    stopped = [each for each in certificate["assumptions"] if "traffic" in each]
    assert stopped
    assert all("sign-up" in each for each in stopped)
