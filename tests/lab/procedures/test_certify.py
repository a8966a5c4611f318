"""`swarmdrill certify` on real labs: a drill.yaml with every key, one from `init`, a broken stack, and shards."""

import json
import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest

from product.checkout import BIN, PROVIDER
from product.host_programs import save_sleep_image
from product.leftovers import leftovers
from product.running import Product

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="its stacks publish ports of machines that are containers"),
]
PASSWORD = "sesame-4711"
TIMEOUT_SECONDS = 1200


def run_certify(product: Product, drill: Path, *options: str) -> tuple[int, str]:
    """Return the exit status and output, after checking that the lab was removed."""
    run = product.start("certify", str(drill), f"--reports-dir={product.tmp_path / 'reports'}", *options)
    status = run.process.wait(timeout=TIMEOUT_SECONDS)
    assert leftovers(run.lab) == {}
    return status, run.text()


def read_certificate(product: Product) -> Any:
    return json.loads((product.tmp_path / "reports" / "certificate.json").read_bytes())


def test_drill_with_every_key_passes_and_leaks_no_password(product: Product) -> None:
    directory = Path(shutil.copytree(Path(__file__).with_name("whole-format"), product.tmp_path / "drill"))
    sleeper_id = save_sleep_image(directory / "sleeper.tar")
    reports = product.tmp_path / "reports"
    argv = ("certify", str(directory / "drill.yaml"), "--publish-as-host", f"--reports-dir={reports}")
    process = product.swarmdrill(*argv, seconds=TIMEOUT_SECONDS, SHOP_PASSWORD=PASSWORD)
    assert process.returncode == 0, process.stdout + process.stderr

    certificate = read_certificate(product)
    # These are only warnings: the drill allows its two steps on worker1 to fail.
    assert {(each["id"], each["machine"]) for each in certificate["reasons"]} == {
        ("step-failed", "worker1"),
        ("step-timed-out", "worker1"),
        ("quorum-lost-in-backup", ""),
    }
    (disaster,) = certificate["disasters"]
    assert disaster["each_trial"][0]["images"].keys() == {"sleeper:1", "client:5000/shop:latest"}
    assert disaster["each_trial"][0]["images"]["sleeper:1"] == sleeper_id
    assert "--publish-as-host" in certificate["lab"]["ports"]
    # The first nine step runs of the backup show which machines each kind of `on:` selects.
    step_machines = [each["machine"] for each in disaster["steps"] if each["phase"] == "backup"][:9]
    leader = step_machines[0]
    followers = step_machines[1:3]
    any_follower = step_machines[3]
    worker = step_machines[4]
    all_machines = step_machines[5:]
    assert sorted([leader, *followers]) == ["manager1", "manager2", "manager3"]
    assert any_follower in followers
    assert worker == "worker1"
    assert all_machines == ["manager1", "manager2", "manager3", "worker1"]
    # "hunter2" is a second secret, which the drill's own files contain.
    outputs = [(process.stdout + process.stderr).encode()]
    outputs += [file.read_bytes() for file in reports.rglob("*") if file.is_file()]
    assert not [each for each in outputs if PASSWORD.encode() in each or b"hunter2" in each]


def init_drill(product: Product, service: str) -> Path:
    """Return the drill that `swarmdrill init` writes for a stack that has only `service`."""
    compose = f'version: "3.8"\nservices:\n  web: {service}\n'
    (product.tmp_path / "compose.yaml").write_text(compose, encoding="utf-8")
    subprocess.run([BIN / "swarmdrill", "init"], cwd=product.tmp_path, check=True)
    return product.tmp_path / "drill.yaml"


def test_drill_from_init_is_certified_unchanged(product: Product) -> None:
    drill = init_drill(product, '{image: nginx, ports: ["8080:80"]}')
    status, text = run_certify(product, drill, "--publish-as-host")
    assert status == 0, text
    verdicts = [(each["disaster"], each["verdict"]) for each in read_certificate(product)["disasters"]]
    assert verdicts == [("stack-removed", "restores"), ("all-managers-lost", "restores")]


def test_a_stack_that_never_runs_is_a_bad_request(product: Product) -> None:
    drill = init_drill(product, "{image: nginx, entrypoint: /no/such/program}")
    status, text = run_certify(product, drill, "--managers=1", "--disaster=stack-removed")
    assert status == 2, text
    assert "the stack does not serve requests even before the backup" in text.splitlines()[-1]
    assert "/no/such/program" in text.splitlines()[-1]
    assert not (product.tmp_path / "reports" / "certificate.json").exists()


def test_two_shards_merge_into_two_signed_certificates(product: Product) -> None:
    names = ("document", "tar")
    directory = product.tmp_path
    drills = [f"examples/procedures/{name}/drill.yaml" for name in names]
    for number in (1, 2):
        options = (f"--shard={number}/2", f"--reports-dir={directory}/{number}")
        process = product.swarmdrill(
            "certify", *drills, "--disaster=stack-removed", "--managers=1", *options, seconds=TIMEOUT_SECONDS
        )
        assert process.returncode == 0, process.stdout + process.stderr
    incomplete_merge = product.swarmdrill("merge", f"{directory}/1", f"--reports-dir={directory}/all")
    assert incomplete_merge.returncode == 3, incomplete_merge.stderr
    assert "missing: examples-procedures-tar, from shard 2/2" in incomplete_merge.stderr
    complete_merge = product.swarmdrill("merge", f"{directory}/1", f"{directory}/2", f"--reports-dir={directory}/all")
    assert complete_merge.returncode == 0, complete_merge.stdout + complete_merge.stderr
    assert len(list(directory.glob("all/results/*.json"))) == 2
    for name in names:
        verified = product.swarmdrill("verify-certificate", f"{directory}/all/jobs/examples-procedures-{name}")
        assert verified.returncode == 0, verified.stdout + verified.stderr
