"""Keep swarmdrill's source and its installation path out of the JUnit file of `certify`, `verify` and `upgrade`."""

from pathlib import PurePosixPath

import pytest

from swarmdrill._internal.base.errors import HarnessError, SwarmdrillError
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.trace import first_error_line
from swarmdrill._internal.pytestplugin.collecting import last_junit


def drop_traceback(report: pytest.TestReport, call: pytest.CallInfo[None]) -> None:
    """Reduce a failure to its message and details. A bug in swarmdrill keeps its traceback."""
    if not (report.failed and call.excinfo):
        return
    error = call.excinfo.value
    if isinstance(error, SwarmdrillError) and not isinstance(error, HarnessError):
        description = call.excinfo.getrepr(style="value", chain=False)
        report.longrepr = description
        if description.reprcrash:  # JUnit's `message`, which would start with the exception's module
            description.reprcrash.message = redact(first_error_line(error))


class ClassNames:
    """The plugin that names each test case's class after the job's file, such as `swarmdrill.certify`."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        last_junit.set_class_name(self._config, report, class_name_of(report.nodeid))


def class_name_of(nodeid: str) -> str:
    return f"swarmdrill.{PurePosixPath(nodeid.partition('::')[0]).stem}"
