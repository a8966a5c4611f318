"""The mmdebstrap command that builds a root file system, including paths with special characters."""

import os
import shlex
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.host import tools
from swarmdrill._internal.lab.machines.build import box, releases, rootfs, sandbox
from swarmdrill._internal.lab.machines.containers import image

RELEASE = releases.find_release("26.1.5")
RECIPE = rootfs.Recipe(("curl",), overlays=("common",), hooks=("machine-build",))


@pytest.fixture
def mmdebstrap_argv(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """A list that collects the build's command line. Every path contains a space, quotes and an umlaut."""
    special_directory = tmp_path / 'Jürgen\'s "own" disk'
    special_directory.mkdir()
    checkout = special_directory / "nodes"
    shutil.copytree(rootfs.NODES_DIRECTORY, checkout)
    argv: list[str] = []

    def run(command: Sequence[str]) -> None:
        argv.extend(command)

    monkeypatch.setattr(rootfs, "NODES_DIRECTORY", checkout)
    monkeypatch.setattr(rootfs, "configured_debian_mirror", list)  # returns [], that is, no mirror
    monkeypatch.setattr(shutil, "which", lambda program: f"/bin/{program}")
    monkeypatch.setattr(sandbox, "mmdebstrap_directory", lambda: special_directory / "build")
    monkeypatch.setattr(sandbox, "run", run)
    keyring = special_directory / "keyring.gpg"
    keyring.touch()
    monkeypatch.setattr(tools, "DEBIAN_KEYRING", keyring)
    return argv


class Hooks(NamedTuple):
    """The two `--customize-hook` values in mmdebstrap's arguments."""

    copy_overlay: str  # an mmdebstrap command: `sync-in SOURCE TARGET`
    machine_build: str  # the path of the script `machine-build`


def parse_hooks(argv: Sequence[str]) -> Hooks:
    values = [word.removeprefix("--customize-hook=") for word in argv if word.startswith("--customize-hook=")]
    return Hooks(copy_overlay=values[0], machine_build=values[1])


def test_overlay_path_is_quoted_for_mmdebstrap(mmdebstrap_argv: list[str], tmp_path: Path) -> None:
    rootfs.bootstrap(RELEASE, RECIPE, tmp_path / "root.tar")
    # shlex stands in for Perl's shellwords, which mmdebstrap uses to split its hooks.
    verb, overlay, target = shlex.split(parse_hooks(mmdebstrap_argv).copy_overlay)
    assert (verb, target) == ("sync-in", "/")
    programs = sorted(path.name for path in Path(overlay).rglob("sbin/*"))
    assert programs == [
        "apply-daemon-json",
        "data-root",
        "digest-files",
        "follow-engine-log",
        "load-workload",
        "wipe-engine",
    ]


def test_hook_is_passed_as_an_unquoted_executable_path(mmdebstrap_argv: list[str], tmp_path: Path) -> None:
    rootfs.bootstrap(RELEASE, RECIPE, tmp_path / "root.tar")
    hook = parse_hooks(mmdebstrap_argv).machine_build
    assert os.access(hook, os.X_OK)
    assert (Path(hook).parent / "machine-init").exists(), "the hook needs machine-init in its own directory"


def test_only_debians_keyring_is_trusted(mmdebstrap_argv: list[str], tmp_path: Path) -> None:
    rootfs.bootstrap(RELEASE, RECIPE, tmp_path / "root.tar")
    # Ignore `tmp_path`, which contains this test's name.
    options = [word for word in mmdebstrap_argv if "keyring" in word.replace(str(tmp_path), "")]
    assert options == [f"--keyring={tools.DEBIAN_KEYRING}"]


def test_build_is_refused_without_debians_keyring(mmdebstrap_argv: list[str], tmp_path: Path) -> None:
    """mmdebstrap would otherwise trust every key of the host's apt."""
    tools.DEBIAN_KEYRING.unlink()
    with pytest.raises(UsageProblem, match=r"keyring\.gpg is missing, so Debian's packages cannot be verified"):
        rootfs.bootstrap(RELEASE, RECIPE, tmp_path / "root.tar")
    assert mmdebstrap_argv == [], "mmdebstrap ran without the keyring"


def test_documented_tools_are_in_both_the_box_and_the_image() -> None:
    for recipe in (box._recipe(RELEASE), image._recipe(RELEASE)):
        assert set(rootfs.TOOLS) <= set(recipe.packages)


def test_copied_inputs_are_world_readable_despite_the_umask(mmdebstrap_argv: list[str], tmp_path: Path) -> None:
    """Without root, mmdebstrap runs the hooks as another user, who may not enter a closed home."""
    for path in (rootfs.NODES_DIRECTORY, *rootfs.NODES_DIRECTORY.rglob("*")):
        path.chmod(path.stat().st_mode & 0o700)
    rootfs.bootstrap(RELEASE, RECIPE, tmp_path / "root.tar")
    copied_inputs = Path(parse_hooks(mmdebstrap_argv).machine_build).parent
    assert rootfs.NODES_DIRECTORY.parent.joinpath("build") in copied_inputs.parents
    modes = {
        path.relative_to(copied_inputs).as_posix(): path.stat().st_mode & 0o777 for path in copied_inputs.rglob("*")
    }
    assert modes["machine-build"] == modes["common/usr"] == 0o755
    assert modes["engines.toml"] == 0o644


def test_digest_does_not_depend_on_the_umask(mmdebstrap_argv: list[str]) -> None:
    world_readable_digest = rootfs.inputs_digest(RELEASE, RECIPE)
    for path in rootfs.NODES_DIRECTORY.rglob("*"):
        path.chmod(path.stat().st_mode & 0o700)
    assert rootfs.inputs_digest(RELEASE, RECIPE) == world_readable_digest
