"""Volume data on real labs: the backup procedure from `init` restores it, and no report contains it. An upgrade that
moves a database away from its volume is a NO-GO.
"""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from product.checkout import BIN, PROVIDER, ROOT
from product.running import Product
from swarmdrill._internal.base.documents.yaml_file import read_yaml

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
STACK = """\
version: "3.8"
services:
  db: {image: nginx, volumes: ["rows:/rows", "logs:/logs"]}
  web:
    image: nginx
    volumes: ["site:/usr/share/nginx/html"]
    ports: [{target: 80, published: 8080, mode: host}]
    deploy: {mode: global}
volumes: {rows: {}, logs: {}, site: {}}
"""
# "sesame" stands for the user's private data, which must appear in no report.
SEED = {"service": "db", "run": "echo sesame | tee /rows/sesame /logs/sesame; chown 70 /rows/sesame"}
QUERY = {"service": "db", "exec": "cat /rows/sesame", "volume": "rows"}


def run_and_read_report(product: Product, drill: Any, report_file: str, *command: str) -> Any:
    """Run the command on a drill, check that no output has the seeded data, and return the JSON in `report_file`."""
    path, reports = product.tmp_path / "drill.yaml", product.tmp_path / "reports"
    path.write_text(yaml.safe_dump(drill), encoding="utf-8")
    options = ("--managers=1", "--workers=1", f"--reports-dir={reports}")
    process = product.swarmdrill(*command, str(path), *options, seconds=1500)
    print(process.stdout, process.stderr)
    assert "sesame" not in process.stdout + process.stderr
    assert [each for each in filter(Path.is_file, reports.rglob("*")) if b"sesame" in each.read_bytes()] == []
    return json.loads((reports / report_file).read_bytes())


@pytest.mark.parametrize(("disaster", "status"), [("everything-lost", "restored"), ("stack-removed", "not-exercised")])
def test_init_writes_a_working_volume_backup(product: Product, disaster: str, status: str) -> None:
    """`status` is that of each volume. Data that the disaster leaves intact is "not-exercised"."""
    (product.tmp_path / "compose.yaml").write_text(STACK, encoding="utf-8")
    subprocess.run([BIN / "swarmdrill", "init"], cwd=product.tmp_path, check=True)
    drill = read_yaml(product.tmp_path / "drill.yaml").data
    drill["data"] |= {"seed": [SEED], "queries": [QUERY]}
    drill["external"] = {"secrets": ["by-hand"]}
    certificate = run_and_read_report(product, drill, "certificate.json", "certify", f"--disaster={disaster}")
    (result,) = certificate["disasters"]
    assert result["verdict"] == "restores"
    # `only_in_state` lists the objects that no Compose file describes.
    assert result["only_in_state"] == ["secret/by-hand"]
    # The rows are the three volumes, and the image.
    assert [each["status"] for each in result["coverage"]] == [status, status, status, "not-exercised"]


def test_a_database_that_an_upgrade_moves_is_a_no_go(product: Product) -> None:
    (product.tmp_path / "compose.yaml").write_text(STACK, encoding="utf-8")
    # The manager is paused during the deployment, so the database starts on the worker. An apt hook keeps the worker's
    # Docker stopped during its upgrade, long enough for Swarm to move the database away from its volume.
    hook = "/etc/apt/apt.conf.d/slow"
    install_slow_hook = (
        f"""echo 'DPkg::Pre-Invoke {{"rm -f {hook}; systemctl stop docker.socket docker; sleep 20";}};' > {hook}"""
    )
    seed = [
        SEED,
        {"run": "docker node update --availability=active manager1"},
        {"run": install_slow_hook, "on": "worker1"},
    ]
    drill = read_yaml(ROOT / "examples" / "procedures" / "document" / "drill.yaml").data | {
        "stack": "compose.yaml",
        "prepare": [{"run": "docker node update --availability=pause manager1"}],
        "probes": [{"http": "http://{node}:8080/", "status": "baseline"}],
        "data": {"volumes": ["rows", "site"], "seed": seed, "queries": [QUERY]},
    }
    report = run_and_read_report(product, drill, "upgrade.json", "upgrade", "--from=26.1.5", "--to=28.5.2", "--drill")
    assert report["verdict"] == "no-go"
    assert "data-wrong-node" in report["causes"]
    assert [each["name"] for each in report["coverage"] if each["status"] == "lost"] == ["app_logs", "app_rows"]
    assert "app_logs" in str(report["reasons"]), "an unlisted volume counts too"
