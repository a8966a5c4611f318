"""Setup pins one Docker client, which is then used regardless of PATH."""

import ast
import os
import subprocess
from pathlib import Path

import pytest

from fakes.lint import parse, walk
from fakes.programs import Shim, only_shims
from swarmdrill._internal.base import locations
from swarmdrill._internal.host import client, tools
from swarmdrill._internal.host.client import DockerClient
from swarmdrill._internal.host.setup import engine
from swarmdrill._internal.host.setup.steps import StepFailed


@pytest.fixture
def pin_link(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The path of the link to the pinned client, which does not exist yet."""
    path = tmp_path / "state" / "bin" / "docker"
    monkeypatch.setattr(client, "pin_path", lambda: path)
    return path


@pytest.fixture
def install_program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """A function that writes a fake program into the only directory in PATH."""
    return only_shims(tmp_path / "debian", monkeypatch)


def prepend_client(directory: Path, version: str) -> Path:
    """Create a client in a new directory at the front of PATH."""
    directory.mkdir()
    program = directory / "docker"
    program.write_text(f"#!/bin/sh\necho Docker version {version}, build 0\n", encoding="utf-8")
    program.chmod(0o755)
    os.environ["PATH"] = f"{directory}{os.pathsep}{os.environ['PATH']}"
    return program


def version_script(version: str) -> str:
    return f"echo Docker version {version}, build 0"


def test_first_client_in_path_is_pinned_and_the_others_are_listed(
    pin_link: Path, install_program: Shim, tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    old = install_program("docker", version_script("20.10.24+dfsg1"))
    new = prepend_client(tmp_path / "local", "28.2.2")
    engine.pin_client()
    assert client.probe_client(client.client_path()) == DockerClient(str(new), "28.2.2")
    assert f"use {new} 28.2.2 as the Docker client; also found: {old} 20.10.24" in capsys.readouterr().out


def test_pinned_client_is_used_after_path_changes(pin_link: Path, install_program: Shim, tmp_path: Path) -> None:
    pinned = install_program("docker", version_script("20.10.24"))
    engine.pin_client()
    prepend_client(tmp_path / "later", "29.0.0")
    assert client.client_path() == str(pinned)
    assert client.check_pinned_client() == tools.ToolStatus(f"20.10.24 ({pinned})")
    result = subprocess.run(
        ["docker", "--version"], env=client.with_client_in_path(os.environ), capture_output=True, text=True, check=True
    )
    assert "20.10.24" in result.stdout


def test_first_client_in_path_is_used_without_a_pin(pin_link: Path, install_program: Shim) -> None:
    # With no client at all, the path is the bare name and the version is empty.
    assert client.client_path() == "docker"
    assert client.probe_client(client.client_path()) == DockerClient("docker", "")
    program = install_program("docker", version_script("26.1.5"))
    assert client.client_path() == str(program)
    assert client.with_client_in_path({"PATH": "/x", "HOME": "/y"}) == {"PATH": "/x", "HOME": "/y"}
    assert client.check_pinned_client().problem == "no client selected"


def test_deleted_client_is_no_longer_used(pin_link: Path, install_program: Shim, tmp_path: Path) -> None:
    new = prepend_client(tmp_path / "local", "28.2.2")
    engine.pin_client()
    old = install_program("docker", version_script("20.10.24"))
    new.unlink()
    assert client.client_path() == str(old)
    assert not client.check_pinned_client().ok
    engine.pin_client()
    assert client.check_pinned_client() == tools.ToolStatus(f"20.10.24 ({old})")


def test_old_and_broken_clients_are_skipped(pin_link: Path, install_program: Shim, tmp_path: Path) -> None:
    install_program("docker", version_script("20.10.24"))
    prepend_client(tmp_path / "old", "19.3.1")  # listed, but too old to be pinned
    broken = prepend_client(tmp_path / "broken", "29.0.0")
    broken.write_text("#!/bin/sh\nexit 1\n", encoding="utf-8")  # not even listed
    assert [each.version for each in client.find_clients()] == ["19.3.1", "20.10.24"]
    assert client.check_any_client() == tools.ToolStatus("20.10.24")
    engine.pin_client()
    assert client.probe_client(client.client_path()).version == "20.10.24"


def test_client_in_a_symlinked_directory_is_listed_once(pin_link: Path, install_program: Shim, tmp_path: Path) -> None:
    install_program("docker", version_script("20.10.24"))
    (tmp_path / "bin").symlink_to(tmp_path / "debian")  # the directory of `install_program`
    os.environ["PATH"] += f"{os.pathsep}{tmp_path / 'bin'}"
    assert [each.version for each in client.find_clients()] == ["20.10.24"]


def test_pinning_fails_without_a_suitable_client(pin_link: Path, install_program: Shim) -> None:
    with pytest.raises(StepFailed, match="no working Docker client of a supported version"):
        engine.pin_client()
    assert not pin_link.parent.exists()
    assert client.check_any_client().problem == "docker is missing"


# Functions that run or look up a program.
LAUNCHERS = {
    "Popen",
    "call",
    "check_call",
    "check_output",
    "check_program",
    "command_output",
    "find_program",
    "run",
    "which",
}


def first_element(node: ast.expr) -> ast.expr:
    """Return the first element of nested or unpacked lists and tuples. Return any other expression unchanged."""
    if isinstance(node, ast.Starred):
        return first_element(node.value)
    if isinstance(node, ast.List | ast.Tuple) and node.elts:
        return first_element(node.elts[0])
    return node


def find_bare_docker_calls(source: str) -> list[int]:
    """Return the numbers of the lines that run or look up `docker` through PATH."""
    line_numbers = []
    for node in walk(parse(source)):
        if isinstance(node, ast.Call) and node.args and ast.unparse(node.func).rpartition(".")[2] in LAUNCHERS:
            first = first_element(node.args[0])
            if isinstance(first, ast.Constant) and first.value == client.PROGRAM:
                line_numbers.append(node.lineno)
    return line_numbers


def test_no_module_finds_the_client_through_path() -> None:
    calls_by_file = {
        str(path): find_bare_docker_calls(path.read_text(encoding="utf-8"))
        for path in locations.PACKAGE_DIRECTORY.rglob("*.py")
    }
    assert len(calls_by_file) > 150, "the search must cover the whole package"
    assert {path: lines for path, lines in calls_by_file.items() if lines} == {}


@pytest.mark.parametrize(
    "line",
    [
        'subprocess.run(["docker", "ps"])',
        'call("docker", *words)',
        'run([*("docker", "ps"), name])',
        'shutil.which("docker")',
        'tools.find_program("docker")',
        'tools.check_program("docker")',
        'tools.command_output(["docker", "ps"])',
    ],
)
def test_search_detects_a_bare_docker_call(line: str) -> None:
    assert find_bare_docker_calls(f"import x\n{line}") == [2]
