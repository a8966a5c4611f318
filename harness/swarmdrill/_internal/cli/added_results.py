"""Add to JUnit and Allure what a command finds out only after its pytest session has ended."""

from collections.abc import Sequence

from swarmdrill._internal.base.messages import Message, message, message_from_error
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.printing import print_to_stderr
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.reports.allure import page
from swarmdrill._internal.reports.shards import merged_files


def add_skipped_cases(missing: Sequence[MissingProof], settings: Settings) -> None:
    """Add a skipped JUnit case for each store or step that is not proven."""
    for each in missing:
        name = message("not proven: {name}", name=each.name)
        merged_files.add_junit_case(settings.reports_dir, name, "skipped", each.describe())


def add_failed_case(problem: Message, settings: Settings, *, is_unknown: bool = False) -> None:
    """Add a case that did not pass, and regenerate the HTML report."""
    reports = settings.reports_dir
    merged_files.add_failure(problem, reports, is_unknown=is_unknown)
    html_report = reports / "html" / "index.html"
    if html_report.exists():
        html_report.unlink()
        try:
            page.generate(reports / merged_files.ALLURE_RESULTS_DIR, html_report.parent, settings.report_trends)
        except page.ReportError as error:
            print_to_stderr(message_from_error(error))
