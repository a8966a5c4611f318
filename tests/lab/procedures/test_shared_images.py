"""Large images are loaded on one node and copied to the others, which can use them and lose them as usual."""

import json
import os
import struct
import subprocess
import tarfile
from hashlib import sha256
from io import BytesIO

import pytest

from product.checkout import PROVIDER
from swarmdrill._internal.execution.images.sharing import MIN_SAVED_BYTES

pytestmark = pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")
HOSTED_IMAGE = "registry.lab.test/web:1"
CAP_CHOWN = struct.pack("<5I", 0x02000001, 1, 0, 0, 0).decode()  # struct vfs_cap_data
CHECK_FILES = """set -eux
container=$(docker create layered:1 none)
docker export $container > /tmp/files.tar
docker rm $container
test "$(tar -tf /tmp/files.tar app | xargs)" = "app/ app/program app/replaced/ app/replaced/new"
tar --xattrs --xattrs-include='*' -tvvf /tmp/files.tar app/program > /tmp/listing
grep security.capability /tmp/listing
grep 'rwsr-xr-x.* 1234/0' /tmp/listing
docker save layered:1 > /dev/null  # this verifies each layer's digest
docker run --rm nginx nginx -v
"""


def pack(contents, **attributes):
    packed = BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as archive:
        for name, content in contents.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            for key, value in attributes.items():
                setattr(entry, key, value)
            archive.addfile(entry, BytesIO(content))
    return packed.getvalue()


def write_layered_image(file):
    """Write an image whose upper layers delete a file, replace a directory and add a privileged program."""
    capability = {"SCHILY.xattr.security.capability": CAP_CHOWN}
    layers = {
        "1.tar": pack({"app/deleted": b"", "app/replaced/old": b""}),
        "2.tar": pack({"app/.wh.deleted": b"", "app/replaced/.wh..wh..opq": b"", "app/replaced/new": b""}),
        "3.tar": pack({"app/program": b"x"}, uid=1234, mode=0o4755, pax_headers=capability),
    }
    digests = [f"sha256:{sha256(each).hexdigest()}" for each in layers.values()]
    config = {"os": "linux", "config": {}, "rootfs": {"type": "layers", "diff_ids": digests}}
    manifest = [{"Config": "config.json", "RepoTags": ["layered:1"], "Layers": list(layers)}]
    documents = {"config.json": json.dumps(config).encode(), "manifest.json": json.dumps(manifest).encode()}
    file.write_bytes(pack({**layers, **documents, "padding": bytes(MIN_SAVED_BYTES)}))


@pytest.fixture
def host_image():
    name = f"swarmdrill-test/helper:{os.getpid()}"
    subprocess.run(["docker", "import", "-", name], input=pack({"file": bytes(20_000_000)}), check=True)
    yield name
    subprocess.run(["docker", "rmi", name], check=True)


@pytest.mark.nightly
def test_copied_images_are_intact_and_a_lost_registry_still_takes_its_images(product, host_image):
    write_layered_image(product.tmp_path / "layered.tar")
    publish = f"docker tag nginx {HOSTED_IMAGE} && docker push {HOSTED_IMAGE} && docker rmi {HOSTED_IMAGE}"
    drill = {
        "version": 1,
        "stack": "stack.yml",
        "lab": {"managers": 1, "workers": 1, "network": "isolated"},
        "images": ["layered.tar", host_image],
        "servers": {"registry": {"host": "registry.lab.test"}},
        "prepare": [{"run": CHECK_FILES, "on": "all"}, {"run": publish, "on": "worker1"}],
        "backup": [
            {"run": f"docker image inspect {HOSTED_IMAGE} {host_image}", "on": "all"},
            {"run": "tar -cf /srv/registry.tar -C /var/lib registry", "on": "client"},
        ],
        "restore": [
            {"run": f"docker image inspect {host_image} && ! docker image inspect {HOSTED_IMAGE}", "on": "all"},
            {"run": "tar -xf /srv/registry.tar -C /var/lib", "on": "client"},
        ],
        "disasters": ["registry-lost"],
    }
    stack = {"services": {"web": {"image": HOSTED_IMAGE, "deploy": {"mode": "global"}}}}
    (product.tmp_path / "stack.yml").write_text(json.dumps(stack))
    file, reports = product.tmp_path / "drill.yaml", product.tmp_path / "reports"
    file.write_text(json.dumps(drill))

    process = product.swarmdrill("certify", str(file), f"--reports-dir={reports}", seconds=900)

    print(process.stdout, process.stderr)
    assert process.returncode == 0
    events = map(json.loads, (reports / "events.jsonl").read_text().splitlines())
    loads = [each for each in events if each.get("command", "").startswith("docker load")]
    assert [each["machine"] for each in loads] == ["manager1", "manager1"]
    assert not [each for each in loads if "--input" in each["command"]], "an archive went through the SSH tunnel"
