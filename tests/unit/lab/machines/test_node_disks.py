"""The size of container nodes' disks, and the advice when one is too small."""

import shutil
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.hosts import host
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.lab.machines.containers.provider import Containers
from swarmdrill._internal.lab.machines.node_disks import image_load_error
from swarmdrill._internal.lab.machines.planning import choose_disk_bytes


@pytest.fixture(autouse=True)
def _sixteen_gigabytes_free(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    monkeypatch.setattr(Containers, "_data_root", lambda _: tmp_path)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=16_000_000_000))


def settings(**options: str) -> Settings:
    return Settings.read(options, lambda _: None)


@pytest.mark.parametrize(
    ("options", "gigabytes"),
    [({"managers": "1"}, 8), ({}, 4), ({"managers": "7", "workers": "8"}, 2), ({"node_disk": "12GB"}, 12)],
)
def test_nodes_share_the_free_space_unless_a_size_is_set(options: dict[str, str], gigabytes: int) -> None:
    assert choose_disk_bytes(Containers(host()), settings(**options)) == gigabytes * 1e9


def test_restore_of_a_real_backup_has_no_limit() -> None:
    assert choose_disk_bytes(Containers(host()), replace(settings(), limit_disks=False)) == 0


def test_disk_larger_than_the_free_space_is_refused() -> None:
    with pytest.raises(UsageProblem, match=r"--node-disk asks for 20 GB, but .* has only 16\.0 GB free"):
        choose_disk_bytes(Containers(host()), settings(node_disk="20"))


def test_other_providers_refuse_a_size() -> None:
    assert choose_disk_bytes(SimpleNamespace(), settings()) is None
    with pytest.raises(UsageProblem, match="only to container nodes"):
        choose_disk_bytes(SimpleNamespace(), settings(node_disk="20"))


def test_only_a_full_disk_names_the_setting() -> None:
    assert "--node-disk" in str(image_load_error("app:1", "manager1", "write /blob: no space left on device"))
    assert "--node-disk" not in str(image_load_error("app:1", "manager1", "invalid tar header"))
