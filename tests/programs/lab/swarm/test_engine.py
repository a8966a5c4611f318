"""`Engine.ask` tells refusals, silence and lab failures apart.

It queries Docker through python-on-whales. The docker client is a fake.
"""

import os
import socket
from collections.abc import Callable, Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.events import CommandFinished
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.host import client, recorded_calls
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.replies import EngineError, EngineRefused, EngineSilent

InstallProgram = Callable[[str, str], None]


@pytest.fixture
def install_program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> InstallProgram:
    """Return a function that writes a fake program, such as docker, to the front of PATH."""
    programs = tmp_path / "bin"
    programs.mkdir()
    monkeypatch.setenv("PATH", f"{programs}{os.pathsep}{os.environ['PATH']}")
    monkeypatch.setattr(client, "pin_path", lambda: tmp_path / "nothing-chosen" / "docker")

    def write(name: str, body: str) -> None:
        (programs / name).write_text(f"#!/bin/sh\n{body}\n", encoding="utf-8")
        (programs / name).chmod(0o755)

    return write


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[Engine]:
    """An engine without a real SSH tunnel, whose client is the `docker` that `install_program` writes."""
    remote = SimpleNamespace(forward_socket=lambda local, remote_path: None, is_connected=True)
    engine = Engine(
        SimpleNamespace(name="manager1", clock=Clock(), remote=remote),
        tmp_path / "sockets",
        str(tmp_path / "bin" / "docker"),
    )
    yield engine
    engine.close()


@pytest.fixture
def command_events() -> Iterator[list[CommandFinished]]:
    """Collect the trace's events for finished commands."""
    events: list[CommandFinished] = []

    def collect(event: object) -> None:
        if isinstance(event, CommandFinished):
            events.append(event)

    unsubscribe = trace.TRACE.subscribe(collect)
    yield events
    unsubscribe()


class TestAsk:
    def test_failure_of_the_recorder_is_a_broken_lab(
        self, install_program: InstallProgram, engine: Engine, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        install_program("docker", "echo SWMTKN-token")
        recorder = tmp_path / "recorder"  # the wrapper that runs and records the client
        monkeypatch.setattr(recorded_calls, "RECORDER", recorder)
        recorder.write_text("#!/bin/sh\necho 'Cannot open: Too many open files' >&2; exit 125\n", encoding="utf-8")
        recorder.chmod(0o755)
        with pytest.raises(LabBroken, match="the docker client was not run: Cannot open: Too many"):
            engine.ask(lambda client: client.swarm.join_token("worker"))

    def test_result_is_returned(self, install_program: InstallProgram, engine: Engine) -> None:
        install_program("docker", "echo SWMTKN-token")
        assert engine.ask(lambda client: client.swarm.join_token("worker")) == "SWMTKN-token"

    @pytest.mark.parametrize(
        ("stderr", "error_class"),
        [
            ("Error response from daemon: The swarm does not have a leader.", EngineRefused),
            ("Cannot connect to the Docker daemon", EngineSilent),
        ],
        ids=["refusal", "no answer"],
    )
    def test_refusal_and_silence_are_distinguished(
        self, install_program: InstallProgram, engine: Engine, stderr: str, error_class: type[EngineError]
    ) -> None:
        install_program("docker", f"echo '{stderr}' >&2; exit 1")
        with pytest.raises(error_class, match=stderr):
            engine.ask(lambda client: client.swarm.join_token("worker"))

    def test_hanging_client_times_out(
        self, install_program: InstallProgram, engine: Engine, command_events: list[CommandFinished]
    ) -> None:
        install_program("docker", "exec sleep 60")
        with pytest.raises(EngineSilent, match="no answer within 1 s"):
            engine.ask(lambda client: client.swarm.join_token("worker"), timeout=1)
        assert command_events[0].exit_status is None

    @pytest.mark.parametrize("length", [10, 200])
    def test_socket_works_below_a_long_temporary_directory(
        self, install_program: InstallProgram, tmp_path: Path, length: int
    ) -> None:
        """The socket's path must fit the 107-byte limit for both the tunnel and the client."""
        # The client's fourth argument is the value of --host.
        install_program("docker", 'socket=${4#unix://}; [ -S "$socket" ] && [ ${#socket} -le 107 ] && echo found')
        bound_sockets = []

        def forward(local: Path, remote_path: str) -> None:
            """Stand in for the SSH tunnel by creating its local socket."""
            del remote_path
            bound_sockets.append(socket.socket(socket.AF_UNIX))
            bound_sockets[0].bind(str(local))

        remote = SimpleNamespace(forward_socket=forward, is_connected=True)
        long_directory = tmp_path / ("x" * length)
        long_directory.mkdir()
        shell = SimpleNamespace(name="manager1", clock=Clock(), remote=remote)
        engine = Engine(shell, long_directory / "sockets", str(tmp_path / "bin" / "docker"))
        assert engine.docker("version").or_raise() == "found\n"
        bound_sockets[0].close()
        engine.close()
        assert list(long_directory.iterdir()) == []


def test_documents_of_python_on_whales_are_not_recorded(install_program, engine, command_events):
    install_program("docker", """echo '[{"ID": "a", "Spec": {"Labels": {"auth": "hunter2"}}}]'""")
    assert engine.ask(lambda docker: docker.service.inspect("web").spec.labels) == {"auth": "hunter2"}
    assert {each.stdout for each in command_events} == {"55 characters, not shown"}
