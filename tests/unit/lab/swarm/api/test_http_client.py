"""Listing objects over the Engine API (`Engine.listed`) from a fake daemon: success, errors and timeouts."""

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import CommandFinished
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm.api import http_client
from swarmdrill._internal.lab.swarm.api.lists import CONFIGS
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.lab.swarm.replies import EngineRefused, EngineSilent

CONFIG_LIST = b'[{"ID": "c1", "Spec": {"Name": "page", "Data": "c2VjcmV0"}}]'  # the data is "secret" in base64
NO_LEADER = b'{"message": "rpc error: The swarm does not have a leader."}'
SetResponse = Callable[[bytes], None]


def http_response(status: str, body: bytes) -> bytes:
    return f"HTTP/1.1 {status}\r\nContent-Length: {len(body)}\r\n\r\n".encode() + body


@pytest.fixture
def remote() -> SimpleNamespace:
    """Return a fake SSH connection. Tests replace `forward_socket` to listen where the tunnel's socket would be."""
    return SimpleNamespace(forward_socket=lambda local, remote_path: None, is_connected=True)


@pytest.fixture
def engine(tmp_path: Path, remote: SimpleNamespace) -> Iterator[Engine]:
    engine = Engine(SimpleNamespace(name="manager1", clock=Clock(), remote=remote), tmp_path / "sockets", "docker")
    yield engine
    engine.close()


@pytest.fixture
def set_response(remote: SimpleNamespace) -> Iterator[SetResponse]:
    """Return a function that makes a fake daemon send the given bytes to the next request and disconnect."""
    server = socket.socket(socket.AF_UNIX)
    threads: list[threading.Thread] = []

    def answer(response: bytes) -> None:
        connection, _ = server.accept()
        with connection:
            connection.recv(4096)
            connection.sendall(response)

    def start(response: bytes) -> None:
        def listen(local: Path, remote_path: str) -> None:
            server.bind(str(local))
            server.listen()
            threads.append(threading.Thread(target=answer, args=(response,)))
            threads[-1].start()

        remote.forward_socket = listen

    yield start
    for thread in threads:
        thread.join()
    server.close()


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


def test_rows_and_trace_event_have_only_the_selected_columns(
    engine: Engine, set_response: SetResponse, command_events: list[CommandFinished]
) -> None:
    set_response(http_response("200 OK", CONFIG_LIST))
    assert engine.listed(CONFIGS, why=message("which are there?")).rows() == ({"ID": "c1", "Name": "page"},)
    (event,) = command_events
    assert event.machine == "manager1"
    assert event.command == "GET /configs"
    assert event.exit_status == 0
    assert event.stdout == '{"ID": "c1", "Name": "page"}\n'
    assert event.why == "which are there?"


def test_whole_documents_stay_out_of_the_trace(engine, set_response, command_events):
    set_response(http_response("200 OK", CONFIG_LIST))
    (config,) = engine.listed(CONFIGS.full_documents, why=message("which are there?")).documents()
    assert config["Spec"]["Data"] == "c2VjcmV0"
    assert [(each.command, each.stdout) for each in command_events] == [("GET /configs", "")]


def test_config_is_posted_without_a_client(engine: Engine, monkeypatch: pytest.MonkeyPatch) -> None:
    """The config is created by an HTTP request, without starting the docker command-line client."""
    posted = []

    def post(_socket: Path, resource: str, document: object, *, timeout: float) -> http_client.ApiResponse:
        posted.append((resource, document))
        return http_client.ApiResponse({"ID": "c1"})

    monkeypatch.setattr(http_client, "post", post)
    assert engine.create_config("page", b"secret", labels={"a": "b"}).succeeded
    assert posted == [("/configs/create", {"Name": "page", "Labels": {"a": "b"}, "Data": "c2VjcmV0"})]


def test_refusal_has_the_daemons_message(
    engine: Engine, set_response: SetResponse, command_events: list[CommandFinished]
) -> None:
    set_response(http_response("503 Service Unavailable", NO_LEADER))
    with pytest.raises(
        EngineRefused, match=r"manager1: docker config ls: Error response from daemon: rpc error: The sw"
    ):
        engine.listed(CONFIGS).rows()
    assert command_events[0].exit_status == 1  # as the docker client would exit


@pytest.mark.parametrize(
    "response",
    [b"", http_response("200 OK", CONFIG_LIST)[:-5], http_response("200 OK", b"half"), b"what?\r\n\r\n"],
    ids=["nothing", "truncated body", "not JSON", "not HTTP"],
)
def test_incomplete_or_invalid_response_counts_as_unanswered(
    engine: Engine, set_response: SetResponse, command_events: list[CommandFinished], response: bytes
) -> None:
    set_response(response)
    with pytest.raises(EngineSilent, match="manager1: docker config ls: no answer: "):
        engine.listed(CONFIGS).rows()
    assert command_events[0].exit_status is None


def test_daemon_that_sends_nothing_times_out(engine: Engine, remote: SimpleNamespace) -> None:
    with socket.socket(socket.AF_UNIX) as server:

        def listen(local: Path, remote_path: str) -> None:
            server.bind(str(local))
            server.listen()

        remote.forward_socket = listen
        with pytest.raises(EngineSilent, match="no answer within 1 s"):
            engine.listed(CONFIGS, timeout=1).rows()


def test_trickling_response_times_out(engine: Engine, remote: SimpleNamespace) -> None:
    """The timeout covers the whole response, not each read."""
    test_finished = threading.Event()
    with socket.socket(socket.AF_UNIX) as server:

        def trickle() -> None:
            connection, _ = server.accept()
            with connection, suppress(OSError):
                connection.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 1000000\r\n\r\n")
                while not test_finished.wait(0.05):
                    connection.sendall(b" ")

        def listen(local: Path, remote_path: str) -> None:
            server.bind(str(local))
            server.listen()
            threading.Thread(target=trickle).start()

        remote.forward_socket = listen
        try:
            with pytest.raises(EngineSilent, match="no answer within 1 s"):
                engine.listed(CONFIGS, timeout=1).rows()
        finally:
            test_finished.set()


def test_lost_ssh_connection_is_not_blamed_on_the_daemon(
    engine: Engine, set_response: SetResponse, remote: SimpleNamespace
) -> None:
    set_response(b"")
    remote.is_connected = False
    with pytest.raises(MachineUnreachable, match="connection lost: manager1: docker config ls: no answer"):
        engine.listed(CONFIGS).rows()


@pytest.mark.parametrize(
    ("response", "may_lead"),
    [
        pytest.param(http_response("200 OK", b"# TYPE gauge\nswarm_manager_leader 0\n"), False, id="follower"),
        pytest.param(http_response("200 OK", b"# TYPE gauge\nswarm_manager_leader 1\n"), True, id="leader"),
        pytest.param(http_response("404 Not Found", b"404 page not found\n"), True, id="no such metric"),
        pytest.param(b"", True, id="no answer"),
    ],
)
def test_only_its_metrics_rule_out_that_an_engine_leads(
    engine: Engine, set_response: SetResponse, remote: SimpleNamespace, response: bytes, may_lead: bool
) -> None:
    set_response(response)
    listen = remote.forward_socket
    remote.forward_socket = lambda local, path: listen(local, path) if path.endswith("/metrics.sock") else None
    assert engine.may_lead() is may_lead
