"""Fixtures for tests that run swarmdrill on real labs."""

import fcntl
import os
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from product.checkout import ROOT
from product.running import Product

# The prefixes of the tests of `make judge` that take several minutes each.
_LONG_TESTS = ("test_upgrade_", "test_retries_", "test_quick_case_", "test_traffic_")


@pytest.hookimpl(tryfirst=True)  # before xdist reads the groups
def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Mark the tests in `procedures` for `make judge`, and put the tests that use `whole_checkout` on one worker.

    Those tests exclude each other, so on several workers they would only wait for the lock. Long tests run first
    and the short tests of refusals last, so that the workers finish together.
    """
    items.sort(key=lambda item: (item.path.stem.endswith("refusals"), not item.name.startswith(_LONG_TESTS)))
    for item in items:
        if item.path.is_relative_to(Path(__file__).with_name("procedures")):
            item.add_marker(pytest.mark.judge)
        if isinstance(item, pytest.Function) and "whole_checkout" in item.fixturenames:
            item.add_marker(pytest.mark.xdist_group("whole checkout"))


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
