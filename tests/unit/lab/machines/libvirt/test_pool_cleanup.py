"""Cleanup of libvirt's storage pool removes only swarmdrill's own volumes, which it knows by name. virsh is a fake."""

from pathlib import Path

import pytest

from fakes.hosts import host
from swarmdrill._internal.base import locations
from swarmdrill._internal.lab.machines.build import box
from swarmdrill._internal.lab.machines.libvirt import provider
from swarmdrill._internal.lab.machines.libvirt.provider import Libvirt

OWN_VOLUMES = (
    "swarmdrill-VAGRANTSLASH-node_vagrant_box_image_26.1.5.119091907_box.img",
    "vmlinuz-26.1.5.119091907",
    "initrd-26.1.5.119091907",
    "half-4711-vmlinuz-26.1.5.119091907",  # an unfinished upload
    "swarmdrill-run-17021-b05703-040f5e14-manager1.img",
    "swarmdrill-default-040f5e14-worker2-vdb.qcow2",
)
# Other people's volumes, most with names that resemble swarmdrill's.
FOREIGN_VOLUMES = (
    "thesis.qcow2",
    "vmlinuz-26.1.5",
    "my-vmlinuz-26.1.5.119091907",
    "half-a-life.img",
    "swarmdrill-VAGRANTSLASH-node_vagrant_box_image_mine_box.img",
    "swarmdrill-backup.img",
    "debian-VAGRANTSLASH-bookworm64_vagrant_box_image_12.1_box.img",
)


class FakeVirsh:
    """A fake virsh with one pool. It logs every call except listings."""

    def __init__(self, names: list[str]) -> None:
        self.names = names
        self.calls: list[str] = []

    def __call__(self, *arguments: str) -> str:
        if arguments[0] == "pool-list":
            return provider.POOL
        if arguments[0] == "vol-list":
            return "\n".join(f" {name}   /pool/{name}" for name in self.names)
        self.calls.append(" ".join(arguments))
        return ""


@pytest.fixture(autouse=True)
def state(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path / "state"))


def clean_pool(monkeypatch: pytest.MonkeyPatch, *names: str) -> tuple[list[str], list[str]]:
    """Clean a pool that has these volumes. Return the virsh calls, and the notes about volumes that were kept."""
    libvirt = Libvirt(host())
    virsh = FakeVirsh(list(names))
    monkeypatch.setattr(libvirt, "_virsh", virsh)
    notes = libvirt.remove_built()
    return virsh.calls, [str(note) for note in notes]


def test_pool_is_removed_with_swarmdrills_volumes(monkeypatch: pytest.MonkeyPatch) -> None:
    calls, notes = clean_pool(monkeypatch, *OWN_VOLUMES)
    assert calls == [
        *(f"vol-delete {name} --pool swarmdrill" for name in OWN_VOLUMES),
        *(f"{verb} swarmdrill" for verb in ("pool-destroy", "pool-delete", "pool-undefine")),
    ]
    assert notes == []


@pytest.mark.parametrize("foreign", FOREIGN_VOLUMES)
def test_foreign_volume_and_its_pool_are_kept_and_reported(foreign: str, monkeypatch: pytest.MonkeyPatch) -> None:
    calls, (note,) = clean_pool(monkeypatch, foreign, *OWN_VOLUMES)
    assert calls == [f"vol-delete {name} --pool swarmdrill" for name in OWN_VOLUMES]
    assert note.startswith(f"not removed: volume {foreign} in libvirt pool swarmdrill: ")


def test_upload_in_progress_is_kept(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(provider, "is_being_uploaded", lambda name: name.startswith("half-"))
    calls, (note,) = clean_pool(monkeypatch, *OWN_VOLUMES)
    assert len(calls) == len(OWN_VOLUMES) - 1
    assert note.endswith(": another checkout is uploading it")


def test_state_directory_is_left_alone(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """It may hold the user's files, so `clean` checks each one separately (`cli.host.state_removal`)."""
    for name in ("boxes", "vagrant-home"):
        (tmp_path / "state" / name).mkdir(parents=True)
        (tmp_path / "state" / name / "my backup.tar.gz").touch()
    clean_pool(monkeypatch, *OWN_VOLUMES)
    assert len([*(tmp_path / "state").rglob("*.gz")]) == 2


def test_every_uploaded_volume_matches_the_name_pattern() -> None:
    volume_names = Libvirt(host())._box_volumes(box.Box("28.5.2.1", Path("/box")))
    assert all(provider.OWN_VOLUME_PATTERN.fullmatch(name) for name in volume_names)
