"""Run swarmdrill in subprocesses, as a user does."""

import json
import os
import shlex
import signal
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from product.checkout import BIN, PROVIDER, ROOT, SECONDS
from product.leftovers import machines
from product.replays import Replay
from product.upgrade_replays import find_rehearsals
from product.verify_replays import find_runs


@dataclass
class Run:
    """A running swarmdrill or pytest process. It has its own session, so that signals reach it as from a terminal."""

    process: subprocess.Popen[str]
    reports: Path
    output: Path

    @property
    def lab(self) -> str:
        """The name prefix of a serial run's lab. `up` uses the default lab."""
        return "default" if "up" in self.process.args else f"run-{self.process.pid}"

    def text(self) -> str:
        """Return its output so far."""
        return self.output.read_text(errors="replace")

    def wait(self) -> int:
        """Wait for it to exit and return its status."""
        return self.process.wait(timeout=SECONDS)

    def wait_for(self, event: str, worker: str = "", **fields: object) -> None:
        """Wait until its event stream, or that of `worker`, has an event with these fields."""
        stream = _GrowingFile(self.reports / (f"events-{worker}.jsonl" if worker else "events.jsonl"))
        self.wait_until(lambda: any(_matches(line, event, fields) for line in stream.new_lines()), f"{event} {fields}")

    def children(self) -> list[int]:
        """Return the PIDs of its direct children."""
        return _children(self.process.pid)

    def pytest(self) -> int:
        """Return the PID of the pytest process below wrappers such as make and tox."""
        pid = self.process.pid
        while b"/pytest\0" not in Path(f"/proc/{pid}/cmdline").read_bytes():
            (pid,) = _children(pid)
        return pid

    def wait_for_machine(self) -> None:
        """Wait until its lab has a first machine."""
        self.wait_until(lambda: bool(machines(self.lab)), "a machine")

    def wait_until(self, condition: Callable[[], bool], what: str) -> None:
        """Wait until the condition holds. Fail if the process exits first."""

        def holds() -> bool:
            assert self.process.poll() is None, f"it ended before {what}:\n{self.text()}"
            return condition()

        wait_until(holds, what, self.text)

    def signal(self, number: signal.Signals) -> None:
        """Send SIGINT to the whole process group, as a terminal does, and other signals to the process alone."""
        if number is signal.SIGINT:
            os.killpg(self.process.pid, number)
        else:
            self.process.send_signal(number)


@dataclass
class _GrowingFile:
    """A file that another process will create and append to."""

    path: Path
    offset: int = 0

    def new_lines(self) -> list[bytes]:
        """Return the lines that were completed since the last call."""
        if not self.path.exists():
            return []
        with self.path.open("rb") as file:
            file.seek(self.offset)
            *lines, _unfinished = file.read().split(b"\n")
        self.offset += sum(len(line) + 1 for line in lines)
        return lines


def _children(pid: int) -> list[int]:
    # Each thread has its own list of children.
    threads = Path(f"/proc/{pid}/task").glob("*/children")
    return [int(child) for thread in threads for child in thread.read_text().split()]


def wait_until(condition: Callable[[], bool], what: str, said: Callable[[], str] = str) -> None:
    """Wait until the condition holds. On timeout, fail with the output that `said` returns.

    A costly condition, such as one that runs `docker ps`, is checked less often, so that it does not slow the labs.
    """
    deadline = time.monotonic() + SECONDS
    while True:
        started = time.monotonic()
        if condition():
            return
        assert time.monotonic() < deadline, f"no {what} within {SECONDS} s:\n{said()}"
        time.sleep(min(0.02 + 5 * (time.monotonic() - started), 0.5))


def _matches(line: bytes, event: str, fields: dict[str, object]) -> bool:
    found = json.loads(line)
    return found["event"] == event and all(str(value) in str(found.get(key)) for key, value in fields.items())


@dataclass
class Product:
    """Runs this checkout's commands, with their reports in the test's directory."""

    tmp_path: Path
    runs: list[Run] = field(default_factory=list)
    rehearsals: list[Replay] = field(default_factory=list)  # of `upgrade`; conftest.py replays them
    verifications: list[Replay] = field(default_factory=list)  # likewise, of `verify --drill`

    def scenarios(self, *arguments: str, **environment: str) -> Run:
        """Start pytest without waiting for it."""
        reports = self._reports()
        command = [str(BIN / "pytest"), "-p", "no:cacheprovider", f"--reports-dir={reports}", f"--provider={PROVIDER}"]
        return self._start([*command, *arguments], environment)

    def _reports(self) -> Path:
        return self.tmp_path / f"reports{len(self.runs)}"

    def make_drill(self, scenario: str) -> Run:
        """Start `make scenarios` for one scenario, in one process, without waiting for it."""
        arguments = shlex.join([f"--scenario={scenario}", f"--reports-dir={self._reports()}", "-p", "no:cacheprovider"])
        return self._start(["make", "scenarios", "N=0", f"PROVIDER={PROVIDER}", f"ARGS={arguments}"], {})

    def up(self) -> Run:
        """Start `swarmdrill up` without waiting for it."""
        return self.start("up", f"--provider={PROVIDER}")

    def start(self, *arguments: str) -> Run:
        """Start a `swarmdrill` command without waiting for it."""
        return self._start([str(BIN / "swarmdrill"), *arguments], {})

    def drill_at_a_terminal(self, *arguments: str, **environment: str) -> Run:
        """Start `swarmdrill scenarios` in a pseudo-terminal. The run's standard input acts as the keyboard."""
        terminal = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))"
        command = [str(BIN / "swarmdrill"), "scenarios", f"--reports-dir={self._reports()}", f"--provider={PROVIDER}"]
        return self._start([str(BIN / "python"), "-c", terminal, *command, *arguments], environment, subprocess.PIPE)

    def _start(self, command: list[str], environment: dict[str, str], stdin: int = subprocess.DEVNULL) -> Run:
        output = self.tmp_path / f"output{len(self.runs)}.txt"
        with output.open("w") as file:
            process = subprocess.Popen(
                # Background jobs of a shell inherit an ignored SIGINT, so reset it.
                ["env", "--default-signal=INT,TERM", *command],
                cwd=ROOT,
                stdin=stdin,
                stdout=file,
                stderr=subprocess.STDOUT,
                text=True,
                start_new_session=True,
                env={**_clean_environment(), **environment},
            )
        self.runs.append(Run(process, self._reports(), output))
        return self.runs[-1]

    def swarmdrill(
        self, *arguments: str, seconds: float = SECONDS, **environment: str
    ) -> subprocess.CompletedProcess[str]:
        """Run a `swarmdrill` command and wait for it."""
        started = time.time()
        process = subprocess.run(
            [str(BIN / "swarmdrill"), *arguments],
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=seconds,
            check=False,
            env={**_clean_environment(), **environment},
        )
        if arguments[:1] == ("upgrade",):
            self.rehearsals += find_rehearsals(_find_reports_dir(arguments), since=started)
        if arguments[:1] == ("verify",):
            self.verifications += find_runs(_find_reports_dir(arguments), since=started)
        return process


def _find_reports_dir(arguments: Sequence[str]) -> Path:
    given = [word.partition("=")[2] for word in arguments if word.startswith("--reports-dir=")]
    return ROOT / (given[-1] if given else "reports")


def _clean_environment() -> dict[str, str]:
    """Return the environment without the enclosing pytest run's variables, and with the project's work directory."""
    inherited = {
        name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "SWARMDRILL_", "GITHUB_"))
    }
    return {**inherited, "SWARMDRILL_STATE_DIR": ".swarmdrill"}
