"""Resolution of the Docker client's default engine address, and its redaction for results."""

import json
from pathlib import Path

import pytest

from fakes.programs import Shim, only_shims
from swarmdrill._internal.host import address
from swarmdrill._internal.host.address import DEFAULT_SOCKET


@pytest.fixture
def shim(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """Return `shim(name, code)`, which writes a fake shell program into the only directory in PATH."""
    monkeypatch.setenv("DOCKER_CONFIG", str(tmp_path))
    return only_shims(tmp_path / "bin", monkeypatch)


def install_client(shim: Shim) -> str:
    """Install a fake docker client that knows only the context `rootless`, and return its path."""
    return str(
        shim(
            "docker",
            'case "$*" in "context inspect "*" rootless") echo unix:///run/user/7/docker.sock ;; *) exit 1 ;; esac',
        )
    )


def select_context(tmp_path: Path, context: object) -> None:
    (tmp_path / "config.json").write_text(json.dumps({"currentContext": context}), encoding="utf-8")


def test_default_socket_is_used_without_running_the_client(shim: Shim, tmp_path: Path) -> None:
    shim("docker", f"touch {tmp_path}/asked")
    assert address.resolve_engine_address("docker") == DEFAULT_SOCKET
    assert not (tmp_path / "asked").exists()


@pytest.mark.parametrize("text", ["", "no json", "[]", '{"auths": {}}', '{"currentContext": "default"}'])
def test_configuration_without_a_context_gives_the_default_socket(shim: Shim, tmp_path: Path, text: str) -> None:
    (tmp_path / "config.json").write_text(text, encoding="utf-8")
    assert address.resolve_engine_address(install_client(shim)) == DEFAULT_SOCKET


def test_docker_host_overrides_docker_context_which_overrides_the_configuration(
    shim: Shim, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    program = install_client(shim)
    select_context(tmp_path, "rootless")
    assert address.resolve_engine_address(program) == "unix:///run/user/7/docker.sock"
    monkeypatch.setenv("DOCKER_CONTEXT", "default")
    assert address.resolve_engine_address(program) == DEFAULT_SOCKET
    monkeypatch.setenv("DOCKER_HOST", "tcp://drill.example:2376")
    assert address.resolve_engine_address(program) == "tcp://drill.example:2376"


def test_missing_context_gives_an_unreachable_address(shim: Shim, tmp_path: Path) -> None:
    select_context(tmp_path, "gone")
    assert address.resolve_engine_address(install_client(shim)) == "unix:///no-context-is-called/gone"


@pytest.mark.parametrize(
    ("original", "redacted"),
    [
        (DEFAULT_SOCKET, DEFAULT_SOCKET),
        ("unix:///tmp/x/docker.sock", "unix:///tmp/x/docker.sock"),
        ("unix:///home/me/.docker/run/docker.sock", "unix://~/.docker/run/docker.sock"),
        ("unix:///home/meg/docker.sock", "unix:///home/meg/docker.sock"),
        ("ssh://me@build.example", "ssh://[redacted]"),
        ("tcp://me:sesame@10.0.0.5:2376", "tcp://[redacted]"),
        ("build.example:2375", "[redacted]"),
    ],
)
def test_user_and_host_names_are_redacted(original: str, redacted: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HOME", "/home/me")
    assert address.redact_address(original) == redacted
