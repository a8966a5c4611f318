"""Run a pytest-xdist worker on a remote host, send its results to the controller (pytest on the user's computer), and
clean up when the worker exits. The proxy is the process that relays the controller's SSH connection.

The worker sends four types of message on the results channel:
- `True`: a heartbeat, which the controller echoes.
- A tuple `(file name, byte offset, content)`: new content of a report file.
- A dict `{test id: failure attributes}`: a failing verdict, sent before its test ends.
- A string: the reason why this host can no longer run drills. The worker then exits.
"""

import gc
import os
import signal
import sys
import zlib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import xdist.remote

from swarmdrill._internal.base import locations, programs, trace
from swarmdrill._internal.base.directories import prepare_state_directory
from swarmdrill._internal.base.errors import LabBroken, UsageProblem
from swarmdrill._internal.base.events import Event, Outcome, VerdictGiven
from swarmdrill._internal.base.languages import set_language
from swarmdrill._internal.base.messages import NO_MESSAGE, Message
from swarmdrill._internal.base.plugins import COLLECTED_FILE_KEY, REPORTING_PLUGIN
from swarmdrill._internal.base.settings import Settings, clear_settings_from_environment
from swarmdrill._internal.cli.scenarios import arguments
from swarmdrill._internal.host import resources
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.remote.lease import HEARTBEAT_SECONDS, WorkerLease
from swarmdrill._internal.observe.assertions import expected_claim_outcome

# The keys that the controller adds to xdist's worker input.
OPTIONS_KEY = "swarmdrill_order"  # the dict from `WorkerOptions.to_plain_data`
RESULTS_KEY = "swarmdrill_results"  # the results channel
COLLECTED_FILE = "collected.json"
# Blocks on a pipe that only the worker holds open, then removes its labs and files.
# $0 is the Python interpreter, and $1 is the worker's reports directory.
CLEANUP_SCRIPT = 'read -r word; "$0" -m swarmdrill reap; rm -rf -- "$1"; rmdir --ignore-fail-on-non-empty -- "${1%/*}"'


def run_worker(channel: Any) -> None:
    """Run as a worker until the controller has no more work, or is gone."""
    worker_input, _arguments, _overrides, _sys_path = channel.receive()
    options = worker_input[OPTIONS_KEY]
    clear_settings_from_environment()
    set_language(options["language"])
    settings = _read_worker_settings(worker_input)
    _start_heartbeat(worker_input[RESULTS_KEY], settings)
    prepare_state_directory(settings.state_dir)
    locations.set_state_directory(settings.state_dir)
    settings.reports_dir.mkdir(parents=True, exist_ok=True)
    worker_input[COLLECTED_FILE_KEY] = str(settings.reports_dir / COLLECTED_FILE)
    user_argv, selection = options["given"], options["wanted"]  # the user's pytest arguments; scenario options
    argv = arguments.pytest_arguments(user_argv, selection, settings, locations.scenarios_directory())
    load_this_plugin = ("-p", __name__)
    _start_cleaner(settings)
    xdist_main = Path(xdist.remote.__file__)
    # xdist has no entry function: the worker's main code is at the top level of that module.
    # It expects (worker input, pytest arguments, option overrides, sys.path) as its first message.
    first_message = (worker_input, [*load_this_plugin, *argv], {"basetemp": None}, sys.path)
    code = compile(xdist_main.read_text(encoding="utf-8"), xdist_main, "exec")
    exec(code, {"__name__": "__channelexec__", "channel": _FirstMessageReplacingChannel(channel, first_message)})


def _read_worker_settings(worker_input: Mapping[str, Any]) -> Settings:
    # Each worker has its own directory, which is sent to the controller whole. Several controllers may share a host.
    reports = {"reports_dir": str(Path("reports", worker_input["testrunuid"], worker_input["workerid"]))}
    state = {"state_dir": locations.STATE_DIRECTORY_NAME}
    return Settings.read({**worker_input[OPTIONS_KEY]["settings"], **reports, **state}, lambda _: None)


def _start_heartbeat(channel: Any, settings: Settings) -> None:
    """Send heartbeats for the controller to echo. If the echoes stop, kill this worker and its proxy."""
    proxy_pid = os.getppid()

    def exit_with_proxy() -> None:
        with suppress(ProcessLookupError):
            if os.getppid() == proxy_pid:  # otherwise the proxy has exited, and its PID may have been reused
                os.kill(proxy_pid, signal.SIGKILL)
        os._exit(1)

    lease = WorkerLease(exit_with_proxy, HEARTBEAT_SECONDS * settings.timeout_scale)  # calls it unless renewed in time
    channel.setcallback(lambda _: lease.renew())
    lease.on_each_heartbeat(lambda: channel.send(True))


def _start_cleaner(settings: Settings) -> None:
    """Start a process that removes this worker's files and leftover labs once the worker has exited."""
    # The write end stays open until this process exits, however it exits.
    read_fd, _ = os.pipe()
    settings.state_dir.mkdir(parents=True, exist_ok=True)
    with (settings.state_dir / "reaped.log").open("ab") as file:
        environment = {locations.STATE_VARIABLE: str(settings.state_dir)}
        command = ["sh", "-c", CLEANUP_SCRIPT, sys.executable, str(settings.reports_dir)]
        programs.start_daemon(command, file, extra_env=environment, stdin_fd=read_fd)
    os.close(read_fd)


class _FirstMessageReplacingChannel:
    def __init__(self, channel: Any, first_message: object) -> None:
        self._channel = channel
        self._pending = [first_message]

    def receive(self) -> object:
        return self._pending.pop() if self._pending else self._channel.receive()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._channel, name)


def pytest_configure(config: pytest.Config) -> None:
    worker_input: Mapping[str, Any] = getattr(config, "workerinput", {})
    if RESULTS_KEY in worker_input:
        channel = worker_input[RESULTS_KEY]
        reports_dir = Path(worker_input[COLLECTED_FILE_KEY]).parent
        config.pluginmanager.register(ResultSender(channel, reports_dir))
        config.pluginmanager.register(UnfitHostGuard(channel, _read_worker_settings(worker_input)))


def pytest_collection_finish() -> None:
    """Re-enable the garbage collection that `worker_entry` disabled."""
    gc.freeze()  # exempts the objects created so far, such as modules, from later collections
    gc.enable()


def why_host_is_unfit(settings: Settings) -> Message:
    """Return why this host cannot run drills, such as a full disk or an unresponsive engine; empty if it can."""
    try:
        resources.require_temp_space()
        resources.require_disk(settings.reports_dir, 1, resources.MIN_TEMP_BYTES)
        # Check for room for one machine, but not with a hypervisor: its running machines have taken that memory.
        provider = registry.selected_provider(settings)
        if provider.hypervisor is None:
            provider.require_room(1)
    except (UsageProblem, LabBroken) as problem:
        return problem.message
    return NO_MESSAGE


class UnfitHostGuard:
    """Exits the worker, without reporting an outcome, if an error occurs because its host can no longer run drills.

    Otherwise it would take scenario after scenario and break each one, faster than healthy workers can run them.
    """

    def __init__(self, channel: Any, settings: Settings) -> None:
        self._channel = channel
        self._settings = settings

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> None:
        """Check the host after an error. A failing verdict is not lost, because `ResultSender` has already sent it."""
        problem = call.excinfo.value if call.excinfo else None
        if isinstance(problem, Exception) and not isinstance(problem, AssertionError):
            self._exit_if_unfit()

    @pytest.hookimpl(tryfirst=True)
    def pytest_internalerror(self) -> None:
        """Check the host after an internal error, such as a failed write, which would end the controller too."""
        self._exit_if_unfit()

    def _exit_if_unfit(self) -> None:
        if why := why_host_is_unfit(self._settings):
            self._channel.send(str(why))
            os._exit(1)


class ResultSender:
    """Sends the files in `directory` to the controller as they grow, as `(name, byte offset, content)`."""

    def __init__(self, channel: Any, directory: Path) -> None:
        self._channel = channel
        self._directory = directory
        self._sent_file_states: dict[Path, tuple[int, int, int]] = {}  # the size, mtime and checksum as last sent

    def pytest_collection_finish(self) -> None:
        """Send the list of collected tests first, because the controller schedules by it."""
        self._send()

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Iterator[None]:
        unsubscribe = trace.TRACE.subscribe(partial(self._on_event, item))
        try:
            return (yield)
        finally:
            unsubscribe()
            self._send()

    def _on_event(self, item: pytest.Item, event: Event) -> None:
        """Send a failing verdict at once. Otherwise it could be lost with the host, and a retry might pass."""
        if not isinstance(event, VerdictGiven) or event.outcome is Outcome.UNKNOWN:
            return
        # A verdict fails if its outcome is not the expected one. A claim expected to be VARIED allows any outcome.
        expected = [expected_claim_outcome(claim) for claim in event.claims] or [Outcome.HELD]
        if any(each not in (event.outcome, Outcome.VARIED) for each in expected):
            reporting: Any = item.config.pluginmanager.get_plugin(REPORTING_PLUGIN)
            with suppress(OSError):
                self._channel.send({item.nodeid: reporting.result_collector.failure_attributes(item, event)})
            self._send()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self) -> None:
        """Send a test's report files before xdist sends its outcome."""
        self._send()

    def pytest_sessionfinish(self) -> None:
        """Send the remaining files, such as those written while the lab was removed."""
        self._send()

    def _send(self) -> None:
        with suppress(OSError):  # the controller may be gone
            for path in sorted(self._directory.rglob("*")):
                info = path.stat()
                sent_size, sent_mtime, sent_checksum = self._sent_file_states.get(path, (0, 0, 0))
                if path.is_file() and (info.st_size, info.st_mtime_ns) != (sent_size, sent_mtime):
                    content = path.read_bytes()
                    # Resend from the start if the part already sent has changed, as by redaction.
                    offset = sent_size if zlib.crc32(content[:sent_size]) == sent_checksum else 0
                    self._channel.send((path.relative_to(self._directory).as_posix(), offset, content[offset:]))
                    self._sent_file_states[path] = len(content), info.st_mtime_ns, zlib.crc32(content)
