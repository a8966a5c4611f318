"""Shared fixtures, and the `Fence` that fails any unit test that touches this host.

`fence.close()` starts the checks of file, process and network access. `fence.open()` ends them, and returns the
violations.
"""

import gc
import os
import re
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Generator, Iterator
from contextlib import contextmanager, suppress
from fnmatch import fnmatch
from functools import cache, partial
from itertools import count
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

import fakes
from fakes.clock import FakeClock, install_fake_clock
from fakes.engine import FakeEngine
from fakes.isolation import unaudited
from fakes.isolation.fence import Fence
from fakes.simulator import serial_executor
from swarmdrill._internal.base import directories, locations, secret_values
from swarmdrill._internal.host import client, kernel, libvirt, pitfalls, support, tools
from swarmdrill._internal.host.setup import sudo
from swarmdrill._internal.lab.machines.containers import provider
from swarmdrill._internal.request import private_inputs

CHECKOUT = Path(fakes.__file__).resolve().parents[2]
# The modules whose tests get the marker `slow`, and so run in `make integration` instead of `make test`.
_SLOW_MODULES = (
    # Simulations and generated inputs.
    "backup/inspector/test_any_input.py",
    "backup/inspector/test_large_backups.py",
    "raft_simulator/test_simulation.py",
    "commands/*/test_whole_*",
    "commands/certify/test_database_fault_drill.py",
    "commands/certify/test_retry.py",
    "commands/certify/test_verdict_inputs.py",
    "commands/test_verdict_scope.py",
    "scenario_support/sequences/*",
    "scenarios/test_*worlds*",
    "training/*",
    # Whole commands.
    "cli/verify/*",
    "cli/certify/*",
    "cli/results/*",
    # Reports of many runs, and the tools that collect those runs.
    "bench/*",
    "nightly/*",
    "claims_pages/*",
    "reports/claims/*",
    "reports/export/*",
    "reports/shards/*",
    "reports/history/*",
    "reports/results/*",
    # Rules that read the whole repository.
    "cli/host/test_state_removal.py",
    "cli/test_translatable_output.py",
    "project/*",
    "test_architecture.py",
    "test_hosts.py",
)
# Kept so that xdist workers find pytest's directories, and subprocesses find the bytecode cache.
_KEPT_VARIABLES = (
    *("PYTEST_XDIST_WORKER", "PYTEST_XDIST_WORKER_COUNT", "PYTEST_XDIST_TESTRUNUID", "PYTEST_CURRENT_TEST"),
    "PYTHONPYCACHEPREFIX",
)
# UTC+5:45, as in tests/isolated.py.
ODD_ZONE = "ODD-5:45"
# With the default of 700, garbage collection takes a twelfth of the time.
_ALLOCATIONS_PER_COLLECTION = 50_000
_directory_numbers: defaultdict[str, Iterator[int]] = defaultdict(count)
_fence = pytest.StashKey[Fence]()
# A directory that modules may write to while they are imported, as matplotlib does.
_imports = pytest.StashKey[Path]()
_has_directories = pytest.StashKey[bool]()
# Hypothesis reads every loaded module of the checkout before it generates its first value, which takes a second.
settings.register_profile("unit", deadline=None, database=None, suppress_health_check=[HealthCheck.too_slow])


@pytest.fixture
def tmp_path(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Replace pytest's fixture, which lists the directories of all earlier tests to find a free name."""
    name = re.sub(r"\W", "_", request.node.name)[:30]
    while True:
        path = tmp_path_factory.getbasetemp() / f"{name}{next(_directory_numbers[name])}"
        with suppress(FileExistsError):
            path.mkdir(mode=0o700)
            return path


@pytest.fixture
def environment_is_left() -> Iterator[None]:
    """Fail a test that leaves the environment changed, because the next test would see it."""
    before = _variables()
    yield
    if changed := sorted(name for name, _ in before.items() ^ _variables().items()):
        os.environ.clear()
        os.environ.update(before)
        pytest.fail(f"a unit test leaves the environment changed: {', '.join(dict.fromkeys(changed))}", pytrace=False)


def _variables() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if name != "PYTEST_CURRENT_TEST"}


@pytest.fixture(autouse=True)
def a_bare_host(environment_is_left: None, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Hide the docker client that setup chose and the admin directories, so that tests see only their fake PATH.

    Nothing is mounted, and the kernel has no IPVS or loop devices, unless a test sets them up.
    """
    monkeypatch.setattr(client, "pin_path", lambda: tmp_path / "nothing-chosen" / "docker")
    monkeypatch.setattr(locations, "user_state_directories", list)
    monkeypatch.setattr(private_inputs, "_select_ignored", lambda files: set())  # it runs git
    monkeypatch.setattr(tools, "ADMIN_DIRECTORIES", ())
    monkeypatch.setattr(tools, "DEBIAN_KEYRING", tmp_path / "no-keyring")
    monkeypatch.setattr(pitfalls, "APPARMOR_PROFILES", tmp_path / "no-apparmor")
    monkeypatch.setattr(sudo, "user_name", lambda: "user")
    monkeypatch.setattr(sudo, "has_group", lambda group: False)
    monkeypatch.setattr(directories, "MOUNTS_FILE", Path(os.devnull))
    monkeypatch.setattr(libvirt, "TUN", Path(os.devnull))
    monkeypatch.setattr(support, "ARCHITECTURE", "x86_64")
    monkeypatch.setattr(kernel, "PROC", tmp_path / "kernel-proc")
    monkeypatch.setattr(kernel, "MODULES_DIRECTORY", tmp_path / "kernel-modules")
    monkeypatch.setattr(kernel, "BOOT_DIRECTORY", tmp_path / "kernel-boot")
    monkeypatch.setattr(provider, "IPVS_PROC_FILE", tmp_path / "no-ipvs")
    monkeypatch.setattr(provider, "LOOP_CONTROL", tmp_path / "no-loop-devices")


@pytest.fixture
def fake_engine() -> FakeEngine:
    """A fake engine on manager1 whose responses the test defines."""
    return FakeEngine("manager1")


def pytest_configure(config: pytest.Config) -> None:
    """Install the process's fence. It is active only while unit tests are collected or run."""
    settings.load_profile("unit")
    # `inspect` resolves the path of every loaded module, and on Debian this one is a link into /etc.
    sys.modules.pop("sitecustomize", None)
    imports = tempfile.TemporaryDirectory(prefix="swarmdrill-unit-")
    config.add_cleanup(imports.cleanup)
    config.stash[_imports] = Path(imports.name)
    compiled = [Path(sys.pycache_prefix)] if sys.pycache_prefix else []
    # The checkout's drill output counts as part of this host.
    drill_output = (path for name in (".swarmdrill", ".vagrant", "reports") for path in (CHECKOUT / name).glob("*"))
    others = [path for path in drill_output if path.name not in ("README.md", "hypothesis")]
    fence = Fence((CHECKOUT, Path(__file__).parent, Path(imports.name), *compiled), others)
    # Python calls a bound method four times more slowly, and every `id()` is an audit event.
    sys.addaudithook(partial(Fence.hook, fence))
    unaudited.wrap(fence)
    config.stash[_fence] = fence


@cache
def _mentions_sessions(module: Path) -> bool:
    """Whether a module can have tests with the marker `session`."""
    return b"mark.session" in module.read_bytes()


@cache
def _is_slow(module: Path) -> bool:
    name = os.path.relpath(module, Path(__file__).parent)
    return any(fnmatch(name, pattern) for pattern in _SLOW_MODULES)


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Spare `make unit`, `make slow` and `make sessions` the import of modules from which they would select nothing."""
    if not collection_path.match("test_*.py"):
        return None
    match config.getoption("markexpr"):
        case "not slow and not session and not nightly":
            is_needed = not _is_slow(collection_path)
        case "slow and not session and not nightly":
            is_needed = _is_slow(collection_path)
        case "session and not nightly":
            is_needed = _mentions_sessions(collection_path)
        case _:
            is_needed = True
    return None if is_needed else True  # False would override --ignore


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark the slow tests, and refuse a test that none of those three targets would run."""
    if _is_slow(item.path):
        item.add_marker(pytest.mark.slow)
    elif item.get_closest_marker("slow"):
        raise pytest.UsageError(f"{item.nodeid}: instead of `pytest.mark.slow`, list its module in {__file__}")
    if item.get_closest_marker("session") and not _mentions_sessions(item.path):
        raise pytest.UsageError(f"{item.nodeid}: write `pytest.mark.session` in the test's own module")


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Keep the garbage collector from rescanning modules and collected tests, which live until the session ends."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.collect()
        gc.freeze()
        gc.set_threshold(_ALLOCATIONS_PER_COLLECTION)
        gc.enable()


@pytest.fixture(scope="session", autouse=True)
def _isolated_session(pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory) -> Generator[None]:
    """Empty the environment and activate the fence for the session."""
    fence = pytestconfig.stash[_fence]
    fence.admit(tmp_path_factory.getbasetemp())
    with _bare_environment(tmp_path_factory.getbasetemp()):
        pytestconfig.stash[_has_directories] = True
        fence.close()
        yield


@contextmanager
def _bare_environment(place: Path) -> Iterator[None]:
    """Replace the environment with an empty HOME and PATH, a private TMPDIR, and an unusual time zone."""
    before, directory = dict(os.environ), tempfile.tempdir
    for name in os.environ.keys() - set(_KEPT_VARIABLES):
        del os.environ[name]
    for variable, name in (("HOME", "no-home"), ("PATH", "no-programs"), ("TMPDIR", "temporary")):
        (place / name).mkdir(exist_ok=True)
        os.environ[variable] = str(place / name)
    os.environ["TZ"] = ODD_ZONE
    # A directory that cannot be created, so that commands in subprocesses share no work directory between tests.
    os.environ["XDG_STATE_HOME"] = f"{os.devnull}/state"
    time.tzset()
    tempfile.tempdir = None
    try:
        yield
    finally:
        tempfile.tempdir = directory
        os.environ.clear()
        os.environ.update(before)
        time.tzset()


@contextmanager
def _fenced(config: pytest.Config) -> Iterator[None]:
    """Fail the test if the block touches this host, even if the code under test catches the error."""
    fence = config.stash[_fence]
    # During the first test's setup, `_isolated_session` closes the fence once the test directories exist.
    if _has_directories in config.stash:
        fence.close()
    try:
        yield
    finally:
        touched = fence.open()
    if touched:
        pytest.fail(_failure_text(touched), pytrace=False)


def _failure_text(touched: list[str]) -> str:
    return f"a unit test may not see this host: {', '.join(touched)}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item: pytest.Item) -> Generator[None]:
    """Fence the setup of fixtures."""
    with _fenced(item.config):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None]:
    """Fence the test itself."""
    with _fenced(item.config):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None]:
    """Fence the teardown of fixtures."""
    with _fenced(item.config):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """Fence the import of test modules and the creation of their parameters."""
    if isinstance(collector, pytest.Session):
        return (yield)
    fence = collector.config.stash[_fence]
    with _bare_environment(collector.config.stash[_imports]):
        fence.close()
        try:
            report = yield
        finally:
            touched = fence.open()
    if touched:
        report.outcome, report.longrepr = "failed", _failure_text(touched)
    return report


@pytest.fixture(autouse=True)
def _without_earlier_secrets() -> None:
    """Keep the passwords of one test from being masked in the next."""
    secret_values._secrets.clear()
    secret_values._distinctive.clear()


@pytest.fixture(autouse=True)
def fake_time(monkeypatch: pytest.MonkeyPatch) -> FakeClock:
    """Replace the clock with a fake one, and make concurrent actions run one at a time."""
    serial_executor.install_serial_executor(monkeypatch)
    return install_fake_clock(monkeypatch)
