"""Puts images straight into a stopped engine's overlay2 store: an emulated `docker load` takes many minutes."""

import hashlib
import json
import re
from pathlib import Path

from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build import sandbox

DATA_ROOT = "var/lib/docker"


def export_image(name: str, target: Path) -> str:
    """Unpack an image of this host into `target`, and return its JSON run configuration."""
    host, archive = this_host(), target.with_suffix(".tar")
    container = host.docker("create", name, "true")
    try:
        sandbox.run(host.docker_command("export", f"--output={archive}", container))
    finally:
        host.docker("rm", "--volumes", container)
    target.mkdir()
    sandbox.run(["tar", "--numeric-owner", "-C", str(target), "-xf", str(archive)])
    archive.unlink()
    return host.docker("image", "inspect", "--format={{json .Config}}", name)


def add_image(data: Path, reference: str, tree: Path, config: str) -> str:
    """Add `tree` as a single-layer image to a data root, and return its id. `config` is its JSON run configuration.

    The image can be run but not saved, because the layer's id is not the digest of an archive.
    """
    layer = hashlib.sha256(reference.encode()).hexdigest()
    link = layer[:26].upper()
    layers = {"type": "layers", "diff_ids": [f"sha256:{layer}"]}
    origin = {"architecture": "amd64", "os": "linux", "created": "1970-01-01T00:00:00Z"}
    described = json.dumps({**origin, "config": json.loads(config), "rootfs": layers})
    image = hashlib.sha256(described.encode()).hexdigest()
    index = data / "image/overlay2/repositories.json"
    names = json.loads(index.read_bytes()) if index.exists() else {"Repositories": {}}
    names["Repositories"][re.split("[:@]", reference)[0]] = {reference: f"sha256:{image}"}
    for path, content in {
        index: json.dumps(names),
        index.parent / f"imagedb/content/sha256/{image}": described,
        index.parent / f"layerdb/sha256/{layer}/diff": f"sha256:{layer}",
        index.parent / f"layerdb/sha256/{layer}/cache-id": layer,
        index.parent / f"layerdb/sha256/{layer}/size": "0",
        data / f"overlay2/{layer}/link": link,
    }.items():
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(content, encoding="utf-8")
    sandbox.run(["cp", "--archive", "--link", str(tree), str(data / f"overlay2/{layer}/diff")])
    (data / "overlay2/l").mkdir(exist_ok=True)
    (data / "overlay2/l" / link).symlink_to(f"../{layer}/diff")
    return image
