"""The host facts that are stored with results: commit, versions and Docker client."""

import importlib.metadata
import platform
from pathlib import Path

import pytest

from fakes.hosts import host
from fakes.programs import Shim, only_shims
from swarmdrill._internal.host import facts
from swarmdrill._internal.host.client import DockerClient
from swarmdrill._internal.lab.machines.libvirt.provider import Libvirt

COMMIT = "0123456789abcdef0123456789abcdef01234567"


def git_script(*, on_ls_files: str, on_status: str) -> str:
    """Return the script of a fake git that is at `COMMIT`, with the shell code that answers two of its commands."""
    return f"""case "$*" in
*ls-files*) {on_ls_files} ;;
*rev-parse*) echo {COMMIT} ;;
*status*) {on_status} ;;
*) exit 9 ;;
esac"""


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """Return `shim(name, code)`, which writes a fake shell program into the only directory in PATH."""
    return only_shims(tmp_path / "bin", monkeypatch)


@pytest.mark.parametrize(
    ("status", "clean"),
    [
        pytest.param("echo '## main'", True, id="clean"),
        pytest.param("echo '## main'; echo ' M a.py'", False, id="modified file"),
        pytest.param("exit 128", None, id="git fails"),
    ],
)
def test_source_reports_the_commit_and_whether_the_tree_is_clean(
    shim: Shim, tmp_path: Path, status: str, clean: bool | None
) -> None:
    shim("git", git_script(on_ls_files="echo __init__.py", on_status=status))
    assert facts.read_source_tree(tmp_path) == {"commit": COMMIT, "clean": clean}


def test_commit_of_an_enclosing_repository_is_ignored(shim: Shim, tmp_path: Path) -> None:
    """A wheel may be installed in an ignored virtual environment inside the user's repository."""
    shim("git", git_script(on_ls_files="exit 1", on_status="echo '## main'"))
    assert facts.read_source_tree(tmp_path) == {"commit": "", "clean": None}


def test_source_is_unknown_without_git(shim: Shim, tmp_path: Path) -> None:
    assert facts.read_source_tree(tmp_path) == {"commit": "", "clean": None}


def test_versions_list_only_runtime_dependencies(shim: Shim) -> None:
    shim("vagrant", "echo Vagrant 2.3.4")
    shim("qemu-system-x86_64", "echo QEMU emulator version 10.0.2")
    versions = facts.software_versions()
    assert versions["python"] == platform.python_version()
    assert versions["vagrant"] == "2.3.4"
    for package in ("pytest", "python-on-whales", "pytest-xdist", "pydantic"):
        assert versions[package] == importlib.metadata.version(package)
    assert not {"ruff", "mypy", "qemu", "libvirt"} & versions.keys()


def test_libvirt_provider_reports_its_own_programs(shim: Shim) -> None:
    shim("vagrant", "echo Vagrant 2.3.4")
    shim("qemu-system-x86_64", "echo QEMU emulator version 10.0.2")
    versions = Libvirt(host()).versions()
    assert versions["qemu"] == "10.0.2"
    assert versions["libvirt"] == ""  # not installed


def test_missing_program_has_an_empty_version(shim: Shim) -> None:
    assert facts.software_versions()["vagrant"] == ""
    assert facts.docker_client(host()) == DockerClient("docker", "")
