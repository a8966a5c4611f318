"""A worker of pytest-xdist on this host, for a controller on another one: its paths, its results, its end."""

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

from swarmdrill.base import places, programs, trace
from swarmdrill.base.directories import claim_state
from swarmdrill.base.errors import LabBroken, UsageProblem
from swarmdrill.base.events import Event, Outcome, VerdictGiven
from swarmdrill.base.languages import speak
from swarmdrill.base.messages import UNSAID, Message
from swarmdrill.base.plugins import COLLECTED, REPORTING
from swarmdrill.base.settings import Settings, forget_settings
from swarmdrill.cli.drills import arguments
from swarmdrill.fleet.remote.lease import BEAT_SECONDS, WorkerLease
from swarmdrill.host import resources
from swarmdrill.machines import registry
from swarmdrill.observe.verdicts import expected_of

# The controller sends these in addition to xdist's own data: a `DrillOrder`, and the channel for the results.
ORDER, RESULTS = "swarmdrill_order", "swarmdrill_results"
COLLECTED_FILE = "collected.json"
# It waits until nobody can write there any more, which is the worker alone. A good end leaves it little to do.
HEIR = 'read -r word; "$0" -m swarmdrill reap; rm -rf -- "$1"; rmdir --ignore-fail-on-non-empty -- "${1%/*}"'


def work(channel: Any) -> None:
    """Be a worker until the controller has nothing more to do, or is gone."""
    told, _, _, _ = channel.receive()
    order = told[ORDER]
    forget_settings()
    speak(order["language"])
    settings = _settings(told)
    _hold_a_lease(told[RESULTS], settings)
    claim_state(settings.state_dir)
    places.keep_state_in(settings.state_dir)
    settings.reports_dir.mkdir(parents=True, exist_ok=True)
    told[COLLECTED] = str(settings.reports_dir / COLLECTED_FILE)
    words = arguments.pytest_arguments(order["given"], order["wanted"], settings, places.scenarios())
    returning = ("-p", __name__)
    _have_an_heir(settings)
    main = Path(xdist.remote.__file__)
    # xdist has no function for it: what a worker does stands at the end of that module.
    given = _Channel(channel, (told, [*returning, *words], {"basetemp": None}, sys.path))
    exec(compile(main.read_text(encoding="utf-8"), main, "exec"), {"__name__": "__channelexec__", "channel": given})


def _settings(told: Mapping[str, Any]) -> Settings:
    # Each worker has a directory of its own, all of which goes to the controller; there can be several of those.
    reports = {"reports_dir": str(Path("reports", told["testrunuid"], told["workerid"]))}
    return Settings.read({**told[ORDER]["settings"], **reports}, lambda _: None)


def _hold_a_lease(channel: Any, settings: Settings) -> None:
    """Send a beat, which the controller returns. Without any, end this worker and the proxy that started it."""
    proxy = os.getppid()

    def end() -> None:
        with suppress(ProcessLookupError):
            if os.getppid() == proxy:
                os.kill(proxy, signal.SIGKILL)
        os._exit(1)

    lease = WorkerLease(end, BEAT_SECONDS * settings.timeout_scale)
    channel.setcallback(lambda _: lease.renew())
    lease.at_each_beat(lambda: channel.send(True))


def _have_an_heir(settings: Settings) -> None:
    """Start what removes this worker's files once it has ended, and its labs where it could not do it itself."""
    # The other end stays open as long as this process is there, whatever ends it.
    read, _ = os.pipe()
    settings.state_dir.mkdir(parents=True, exist_ok=True)
    with (settings.state_dir / "reaped.log").open("ab") as file:
        more = {places.STATE_VARIABLE: str(settings.state_dir)}
        command = ["sh", "-c", HEIR, sys.executable, str(settings.reports_dir)]
        programs.start_daemon(command, file, more=more, end=read)
    os.close(read)


class _Channel:
    """execnet's channel, with something else for its first message."""

    def __init__(self, channel: Any, first: object) -> None:
        self._channel = channel
        self._first = [first]

    def receive(self) -> object:
        return self._first.pop() if self._first else self._channel.receive()

    def __getattr__(self, name: str) -> Any:
        return getattr(self._channel, name)


def pytest_configure(config: pytest.Config) -> None:
    """Have all that this worker writes sent to the controller."""
    told: Mapping[str, Any] = getattr(config, "workerinput", {})
    if RESULTS in told:
        config.pluginmanager.register(Returning(told[RESULTS], Path(told[COLLECTED]).parent))
        config.pluginmanager.register(Resigning(told[RESULTS], _settings(told)))


def pytest_collection_finish() -> None:
    """Collect garbage again, which `on_host` has put off."""
    gc.freeze()
    gc.enable()


def unfit(settings: Settings) -> Message:
    """Why this host can drill no more, such as a full disk or an engine that does not answer; UNSAID where it can."""
    try:
        resources.require_scratch()
        resources.require_disk(settings.reports_dir, 1, resources.SCRATCH_BYTES)
        # The memory of virtual machines is taken by those that run.
        if (provider := registry.asked_for(settings)).hypervisor is None:
            provider.require_room(1)
    except (UsageProblem, LabBroken) as problem:
        return problem.message
    return UNSAID


class Resigning:
    """Ends the worker, without an outcome, where something breaks since its host can drill no more.

    It would go on, and break every scenario that it gets, faster than others drill them.
    """

    def __init__(self, channel: Any, settings: Settings) -> None:
        self._channel = channel
        self._settings = settings

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> None:
        """As where a host is gone, a verdict that fails the scenario stays: `Returning` has sent it."""
        problem = call.excinfo.value if call.excinfo else None
        if isinstance(problem, Exception) and not isinstance(problem, AssertionError):
            self._resign()

    @pytest.hookimpl(tryfirst=True)
    def pytest_internalerror(self) -> None:
        """What cannot be written ends the session itself, and the controller's with it."""
        self._resign()

    def _resign(self) -> None:
        if why := unfit(self._settings):
            self._channel.send(str(why))
            os._exit(1)


class Returning:
    """Sends the files in `directory` as they grow: `(name, begin, content)`, the second in bytes."""

    def __init__(self, channel: Any, directory: Path) -> None:
        self._channel = channel
        self._directory = directory
        # Of each file: its length, the time of its last change, and its checksum.
        self._sent: dict[Path, tuple[int, int, int]] = {}

    def pytest_collection_finish(self) -> None:
        """The controller deals scenarios by this, so it has to be there first."""
        self._send()

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Iterator[None]:
        """What a scenario leaves comes back as soon as it has ended."""
        leave = trace.TRACE.subscribe(partial(self._hear, item))
        try:
            return (yield)
        finally:
            leave()
            self._send()

    def _hear(self, item: pytest.Item, event: Event) -> None:
        """Send a verdict that fails the scenario at once. Else it would go with the host, and another try may hold."""
        if not isinstance(event, VerdictGiven) or event.outcome is Outcome.UNKNOWN:
            return
        expected = [expected_of(claim) for claim in event.claims] or [Outcome.HELD]
        if any(each not in (event.outcome, Outcome.VARIED) for each in expected):
            reporting: Any = item.config.pluginmanager.get_plugin(REPORTING)
            with suppress(OSError):
                self._channel.send({item.nodeid: reporting.notes.as_failed(item, event)})
            self._send()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self) -> None:
        """The evidence goes before the outcome."""
        self._send()

    def pytest_sessionfinish(self) -> None:
        """What was written since, as when the lab was taken down."""
        self._send()

    def _send(self) -> None:
        # Without a controller nobody is there to have it.
        with suppress(OSError):
            self._send_all()

    def _send_all(self) -> None:
        for path in sorted(self._directory.rglob("*")):
            now, (length, changed, checksum) = path.stat(), self._sent.get(path, (0, 0, 0))
            if path.is_file() and (now.st_size, now.st_mtime_ns) != (length, changed):
                content = path.read_bytes()
                # What was sent may have been redacted since.
                begin = length if zlib.crc32(content[:length]) == checksum else 0
                self._channel.send((path.relative_to(self._directory).as_posix(), begin, content[begin:]))
                self._sent[path] = len(content), now.st_mtime_ns, zlib.crc32(content)
