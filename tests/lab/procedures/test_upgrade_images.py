"""Real upgrades that switch the containerd image store off report the images that the node loses."""

import io
import json
import tarfile
from hashlib import sha256
from pathlib import Path

import pytest
import yaml

from product.checkout import PROVIDER, ROOT
from product.running import Product

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
EXAMPLES = ROOT / "examples" / "procedures"
HOOK = "/etc/apt/apt.conf.d/planted"
# By upgrade method, a command that makes the node lose its daemon.json settings, and so the containerd store, in the
# upgrade. Docker then uses overlay2, and no longer sees the images in the containerd store.
DISABLE_CONTAINERD_STORE = {
    # An apt hook deletes daemon.json, and itself, once the new packages are installed.
    "in-place": f"""echo 'DPkg::Post-Invoke {{"rm -f {HOOK} /etc/docker/daemon.json";}};' > {HOOK}""",
    # Without apt-get, swarmdrill cannot install packages, so it replaces the node. The new node boots with the copy of
    # daemon.json that the lab keeps in /var/lib/swarmdrill-engine, which this command empties. The boot also loads the
    # lab's built-in image, nginx, before anything can list the images. Its loss must be reported all the same.
    "replaced": "rm /usr/bin/apt-get; echo '{}' > /var/lib/swarmdrill-engine/daemon.json",
}


def write_image(file: Path, name: str) -> None:
    """Write a `docker save` archive of an image with one empty layer."""
    layer = bytes(1024)
    rootfs = {"type": "layers", "diff_ids": [f"sha256:{sha256(layer).hexdigest()}"]}
    config = {"architecture": "amd64", "os": "linux", "config": {}, "rootfs": rootfs}
    manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
    members = {"layer.tar": layer, "config.json": json.dumps(config).encode()}
    with tarfile.open(file, "w") as archive:
        for path, content in (members | {"manifest.json": json.dumps(manifest).encode()}).items():
            entry = tarfile.TarInfo(path)
            entry.size = len(content)
            archive.addfile(entry, io.BytesIO(content))


@pytest.mark.parametrize("method", DISABLE_CONTAINERD_STORE)
def test_lost_images_are_reported_and_supplied_again(product: Product, method: str) -> None:
    """The report names the lost images in an assumption, and swarmdrill loads them again so that the run can go on.

    Every rehearsal ends by testing a rollback, which runs the drill's `restore` steps. The step added here fails unless
    shop:1 is back on the node. A failed rollback means NO-GO, so exit status 0 shows that the image was supplied again.
    """
    directory = product.tmp_path
    drill = yaml.safe_load((EXAMPLES / "document/drill.yaml").read_bytes())
    write_image(directory / "shop.tar", "shop:1")
    drill |= {
        "stack": str(EXAMPLES / "stack/compose.yaml"),
        "lab": {"managers": 1, "network": "isolated"},
        "disasters": ["stack-removed"],
        "images": ["shop.tar"],
        "prepare": [{"run": DISABLE_CONTAINERD_STORE[method], "on": "managers"}],
        "restore": [{"run": "docker image inspect shop:1"}, *drill["restore"]],
    }
    (directory / "drill.yaml").write_text(yaml.safe_dump(drill), encoding="utf-8")
    (directory / "daemon.json").write_text('{"features": {"containerd-snapshotter": true}}', encoding="utf-8")
    path_options = (
        f"--drill={directory}/drill.yaml",
        f"--daemon-json={directory}/daemon.json",
        f"--reports-dir={directory}/reports",
    )
    process = product.swarmdrill("upgrade", "--from=26.1.5", "--to=28.5.2", *path_options, seconds=1500)
    assert process.returncode == 0, process.stdout + process.stderr
    report = json.loads((directory / "reports/upgrade.json").read_bytes())
    # `exchanged` says why the node was replaced, and is empty if it was upgraded in place.
    assert bool(report["steps"][0]["exchanged"]) == (method == "replaced")
    (assumption,) = report["assumptions"]
    assert assumption.startswith("assumes that manager1 can pull nginx:latest and shop:1 again")
    assert "from Docker 26.1.5 to 28.5.2" in assumption
    assert "the image store changed from containerd to overlay2" in assumption
    assert f"✓ GO, with assumptions\n  Note  {assumption}" in process.stdout


def test_reinstallation_that_deletes_the_data_root_is_a_no_go(product: Product) -> None:
    """The purge removes the engine's units and the images. The lab must still reach the engine, and see the loss."""
    drill = ROOT / "tools/nightly/upgrades/blind/purge-and-reinstall/drill.yaml"
    options = (f"--drill={drill}", f"--reports-dir={product.tmp_path}/reports")
    process = product.swarmdrill("upgrade", "--from=26.1.5", "--to=28.5.2", *options, seconds=1500)
    assert process.returncode == 1, process.stdout + process.stderr
    reasons = " ".join(json.loads((product.tmp_path / "reports/upgrade.json").read_bytes())["reasons"])
    assert "database app_db: the live database lost" in reasons
    assert "No such image" not in reasons
