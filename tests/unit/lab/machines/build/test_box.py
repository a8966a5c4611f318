"""Building and caching Vagrant boxes, and detecting incomplete or damaged ones."""

import json
import shutil
import tarfile
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.lab.machines.build import box, releases, rootfs, sandbox
from swarmdrill._internal.lab.machines.build.box import Box

RELEASE = releases.find_release("26.1.5")


@pytest.fixture
def built_box(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Box:
    """A box with fake contents."""
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path))
    monkeypatch.setattr(sandbox, "mmdebstrap_directory", lambda: tmp_path / "work")
    monkeypatch.setattr(box, "_build", fake_build)
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=box.BUILD_BYTES))
    return box.ensure_box(RELEASE)


def fake_build(release: releases.EngineRelease, scratch: Path) -> None:
    """Write the files that a real build would."""
    for name in ("swarmdrill.box", "box.img", "vmlinuz", "initrd"):
        (scratch / name).write_text(f"content of {name}")
    files = {path.name: {"size": path.stat().st_size, "sha256": box._file_sha256(path)} for path in scratch.iterdir()}
    (scratch / box.MANIFEST_FILE).write_text(json.dumps({"engine": release.version, "files": files}))


def test_version_combines_engine_version_and_content_digest(built_box: Box) -> None:
    engine_version, _, content_digest = built_box.version.rpartition(".")
    assert engine_version == "26.1.5"
    assert content_digest.isdigit(), "Vagrant compares versions number by number"


def test_the_catalogue_has_version_file_and_checksum(built_box: Box) -> None:
    entry = json.loads(box.catalogue_path().read_text())
    assert entry["name"] == "swarmdrill/node"
    (version,) = entry["versions"]
    assert version["version"] == built_box.version
    (provider,) = version["providers"]
    assert provider["name"] == "libvirt"
    assert provider["checksum_type"] == "sha256"
    assert provider["checksum"] == box._file_sha256(built_box.file)
    assert provider["url"] == built_box.file.as_uri()


def test_box_is_built_once(built_box: Box, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(box, "_build", lambda *_: pytest.fail("built twice"))
    assert box.ensure_box(RELEASE) == built_box


@pytest.mark.parametrize("damage", ["truncated image", "no manifest", "a file missing"])
def test_a_half_written_box_is_built_again(built_box: Box, damage: str) -> None:
    if damage == "truncated image":
        built_box.part_path("box.img").write_text("content")
    elif damage == "a file missing":
        built_box.part_path("initrd").unlink()
    else:
        (built_box.directory / box.MANIFEST_FILE).unlink()
    assert not built_box.is_complete()
    assert box.ensure_box(RELEASE).is_complete()


def test_cleanup_removes_the_leftovers_of_an_interrupted_build(built_box: Box) -> None:
    (sandbox.build_directory() / "scratch" / "root").mkdir(parents=True)
    sandbox.mmdebstrap_directory().mkdir()
    sandbox.remove_interrupted_builds()
    assert list(sandbox.build_directory().iterdir()) == []
    assert not sandbox.mmdebstrap_directory().exists()
    box.ensure_box(RELEASE)
    assert sorted(path.name for path in locations.boxes_directory().iterdir()) == [built_box.version, "metadata.json"]


def test_cleanup_leaves_a_running_build_alone(built_box: Box) -> None:
    with sandbox.build_lock() as scratch:
        (scratch / "half").touch()
        sandbox.remove_interrupted_builds()
        assert (scratch / "half").exists()


def test_checksum_detects_damage_that_keeps_the_size(built_box: Box) -> None:
    built_box.require_intact("vmlinuz")
    built_box.part_path("vmlinuz").write_text("CONTENT of vmlinuz")  # same length as the original
    assert built_box.is_complete()  # it does not compare checksums
    with pytest.raises(LabBroken, match="vmlinuz is damaged: remove"):
        built_box.require_intact("vmlinuz")


def test_each_engine_gets_its_own_box(built_box: Box) -> None:
    other = box.ensure_box(releases.find_release("20.10.24"))
    assert other.directory != built_box.directory
    versions = [version["version"] for version in json.loads(box.catalogue_path().read_text())["versions"]]
    assert sorted(versions) == sorted([built_box.version, other.version])


def test_box_with_the_wrong_engine_is_refused(built_box: Box) -> None:
    other = box.box_for_release(releases.find_release("20.10.24"))
    shutil.copytree(built_box.directory, other.directory)
    with pytest.raises(
        UsageProblem, match=f"the box in {other.directory} has Docker 26.1.5, not 20.10.24: remove the directory"
    ):
        box.ensure_box(releases.find_release("20.10.24"))


def test_scratch_path_is_passed_as_an_argument_not_as_shell_code(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    class CommandReached(Exception):
        """Stops the build at the command under test."""

    def fake_rootfs(release: releases.EngineRelease, recipe: rootfs.Recipe, scratch: Path) -> Path:
        with tarfile.open(scratch / "node.tar", "w") as root:
            for name in ("vmlinuz", "initrd"):
                root.addfile(tarfile.TarInfo(f"./boot/{name}"))
        return scratch / "node.tar"

    def record_and_stop(command: Sequence[str]) -> None:
        arguments.extend(command)
        raise CommandReached

    arguments: list[str] = []
    monkeypatch.setattr(rootfs, "build_node_rootfs", fake_rootfs)
    monkeypatch.setattr(sandbox, "run", record_and_stop)
    scratch = tmp_path / "Jürgen's scratch"
    scratch.mkdir()
    with pytest.raises(CommandReached):
        box._build(RELEASE, scratch)
    assert arguments[-1] == str(scratch)
    assert not any(scratch.name in word for word in arguments[:-1])


def test_digest_changes_with_every_input(tmp_path: Path) -> None:
    source = tmp_path / "source"
    source.write_text("one")
    recipe = rootfs.Recipe(("systemd",), overlays=("machine",))
    original = rootfs.inputs_digest(RELEASE, recipe, [source])
    source.write_text("two")
    changed_source = rootfs.inputs_digest(RELEASE, recipe, [source])
    changed_recipe = rootfs.inputs_digest(RELEASE, rootfs.Recipe(("systemd", "dbus"), overlays=("machine",)), [source])
    changed_release = rootfs.inputs_digest(releases.find_release("28.5.2"), recipe, [source])
    assert len({original, changed_source, changed_recipe, changed_release}) == 4
