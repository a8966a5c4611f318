"""A scenario that was interrupted is not passed in Allure.

allure-pytest 2.16.2 gives a test the status of its set-up, and of its call once that has a report. Ctrl-C in the call
leaves no report, so the result is written as passed.
"""

from pathlib import Path
from typing import Any

import allure_commons
import pytest
from allure_commons.logger import AllureFileLogger
from allure_commons.model2 import Status, StatusDetails, TestResult
from allure_commons.utils import now, uuid4

from swarmdrill.base.languages import localized


class Interrupted:
    """Plugin of pytest and of allure-commons: knows whether the running test's call has ended, when it is written."""

    def __init__(self) -> None:
        self._ended = False

    def pytest_runtest_logstart(self) -> None:
        """A test begins."""
        self._ended = False

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Its call has ended, or its set-up has and there will be no call."""
        if report.when == "call" or not report.passed:
            self._ended = True

    @allure_commons.hookimpl(tryfirst=True)
    def report_result(self, result: Any) -> None:
        """Called with each result before it is written."""
        if result.status == Status.PASSED and not self._ended:
            result.status = Status.BROKEN
            result.statusDetails = StatusDetails(message="interrupted, so its claims were not judged")


def mark_interrupted(config: pytest.Config) -> None:
    """Do so until the end of the pytest process that `config` belongs to."""
    plugin = Interrupted()
    config.pluginmanager.register(plugin, "swarmdrill-interrupted")
    allure_commons.plugin_manager.register(plugin)
    config.add_cleanup(lambda: allure_commons.plugin_manager.unregister(plugin))


def write_in_place(results: Path, name: str, title: str, status: str, reason: str) -> None:
    """Write a result, without steps, for a worker or shard that never will. Else a red run's report could be green."""
    result = TestResult(uuid=uuid4(), name=str(localized(title)), fullName=str(name), historyId=str(name))
    result.status, result.statusDetails = status, StatusDetails(message=str(reason))
    result.start = result.stop = now()
    AllureFileLogger(results).report_result(result)
