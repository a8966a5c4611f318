"""The ssh server of a class: a login leads to the desk of its seat. No shell of the host, no files, no tunnels."""

import asyncio
import os
import re
import signal
import socket
import termios
from collections.abc import Callable, Sequence
from contextlib import suppress
from functools import partial

import asyncssh

from swarmdrill.base import places, programs
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.training.classroom import roster
from swarmdrill.training.classroom.roster import Seat

# A laptop that was closed says no goodbye.
KEEPALIVE_SECONDS = 30
_LOOK_SECONDS = 0.5
_CHUNK = 32768


def host_key() -> asyncssh.SSHKey:
    """The key by which trainees know this host; made once for a class."""
    file = places.classroom() / "host-key"
    if not file.exists() or not file.stat().st_size:
        file.touch(mode=0o600)
        asyncssh.generate_private_key("ssh-ed25519").write_private_key(file)
    return asyncssh.read_private_key(file)


def _seat(login: str) -> Seat | None:
    """Read anew each time: seats may be added while the class runs."""
    try:
        return roster.read().admitted(login)
    except UsageProblem:
        return None


class _Doorkeeper(asyncssh.SSHServer):
    """Lets in whoever knows a login. Everything else that ssh can ask for, asyncssh refuses by default."""

    def begin_auth(self, username: str) -> bool:
        """Any other name has to authenticate, and no way to do so is offered."""
        return _seat(username) is None


async def serve(address: str, port: int, desk: Sequence[str], opened: Callable[[int], None]) -> None:
    """Run `desk` for each login, with what the trainee asked for as one more word, until the class is taken down.

    `opened` is told the port once it listens. Raises UsageProblem where nobody can listen there.
    """
    try:
        server = await asyncssh.listen(
            address,
            port,
            server_factory=_Doorkeeper,
            server_host_keys=[host_key()],
            process_factory=partial(_session, desk),
            encoding=None,
            line_editor=False,
            agent_forwarding=False,
            gss_host=None,
            keepalive_interval=KEEPALIVE_SECONDS,
        )
    except OSError as problem:
        why = os.strerror(problem.errno) if problem.errno and problem.errno > 0 else str(problem)
        raise UsageProblem(
            said(
                "cannot listen on {address}, port {port} ({why}): choose another --port or --listen",
                address=address,
                port=port,
                why=why,
            )
        ) from None
    try:
        opened(server.get_port())
        while roster.file().exists():
            await asyncio.sleep(_LOOK_SECONDS)
    finally:
        server.close()


async def _session(desk: Sequence[str], client: "asyncssh.SSHServerProcess[bytes]") -> None:
    seat = _seat(client.get_extra_info("username"))
    if seat is None or client.subsystem:
        client.exit(1)
        return
    near, far = _ends(client)
    # Of the client's variables only this one, and as a plain name: it is looked up as a file.
    terminal = client.term_type if client.term_type and re.fullmatch(r"\w[\w.+-]*", client.term_type) else "dumb"
    try:
        try:
            variables = {**roster.read().variables(seat), "TERM": terminal}
            process = programs.start_session([*desk, client.command or ""], far, more=variables)
        finally:
            os.close(far)
        status = await _attended(client, near, process)
    finally:
        os.close(near)
    client.exit(status if status >= 0 else 128 - status)


def _ends(client: "asyncssh.SSHServerProcess[bytes]") -> tuple[int, int]:
    """This process's end and the desk's: of a terminal where the client has one."""
    if client.term_type is None:
        near, far = (each.detach() for each in socket.socketpair())
    else:
        near, far = os.openpty()
        termios.tcsetwinsize(near, (client.term_size[1], client.term_size[0]))
    os.set_blocking(near, False)
    return near, far


async def _attended(client: "asyncssh.SSHServerProcess[bytes]", near: int, process: programs.Process) -> int:
    """Carry bytes both ways until the desk ends or the trainee hangs up; return the desk's exit status."""
    typed, shown = asyncio.create_task(_to_desk(client, near)), asyncio.create_task(_to_client(client, near))
    gone = asyncio.create_task(client.wait_closed())
    try:
        await asyncio.wait((shown, gone), return_when=asyncio.FIRST_COMPLETED)
    finally:
        # It was not waited for yet, so its number is still its own. One that has ended keeps its status.
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGHUP)
        for task in (typed, shown, gone):
            task.cancel()
        await asyncio.gather(typed, shown, gone, return_exceptions=True)
    return await asyncio.to_thread(process.wait)


async def _to_client(client: "asyncssh.SSHServerProcess[bytes]", near: int) -> None:
    loop = asyncio.get_running_loop()
    with suppress(OSError):  # a terminal says its end by EIO
        while True:
            await _ready(near, loop.add_reader, loop.remove_reader)
            with suppress(BlockingIOError):
                if not (data := os.read(near, _CHUNK)):
                    return
                client.stdout.write(data)
                await client.stdout.drain()


async def _to_desk(client: "asyncssh.SSHServerProcess[bytes]", near: int) -> None:
    loop = asyncio.get_running_loop()
    while not client.stdin.at_eof():
        try:
            data = await client.stdin.read(_CHUNK)
        except asyncssh.TerminalSizeChanged as size:
            termios.tcsetwinsize(near, (size.height, size.width))
            continue
        while data:
            await _ready(near, loop.add_writer, loop.remove_writer)
            with suppress(BlockingIOError):
                data = data[os.write(near, data) :]
    if client.term_type is None:
        with socket.socket(fileno=os.dup(near)) as end:
            end.shutdown(socket.SHUT_WR)


async def _ready(end: int, watch: Callable[[int, Callable[[], None]], None], forget: Callable[[int], bool]) -> None:
    ready = asyncio.Event()
    watch(end, ready.set)
    try:
        await ready.wait()
    finally:
        forget(end)
