"""`recorded-docker`, the wrapper around the Docker client that adds a timeout and records each call.

The records go to a ledger: in-memory files that the wrapper reaches through the caller's file descriptors.
"""

import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

import pytest

from swarmdrill._internal.host import recorded_calls
from swarmdrill._internal.host.recorded_calls import RECORDER, CallLedger, RecordedCall

TOKEN = "SWMTKN-1-" + "a" * 50 + "-" + "b" * 25
# The exit status of the wrapper if it cannot record the call.
WRAPPER_FAILED = 125


@dataclass(frozen=True)
class Recorder:
    """A call ledger with a fake Docker client, written as a shell script."""

    ledger: CallLedger
    bin_directory: Path

    def install_fake_docker(self, body: str) -> None:
        """Install a `docker` program that runs the shell code `body`."""
        program = self.bin_directory / "docker"
        program.write_text(f"#!/bin/sh\n{body}\n")
        program.chmod(0o755)

    def call(
        self, *arguments: str, timeout_seconds: float = 20, stdin: bytes = b""
    ) -> subprocess.CompletedProcess[bytes]:
        """Run the fake client through the wrapper."""
        return subprocess.run(
            [*self.ledger.command_prefix(timeout_seconds, "docker"), *arguments],
            env={"PATH": f"{self.bin_directory}{os.pathsep}{os.environ['PATH']}"},
            input=stdin,
            capture_output=True,
            timeout=30,
        )

    def only_record(self) -> RecordedCall:
        (record,) = self.ledger.read()
        return record


@pytest.fixture
def recorder(tmp_path: Path) -> Iterator[Recorder]:
    (tmp_path / "bin").mkdir()
    with recorded_calls.open_ledger() as ledger:
        yield Recorder(ledger, tmp_path / "bin")


def test_a_call_is_passed_on_and_recorded(recorder: Recorder) -> None:
    recorder.install_fake_docker('echo "out $1"; echo "err $2" >&2; exit 3')
    result = recorder.call("node", "ls")
    assert (result.returncode, result.stdout, result.stderr) == (3, b"out node\n", b"err ls\n")
    record = recorder.only_record()
    assert (record.argv, record.status) == (("node", "ls"), 3)
    assert (record.stdout, record.stderr) == ("out node\n", "err ls\n")


@pytest.mark.parametrize("status", [0, 1, 125, 126, 137])
def test_the_exit_status_is_the_clients(recorder: Recorder, status: int) -> None:
    recorder.install_fake_docker(f"exit {status}")
    assert recorder.call("x").returncode == status
    assert recorder.only_record().status == status


def test_arguments_are_passed_unchanged(recorder: Recorder) -> None:
    arguments = ["with blank", "", "new\nline", "tab\t", "*", "$HOME `id` \\n %s", "'\"", "-e", "ü"]
    recorder.install_fake_docker("printf '%s\\0' \"$@\"")
    expected = b"".join(argument.encode() + b"\0" for argument in arguments)
    assert recorder.call(*arguments).stdout == expected
    assert recorder.only_record().argv == tuple(arguments)


def test_the_client_reads_our_stdin(recorder: Recorder) -> None:
    recorder.install_fake_docker("cat")
    content = b"secret\n\0binary\xff without newline"
    assert recorder.call("secret", "create", "x", "-", stdin=content).stdout == content


def test_large_output_is_not_truncated(recorder: Recorder) -> None:
    recorder.install_fake_docker("head -c 3000000 /dev/zero; head -c 1000000 /dev/zero >&2")
    result = recorder.call("logs")
    assert (len(result.stdout), len(result.stderr)) == (3_000_000, 1_000_000)
    record = recorder.only_record()
    assert (len(record.stdout), len(record.stderr)) == (3_000_000, 1_000_000)


def test_timeout_kills_the_client_and_returns_124(recorder: Recorder, tmp_path: Path) -> None:
    recorder.install_fake_docker(f"echo half; echo $$ > {shlex.quote(str(tmp_path / 'pid'))}; exec sleep 60")
    started = time.monotonic()
    result = recorder.call("node", "ls", timeout_seconds=1)
    assert 1 <= time.monotonic() - started < 15
    assert (result.returncode, result.stdout) == (124, b"half\n")
    assert (recorder.only_record().status, recorder.only_record().stdout) == (124, "half\n")
    assert not Path(f"/proc/{(tmp_path / 'pid').read_text().strip()}").exists(), "the client is still running"


def test_fast_call_does_not_wait_for_the_timeout(recorder: Recorder) -> None:
    recorder.install_fake_docker("exit 0")
    started = time.monotonic()
    assert recorder.call("version", timeout_seconds=20).returncode == 0
    assert time.monotonic() - started < 15


def test_start_and_end_can_be_read_from_the_record(recorder: Recorder) -> None:
    recorder.install_fake_docker("sleep 0.2")
    recorder.call("x")
    record = recorder.only_record()
    assert 0.2 < record.ended - record.started < 15
    assert abs(time.time() - record.ended) < 15


def test_each_call_has_a_record_of_its_own(recorder: Recorder) -> None:
    recorder.install_fake_docker('echo "$1"')
    for word in ("one", "two"):
        recorder.call(word)
    assert [(record.argv, record.stdout) for record in recorder.ledger.read()] == [
        (("one",), "one\n"),
        (("two",), "two\n"),
    ]


def test_without_a_ledger_the_client_is_not_started(recorder: Recorder, tmp_path: Path) -> None:
    recorder.install_fake_docker(f"touch {shlex.quote(str(tmp_path / 'started'))}")
    with recorded_calls.open_ledger() as closed_ledger:
        pass
    result = Recorder(closed_ledger, recorder.bin_directory).call("x")
    assert result.returncode == WRAPPER_FAILED
    assert b"is closed" in result.stderr
    assert not (tmp_path / "started").exists()


@pytest.mark.parametrize("kind", ["a file", "a pipe", "another ledger"])
def test_file_that_reuses_a_closed_ledgers_descriptor_is_untouched(
    recorder: Recorder, tmp_path: Path, kind: str
) -> None:
    recorder.install_fake_docker("echo written")
    (tmp_path / "file").write_text("somebody else's\n", encoding="utf-8")
    with ExitStack() as stack, recorded_calls.open_ledger() as other_ledger:
        if kind == "a pipe":
            descriptor, write_fd = os.pipe()
            stack.callback(os.close, write_fd)
            stack.callback(os.close, descriptor)
        elif kind == "another ledger":
            descriptor = other_ledger.calls_fd
        else:
            descriptor = os.open(tmp_path / "file", os.O_RDWR)
        stale_ledger = CallLedger(calls_fd=descriptor, stdout_fd=descriptor, stderr_fd=descriptor)
        result = Recorder(stale_ledger, recorder.bin_directory).call("x")
        assert (result.returncode, result.stdout) == (WRAPPER_FAILED, b"")
        assert other_ledger.read() == []
    assert (tmp_path / "file").read_text(encoding="utf-8") == "somebody else's\n"


def test_interrupted_call_keeps_its_partial_output(recorder: Recorder) -> None:
    # The client's parent is `timeout`, and field 4 of its stat file is the PID of the wrapper to kill.
    recorder.install_fake_docker("echo half; kill -KILL $(cut -d' ' -f4 /proc/$PPID/stat); sleep 0.1")
    assert recorder.call("node", "ls").returncode == -signal.SIGKILL
    record = recorder.only_record()
    assert (record.argv, record.stdout, record.status) == (("node", "ls"), "half\n", None)
    assert record.started <= record.ended < record.started + 15


def test_call_without_arguments_records_empty_argv(recorder: Recorder) -> None:
    recorder.install_fake_docker("exit 0")
    recorder.call()
    assert recorder.only_record().argv == ()


def test_client_does_not_inherit_the_ledger_descriptor(recorder: Recorder) -> None:
    recorder.install_fake_docker("readlink /proc/$$/fd/*")
    assert b"memfd:swarmdrill-calls" not in recorder.call("x").stdout
    assert b"memfd:swarmdrill-stdout" in recorder.call("x").stdout, (
        "control: inherited descriptors must show up in this listing"
    )


CALLER_SCRIPT = """
import sys, subprocess
from swarmdrill._internal.host import recorded_calls
with recorded_calls.open_ledger() as ledger:
    subprocess.run([*ledger.command_prefix(60, sys.argv[1]), "swarm", "join-token"], stdout=subprocess.PIPE)
"""


@pytest.mark.parametrize("when", ["during the call", "after the call"])
def test_killed_caller_leaves_no_token_on_disk(recorder: Recorder, tmp_path: Path, when: str) -> None:
    token_printed = tmp_path / "token-printed"
    files = tmp_path / "files"  # the caller's home, working and temporary directory
    files.mkdir()
    print_token = f"echo {TOKEN}; touch {token_printed}; "
    # Either the client or its caller blocks until it is killed.
    if when == "during the call":
        recorder.install_fake_docker(print_token + "exec sleep 60")
        caller = CALLER_SCRIPT
    else:
        recorder.install_fake_docker(print_token)
        caller = CALLER_SCRIPT + "    input()\n"
    environment = {**os.environ, "TMPDIR": str(files), "HOME": str(files), "PYTHONPATH": os.pathsep.join(sys.path)}
    process = subprocess.Popen(
        [sys.executable, "-c", caller, str(recorder.bin_directory / "docker")],
        env=environment,
        cwd=files,
        stdin=subprocess.PIPE,
        start_new_session=True,
    )
    try:
        wait_for(token_printed.exists)
    finally:
        os.killpg(process.pid, signal.SIGKILL)
        process.communicate()
    assert files_with_token(files) == []


def test_token_search_finds_a_planted_token(tmp_path: Path) -> None:
    (tmp_path / "call").mkdir()
    (tmp_path / "call" / "stdout").write_text(f"token: {TOKEN}\n", encoding="utf-8")
    assert files_with_token(tmp_path) == [tmp_path / "call" / "stdout"]


def files_with_token(directory: Path) -> list[Path]:
    return [path for path in directory.rglob("*") if path.is_file() and TOKEN.encode() in path.read_bytes()]


def wait_for(condition: Callable[[], bool]) -> None:
    """Wait up to 20 s for the condition."""
    deadline = time.monotonic() + 20
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.01)


def test_missing_client_is_reported(recorder: Recorder) -> None:
    _wrapper, *wrapper_arguments = recorder.ledger.command_prefix(timeout_seconds=5, client="docker")
    result = subprocess.run(
        ["/bin/sh", RECORDER, *wrapper_arguments, "version"],
        env={"PATH": f"{recorder.bin_directory}:{directory_with_only(recorder, 'date', 'tee', 'timeout')}"},
        capture_output=True,
    )
    assert result.returncode == 127
    assert b"docker" in result.stderr


def directory_with_only(recorder: Recorder, *names: str) -> Path:
    """Return a directory with links to only these programs."""
    directory = recorder.bin_directory.with_name("few")
    directory.mkdir()
    for name in names:
        lookup = subprocess.run(["sh", "-c", f"command -v {name}"], capture_output=True, text=True, check=True)
        (directory / name).symlink_to(lookup.stdout.strip())
    return directory
