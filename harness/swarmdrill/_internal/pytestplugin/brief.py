"""Show the brief terminal output of a parallel run without `-v`: a progress bar, and no tracebacks of scenarios."""

from collections.abc import Generator, Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, TextIO

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import process_environment
from swarmdrill._internal.pytestplugin.jobs.channel import job_of
from swarmdrill._internal.pytestplugin.session import is_xdist_controller, worker_count, worker_id
from swarmdrill._internal.pytestplugin.xdist.hooks import collected_name, estimate_scenarios
from swarmdrill._internal.reports.progress import Progress, ProgressDisplay
from swarmdrill._internal.reports.results.records import ScenarioStatus
from swarmdrill._internal.reports.results.trial_groups import STATUS_WORDS


def is_brief(config: pytest.Config) -> bool:
    """Whether this process is the controller or a worker of a parallel run without `-v`."""
    return bool(is_xdist_controller(config) or worker_id(config)) and config.option.verbose <= 0


def status_words(config: pytest.Config) -> Mapping[ScenarioStatus, Message]:
    # In a job (a session of a command such as `certify`), "broken" also covers an unknown verdict in a healthy lab.
    return {**STATUS_WORDS, "broken": message("unknown")} if job_of(config) else STATUS_WORDS


class BriefOutput:
    """The xdist controller's plugin for the progress bar, which appears when the first test starts."""

    def __init__(self, config: pytest.Config, stream: TextIO) -> None:
        self._config = config
        self._stream = stream
        self._test_count = 0
        self._display: ProgressDisplay | None = None
        config.option.no_header = True

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids: Sequence[str]) -> None:
        self._test_count = len(ids)

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        if self._display is None:
            seconds = {name: each.seconds for name, each in estimate_scenarios(self._config).items()}
            self._config.get_terminal_writer().flush()
            progress = Progress(
                self._test_count, seconds, worker_count(self._config), status_words=status_words(self._config)
            )
            self._display = ProgressDisplay(progress, self._stream, process_environment())
        with self._display.paused() as progress:
            progress.mark_started(nodeid)

    @contextmanager
    def reporting_result(self, nodeid: str, status: ScenarioStatus) -> Iterator[None]:
        """Count a result, and hide the bar while the caller prints it."""
        if self._display is None:
            yield
            return
        with self._display.paused() as progress:
            progress.mark_finished(nodeid, status)
            yield

    @pytest.hookimpl(wrapper=True)
    def pytest_runtestloop(self) -> Generator[None, Any, Any]:
        try:
            return (yield)
        finally:
            if self._display is not None:
                self._display.close()

    def pytest_sessionfinish(self) -> None:
        """Leave tracebacks to the reports, unless `--tb` was given or something other than a scenario failed.

        Only scenarios have a `collected_name`. Set `--tb=no` this late, or workers would drop the reports' tracebacks.
        """
        reporter: Any = self._config.pluginmanager.getplugin("terminalreporter")
        failures = [report for kind in ("failed", "broken", "error") for report in reporter.stats.get(kind, ())]
        option = self._config.option
        if option.tbstyle == "auto" and all(collected_name(self._config, report.nodeid) for report in failures):
            option.tbstyle = "no"
            # swarmdrill's summary lists the failures too, but users look for their own tests' FAILED lines.
            built_in = locations.scenarios_directory()
            files = (self._config.rootpath / report.location[0] for report in failures)
            if job_of(self._config) or all(each.resolve().is_relative_to(built_in.resolve()) for each in files):
                reporter.reportchars = reporter.reportchars.replace("f", "")
