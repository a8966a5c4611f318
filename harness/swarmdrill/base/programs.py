"""Run programs of this host. Everything that this project starts here is started in this module, and nowhere else."""

import os
import shlex
import signal
import subprocess
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import BinaryIO, Protocol

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import Message, quoted, said
from swarmdrill.base.settings import how_to


def _timeout_scale() -> float:
    try:
        return min(max(1.0, float(os.environ.get("SWARMDRILL_TIMEOUT_SCALE", "1"))), 100.0)
    except ValueError:  # the settings report it
        return 1.0


# Stretches the timeouts of this host's own programs, which also run where no settings have been read.
HOST_SCALE = _timeout_scale()
CALL_SECONDS = round(60 * HOST_SCALE)
# A program that goes on while its caller does something else.
Process = subprocess.Popen[bytes]
# What a library raises that runs a program by itself, such as python-vagrant.
ProgramFailed = subprocess.CalledProcessError
Command = Sequence[str | os.PathLike[str]]


@dataclass(frozen=True)
class Ended:
    """A program that ended. `status` is None where it was killed at its time-out; what it had said by then is there.

    `stdout` and `stderr` are text, bytes that are no UTF-8 replaced; `seconds` is how long it ran.
    """

    status: int | None
    stdout: str
    stderr: str
    seconds: float

    @property
    def ok(self) -> bool:
        return self.status == 0


class ClientFailed(LabBroken):
    """A call failed or was not answered in time; `words` is what the client printed on stderr."""

    def __init__(self, command: str, words: Message) -> None:
        self.words = str(words)
        super().__init__(said("{command}: {words}", command=command, words=words))


def forked(work: Callable[[], None]) -> Callable[[], int | None]:
    """Do `work` in a copy of this process, which has no thread yet. What is returned waits for its exit status."""
    import multiprocessing  # noqa: PLC0415  (only a live demo needs it)

    process = multiprocessing.get_context("fork").Process(target=work)
    process.start()

    def status() -> int | None:
        process.join()
        return process.exitcode

    return status


def on_this_terminal(command: Command) -> int:
    """Run a program that has this terminal to itself until it ends, Ctrl-C included; return its exit status."""
    # To ignore the signal would be inherited.
    before = signal.signal(signal.SIGINT, lambda *_: None)
    try:
        return subprocess.call(command)
    finally:
        signal.signal(signal.SIGINT, before)


def in_foreground(command: Command) -> int:
    """Run a program with this process's streams, and return its exit status.

    Ctrl-C reaches it from the terminal, and SIGTERM is passed on. Either raises KeyboardInterrupt once it has ended.
    """
    received: list[int] = []
    process: Process | None = None

    def note(number: int, _: object) -> None:
        received.append(number)
        if process and number == signal.SIGTERM:
            process.terminate()

    before = {number: signal.signal(number, note) for number in (signal.SIGINT, signal.SIGTERM)}
    try:
        process = subprocess.Popen(command)
        if received:  # while it was started
            process.terminate()
        status = process.wait()
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
    if received:
        raise KeyboardInterrupt
    return status


def run(
    command: Command,
    *,
    timeout: float,
    more: Mapping[str, str] | None = None,
    environment: Mapping[str, str] | None = None,
    cwd: Path | None = None,
    merged: bool = False,
    stdin: Path | None = None,
) -> Ended:
    """Run a program to its end.

    Args:
        command: its words. The first is a path, or looked for in PATH.
        timeout: seconds after which it is killed.
        more: variables beside those of this process.
        environment: all its variables, in the place of this process's.
        cwd: its working directory.
        merged: let both streams be one, as a terminal shows them; it is in `stdout`.
        stdin: the file that it reads; without one it has no standard input.

    Raises:
        OSError: it cannot be started, for instance since it is not there.
    """
    started = time.monotonic()
    status: int | None
    stdout: bytes | None
    stderr: bytes | None
    try:
        with Path(stdin or os.devnull).open("rb") as read:
            done = subprocess.run(
                command,
                stdin=read,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT if merged else subprocess.PIPE,
                timeout=timeout,
                env=dict(os.environ if environment is None else environment) | dict(more or {}),
                cwd=cwd,
                check=False,
            )
        status, stdout, stderr = done.returncode, done.stdout, done.stderr
    except subprocess.TimeoutExpired as late:
        status, stdout, stderr = None, late.stdout, late.stderr
    return Ended(status, _text(stdout), _text(stderr), time.monotonic() - started)


class Runner(Protocol):
    """Starts programs on a computer, as `run` does it on this one."""

    def __call__(
        self,
        command: Command,
        *,
        timeout: float,
        more: Mapping[str, str] | None = None,
        environment: Mapping[str, str] | None = None,
        cwd: Path | None = None,
        merged: bool = False,
    ) -> Ended:
        """Run it to its end; `timeout` in seconds."""


def call(*command: str, timeout: float = CALL_SECONDS, run: Runner = run) -> str:
    """Run `command` and return what it prints, stripped; `timeout` in seconds. Raises ClientFailed.

    `run` is how it is started, where that is not as `run` here does it.
    """
    shown = shlex.join(command)
    try:
        ended = run(command, timeout=timeout)
    except FileNotFoundError:
        missing = said("{program} is missing: run `{setup}`", program=command[0], setup=how_to("setup"))
        raise ClientFailed(shown, missing) from None
    if ended.status is None:
        raise ClientFailed(shown, said("no answer within {seconds:.0f} s", seconds=timeout))
    if not ended.ok:
        raise ClientFailed(shown, quoted(ended.stderr.strip()))
    return ended.stdout.strip()


def start_daemon(command: Command, log: BinaryIO, *, more: Mapping[str, str], end: int | None = None) -> Process:
    """Start a program that outlives this process, in a session of its own and in `/`; both its streams go to `log`.

    It reads from `end`, the descriptor of a pipe, where there is one. Raises OSError where it cannot be started.
    """
    return subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL if end is None else end,
        stdout=log,
        stderr=subprocess.STDOUT,
        cwd="/",
        start_new_session=True,
        env={**os.environ, **more},
    )


def start_beside(command: Command, *, more: Mapping[str, str], descriptors: Sequence[int] = ()) -> Process:
    """Start a program whose errors are read while this process waits for it; it keeps `descriptors` open.

    Raises OSError where it cannot be started.
    """
    return subprocess.Popen(
        command,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.PIPE,
        pass_fds=tuple(descriptors),
        env={**os.environ, **more},
    )


def start_in_talk(command: Command, end: int) -> Process:
    """Start a program that reads from and writes to `end`, the descriptor of a socket; for its errors, `last_errors`.

    Raises OSError where it cannot be started.
    """
    return subprocess.Popen(command, stdin=end, stdout=end, stderr=subprocess.PIPE)


def start_session(command: Command, end: int, *, more: Mapping[str, str]) -> Process:
    """Start a program in a session of its own, with all three streams on `end`: a terminal or a socket.

    Raises OSError where it cannot be started.
    """
    return subprocess.Popen(
        command, stdin=end, stdout=end, stderr=end, start_new_session=True, env={**os.environ, **more}
    )


def has_ended(process: Process, *, within: float) -> bool:
    """Wait for the end of a program for at most so many seconds; return whether it came."""
    try:
        process.wait(timeout=within)
    except subprocess.TimeoutExpired:
        return False
    return True


def last_errors(process: Process, *, within: float) -> str | None:
    """Wait for the end of what `start_beside` started; return its errors, None where it goes on after these seconds."""
    try:
        _, stderr = process.communicate(timeout=within)
    except subprocess.TimeoutExpired:
        return None
    return _text(stderr)


def _text(output: bytes | None) -> str:
    return (output or b"").decode("utf-8", errors="replace")
