"""Call a machine's Docker Engine, with a timeout, and record each call in the trace (the drill's event log).

`why` is a call's purpose, as reports show it. Timeouts are scaled: multiplied by the lab's time scale.
"""

import base64
import os
import shlex
import shutil
import time
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager, nullcontext, suppress
from pathlib import Path
from threading import Lock
from typing import Any

# It takes 0.1 s to import, and many commands never call an engine.
lazy from python_on_whales import DockerClient
lazy from python_on_whales.exceptions import DockerException

from swarmdrill._internal.base import programs, trace
from swarmdrill._internal.base.directories import ensure_owned_directory
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.base.waiting import Condition, wait_until
from swarmdrill._internal.host import recorded_calls
from swarmdrill._internal.host.recorded_calls import RecordedCall
from swarmdrill._internal.lab.machines.ssh import TIMEOUT_STATUSES, CommandTimeout, MachineUnreachable
from swarmdrill._internal.lab.swarm import replies
from swarmdrill._internal.lab.swarm.api import http_client
from swarmdrill._internal.lab.swarm.api.lists import Document, Filters, ListEndpoint
from swarmdrill._internal.lab.swarm.host_names import SAME_NAMES, HostNames
from swarmdrill._internal.lab.swarm.recorded_output import output_to_record
from swarmdrill._internal.lab.swarm.replies import DaemonSilent, Reply, classify_reply, timeout_text
from swarmdrill._internal.lab.swarm.shell import Shell

# The client that `Engine.ask` passes to its callback. Only this module imports python-on-whales.
type WhalesClient = DockerClient

CALL_SECONDS = 30
# Without a quorum, an engine times out by itself after 5 to 20 s. This limit covers the calls for which it does not.
SHELL_CALL_SECONDS = 60
# Retries after "update out of sequence". Each conflict needs a concurrent write, so 20 in a row are not chance.
MAX_CONFLICT_RETRIES = 20
# swarmdrill's own socket (see lab.conf on the nodes). A request to docker.sock would start a stopped engine.
SOCKET = "/run/swarmdrill.sock"
SOCKET_NAME = "engine.sock"
# Every engine serves its Prometheus metrics here, for metrics plugins. The local name is no longer than SOCKET_NAME.
_METRICS_SOCKET, _METRICS_SOCKET_NAME = "/run/docker/metrics.sock", "metric.sock"
_NOT_LEADER_METRIC = "\nswarm_manager_leader 0\n"
MAX_SOCKET_PATH_BYTES = 107  # see unix(7)
# Delay Go's garbage collection: by default it starts at 4 MB and takes a fifth of a 20 ms client run (runtime, GOGC).
CLIENT_ENVIRONMENT = {"GOGC": "1000"}
NO_FILTERS: Filters = {}


class Engine:
    """The Docker Engine of one machine.

    A call returns the daemon's `Reply` even if it is a refusal; `Reply.or_raise` and `ask` raise
    EngineRefused instead. Problems of the lab raise DaemonSilent (no answer from the daemon) or MachineUnreachable.

    There are four ways to call it:
    - `listed` (like `update_service` and `create_config`) calls the API, ten times as fast as the client. Poll with it.
    - `docker` runs this host's docker client through an SSH tunnel to the engine's socket.
    - `typed` runs the machine's own docker client in a shell, as an operator would. All its output is recorded.
    - `ask` uses python-on-whales, which has keyword arguments for options.
    """

    def __init__(self, shell: Shell, sockets: Path, client: str, host_names: HostNames = SAME_NAMES) -> None:
        """`sockets` is the directory for the local end of the SSH tunnel, `client` the path of the docker client."""
        self.host_names = host_names
        self._shell = shell
        self._client = client
        self._sockets_directory = sockets
        # Holds the tunnel's socket, and serves as the docker client's empty configuration directory. There is one per
        # process and machine, because several commands may use a lab at once.
        self._client_directory = sockets / str(os.getpid()) / shell.name
        self._directory_fd: int | None = None  # of `_client_directory`; opened only if `_socket` needs a shorter path
        self._is_closed_permanently = False
        self._tunnel_lock = Lock()
        self._api = http_client.ConnectionPool()
        self._metrics = http_client.ConnectionPool()

    @property
    def name(self) -> str:
        return self._shell.name

    def listed(
        self,
        what: ListEndpoint,
        filters: Filters = NO_FILTERS,
        *,
        why: Message = NO_MESSAGE,
        timeout: float = CALL_SECONDS,
    ) -> Reply:
        """List the kind of objects `what`, such as `NODES`, through the API. Thread-safe.

        The reply has the output of the equivalent docker command. `filters` are the API's filters, such as a label.
        `timeout` is in seconds before scaling.
        Whole documents stay out of the trace, because environments, commands and mount options may hold passwords.
        The rows of `NODES` have the machines' lab names.
        """
        what = self.host_names.with_lab_names(what)
        with trace.polling(), nullcontext() if what.columns else trace.hiding_command_output():
            return self._request(what.command, what.request_path(filters), what.format_output, why=why, timeout=timeout)

    def may_lead(self, *, timeout: float = CALL_SECONDS) -> bool:
        """Return False if the engine's metrics say that it is not the Raft leader, and True if they cannot be read.

        Unlike a swarm request, this never waits for a leader. It is not recorded in the trace. Thread-safe.
        """
        self._connect()
        socket = self._socket.with_name(_METRICS_SOCKET_NAME)
        self._shell.remote.forward_socket(socket, _METRICS_SOCKET)
        try:
            metrics = self._metrics.get_text(socket, "/metrics", timeout=self._scaled_timeout(timeout))
        except http_client.NoAnswer:
            return True
        return _NOT_LEADER_METRIC not in metrics

    def update_service(self, service: Document, spec: Document, *, why: Message = NO_MESSAGE) -> Reply:
        """Replace the spec of `service`, unless it has changed since it was listed. The spec stays out of the trace."""
        resource = f"/services/{service['ID']}/update?version={service['Version']['Index']}"
        return self._request(f"service update {spec['Name']}", resource, lambda _: "", body=spec, why=why)

    def create_service(self, spec: Document, *, why: Message = NO_MESSAGE) -> Reply:
        """Create a service from a whole spec, which stays out of the trace."""
        return self._request(f"service create {spec['Name']}", "/services/create", lambda _: "", body=spec, why=why)

    def create_config(
        self, name: str, content: bytes, *, labels: Mapping[str, str], why: Message = NO_MESSAGE
    ) -> Reply:
        """Create a config through the API, which needs no client process. The reply has no output. Thread-safe."""
        spec = {"Name": name, "Labels": dict(labels), "Data": base64.b64encode(content).decode()}
        return self._request(f"config create {name}", "/configs/create", lambda _: "", body=spec, why=why)

    def _request(
        self,
        command: str,
        resource: str,
        format_output: Callable[[Any], str],  # turns the response's JSON into the reply's stdout
        *,
        body: Document | None = None,
        why: Message,
        timeout: float = CALL_SECONDS,
    ) -> Reply:
        """GET `resource`, or POST `body` to it, and return the reply that `docker COMMAND` would have given."""
        self._connect()
        limit = self._scaled_timeout(timeout)
        request = f"{'GET' if body is None else 'POST'} {resource}"
        status = None  # as the docker client would exit; stays None if the daemon does not answer
        stdout = error = ""
        started = time.monotonic()
        try:
            if body is None:
                response = self._api.get(self._socket, resource, timeout=limit)
            else:
                response = http_client.post(self._socket, resource, body, timeout=limit)
            if response.error:
                status, error = 1, f"{replies.DAEMON_ERROR_PREFIX} {response.error}"
            else:
                status, stdout = 0, format_output(response.document)
        except http_client.ResponseTimeout:
            error = timeout_text(limit)
        except http_client.NoAnswer as problem:
            error = f"{replies.NO_ANSWER_PREFIX} {problem}"
        seconds = time.monotonic() - started
        trace.emit_command_finished(
            self.name, request, exit_status=status, stdout=stdout, stderr=error, duration=seconds, why=why
        )
        with self._detect_lost_connection():
            if status is None:
                raise DaemonSilent(self.name, command, error)
            return classify_reply(self.name, command, status, stdout, error, seconds, timeout_seconds=limit)

    def docker(
        self, *words: str, why: Message = NO_MESSAGE, timeout: float = CALL_SECONDS, recorded: bool | None = None
    ) -> Reply:
        """Run this host's docker client with the arguments `words`, such as "node", "ls". Thread-safe.

        `timeout` is in seconds before scaling. By default, the trace gets only output that holds no passwords,
        such as a listing. `recorded=True` adds any other, such as that of `inspect`, and False hides it all.
        """
        self._connect()
        limit = self._scaled_timeout(timeout)
        options = ["--config", str(self._client_directory), "--host", f"unix://{self._socket}"]
        try:
            result = programs.run([self._client, *options, *words], timeout=limit, more=CLIENT_ENVIRONMENT)
        except FileNotFoundError:
            text = message("the docker client is missing on this host: run `{setup}`", setup=suggest_command("setup"))
            raise LabBroken(text) from None
        command = shlex.join(words)
        status, stderr = result.exit_status, result.stderr
        if status is None:  # the client timed out
            stderr = "\n".join([*stderr.splitlines(), timeout_text(limit)])
        trace.emit_command_finished(
            self.name,
            f"docker {command}",
            exit_status=status,
            stdout=output_to_record(words, result.stdout, recorded=recorded),
            stderr=stderr,
            duration=result.seconds,
            why=why,
        )
        with self._detect_lost_connection():
            if status is None:
                raise DaemonSilent(self.name, command, timeout_text(limit))
            return classify_reply(
                self.name, command, status, result.stdout, stderr, result.seconds, timeout_seconds=limit
            )

    def typed(
        self, line: str, *, why: Message = NO_MESSAGE, timeout: float = SHELL_CALL_SECONDS, stdin: str = ""
    ) -> Reply:
        """Run `docker LINE` in a shell on the machine, and return the reply.

        `stdin` is not recorded. `timeout` is in seconds before scaling. A command that loses a race with another writer
        is retried (`replies.OUT_OF_SEQUENCE`).

        Example:
            first.engine.typed("service rm web", why=message("lose a service")).or_raise()
        """
        for _ in range(MAX_CONFLICT_RETRIES):
            reply = self._run_on_machine(f"docker {line}", line, why, timeout, stdin)
            if not reply.refused(replies.OUT_OF_SEQUENCE):
                break
        return reply

    def read_container_log(self, container_id: str, lines: int, *, timeout: float = CALL_SECONDS) -> str:
        """Return a container's last lines of output, without recording them. Raises LabBroken."""
        command = f"docker --host=unix://{SOCKET} logs --timestamps --tail={lines} {shlex.quote(container_id)} 2>&1"
        # The client writes the two streams separately, so only their timestamps give the order.
        entries = [line.partition(" ") for line in self._shell.quietly(command, timeout=timeout).split("\n")]
        return "\n".join(text for _, _, text in sorted(entries, key=lambda entry: entry[0]))

    def type_often(
        self, count: int, line: str, *, why: Message = NO_MESSAGE, timeout: float = SHELL_CALL_SECONDS
    ) -> Reply:
        """Run `docker LINE` on the machine `count` times or until it fails, and return the last reply.

        In `line`, `$n` counts from 1. `timeout` covers all runs, in seconds before scaling.
        """
        return self._run_on_machine(f"for n in $(seq {count}); do docker {line} || exit; done", line, why, timeout)

    def _run_on_machine(self, script: str, line: str, why: Message, timeout: float, stdin: str = "") -> Reply:
        """Run `script`, which calls `docker LINE`, in the machine's shell. The reply and errors name only `line`."""
        limit = self._scaled_timeout(timeout)
        try:
            result = self._shell.run(script, why=why, check=False, timeout=timeout, stdin=stdin)  # scales `timeout`
        except CommandTimeout:
            raise DaemonSilent(self.name, line, timeout_text(limit)) from None
        return classify_reply(
            self.name, line, result.exit_status, result.stdout, result.stderr, result.duration, timeout_seconds=limit
        )

    def type_until(self, file: str, line: str, *, why: Message = NO_MESSAGE) -> None:
        """Repeat `docker LINE` in the background on the machine until `file` exists, then remove the file.

        In `line`, `$n` counts the runs. The command also gets this number on stdin. Its output and exit status are
        discarded.
        """
        self._shell.run(
            f"rm -f {file}; nohup sh -c 'n=0; while [ ! -e {file} ]; do n=$((n + 1)); "
            f"echo $n | docker {line} || sleep 0.1; done; rm {file}' >/dev/null 2>&1 &",
            why=why,
        )

    def ask[T](
        self, question: Callable[[WhalesClient], T], *, why: Message = NO_MESSAGE, timeout: float = CALL_SECONDS
    ) -> T:
        """Call `question` with a python-on-whales client of this engine, and return its result. Thread-safe.

        `question` must return plain values: python-on-whales objects load their attributes lazily, and the client stops
        working afterwards. `timeout` applies to each docker call, in seconds before scaling. Raises EngineRefused.
        """
        self._connect()
        limit = self._scaled_timeout(timeout)
        # python-on-whales runs the docker client without a timeout or a log. The `recorded-docker` wrapper adds a
        # timeout and writes each call to the `ledger`, from which it is added to the trace.
        with recorded_calls.open_ledger() as ledger:
            whales = DockerClient(
                host=f"unix://{self._socket}",
                config=self._client_directory,  # an empty configuration: none of the user's contexts or credentials
                client_call=ledger.command_prefix(limit, self._client),
            )
            started = time.monotonic()
            try:
                return question(whales)
            except DockerException as problem:
                command = shlex.join(_strip_connection_options(problem.docker_command))
                seconds = time.monotonic() - started
                stdout, stderr = problem.stdout or "", problem.stderr or ""
                if not ledger.read():  # no call was recorded
                    raise LabBroken(message("the docker client was not run: {stderr}", stderr=stderr.strip())) from None
                with self._detect_lost_connection():
                    classify_reply(
                        self.name, command, problem.return_code, stdout, stderr, seconds, timeout_seconds=limit
                    ).or_raise()
                raise  # not normally reached: a failed call has raised one of swarmdrill's errors above
            finally:
                self._report(ledger.read(), why)

    def wait[T](self, what: Message, condition: Condition[T], *, seconds: float) -> T:
        """Poll `condition` until it is `Done`; return its value. Raises ConditionNotMet after `seconds` (scaled)."""
        return wait_until(what, condition, timeout=seconds, clock=self._shell.clock)

    def close(self) -> None:
        """Remove this process's files for the tunnel. The next call recreates them."""
        self._api.close()
        self._metrics.close()
        with self._tunnel_lock:
            if self._directory_fd is not None:
                os.close(self._directory_fd)
                self._directory_fd = None
            shutil.rmtree(self._client_directory, ignore_errors=True)
            with suppress(OSError):  # another machine or process still uses them, or they never existed
                self._client_directory.parent.rmdir()
                self._sockets_directory.rmdir()  # the process that removes the lab may have another TMPDIR

    def end(self) -> None:
        """Remove the tunnel's files permanently, so that a thread still polling after Ctrl-C cannot recreate them."""
        with self._tunnel_lock:
            self._is_closed_permanently = True
        self.close()

    @property
    def _socket(self) -> Path:
        """The local end of the tunnel. A path that is too long for a socket is shortened through /proc."""
        path = self._client_directory / SOCKET_NAME
        if len(os.fsencode(path)) <= MAX_SOCKET_PATH_BYTES:
            return path
        with self._tunnel_lock:
            if self._directory_fd is None:
                self._directory_fd = os.open(self._client_directory, os.O_PATH | os.O_DIRECTORY | os.O_CLOEXEC)
            return Path(f"/proc/{os.getpid()}/fd/{self._directory_fd}/{SOCKET_NAME}")

    def _connect(self) -> None:
        """Open the tunnel, and create the directory for its socket and the client's empty configuration."""
        with self._tunnel_lock:
            if self._is_closed_permanently:
                raise MachineUnreachable(message("{name}: the connection to its lab is already closed", name=self.name))
            self._create_client_directory()
        self._shell.remote.forward_socket(self._socket, SOCKET)

    def _create_client_directory(self) -> None:
        while True:
            try:
                for directory in (self._sockets_directory, self._client_directory.parent, self._client_directory):
                    ensure_owned_directory(directory, 0o700)
                break
            except FileNotFoundError:  # another engine's `close` removed a parent while it was empty
                if not self._sockets_directory.parent.is_dir():
                    raise
        ensure_owned_directory(self._sockets_directory, 0o700)  # it could be replaced until it had an entry

    def _scaled_timeout(self, timeout: float) -> float:
        return max(round(self._shell.clock.seconds(timeout)), 1)

    @contextmanager
    def _detect_lost_connection(self) -> Iterator[None]:
        """Turn DaemonSilent into MachineUnreachable if the SSH connection was lost."""
        try:
            yield
        except DaemonSilent as problem:
            if not self._shell.remote.is_connected:
                summary = message("{name}: connection lost: {problem}", name=self.name, problem=problem)
                raise MachineUnreachable(summary) from None
            raise

    def _report(self, calls: Iterable[RecordedCall], why: Message) -> None:
        """Add the recorded calls to the trace, in the order in which they started."""
        for call in calls:
            arguments = _strip_connection_options(call.argv)
            trace.emit_command_finished(
                self.name,
                f"docker {shlex.join(arguments)}",
                exit_status=None if call.status in TIMEOUT_STATUSES else call.status,
                stdout=output_to_record(arguments, call.stdout),
                stderr=call.stderr,
                duration=call.ended - call.started,
                why=why,
                at=call.ended,
            )


def _strip_connection_options(argv: Sequence[str]) -> list[str]:
    arguments = [str(word) for word in argv]
    if "--host" in arguments:
        arguments = arguments[arguments.index("--host") + 2 :]
    return arguments
