"""Running docker on the host (`Engine.docker`) or a machine (`Engine.typed`): output, errors, timeouts.

EngineSilent means that the daemon did not answer, and EngineRefused that it answered with an error.
"""

from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from fakes.cluster import machine
from fakes.programs import Shim, only_shims
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.events import CommandFinished
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.machines.ssh import CommandResult, CommandTimeout, MachineUnreachable
from swarmdrill._internal.lab.swarm.engine import MAX_CONFLICT_RETRIES, Engine
from swarmdrill._internal.lab.swarm.replies import EngineRefused, EngineSilent


@pytest.fixture
def install_program(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Shim:
    """Return a function that installs a fake program, given its name and shell script. It hides the real ones."""
    return only_shims(tmp_path / "bin", monkeypatch)


@pytest.fixture
def engine(tmp_path: Path) -> Iterator[Engine]:
    remote = SimpleNamespace(forward_socket=lambda local, there: None, is_connected=True)
    engine = Engine(SimpleNamespace(name="manager1", clock=Clock(), remote=remote), tmp_path / "sockets", "docker")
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


def test_call_uses_the_engines_socket_and_emits_an_event(
    install_program: Shim, engine: Engine, command_events: list[CommandFinished]
) -> None:
    # The client is called as `docker --config DIRECTORY --host SOCKET node ls`. It prints all but the two paths.
    install_program("docker", 'echo "$1 $3 $5 $6"; case $4 in unix:///*/engine.sock) ;; *) exit 9 ;; esac')
    assert engine.docker("node", "ls", why=message("who is there?")).or_raise() == "--config --host node ls\n"
    (event,) = command_events
    assert event.machine == "manager1"
    assert event.command == "docker node ls"
    assert event.exit_status == 0
    assert event.stdout == "--config --host node ls\n"
    assert event.stderr == ""
    # `why` is the command's purpose, for the report.
    assert event.why == "who is there?"
    assert event.duration > 0


@pytest.mark.parametrize(
    ("line", "recorded", "is_shown"),
    [
        ("service inspect web", None, False),
        ("inspect --format={{.Config.Env}} ls", None, False),
        ("service logs web", None, False),
        ("exec web env", None, False),
        ("ps --no-trunc", None, False),
        ("config ls --format={{.Labels}}", None, False),
        ("config ls", None, True),
        ("stack ps shop", None, True),
        ("service inspect web", True, True),
        ("service ls", False, False),
    ],
)
def test_only_listings_are_recorded_by_default(install_program, engine, command_events, line, recorded, is_shown):
    install_program("docker", "printf hunter2")
    assert engine.docker(*line.split(), recorded=recorded).stdout == "hunter2"
    assert command_events[0].stdout == ("hunter2" if is_shown else "7 characters, not shown")


def test_connection_reopens_after_close_but_not_after_the_final_shutdown(
    install_program: Shim, engine: Engine, tmp_path: Path
) -> None:
    """Regression: a thread that kept polling after Ctrl-C recreated a directory of the removed lab."""
    install_program("docker", "exit 0")
    engine.docker("node", "ls")
    engine.close()
    engine.docker("node", "ls")
    assert list((tmp_path / "sockets").iterdir())
    engine.end()  # the final shutdown
    with pytest.raises(MachineUnreachable, match="manager1: the connection to its lab is already closed"):
        engine.docker("node", "ls")
    assert not (tmp_path / "sockets").exists()


def test_socket_directory_stays_while_another_process_uses_it(install_program, engine, tmp_path):
    install_program("docker", "exit 0")
    engine.docker("node", "ls")
    (other := tmp_path / "sockets" / "0").mkdir()
    engine.close()
    assert list(other.parent.iterdir()) == [other]


def test_call_succeeds_if_another_process_removes_the_socket_directory(install_program, engine, tmp_path, monkeypatch):
    install_program("docker", "exit 0")
    pending, mkdir = [tmp_path / "sockets"], Path.mkdir

    def mkdir_after_removal(path, **options):
        if path.parent in pending:
            pending.pop().rmdir()
        mkdir(path, **options)

    monkeypatch.setattr(Path, "mkdir", mkdir_after_removal)
    assert engine.docker("node", "ls").succeeded
    assert not pending
    assert (tmp_path / "sockets").stat().st_mode & 0o777 == 0o700


def test_refusal_has_the_clients_stderr(
    install_program: Shim, engine: Engine, command_events: list[CommandFinished]
) -> None:
    install_program("docker", "echo half; echo 'The swarm does not have a leader' >&2; exit 1")
    reply = engine.docker("node", "ls", "--quiet")
    with pytest.raises(EngineRefused, match=r"manager1: docker node ls --quiet: The swarm does not") as raised:
        reply.or_raise()
    assert raised.value.stderr == "The swarm does not have a leader"
    assert command_events[0].exit_status == 1
    assert command_events[0].stdout == "half\n"


def test_hanging_client_times_out(install_program: Shim, engine: Engine, command_events: list[CommandFinished]) -> None:
    install_program("docker", "exec sleep 60")
    with pytest.raises(EngineSilent, match="no answer within 1 s"):
        engine.docker("node", "ls", timeout=1)
    assert command_events[0].exit_status is None
    assert command_events[0].duration < 30


def test_output_before_a_timeout_is_recorded(
    install_program: Shim, engine: Engine, command_events: list[CommandFinished]
) -> None:
    install_program("docker", r"printf 'half\377'; echo 'WARNING: slow' >&2; exec sleep 60")
    with pytest.raises(EngineSilent) as raised:
        engine.docker("node", "ls", timeout=1)
    assert raised.value.stderr == "no answer within 1 s"
    assert command_events[0].stdout == "half\ufffd"  # the invalid byte is replaced
    assert command_events[0].stderr == "WARNING: slow\nno answer within 1 s"


def test_connection_error_counts_as_unanswered(install_program: Shim, engine: Engine) -> None:
    install_program("docker", "echo 'error during connect: Get \"http://x/nodes\": EOF' >&2; exit 1")
    with pytest.raises(EngineSilent, match="EOF"):
        engine.docker("node", "ls")


def test_lost_ssh_connection_is_not_blamed_on_the_daemon(install_program: Shim, engine: Engine) -> None:
    install_program("docker", "echo 'unexpected EOF' >&2; exit 1")
    cast(Any, engine)._shell.remote.is_connected = False
    with pytest.raises(MachineUnreachable, match="manager1: connection lost: manager1: docker node ls: unexpected EOF"):
        engine.docker("node", "ls")


def test_missing_client_is_reported(install_program: Shim, engine: Engine) -> None:
    del install_program  # the fixture hides the real client, and no fake one is installed
    with pytest.raises(LabBroken, match="docker client is missing on this host"):
        engine.docker("node", "ls")


def success(stdout: str) -> CommandResult:
    return CommandResult(exit_status=0, stdout=stdout, stderr="", duration=0.5)


def failure(stderr: str) -> CommandResult:
    return CommandResult(exit_status=1, stdout="", stderr=stderr, duration=0.5)


class TestClientOnTheMachine:
    """`Engine.typed` runs the machine's own client in its shell."""

    @pytest.fixture
    def commands(self) -> list[str]:
        return []

    def make_engine(self, commands: list[str], result: CommandResult | Exception, tmp_path: Path) -> Engine:
        """Return an engine whose shell appends each command to `commands`, and then returns or raises `result`."""

        def run(command: str) -> CommandResult:
            commands.append(command)
            if isinstance(result, Exception):
                raise result
            return result

        return Engine(machine("manager1", run=run).shell, tmp_path, "docker")

    def test_success_returns_the_output(self, commands: list[str], tmp_path: Path) -> None:
        reply = self.make_engine(commands, success("done\n"), tmp_path).typed("service rm web")
        assert reply.text == "done"
        assert reply.seconds == 0.5
        assert reply.command == "docker service rm web"
        assert commands == ["docker service rm web"]

    def test_refusal_is_returned_without_a_retry(self, commands: list[str], tmp_path: Path) -> None:
        result = failure("Error response from daemon: no")
        assert self.make_engine(commands, result, tmp_path).typed("service rm web").refused("no")
        assert len(commands) == 1

    @pytest.mark.parametrize(
        ("conflicts", "succeeds"), [(2, True), (MAX_CONFLICT_RETRIES, False)], ids=["below the limit", "at the limit"]
    )
    def test_out_of_sequence_update_is_retried_up_to_the_limit(
        self, tmp_path: Path, conflicts: int, succeeds: bool
    ) -> None:
        error = "Error response from daemon: rpc error: code = Unknown desc = update out of sequence"
        # MAX_CONFLICT_RETRIES limits the total number of attempts, including the first.
        results = [failure(error)] * conflicts + [success("promoted")]
        engine = Engine(machine("manager1", run=lambda _: results.pop(0)).shell, tmp_path, "docker")
        assert engine.typed("node promote worker1").succeeded is succeeds
        # At the limit, the engine gives up before it reaches the successful result.
        assert len(results) == (0 if succeeds else 1)

    def test_connection_error_counts_as_a_silent_daemon(self, commands: list[str], tmp_path: Path) -> None:
        result = failure("Cannot connect to the Docker daemon at unix:///var/run/docker.sock.")
        with pytest.raises(EngineSilent, match="Cannot connect"):
            self.make_engine(commands, result, tmp_path).typed("service rm web")

    def test_timeout_counts_as_unanswered(self, commands: list[str], tmp_path: Path) -> None:
        with pytest.raises(EngineSilent, match="manager1: docker service rm web: no answer within"):
            self.make_engine(commands, CommandTimeout(message("late")), tmp_path).typed("service rm web")

    def test_unreachable_machine_error_propagates(self, commands: list[str], tmp_path: Path) -> None:
        with pytest.raises(MachineUnreachable, match="gone"):
            self.make_engine(commands, MachineUnreachable(message("gone")), tmp_path).typed("service rm web")


def test_undecodable_output_is_replaced(install_program: Shim, engine: Engine) -> None:
    install_program("docker", r"printf 'a\377b'")
    assert engine.docker("version").stdout == "a\ufffdb"
