"""Tests for the Allure status of an interrupted test, with and without the workaround `mark_interrupted`."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from fakes import QUICK_SESSION

pytestmark = pytest.mark.session

CONFTEST = """
from swarmdrill._internal.reports.allure.interrupted import mark_interrupted

def pytest_configure(config):
    if {marked}:
        mark_interrupted(config)
"""
TESTS = """
import pytest

def test_done():
    pass

@pytest.mark.skip(reason="not here")
def test_left_out():
    pass

def test_wrong():
    assert False

def test_interrupted():
    raise KeyboardInterrupt
"""


def run_and_read_statuses(directory: Path, *, with_workaround: bool) -> dict[str, str]:
    """Run the tests in a subprocess and return the Allure status of each, by name."""
    (directory / "conftest.py").write_text(CONFTEST.format(marked=with_workaround))
    (directory / "test_it.py").write_text(TESTS)
    subprocess.run(
        [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "--rootdir=.", "--alluredir=results", "test_it.py"],
        cwd=directory,
        env={**QUICK_SESSION, "PATH": "", "PYTHONPYCACHEPREFIX": sys.pycache_prefix or ""},
        capture_output=True,
        timeout=60,
        check=False,
    )
    results = [json.loads(path.read_text()) for path in (directory / "results").glob("*-result.json")]
    return {result["name"]: result["status"] for result in results}


def test_interrupted_test_is_broken_and_others_are_unchanged(tmp_path: Path) -> None:
    assert run_and_read_statuses(tmp_path, with_workaround=True) == {
        "test_done": "passed",
        "test_left_out": "skipped",
        "test_wrong": "failed",
        "test_interrupted": "broken",
    }


def test_allure_pytest_alone_reports_interrupted_test_as_passed(tmp_path: Path) -> None:
    """If this fails, allure-pytest has fixed the bug and the workaround can be removed."""
    if run_and_read_statuses(tmp_path, with_workaround=False)["test_interrupted"] != "passed":
        pytest.fail("allure-pytest no longer writes an interrupted test as passed: remove mark_interrupted")
