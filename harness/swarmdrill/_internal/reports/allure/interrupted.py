"""Report interrupted and missing tests in Allure, so that they do not look passed.

allure-pytest 2.16.2 gives a test the status of its set-up until its call has a report. Ctrl-C during the call leaves no
report, so the result would be written as passed.
"""

from pathlib import Path
from typing import Any

import allure_commons
import pytest
from allure_commons.logger import AllureFileLogger
from allure_commons.model2 import Status, StatusDetails, TestResult
from allure_commons.utils import now, uuid4

from swarmdrill._internal.base.languages import localized


class InterruptedTestMarker:
    """A pytest and allure-commons plugin that marks a test as broken if its call never finished."""

    def __init__(self) -> None:
        self._call_finished = False

    def pytest_runtest_logstart(self) -> None:
        self._call_finished = False

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "call" or not report.passed:  # a failed or skipped set-up leaves no call to wait for
            self._call_finished = True

    @allure_commons.hookimpl(tryfirst=True)
    def report_result(self, result: Any) -> None:
        if result.status == Status.PASSED and not self._call_finished:
            result.status = Status.BROKEN
            result.statusDetails = StatusDetails(message="interrupted, so its claims were not judged")


def mark_interrupted(config: pytest.Config) -> None:
    plugin = InterruptedTestMarker()
    config.pluginmanager.register(plugin, "swarmdrill-interrupted")
    register_with_allure(config, plugin)


def register_with_allure(config: pytest.Config, plugin: object) -> None:
    """Register an allure-commons plugin until pytest exits."""
    allure_commons.plugin_manager.register(plugin)
    config.add_cleanup(lambda: allure_commons.plugin_manager.unregister(plugin))


def write_placeholder_result(results: Path, name: str, title: str, status: str, reason: str) -> None:
    """Write a placeholder result for a lost worker or shard. Without it, a failed run's report could be green."""
    result = TestResult(uuid=uuid4(), name=str(localized(title)), fullName=str(name), historyId=str(name))
    result.status, result.statusDetails = status, StatusDetails(message=str(reason))
    result.start = result.stop = now()
    AllureFileLogger(results).report_result(result)
