"""The volume options and disk size of a container node."""

import csv
import shutil
from pathlib import Path
from types import SimpleNamespace

import pytest

from fakes.hosts import host
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines.containers.provider import Containers


@pytest.mark.parametrize("home", ["/root", "/home/me/Übung 1", "/home/me/a,b \"c\" 'd'"])
def test_volume_labels_survive_special_characters_in_the_path(home: str) -> None:
    directory = Path(home, ".swarmdrill/labs/default")
    (fields,) = csv.reader([Containers(host())._volume_mount("default-1a2b3c", directory)])
    assert fields == [
        "type=volume",
        "destination=/var/lib/swarmdrill",
        "volume-label=swarmdrill.lab=default-1a2b3c",
        f"volume-label=swarmdrill.directory={directory}",
    ]


def seven_nodes() -> Settings:
    return Settings.read({"managers": "7"}, lambda _: None)


@pytest.mark.parametrize(
    ("free_gb", "disk_gb"),
    [(1000, 64.0), (64, 8.0), (40, 5.0), (8, 1.0), (2, 0.6)],
    ids=lambda value: f"{value} GB",
)
def test_disk_size_leaves_free_space_for_seven_full_nodes(
    free_gb: float, disk_gb: float, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A node's disk is an eighth of the host's free space, but between 0.6 GB and 64 GB."""
    # The fake `docker info` reports `tmp_path` as the engine's data root.
    monkeypatch.setattr(Host, "docker", lambda *_: str(tmp_path))
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=int(free_gb * 1e9)))
    assert Containers(host()).choose_disk_bytes(seven_nodes()) == disk_gb * 1e9


def test_remote_engine_gets_the_default_disk_size(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # A remote engine's data root does not exist on this host.
    monkeypatch.setattr(Host, "docker", lambda *_: str(tmp_path / "not here"))
    assert Containers(host()).choose_disk_bytes(seven_nodes()) == 8e9
