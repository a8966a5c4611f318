"""A fault drill, `verify --drill` and `upgrade` reach their verdicts on one manager, with only the node's own image."""

import json

import pytest
import yaml

from product.checkout import NEWER_ENGINE, PROVIDER, ROOT

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")
EXAMPLES = ROOT / "examples" / "procedures"
STACK = "services: {web: {image: nginx, volumes: ['orders:/data']}}\nvolumes: {orders: {}}\n"
ORDERS = "/var/lib/docker/volumes/app_orders/_data"
RESTORE = f"""
docker swarm init --advertise-addr "$ADDRESS"
docker volume create app_orders
cp /srv/backup/* {ORDERS}
docker stack deploy --resolve-image=never -c /opt/procedure/compose.yaml app
"""
# It copies a volume and deploys the stack again, so it never waits for an election.
VOLUME_DRILL = {
    "version": 1,
    "stack": "compose.yaml",
    "lab": {"managers": 1, "network": "isolated"},
    "carry": ["compose.yaml"],
    "backup": [{"run": f"mkdir -p /srv/backup && cp {ORDERS}/* /srv/backup"}],
    "keep": ["/srv/backup"],
    "restore": [{"run": RESTORE}],
    "data": {
        "volumes": ["orders"],
        "backup_files": {"orders": "count"},
        "queries": [{"service": "web", "exec": "cat /data/count", "min": 1000}],
    },
}


def write_drill(product, drill):
    file = product.tmp_path / "drill.yaml"
    file.write_text(yaml.safe_dump(drill), encoding="utf-8")
    return file


def cold_backup_drill():
    """Return the example drill, which is correct, for one manager."""
    drill = yaml.safe_load((EXAMPLES / "document" / "drill.yaml").read_bytes())
    drill["lab"]["managers"] = 1
    return drill | {"stack": str(EXAMPLES / "stack" / "compose.yaml"), "disasters": ["stack-removed"]}


def run(product, *arguments, status):
    """Run a command that must exit with `status`, and return its reports directory."""
    reports = product.tmp_path / "reports"
    process = product.swarmdrill(*arguments, f"--reports-dir={reports}", seconds=1200)
    print(process.stdout, process.stderr)
    assert process.returncode == status
    return reports


@pytest.mark.nightly
def test_backup_that_hides_a_write_error_fails_the_fault_drill(product):
    drill = cold_backup_drill()
    drill["backup"][1]["run"] += " || true"
    reports = run(product, "certify", str(write_drill(product, drill)), "--fault=destination-down", status=1)
    faults = json.loads((reports / "certificate.json").read_bytes())["faults"]
    (trial,) = faults["trials"]
    assert [finding["id"] for finding in (*faults["findings"], *trial["findings"])] == ["false-success"]
    assert sorted(set(trial["properties"].values()) - {"not-applicable"}) == ["holds", "violated"]


def test_verify_drill_restores_a_volume_and_queries_it(product):
    backup = product.tmp_path / "backup"
    (backup / "manager1").mkdir(parents=True)
    (backup / "manager1" / "count").write_text("1500\n")
    (product.tmp_path / "compose.yaml").write_text(STACK)
    reports = run(product, "verify", f"--drill={write_drill(product, VOLUME_DRILL)}", str(backup), status=0)
    result = json.loads((reports / "verification.json").read_bytes())
    assert (result["verdict"], result["findings"], result["restored_bytes"]) == ("good", [], len("1500\n"))
    assert product.swarmdrill("verify-certificate", str(reports / "verification.dsse.json")).returncode == 0


@pytest.mark.nightly
def test_upgrade_that_loses_a_config_is_a_no_go(product):
    hook = "/etc/apt/apt.conf.d/planted"
    prepare = [
        {"run": "echo planted | docker config create planted -", "on": "manager1"},
        # apt removes the config once, when it installs the new engine.
        {"run": f"""echo 'DPkg::Pre-Invoke {{"rm {hook}; docker config rm planted";}};' > {hook}""", "on": "manager1"},
    ]
    drill = write_drill(product, cold_backup_drill() | {"prepare": prepare})
    reports = run(
        product, "upgrade", "--from=26.1.5", f"--to={NEWER_ENGINE}", "--moves=leader", f"--drill={drill}", status=1
    )
    report = json.loads((reports / "upgrade.json").read_bytes())
    assert (report["verdict"], report["causes"]) == ("no-go", ["changed"])
    (change,) = report["changes"]
    assert "planted" in change
