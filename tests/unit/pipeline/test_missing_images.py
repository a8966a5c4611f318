"""Recognizing a missing image from a task's error, and missing layers in an image archive, as seen with Docker 29."""

import io
import json
import tarfile

import pytest

from swarmdrill._internal.host.saved_images import find_missing_layers
from swarmdrill._internal.pipeline.deploy import is_permanent_task_error


@pytest.mark.parametrize(
    ("error", "is_permanent"),
    [
        ("No such image: shop:1", True),
        ("pull access denied for shop, repository does not exist or may require 'docker login'", True),
        ('failed to resolve reference "registry.example.com/shop:1": not found', True),
        ('Get "https://registry.example.com/v2/": dial tcp: connect: network is unreachable', True),
        ("task: non-zero exit (1)", False),
        ('network sandbox join failed: subnet sandbox join failed for "10.0.1.0/24"', False),
    ],
)
def test_pull_error_is_a_permanent_task_error_like_a_missing_image(error, is_permanent):
    assert is_permanent_task_error(error, nodes_differ=False) is is_permanent


@pytest.mark.parametrize(
    ("saved", "missing"), [(["a", "b", "config"], []), (["b", "config"], ["a"]), (["a", "b"], ["config"])]
)
def test_layer_that_docker_save_left_out_is_found(tmp_path, saved, missing):
    files = {
        "manifest.json": json.dumps([{"Config": "config", "Layers": ["a", "b"]}]).encode(),
        **dict.fromkeys(saved, b""),
    }
    with tarfile.open(tmp_path / "image.tar", "w") as tar:
        for name, content in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(content)
            tar.addfile(entry, io.BytesIO(content))
    assert find_missing_layers(tmp_path / "image.tar") == missing
