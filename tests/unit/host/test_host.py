"""A `Host` passes its Docker Engine's address to every client call, even if DOCKER_HOST changes later."""

from pathlib import Path

import pytest

from fakes.programs import Shim, only_shims
from swarmdrill._internal.base.programs import ClientFailed, ProgramResult
from swarmdrill._internal.host import engine
from swarmdrill._internal.host.address import DEFAULT_SOCKET
from swarmdrill._internal.host.host import Host, this_host

ADDRESS = "unix:///tmp/other/docker.sock"


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """Return `shim(name, code)`, which writes a fake shell program into the only directory in PATH."""
    return only_shims(tmp_path / "bin", monkeypatch)


def test_every_call_passes_the_engine_address(shim: Shim, monkeypatch: pytest.MonkeyPatch) -> None:
    shim("docker", 'echo "$*"')
    host = this_host(ADDRESS)
    monkeypatch.setenv("DOCKER_HOST", "unix:///nowhere")
    assert host.docker("ps", "--all") == f"--host {ADDRESS} ps --all"


def test_host_knows_whether_it_uses_the_default_socket(shim: Shim) -> None:
    assert not this_host(ADDRESS).uses_default_socket
    assert this_host(DEFAULT_SOCKET).uses_default_socket


def test_docker_host_is_resolved_once(shim: Shim, monkeypatch: pytest.MonkeyPatch) -> None:
    shim("docker", 'echo "$*"')
    monkeypatch.setenv("DOCKER_HOST", ADDRESS)
    host = this_host()
    monkeypatch.delenv("DOCKER_HOST")
    assert host.docker("info") == f"--host {ADDRESS} info"
    assert this_host().engine == DEFAULT_SOCKET


def test_environment_points_child_programs_to_the_same_engine(shim: Shim, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("DOCKER_CONTEXT", "rootless")
    monkeypatch.setenv("DOCKER_HOST", "unix:///nowhere")
    variables = this_host(ADDRESS).environment()
    assert variables["DOCKER_HOST"] == ADDRESS
    assert "DOCKER_CONTEXT" not in variables


def test_programs_are_started_through_the_hosts_runner(shim: Shim) -> None:
    """A remote host must start nothing locally."""
    started: list[list[str]] = []

    def run(command: list[str], **_: object) -> ProgramResult:
        started.append([*command])
        return ProgramResult(0, "24.0.7\n", "", 0.0)

    failing_client = str(shim("docker", "exit 9"))
    other = Host(name="another computer", client=failing_client, engine=ADDRESS, run=run)  # type: ignore[arg-type]
    assert other.docker("info") == "24.0.7"
    assert engine.query_engine(other).version == "24.0.7"
    assert [command[1:3] for command in started] == [["--host", ADDRESS]] * 2


def test_client_error_includes_the_engine_address(shim: Shim) -> None:
    shim("docker", "echo cannot connect >&2; exit 1")
    with pytest.raises(ClientFailed, match=rf"--host {ADDRESS} ps: cannot connect"):
        this_host(ADDRESS).docker("ps")
