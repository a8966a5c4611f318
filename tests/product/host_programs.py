"""Images that hold a few of this host's programs."""

import hashlib
import json
import re
import shutil
import subprocess
import tarfile
from io import BytesIO


def save_sleep_image(to, tag="sleeper:1", others=()):
    """Write an image that runs `sleep` and has the `others` in /bin, as `docker save` would; return its id."""
    layer = BytesIO()
    with tarfile.open(fileobj=layer, mode="w", dereference=True) as files:
        for name in ("sleep", *others):
            files.add(program := shutil.which(name), f"bin/{name}")
            for library in re.findall(r"/\S+", subprocess.check_output(["ldd", program], text=True)):
                if library[1:] not in files.getnames():
                    files.add(library)
    layers = {"type": "layers", "diff_ids": [f"sha256:{hashlib.sha256(layer.getvalue()).hexdigest()}"]}
    config = json.dumps({"os": "linux", "rootfs": layers, "config": {"Cmd": ["/bin/sleep", "infinity"]}}).encode()
    manifest = json.dumps([{"Config": "config.json", "RepoTags": [tag], "Layers": ["layer.tar"]}]).encode()
    with tarfile.open(to, "w") as archive:
        for name, content in {"layer.tar": layer.getvalue(), "config.json": config, "manifest.json": manifest}.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            archive.addfile(entry, BytesIO(content))
    return f"sha256:{hashlib.sha256(config).hexdigest()}"
