"""Report a scenario run: live progress, a line per scenario, the summary, stored results and the HTML report.

With xdist, workers run the scenarios and send pytest's reports to the controller, which prints and stores the results.
`_worker_id` is empty except in a worker. A job is a session that a command such as `certify` runs for its own use.
"""

import os
import sys
from collections import Counter, defaultdict
from collections.abc import Callable, Generator, Iterable, Mapping, Sequence
from contextlib import ExitStack, nullcontext
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from swarmdrill._internal.base import redaction, trace
from swarmdrill._internal.base.errors import ClaimRefuted, ClaimUnexpectedlyHeld
from swarmdrill._internal.base.events import Event, Subscriber
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message, message_from_error
from swarmdrill._internal.base.plugins import WORKER_HOST_KEY
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.pytestplugin.brief import BriefOutput, is_brief, status_words
from swarmdrill._internal.pytestplugin.collecting import last_junit
from swarmdrill._internal.pytestplugin.duration import DurationNotice
from swarmdrill._internal.pytestplugin.items import stored_name_of, title_of, trial_of
from swarmdrill._internal.pytestplugin.jobs import junit as job_junit
from swarmdrill._internal.pytestplugin.jobs.channel import is_quiet_job, job_of
from swarmdrill._internal.pytestplugin.options import SUMMARY_FILE_INI_KEY
from swarmdrill._internal.pytestplugin.record.notes import (
    TABLE_ATTRIBUTE,
    ResultCollector,
    build_full_record,
    build_scenario_record,
    is_broken_report,
)
from swarmdrill._internal.pytestplugin.record.secrets import redact_report, redact_session_files
from swarmdrill._internal.pytestplugin.run_file import RunFile
from swarmdrill._internal.pytestplugin.session import is_xdist_controller, worker_id, worker_input_of
from swarmdrill._internal.pytestplugin.trace_log import TraceLog
from swarmdrill._internal.pytestplugin.xdist.hooks import collected_name, selected_labels
from swarmdrill._internal.pytestplugin.xdist.whole_lines import WholeLines
from swarmdrill._internal.reports import directory_lock, owned_files, summary
from swarmdrill._internal.reports.allure import conclusions as allure_conclusions, page as allure_page, session
from swarmdrill._internal.reports.allure.interrupted import write_placeholder_result
from swarmdrill._internal.reports.allure.late_listener import ALLURE_LISTENER_NAME, enable_allure
from swarmdrill._internal.reports.allure.preloaded_generator import PreloadedGenerator
from swarmdrill._internal.reports.allure.session import results_dir
from swarmdrill._internal.reports.allure.subscriber import AllureReport
from swarmdrill._internal.reports.answer import Style, format_details
from swarmdrill._internal.reports.console import REPORTER_PLUGIN, Console
from swarmdrill._internal.reports.progress import LongWaits
from swarmdrill._internal.reports.results.names import trial_label
from swarmdrill._internal.reports.results.records import ScenarioRecord, check_run_complete
from swarmdrill._internal.reports.results.run_plan import read_profile
from swarmdrill._internal.reports.telemetry import create_trace_exporter
from swarmdrill._internal.reports.transcript import Transcript

# Most sessions write no archive.
lazy from swarmdrill._internal.reports.export import archives


class Reporting:
    """The reporting plugin of every process in a run. Workers leave the summary and stored run to the controller."""

    def __init__(self, config: pytest.Config, settings: Settings) -> None:
        self._config = config
        self._settings = settings
        self._worker_id = worker_id(config)
        self._is_controller = is_xdist_controller(config)
        self._profile = read_profile(settings.profile) if settings.profile else None
        self._run_file = RunFile(config, settings, self._profile)
        self._has_summary = self._has_started = False  # the final results are saved; any scenario has begun
        self._is_summarizing = False  # pytest is printing its list of failures
        self.result_collector = ResultCollector()  # collects each scenario's results from its events
        # The reports of running scenarios, by phase. The key includes the worker, since two may run the same node id.
        self._pending_reports: dict[tuple[Any, str], dict[str, Any]] = defaultdict(dict)
        self.records: list[ScenarioRecord] = []
        self._full_records: list[ScenarioRecord] = []  # with the verdicts that name no claim, for the conclusions
        self._tables: dict[str, Sequence[str]] = {}  # the lines to print below a conclusion, by scenario name
        self._brief_output: BriefOutput | None = None  # the progress bar of a parallel run without -v
        self._allure_generator: PreloadedGenerator | None = None
        self._dead_workers: set[object] = set()
        self._buffered_events: list[Event] = []  # those before `open_files`, which replays them into the files
        self._stop_buffering: Callable[[], None] = lambda: None
        self._earlier_results: frozenset[Path] = frozenset()  # the Allure results from before this session
        # Allure's results directory, to be emptied and marked here; None if the user or the controller has chosen one.
        self._own_results_dir = None if config.option.allure_report_dir else results_dir(settings)
        if not self._worker_id:
            lock = ExitStack()
            lock.enter_context(directory_lock.hold(settings.reports_dir))
            config.add_cleanup(lock.close)
            owned_files.require_no_foreign_files(settings.reports_dir, self._own_results_dir)
        if self._own_results_dir is not None:
            config.option.allure_report_dir = str(self._own_results_dir)
            # Otherwise allure-pytest empties it before the host check, and again when a worker joins late.
            config.option.clean_alluredir = False

    def subscribe(self) -> None:
        """Start the terminal output, and buffer events until `open_files` is called."""
        self._subscribe(self.result_collector)
        if not self._is_controller:
            self._stop_buffering = self._subscribe(self._buffered_events.append)
        reporter: Any = self._config.pluginmanager.getplugin("terminalreporter")
        if reporter is not None:
            reporter.showfspath = False  # pytest's own file names would break into the progress lines
        if self._is_controller and self._config.option.verbose > 0:
            self._config.pluginmanager.register(WholeLines(self._config), "swarmdrill-whole-lines")
        if presenter := self._config.pluginmanager.get_plugin(REPORTER_PLUGIN):  # a command's own live output
            self._subscribe(presenter)
            return
        # Duplicate the descriptor: pytest captures both streams, and execnet discards a worker's stdout.
        stream = os.fdopen(os.dup(2 if self._worker_id else 1), "w", encoding="utf-8", buffering=1)
        if self._worker_id and is_brief(self._config):  # the controller shows a progress bar instead of the steps
            self._subscribe(LongWaits(stream, process_environment()))
            return
        is_job = job_of(self._config) is not None
        if not self._worker_id and not is_job:
            self._config.pluginmanager.register(DurationNotice(self._config), "swarmdrill-duration")
        host = worker_input_of(self._config).get(WORKER_HOST_KEY)
        worker_label = f"{self._worker_id}@{host}" if host else self._worker_id
        prefix = f"{worker_label} " if worker_label else ""
        shows_details = is_job or self._config.option.verbose > 0
        shows_timings = shows_details and not is_quiet_job(self._config)
        self._subscribe(Console(stream, prefix=prefix, shows_timings=shows_timings, shows_verdicts=shows_details))
        if is_brief(self._config):
            self._brief_output = BriefOutput(self._config, stream)
            self._config.pluginmanager.register(self._brief_output, "swarmdrill-brief")

    def _subscribe(self, subscriber: Subscriber) -> Callable[[], None]:
        """Subscribe until the session ends: a later session of this process has its own terminal and files."""
        subscription = ExitStack()
        subscription.callback(trace.TRACE.subscribe(subscriber))
        self._config.add_cleanup(subscription.close)
        return subscription.close

    def open_files(self) -> None:
        """Replace the last run's files, now that the host check has passed."""
        if not self._worker_id:
            owned_files.remove_last_run(self._settings.reports_dir, self._own_results_dir)
            owned_files.remove_page(self._settings.reports_dir)
            last_junit.remove(self._config)
            class_name_of = job_junit.class_name_of if job_of(self._config) else None
            self._config.pluginmanager.register(last_junit.InterruptedCases(self._config, class_name_of))
            self._config.pluginmanager.register(_BrokenCases(self._config))
            if self._own_results_dir is not None:
                session.mark_results_dir(self._own_results_dir)
            self._earlier_results = owned_files.existing_results(Path(self._config.option.allure_report_dir))
        if self._is_controller:
            return  # the workers start afterwards and write their own files
        enable_allure(self._config)
        self._stop_buffering()
        transcript = Transcript(self._settings.reports_dir, worker=self._worker_id)
        listeners: list[Subscriber] = [transcript]
        exporter = create_trace_exporter()
        if exporter is not None:
            listeners.append(exporter)
            self._config.add_cleanup(exporter.close)
        for listener in listeners:
            for event in self._buffered_events:
                listener(event)
            self._subscribe(listener)
        self._subscribe(AllureReport(self._config))
        if trace.TRACE.private_log is None:  # `verify --drill` has its own
            trace.TRACE.private_log = TraceLog(self._settings.state_dir).write
            self._config.add_cleanup(partial(setattr, trace.TRACE, "private_log", None))

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, Any, Any]:
        scenario = (stored_name_of(item), trial_of(item), title_of(item))
        trace.emit_scenario_started(*scenario)
        result = yield  # runs the scenario; `pytest_runtest_logreport` appends its record
        trace.emit_scenario_finished(*scenario, status=self.records[-1].status)
        return result

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item, call: pytest.CallInfo[None]) -> Generator[None, Any, Any]:
        """Attach what the controller needs to the report: title, verdicts, and whether it failed or broke."""
        report = yield
        is_claim_verdict = call.excinfo and isinstance(call.excinfo.value, (ClaimRefuted, ClaimUnexpectedlyHeld))
        if is_claim_verdict and hasattr(report, "wasxfail"):
            # Only the claims registry decides what is expected, so xfail cannot suppress a verdict.
            del report.wasxfail
            report.outcome = "failed"
        if job_of(self._config):
            job_junit.drop_traceback(report, call)
        redact_report(report)
        self.result_collector.attach_to(report, item, call)
        if call.when == "call" and not self._worker_id and item is item.session.items[-1]:
            self._run_file.start_describing_host()
        return report

    def pytest_report_teststatus(self, report: Any) -> tuple[str, str, str] | None:
        """Return the report's category, letter and word for pytest's output. A broken lab has its own category."""
        if is_broken_report(report):
            return "broken", "", "BROKEN"
        # Count a scenario once, not for a setup or teardown that passed. `pytest_runtest_logreport` prints the result.
        is_counted = report.failed or report.when == "call" or report.skipped
        word = report.outcome.upper() if self._is_summarizing else ""
        return (report.outcome if is_counted else "", "", word)

    def pytest_runtest_logreport(self, report: Any) -> None:
        """Combine the reports of a scenario's setup, call and teardown into one record, and print it as one line."""
        key = (getattr(report, "node", None), report.nodeid)  # `node` is the xdist worker, if any
        self._pending_reports[key][report.when] = report
        # The last report is that of the teardown, or the one without a phase that xdist creates for a dead worker.
        if report.when not in ("setup", "call"):
            record = self._record_scenario(self._pending_reports.pop(key))
            if not self._is_controller and not job_of(self._config):
                listener: Any = self._config.pluginmanager.get_plugin(ALLURE_LISTENER_NAME)
                allure_conclusions.add_to_result(listener.allure_logger.get_test(None), self._full_records[-1])
            if not self._worker_id:  # a worker leaves printing and saving to the controller
                self._print_result(report.nodeid, record)
        if self._worker_id:
            return
        job = job_of(self._config)
        # Preload after the first setup, because a boot leaves no processor idle.
        if not self._allure_generator and not (job and job.is_preliminary):
            self._allure_generator = allure_page.preload_generator()
            if self._allure_generator:
                self._config.add_cleanup(self._allure_generator.close)
        self._save_checkpoint_if_due()

    def _print_result(self, nodeid: str, record: ScenarioRecord) -> None:
        reporter: Any = self._config.pluginmanager.getplugin("terminalreporter")
        result = summary.scenario_line(record, status_words(self._config))
        job = job_of(self._config)
        if job and job.offer_retry and record.status in ("failed", "broken"):  # any retries were printed before this
            result = message("First attempt: {result}", result=result)
        with self._brief_output.reporting_result(nodeid, record.status) if self._brief_output else nullcontext():
            for line in format_details([result], Style.of_stdout()):
                reporter.write_line(line)
            reporter.flush()

    def _save_checkpoint_if_due(self) -> None:
        """Save the results so far in case the process is killed, including failures that are still in teardown."""
        records = list(self.records)
        for phases in self._pending_reports.values():
            if any(report.failed for report in phases.values()):
                records.append(build_scenario_record(phases, partial(collected_name, self._config)))
        if self._run_file.checkpoint_is_due(records):
            self._run_file.save_checkpoint(records)  # ignore a write error; the summary reports it if it persists

    def _record_scenario(self, phases: Mapping[str, Any]) -> ScenarioRecord:
        record = build_scenario_record(phases, partial(collected_name, self._config))
        self.records.append(record)
        self._full_records.append(build_full_record(phases, partial(collected_name, self._config)))
        self._tables[record.name] = getattr(phases.get("call"), TABLE_ATTRIBUTE, ())
        has_dead_worker = any(getattr(each, "node", None) in self._dead_workers for each in phases.values())
        if has_dead_worker and "teardown" not in phases:  # the worker died before it wrote an Allure result
            results = Path(self._config.option.allure_report_dir)
            label = trial_label(record.name, record.trial)
            write_placeholder_result(results, label, record.title, record.status, record.reason)
        return record

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self._has_started = True
        reporter: Any = self._config.pluginmanager.getplugin("terminalreporter")
        if reporter is None or self._worker_id or is_quiet_job(self._config):
            return
        if not self._is_controller:
            reporter.write_line(f"\n{nodeid}")

    @pytest.hookimpl(optionalhook=True)
    def pytest_testnodedown(self, node: object, error: object) -> None:
        if error:
            self._dead_workers.add(node)

    def discard_reports(self, node: object, nodeid: str) -> None:
        """Discard the reports of a scenario that will be restarted because its host was lost."""
        self._pending_reports.pop((node, nodeid), None)
        last_junit.drop_test_case(self._config, node, nodeid)

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Fail a run that ran nothing, or less than its profile (a list of scenarios) requires, even if none failed."""
        if self._worker_id:
            return
        self._record_interrupted_scenarios()
        if session.exitstatus == pytest.ExitCode.OK and self._describe_shortfalls():
            session.exitstatus = pytest.ExitCode.NO_TESTS_COLLECTED

    def _describe_shortfalls(self) -> list[Message]:
        """Describe selected or required scenarios that did not run. For shards, `merge` checks the required ones."""
        recorded = Counter(trial_label(record.name, record.trial) for record in self.records)
        not_run = Counter(selected_labels(self._config)) - recorded if self._has_started else None
        if not_run:
            count, first = not_run.total(), next(iter(not_run))
            return [message("{count} selected scenarios did not run, starting with {name}", count=count, name=first)]
        if self._settings.shard is not None or not self.records:
            return []
        all_skipped = message("nothing was drilled: every scenario was skipped")
        return check_run_complete(self.records, self._profile, all_skipped)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter: Any) -> Generator[None, Any, Any]:
        """End the output, after pytest's own list of failures."""
        self._is_summarizing = True
        result = yield
        if not self._worker_id:
            self._finish_run(terminalreporter)
        return result

    def _finish_run(self, terminalreporter: Any) -> None:
        quiet = is_quiet_job(self._config)  # the job's command prints its own result
        without_tracebacks = (self._brief_output or quiet) and self._config.option.tbstyle == "no"
        broken_reports = [] if without_tracebacks else terminalreporter.stats.get("broken", [])
        for report in broken_reports:
            title = message("broken in {when}: {nodeid}", when=report.when, nodeid=report.nodeid)
            terminalreporter.write_sep("_", localized(title), red=True)
            terminalreporter.write_line(redaction.redact(report.longreprtext))
        if not self.records:
            return
        stored_run = self._run_file.build_stored_run(self.records)
        results_line = self._run_file.save_final(stored_run)
        self._has_summary = True
        job = job_of(self._config)
        if job and job.is_preliminary and not job.errors:
            self._finish_session_files()
            return
        html_report = self._build_report()
        text = "" if quiet else f"\n{self._format_summary()}"
        terminalreporter.write(text)
        if not quiet or not self._run_file.is_saved:  # a failure to save is always reported
            terminalreporter.write_line(f"  {localized(results_line)}")
        for problem in self._describe_shortfalls():
            terminalreporter.write_line(f"  {localized(problem)}", red=True)
        summary.write_job_summary(self._full_records, html_report, self._describe_shortfalls())
        if self._settings.export != "never":
            reports = self._settings.reports_dir
            statuses = archives.EXECUTED_STATUSES if self._settings.export == "always" else archives.FAILED_STATUSES
            export_dir = archives.archive_directory(reports / "export", stored_run)
            for archive in archives.export(stored_run, reports, export_dir, statuses):
                terminalreporter.write_line(f"  {archive}")
        for line in summary.report_lines(html_report):
            terminalreporter.write_line(line)
        if path := self._config.getini(SUMMARY_FILE_INI_KEY):
            ending = [
                *(f"  {localized(each)}" for each in self._describe_shortfalls()),
                *summary.report_lines(html_report),
            ]
            try:
                Path(path).write_text(text + "".join(f"{line}\n" for line in ending), encoding="utf-8")
            except OSError as error:
                terminalreporter.write_line(localized(message("cannot store the results: {problem}", problem=error)))

    def _format_summary(self) -> str:
        width = self._config.get_terminal_writer().fullwidth
        details = summary.as_text(self.records, None)
        if job_of(self._config):  # its command states the conclusion
            return summary.as_brief_text(self.records, width) if self._brief_output else details
        conclusions = summary.as_conclusions(self._full_records, self._tables, width)
        if self._config.option.verbose <= 0:
            return conclusions
        return "\n".join([*format_details(details.splitlines(), Style.of_stdout()), "", conclusions])

    def pytest_unconfigure(self) -> None:
        """Store a checkpoint if the session ended without its summary.

        pytest leaves the summary out after an internal error, and after an interrupt while it ends the workers.
        """
        if self._worker_id or self._has_summary:
            return
        self._record_interrupted_scenarios()
        if self.records:
            sys.stderr.write(f"{localized(self._run_file.save_checkpoint(self.records))}\n")

    def _record_interrupted_scenarios(self) -> None:
        """Record the scenarios whose outcome is known, but whose teardown was interrupted."""
        for key, phases in list(self._pending_reports.items()):
            if "call" in phases or not all(report.passed for report in phases.values()):  # or setup did not pass
                self._record_scenario(self._pending_reports.pop(key))

    def _finish_session_files(self) -> Path:
        """Complete and redact the Allure results and the JUnit file. Return the directory of the former."""
        results = Path(self._config.option.allure_report_dir)
        session.write_session(results, allure_environment(self._settings, self.records))
        redact_session_files(results, self._settings.reports_dir, self._config.option.xmlpath, self._earlier_results)
        return results

    def _build_report(self) -> Path | str:
        """Build the HTML report. Return its path, or the reason why it could not be built."""
        results = self._finish_session_files()
        try:
            html = self._settings.reports_dir / "html"
            return allure_page.generate(results, html, self._settings.report_trends, preloaded=self._allure_generator)
        except allure_page.ReportError as problem:
            return message_from_error(problem)


class _BrokenCases:
    """The plugin that makes a broken scenario an error in JUnit, so that only a real failure is shown as one."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config

    @pytest.hookimpl(trylast=True)  # after pytest has written the failure
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "call" and is_broken_report(report):
            last_junit.show_as_error(self._config, report)


def allure_environment(settings: Settings, records: Iterable[ScenarioRecord]) -> dict[str, str]:
    procedures = sorted({record.procedure for record in records if record.procedure})
    return {
        **({"procedure": ", ".join(procedures)} if procedures else {}),
        "provider": settings.provider,
        "engine": settings.engine,
        "managers": str(settings.managers),
        "workers": str(settings.workers),
        "python": sys.version.split()[0],
    }
