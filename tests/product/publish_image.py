"""Publish a local image for two platforms, with attestations, and print its name with the index's digest.

Usage, beside a registry on loopback: docker save IMAGE | publish_image.py REPOSITORY GZIP_LEVEL
Two levels give the same layers different digests, as two publishers' tools can.
"""

import gzip
import hashlib
import io
import json
import sys
import tarfile
from typing import Any
from urllib.request import ProxyHandler, Request, build_opener

REGISTRY = "127.0.0.1:5000"
OCI = "application/vnd.oci.image"
Document = dict[str, Any]


def digest_of(data: bytes) -> str:
    return f"sha256:{hashlib.sha256(data).hexdigest()}"


def send(method: str, url: str, data: bytes = b"", kind: str = "application/octet-stream") -> str:
    with build_opener(ProxyHandler({})).open(Request(url, data, {"Content-Type": kind}, method=method)) as response:
        return str(response.headers["Location"])


def put_blob(api: str, kind: str, data: bytes) -> Document:
    send("PUT", f"{send('POST', f'{api}/blobs/uploads/')}&digest={digest_of(data)}", data)
    return {"mediaType": kind, "digest": digest_of(data), "size": len(data)}


def put_manifest(api: str, kind: str, **fields: object) -> Document:
    data = json.dumps({"schemaVersion": 2, "mediaType": kind, **fields}).encode()
    send("PUT", f"{api}/manifests/{digest_of(data)}", data, kind)
    return {"mediaType": kind, "digest": digest_of(data), "size": len(data)}


def put_image(api: str, config: Document, layers: list[Document]) -> Document:
    stored = put_blob(api, f"{OCI}.config.v1+json", json.dumps(config).encode())
    platform = {key: config[key] for key in ("os", "architecture")}
    return put_manifest(api, f"{OCI}.manifest.v1+json", config=stored, layers=layers) | {"platform": platform}


def put_placeholder(api: str, kind: str, data: bytes, **platform: str) -> Document:
    config = {"rootfs": {"type": "layers", "diff_ids": [digest_of(data)]}, "config": {}, **platform}
    return put_image(api, config, [put_blob(api, kind, data)])


def put_attestation(api: str, image: Document) -> Document:
    statement = json.dumps({"subject": image["digest"]}).encode()
    entry = put_placeholder(api, "application/vnd.in-toto+json", statement, os="unknown", architecture="unknown")
    notes = {"vnd.docker.reference.digest": image["digest"], "vnd.docker.reference.type": "attestation-manifest"}
    return entry | {"annotations": notes}


def publish(archive: bytes, repository: str, level: int) -> str:
    api = f"http://{REGISTRY}/v2/{repository}"
    with tarfile.open(fileobj=io.BytesIO(archive)) as tar:
        files = {each.name: file.read() for each in tar.getmembers() if (file := tar.extractfile(each))}
    (saved,) = json.loads(files["manifest.json"])
    layers = []
    for data in (files[name] for name in saved["Layers"]):
        plain = gzip.decompress(data) if data.startswith(b"\x1f\x8b") else data
        layers.append(put_blob(api, f"{OCI}.layer.v1.tar+gzip", gzip.compress(plain, level, mtime=0)))
    images = [
        put_placeholder(api, f"{OCI}.layer.v1.tar", bytes(1024), os="linux", architecture="s390x"),
        put_image(api, json.loads(files[saved["Config"]]), layers),
    ]
    attestations = [put_attestation(api, each) for each in images]
    index = put_manifest(api, f"{OCI}.index.v1+json", manifests=images + attestations)
    return f"{REGISTRY}/{repository}:1@{index['digest']}"


if __name__ == "__main__":
    print(publish(sys.stdin.buffer.read(), sys.argv[1], int(sys.argv[2])))
