"""Real labs with a user's daemon.json: the containerd image store, another data root and host-specific keys."""

import json
from base64 import b64decode
from pathlib import Path
from subprocess import CompletedProcess

import pytest
import yaml

from product.checkout import PROVIDER, ROOT
from product.running import Product

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
DATA_ROOT = "/srv/data/docker"
PASSWORD = "hunter2-of-the-proxy"
HOST_SETTINGS = {
    "data-root": DATA_ROOT,
    "hosts": ["unix:///run/other.sock"],
    "exec-opts": ["native.cgroupdriver=cgroupfs"],
}
CONFIG = HOST_SETTINGS | {
    "features": {"containerd-snapshotter": True},
    "proxies": {"http-proxy": f"http://me:{PASSWORD}@127.0.0.1:9"},
}
# The lab drops these host-specific keys, and must say so.
NOT_COVERED_NOTE = "not covered: hosts, proxies"
# Succeeds on a node only if its engine uses the image store and the data root of `CONFIG`.
CHECK_CONFIG_COMMAND = f"docker info | grep io.containerd.snapshotter && docker info | grep 'Root Dir: {DATA_ROOT}$'"


def run_with_daemon_json(
    product: Product, *argv: str, config: object = CONFIG, status: int = 0
) -> CompletedProcess[str]:
    """Run swarmdrill with a daemon.json. Check its exit status, and that no report has the proxy's password."""
    file = product.tmp_path / "daemon.json"
    file.write_text(json.dumps(config), encoding="utf-8")
    reports = product.tmp_path / "reports"
    process = product.swarmdrill(*argv, f"--daemon-json={file}", f"--reports-dir={reports}", seconds=1500)
    assert process.returncode == status, process.stdout + process.stderr
    report_files = [path for path in reports.rglob("*") if path.is_file()]
    assert [path for path in report_files if PASSWORD.encode() in path.read_bytes()] == []
    return process


def write_drill(product: Product, root: str = DATA_ROOT, **overrides: object) -> Path:
    """Write a drill of Docker's documented backup procedure, for one manager with the data root `root`."""
    examples = ROOT / "examples/procedures"
    text = (examples / "document/drill.yaml").read_text(encoding="utf-8").replace("/var/lib/docker", root)
    overrides |= {"stack": str(examples / "stack/compose.yaml"), "lab": {"managers": 1, "network": "isolated"}}
    file = product.tmp_path / "drill.yaml"
    file.write_text(yaml.safe_dump(yaml.safe_load(text) | {"disasters": ["stack-removed"]} | overrides), "utf-8")
    return file


def test_scenarios_pass_before_and_after_a_reset(product: Product) -> None:
    process = run_with_daemon_json(
        product, "scenarios", "--engine=28.5.2", "--scenario=full-flow", "--scenario=restore-one[leader]", "-n0"
    )
    assert "2 passed" in process.stdout
    assert NOT_COVERED_NOTE in process.stderr
    (stored,) = product.tmp_path.glob("reports/results/*.json")
    assert DATA_ROOT in json.loads(stored.read_bytes())["run"]["daemon_json"]


def test_certify_configures_a_replacement_machine(product: Product) -> None:
    file = write_drill(
        product, disasters=["all-managers-lost"], provision=[{"run": CHECK_CONFIG_COMMAND, "on": "managers"}]
    )
    run_with_daemon_json(product, "certify", str(file), "--engine=28.5.2")
    report = json.loads((product.tmp_path / "reports/certificate.json").read_bytes())
    assert NOT_COVERED_NOTE in " ".join(report["substitutions"])
    assert DATA_ROOT in report["lab"]["daemon.json"]


def test_a_procedure_for_the_default_data_root_fails(product: Product) -> None:
    file = write_drill(product, root="/var/lib/docker", disasters=["stack-removed"])
    process = run_with_daemon_json(product, "certify", str(file), status=1)
    assert "No such file" in process.stdout


def test_verify_restores_into_the_data_root(product: Product, whole_checkout: None) -> None:
    script = f"""set -e; {{
        {CHECK_CONFIG_COMMAND} || exit
        docker service create --name=web --no-resolve-image nginx
        systemctl stop docker.socket docker
    }} >&2; tar -czC {DATA_ROOT} swarm | base64"""
    try:
        run_with_daemon_json(product, "up", "--engine=28.5.2", "--managers=1")
        archive_result = product.swarmdrill("ssh", "manager1", "--", script)
        up_with_other_config = run_with_daemon_json(
            product, "up", "--engine=28.5.2", "--managers=1", config={}, status=2
        )
    finally:
        product.swarmdrill("down")
    assert archive_result.returncode == 0, archive_result.stderr
    assert "different --daemon-json" in up_with_other_config.stderr
    backup = product.tmp_path / "backup.tar.gz"
    backup.write_bytes(b64decode(archive_result.stdout))
    report = json.loads(run_with_daemon_json(product, "verify", str(backup), "--json").stdout)
    assert [each["runs"] for each in report["objects"] if each["name"] == "web"] == [True]
    assert NOT_COVERED_NOTE in " ".join(report["notes"])


def test_an_upgrade_that_replaces_the_node_keeps_state_images_and_files(product: Product) -> None:
    # Without apt the node has to be replaced. A fresh node has neither the file nor the image `mine`, so
    # the restore finds them only if the replacement kept them.
    prepare = [{"run": "rm /usr/bin/apt-get; touch /srv/data/mine; docker tag nginx mine", "on": "managers"}]
    default_drill = yaml.safe_load(write_drill(product).read_bytes())
    restore = [
        {"run": f"{CHECK_CONFIG_COMMAND} && ls /srv/data/mine && docker image inspect mine"},
        *default_drill["restore"],
    ]
    file = write_drill(product, prepare=prepare, restore=restore)
    run_with_daemon_json(product, "upgrade", "--from=26.1.5", "--to=28.5.2", f"--drill={file}")
    report = json.loads((product.tmp_path / "reports/upgrade.json").read_bytes())
    # `exchanged` says why the node was replaced, and `way_back` lists the tested rollbacks.
    assert report["steps"][0]["exchanged"]
    assert [rollback["works"] for rollback in report["way_back"]] == [True, True]
    assert NOT_COVERED_NOTE in " ".join(report["not_covered"])


@pytest.mark.parametrize(
    ("config", "status", "expected"),
    [
        (CONFIG, 0, "initialises a swarm"),
        ({"log-driver": "journald", "exec-opts": ["native.cgroupdriver=systemd"]}, 0, "initialises a swarm"),
        ({"storage-driver": "devicemapper"}, 1, "error initializing graphdriver"),
        ({"log-opts": {"max-sise": "10m"}}, 1, "unknown log opt"),
        ({"live-restore": True}, 1, "incompatible with swarm mode"),
        ({"cluster-store": "x", "hosts": 5}, 1, "unable to configure"),
    ],
    ids=[
        "host-specific keys",
        "journald and systemd",
        "removed storage driver",
        "misspelt log option",
        "live-restore",
        "invalid keys",
    ],
)
def test_engine_validates_daemon_json(product: Product, config: object, status: int, expected: str) -> None:
    process = run_with_daemon_json(product, "upgrade", "--to=28.5.2", "-v", config=config, status=status)
    assert expected in " ".join(process.stdout.split())


def test_a_rejected_file_boots_no_lab(product: Product) -> None:
    config = {"live-restore": True}
    file = write_drill(product, disasters=["stack-removed"])
    certify = run_with_daemon_json(product, "certify", str(file), config=config, status=2)
    assert "cannot run a swarm with it" in certify.stderr
    upgrade = run_with_daemon_json(product, "upgrade", "--from=26.1.5", "--to=28.5.2", config=config, status=1)
    assert "NO-GO" in upgrade.stdout
