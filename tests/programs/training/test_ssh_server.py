"""The SSH server of a training class, on loopback and with `sh` in place of the trainee's prompt.

Each trainee has a seat, such as trainee02. The login name is the seat plus a secret.
"""

import asyncio
from collections.abc import Awaitable, Callable
from pathlib import Path

import asyncssh
import pytest
from asyncssh import SSHClientConnection

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.training.classroom import roster, ssh_server


@pytest.fixture(autouse=True)
def two_seats(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv(locations.STATE_VARIABLE, str(tmp_path))
    roster.new_roster().with_seats(2).save()


def _with_connection(client: Callable[[SSHClientConnection], Awaitable[object]], login: str = "") -> None:
    """Start the server and run `client` on a connection to it, as `login` or by default as trainee02."""

    async def serve_and_connect() -> None:
        port: asyncio.Future[int] = asyncio.Future()
        shell_command = ("env", "--default-signal=HUP", "sh", "-c")
        server = asyncio.create_task(ssh_server.serve("127.0.0.1", 0, shell_command, port.set_result))
        options = {"known_hosts": None, "config": None, "client_keys": None, "password": "anything"}
        name = login or roster.load_roster().seats[1].login
        async with asyncssh.connect("127.0.0.1", await port, username=name, **options) as connection:
            await client(connection)
        server.cancel()

    asyncio.run(asyncio.wait_for(serve_and_connect(), 60))


def test_login_without_its_secret_is_refused() -> None:
    with pytest.raises(asyncssh.PermissionDenied):
        _with_connection(lambda connection: connection.run("true"), login="trainee02")


def test_io_and_exit_status_are_relayed_and_the_client_cannot_choose_its_seat() -> None:
    async def client(connection: SSHClientConnection) -> None:
        large_input = "x" * 1_000_000
        other_seat = {locations.TRAINEE_VARIABLE: "trainee01"}
        result = await connection.run("echo $SWARMDRILL_SEAT; cat; exit 3", input=large_input, env=other_seat)
        assert result.exit_status == 3
        # Compared outside the assertion, so that pytest does not diff a megabyte on failure.
        has_own_seat_and_all_input = result.stdout == f"trainee02\n{large_input}"
        assert has_own_seat_and_all_input

    _with_connection(client)


def test_pty_follows_the_client_window_size() -> None:
    async def client(connection: SSHClientConnection) -> None:
        shell = await connection.create_process("stty size; read _; stty size", term_type="xterm", term_size=(100, 30))
        assert (await shell.stdout.readline()).strip() == "30 100"
        shell.change_terminal_size(90, 20)
        shell.stdin.write("\n")
        assert (await shell.stdout.read()).strip() == "20 90"

    _with_connection(client)


def test_disconnect_ends_the_running_command() -> None:
    async def client(connection: SSHClientConnection) -> None:
        shell = await connection.create_process("echo $$; exec sleep 100")
        pid = (await shell.stdout.readline()).strip()
        process = Path("/proc", pid)
        assert process.exists()
        connection.abort()
        while process.exists():
            await asyncio.sleep(0.01)

    _with_connection(client)


def test_tunnels_sftp_and_a_second_server_are_refused(tmp_path: Path) -> None:
    async def client(connection: SSHClientConnection) -> None:
        address, port = connection.get_extra_info("peername")
        with pytest.raises(asyncssh.ChannelOpenError):
            await connection.open_connection(address, port)
        async with await asyncio.start_unix_server(lambda *_: None, tmp_path / "s"):
            with pytest.raises(asyncssh.ChannelOpenError):
                await connection.open_unix_connection(str(tmp_path / "s"))
        with pytest.raises(asyncssh.ChannelListenError):
            await connection.forward_remote_port(address, 0, address, port)
        with pytest.raises(asyncssh.ChannelOpenError):
            await connection.start_sftp_client()
        with pytest.raises(UsageProblem, match="already in use"):
            await ssh_server.serve(address, port, (), print)

    _with_connection(client)
