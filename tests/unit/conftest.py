"""What several unit tests need, and the fence around each of them."""

import gc
import os
import sys
import tempfile
import time
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

import pretended
from pretended.clock import PretendedTime, pretend
from pretended.engine import PretendedEngine
from pretended.isolation import unheard
from pretended.isolation.fence import Fence
from pretended.world import turns
from swarmdrill.base import directories
from swarmdrill.host import client, kernel, libvirt, support, tools
from swarmdrill.machines.containers import provider

CHECKOUT = Path(pretended.__file__).resolve().parents[2]
# pytest's own word of where its directories are, so that workers find them; and where compiled modules are.
_KEPT = (
    *("PYTEST_XDIST_WORKER", "PYTEST_XDIST_WORKER_COUNT", "PYTEST_XDIST_TESTRUNUID", "PYTEST_CURRENT_TEST"),
    "PYTHONPYCACHEPREFIX",
)
# UTC+5:45, as in tests/isolated.py.
ODD_ZONE = "ODD-5:45"
_fence = pytest.StashKey[Fence]()
# Where modules may write while they are imported, as matplotlib does.
_imports = pytest.StashKey[Path]()
_placed = pytest.StashKey[bool]()
# The first value that Hypothesis draws makes it read every module of the checkout that is loaded, which takes a second.
settings.register_profile("unit", deadline=None, database=None, suppress_health_check=[HealthCheck.too_slow])


@pytest.fixture
def environment_is_left() -> Iterator[None]:
    """Fail a test that leaves other variables than it found: the next one would see them."""
    before = _variables()
    yield
    if left := sorted(name for name, _ in before.items() ^ _variables().items()):
        os.environ.clear()
        os.environ.update(before)
        pytest.fail(f"a unit test leaves the environment changed: {', '.join(dict.fromkeys(left))}", pytrace=False)


def _variables() -> dict[str, str]:
    return {name: value for name, value in os.environ.items() if name != "PYTEST_CURRENT_TEST"}


@pytest.fixture(autouse=True)
def a_bare_host(environment_is_left: None, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    """Tests pretend programs in PATH: whatever set-up took as the docker client, whatever administrators have.

    Nothing is mounted, and the kernel has no IPVS and no loop devices, until a test says so.
    """
    monkeypatch.setattr(client, "link", lambda: tmp_path / "nothing-chosen" / "docker")
    monkeypatch.setattr(tools, "ADMIN_DIRECTORIES", ())
    monkeypatch.setattr(directories, "MOUNTS", Path(os.devnull))
    monkeypatch.setattr(libvirt, "TUN", Path(os.devnull))
    monkeypatch.setattr(support, "ARCHITECTURE", "x86_64")
    monkeypatch.setattr(kernel, "PROC", tmp_path / "kernel-proc")
    monkeypatch.setattr(kernel, "INSTALLED", tmp_path / "kernel-modules")
    monkeypatch.setattr(provider, "IPVS", tmp_path / "no-ipvs")
    monkeypatch.setattr(provider, "LOOP", tmp_path / "no-loop-devices")


@pytest.fixture
def pretended_engine() -> PretendedEngine:
    """An engine of a manager1 that answers with what a test says there is."""
    return PretendedEngine("manager1")


def pytest_configure(config: pytest.Config) -> None:
    """One fence for the process; it is open but around what belongs to unit tests."""
    settings.load_profile("unit")
    imports = tempfile.TemporaryDirectory(prefix="swarmdrill-unit-")
    config.add_cleanup(imports.cleanup)
    config.stash[_imports] = Path(imports.name)
    compiled = [Path(sys.pycache_prefix)] if sys.pycache_prefix else []
    # What drills leave in a checkout is of this host as well.
    left = (path for name in (".swarmdrill", ".vagrant", "reports") for path in (CHECKOUT / name).glob("*"))
    others = [path for path in left if path.name not in ("README.md", "hypothesis")]
    fence = Fence((CHECKOUT, Path(__file__).parent, Path(imports.name), *compiled), others)
    sys.addaudithook(fence.hook)
    unheard.wrap(fence)
    config.stash[_fence] = fence


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Modules and collected tests live until the session ends: keep the garbage collector from rescanning them."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.collect()
        gc.freeze()
        gc.enable()


@pytest.fixture(scope="session", autouse=True)
def _nothing_of_this_host(
    pytestconfig: pytest.Config, tmp_path_factory: pytest.TempPathFactory
) -> Generator[None, None, None]:
    """An empty environment, and the fence from here on."""
    fence = pytestconfig.stash[_fence]
    fence.admit(tmp_path_factory.getbasetemp())
    with _environment(tmp_path_factory.getbasetemp()):
        pytestconfig.stash[_placed] = True
        fence.close()
        yield


@contextmanager
def _environment(place: Path) -> Iterator[None]:
    """No variables but an empty home and PATH, a directory of temporary files, and a time zone that no test expects."""
    before, directory = dict(os.environ), tempfile.tempdir
    for name in os.environ.keys() - set(_KEPT):
        del os.environ[name]
    for variable, name in (("HOME", "no-home"), ("PATH", "no-programs"), ("TMPDIR", "temporary")):
        (place / name).mkdir(exist_ok=True)
        os.environ[variable] = str(place / name)
    os.environ["TZ"] = ODD_ZONE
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
def _kept_in(config: pytest.Config) -> Iterator[None]:
    """Fail what touches anything of this host within, also where the code under test catches the error."""
    fence = config.stash[_fence]
    # In the set-up of the first test, the fixture that makes the tests' places closes it.
    if _placed in config.stash:
        fence.close()
    try:
        yield
    finally:
        touched = fence.open()
    if touched:
        pytest.fail(_sentence(touched), pytrace=False)


def _sentence(touched: list[str]) -> str:
    return f"a unit test may not see this host: {', '.join(touched)}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup(item: pytest.Item) -> Generator[None, None, None]:
    """Fixtures are of the tests."""
    with _kept_in(item.config):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Generator[None, None, None]:
    """A test, and what it tests."""
    with _kept_in(item.config):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_teardown(item: pytest.Item) -> Generator[None, None, None]:
    """What fixtures do at their end."""
    with _kept_in(item.config):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(
    collector: pytest.Collector,
) -> Generator[None, pytest.CollectReport, pytest.CollectReport]:
    """A module of tests is imported, its parameters are made: with nothing of this host either."""
    if isinstance(collector, pytest.Session):
        return (yield)
    fence = collector.config.stash[_fence]
    with _environment(collector.config.stash[_imports]):
        fence.close()
        try:
            report = yield
        finally:
            touched = fence.open()
    if touched:
        report.outcome, report.longrepr = "failed", _sentence(touched)
    return report


@pytest.fixture(autouse=True)
def pretended_time(monkeypatch: pytest.MonkeyPatch) -> PretendedTime:
    """The time that waits go by in this test, and nobody acts at the same time as another."""
    turns.pretend(monkeypatch)
    return pretend(monkeypatch)
