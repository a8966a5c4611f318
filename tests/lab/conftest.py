"""Fixtures for tests that run swarmdrill on real labs."""

import fcntl
import os
import signal
from collections.abc import Generator, Iterator
from pathlib import Path

import pytest

from nightly import plugin, record, suites
from product import replays, upgrade_replays, verify_replays
from product.checkout import ROOT
from product.running import Product

# The prefixes of the tests of `make judge` that take several minutes each.
_LONG_TESTS = ("test_upgrade_", "test_quick_case_")


def pytest_addoption(parser: pytest.Parser) -> None:
    plugin.add_options(parser)
    parser.addoption("--case", action="append", default=[], metavar="NAME", help="run only this case; may be repeated")
    parser.addoption("--save-recordings", action="store_true", help="save correctly judged cases for the unit tests")


def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("suite"):
        config.pluginmanager.register(plugin.SlowSuite(config, suites.read_suites(), record.RESULTS_FILE))


@pytest.hookimpl(tryfirst=True)  # before xdist reads the groups
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Mark the tests in `procedures` for `make judge`, and put the tests that use `whole_checkout` on one worker.

    Those tests exclude each other, so on several workers they would only wait for the lock. Long tests run first
    and the short tests of refusals last, so that the workers finish together.
    """
    if names := config.getoption("case"):
        items[:] = [item for name in dict.fromkeys(names) for item in _find_case(name, items)]
    elif not config.getoption("suite"):
        _deselect_recorders(config, items)
    items.sort(key=lambda item: (item.path.stem.endswith("refusals"), not item.name.startswith(_LONG_TESTS)))
    for item in items:
        if item.path.is_relative_to(Path(__file__).with_name("procedures")):
            item.add_marker(pytest.mark.judge)
        if isinstance(item, pytest.Function) and "whole_checkout" in item.fixturenames:
            item.add_marker(pytest.mark.xdist_group("whole checkout"))


def _deselect_recorders(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Leave out the cases that only record, unless an argument names the test."""
    schedule = suites.read_suites()
    named = {argument.partition("::")[2] for argument in config.args}
    recorders = {item for item in items if schedule.suite_of(item.nodeid) is None and item.name not in named}
    config.hook.pytest_deselected(items=[*recorders])
    items[:] = [item for item in items if item not in recorders]


def _find_case(name: str, items: list[pytest.Item]) -> list[pytest.Item]:
    found = [item for item in items if item.name.endswith(f"[{name}]")]
    if not found:
        raise pytest.UsageError(f"There is no case {name}. --collect-only lists the cases, in brackets.")
    return found


@pytest.hookimpl(wrapper=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> Generator[None, object, object]:
    """Once a test has passed, replay its runs of `upgrade` and `verify --drill`. `--save-recordings` keeps them."""
    result = yield
    product = pyfuncitem.funcargs.get("product")
    if isinstance(product, Product):
        for rehearsal in product.rehearsals:
            upgrade_replays.require_same_decision(rehearsal)
        for run in product.verifications:
            assert verify_replays.replay(run.recording) == run.expected
        if pyfuncitem.config.getoption("save_recordings"):
            replays.save(product.rehearsals, upgrade_replays.REPLAYS, pyfuncitem.name, product.tmp_path)
            replays.save(product.verifications, verify_replays.REPLAYS, pyfuncitem.name, product.tmp_path)
    return result


@pytest.fixture
def saves_recordings(pytestconfig: pytest.Config) -> bool:
    return pytestconfig.getoption("save_recordings")


@pytest.fixture
def publish(pytestconfig: pytest.Config):
    """Under `--suite`, call a function that writes to the pages of evidence, in one worker at a time."""

    def call(write):
        if pytestconfig.getoption("suite"):
            with Path(__file__).open() as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                write()

    return call


@pytest.fixture
def whole_checkout() -> Iterator[None]:
    """Hold a lock across all workers, for tests that use the default lab or commands that act on every lab."""
    with (ROOT / ".swarmdrill" / "lab-tests.lock").open("w") as file:
        fcntl.lockf(file, fcntl.LOCK_EX, 1)  # the same kind of lock as base.locks, so that `clean` sees it
        yield


@pytest.fixture
def product(tmp_path: Path) -> Iterator[Product]:
    """A runner of swarmdrill commands. Processes and labs that the test leaves behind are removed."""
    product = Product(tmp_path)
    yield product
    for run in product.runs:
        if run.process.poll() is None:
            os.killpg(run.process.pid, signal.SIGKILL)
            run.wait()
    product.swarmdrill("status")
