"""The pytest plugin behind `--suite`: it selects and orders the slow tests, keeps the time limit and stores results."""

import fcntl
import os
import re
import time
from collections import defaultdict
from collections.abc import Generator, Iterator
from contextlib import contextmanager
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest

from nightly.record import Outcome, Result, identify_code, read_results, write_results
from nightly.suites import LABS_AT_ONCE, MINUTES, ROTATIONS, Suites

_POSTPONED = "left for the next run"


def add_options(parser: pytest.Parser) -> None:
    parser.addoption("--suite", choices=MINUTES, help="run these slow tests, and store their results")
    parser.addoption("--minutes", type=float, help="with --suite: start only the tests that should end by then")
    parser.addoption("--again", action="store_true", help="with --suite: also run what has passed on this code")


class SlowSuite:
    """One run of a suite. Under xdist, the workers select the tests and the controller stores the results."""

    def __init__(self, config: pytest.Config, suites: Suites, results_file: Path) -> None:
        self._config, self._suites, self._file = config, suites, results_file
        try:
            self._results = read_results(results_file)
        except (OSError, ValueError) as error:
            raise pytest.UsageError(f"Cannot read {results_file}. Restore it from git.\n{error}") from None
        self._code = identify_code(config.rootpath)
        minutes = MINUTES[config.option.suite] if config.option.minutes is None else config.option.minutes
        self._deadline = time.monotonic() + 60 * minutes
        self._reports: dict[str, list[pytest.TestReport]] = defaultdict(list)
        self._worker_output = getattr(config, "workeroutput", None)
        # The counts of tests that passed earlier, and of those that had no time.
        self._done = self._postponed = 0

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        members = [item for item in items if self._is_member(item)]
        due = [item for item in members if not self._is_done(_name_of(item))]
        self._done = len(members) - len(due)
        if self._worker_output is not None:
            self._worker_output["done"] = self._done
        self._config.hook.pytest_deselected(items=[item for item in items if item not in due])
        items[:] = sorted(due, key=lambda item: self._rank(_name_of(item)))

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: Any) -> None:
        self._done = getattr(node, "workeroutput", {}).get("done", self._done)

    def pytest_report_collectionfinish(self, items: list[pytest.Item]) -> str:
        tests = map(_name_of, items)
        seconds = sum(self._seconds(test) / (1 if self._suites.runs_alone(test) else LABS_AT_ONCE) for test in tests)
        return f"expected time: {seconds / 60:.0f} minutes"

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        test = _name_of(item)
        with _share_host(self._config.rootpath / "reports", alone=self._suites.runs_alone(test)):
            # The first test always starts, or one that is longer than the limit would never run.
            if item is not item.session.items[0] and time.monotonic() + self._seconds(test) > self._deadline:
                item.add_marker(pytest.mark.skip(reason=_POSTPONED))
            return (yield)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if self._worker_output is not None:
            return
        reports = self._reports[_name_of(report)]
        reports.append(report)
        if report.when in ("setup", "call"):  # the last report is of the teardown, or of a worker's crash
            return
        if any(each.failed for each in reports):
            self._store(reports, "failed")
        elif _POSTPONED in reports[0].longreprtext:
            self._postponed += 1
        elif any(each.skipped for each in reports):
            self._store(reports, "skipped")
        elif any(each.when == "call" for each in reports):
            self._store(reports, "passed")

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        is_rotation = self._config.option.suite in ROTATIONS.values()
        if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self._done:
            session.exitstatus = pytest.ExitCode.OK
        elif session.exitstatus == pytest.ExitCode.OK and self._postponed and not is_rotation:
            session.exitstatus = pytest.ExitCode.INTERRUPTED

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if self._done:
            terminalreporter.write_line(f"{self._done} passed earlier on this code; --again repeats them.")
        if self._postponed:
            terminalreporter.write_line(f"{self._postponed} did not fit into the time; run again to continue.")

    def _is_member(self, item: pytest.Item) -> bool:
        test, suite = _name_of(item), self._config.option.suite
        if suite == "all" or (suite == self._suites.host_of(test) and self._has_failed(test)):
            return True
        return bool(item.get_closest_marker("nightly")) and suite == self._suites.suite_of(test)

    def _has_failed(self, test: str) -> bool:
        return test in self._results and self._results[test].outcome == "failed"

    def _is_done(self, test: str) -> bool:
        last = self._results.get(test)
        return (
            not self._config.option.again and last is not None and (last.outcome, last.code) == ("passed", self._code)
        )

    def _rank(self, test: str) -> tuple[bool, str, bool]:
        """Put failures first, then the oldest results. Within a day, tests that share a fixture stay together."""
        day = self._results[test].when[:10] if test in self._results else ""
        return not self._has_failed(test), day, not self._suites.runs_alone(test)

    def _seconds(self, test: str) -> int:
        last = self._results.get(test)
        return self._suites.estimate_seconds(test) if last is None or last.seconds is None else last.seconds

    def _store(self, reports: list[pytest.TestReport], outcome: Outcome) -> None:
        test, results = _name_of(reports[0]), read_results(self._file)
        if outcome == "skipped" and self._has_failed(test):
            return
        seconds = results[test].seconds if test in results else None
        if outcome == "passed":
            seconds = round(sum(each.duration for each in reports))
        results[test] = Result(outcome, f"{datetime.now(UTC):%Y-%m-%dT%H:%MZ}", self._code, seconds)
        write_results(results, self._file)


def _name_of(test: pytest.Item | pytest.TestReport) -> str:
    """Return a test's name in the results, without the group that xdist may have appended."""
    name = re.sub(r"@[^\]]*$", "", test.nodeid.removeprefix("tests/lab/"))
    provider = os.environ.get("SWARMDRILL_PROVIDER") or "docker"
    return name if provider == "docker" else f"{name} on {provider}"


@contextmanager
def _share_host(directory: Path, *, alone: bool) -> Iterator[None]:
    """Wait for the other workers' tests if this one or theirs must run alone. No test overtakes one that waits."""
    directory.mkdir(exist_ok=True)
    with (directory / ".slow-queue.lock").open("w") as queue, (directory / ".slow-host.lock").open("w") as host:
        fcntl.flock(queue, fcntl.LOCK_EX)
        fcntl.flock(host, fcntl.LOCK_EX if alone else fcntl.LOCK_SH)
        fcntl.flock(queue, fcntl.LOCK_UN)
        yield
