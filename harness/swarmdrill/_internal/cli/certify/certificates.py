"""List the certificates and check the latest verdicts, for cron and monitoring (`swarmdrill certificates`)."""

import argparse
from collections.abc import Mapping, Sequence
from datetime import timedelta
from pathlib import Path

from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.duration_options import parse_max_age
from swarmdrill._internal.cli.option_types import add_flag, add_option, add_path
from swarmdrill._internal.cli.printing import print_message, print_to_stderr
from swarmdrill._internal.commands.certify.certificate import files, latest_runs, metrics
from swarmdrill._internal.commands.certify.certificate.document import Certificate
from swarmdrill._internal.reports import signature, signing_keys
from swarmdrill._internal.reports.shards import batch
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_option(parser, "--reports-dir", "DIR", message("reports directory of `certify` (default reports)"))
    add_option(parser, "--max-age", "TIME", message("fail if the last passing drill is older than this: 26h, 7d, 2w"))
    help_text = message("also fail if a drill's latest run left out disasters, or is still going on")
    add_flag(parser, "--require-latest", help_text)
    add_path(parser, "--key", "FILE", message("public key (default: the one in the work directory)"))
    add_option(parser, "--metrics", "FILE", message("write metrics for the Prometheus textfile collector"))


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """List the certificates signed with the chosen key, newest last, and check them and each drill's latest run."""
    try:
        return _check(arguments, settings)
    except (UsageProblem, KeyboardInterrupt):
        if arguments.metrics:  # it may show an earlier pass
            Path(arguments.metrics).unlink(missing_ok=True)
        raise


def _check(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    reports = settings.reports_dir
    max_age = parse_max_age(arguments.max_age, "26h, 7d or 2w") if arguments.max_age else None
    certificates, history_errors, skip_notes = _read_history(arguments.key, settings)
    for each in certificates:
        results = [f"{result.disaster.value} {result.verdict.value}" for result in each.disasters]
        results += [f"faults {each.faults.verdict.value}"] if each.faults else []
        print(f"{each.issued:%Y-%m-%d %H:%M}  {each.verdict.value:20}  {each.name}: {', '.join(results)}")
    for note in skip_notes:
        print_message(message("- not counted: {other}", other=note))
    for problem in history_errors:
        print(f"✗ {localized(problem)}")
    expected_drills = batch.read_expected_drills(reports).values()
    # Each drill's last passing certificate; None for a drill that a batch expected but that has never passed.
    last_passed = {**dict.fromkeys(expected_drills), **files.find_last_passes(certificates)}
    runs = latest_runs.assess(certificates, last_passed, reports)
    if arguments.metrics:
        file, problem_count = Path(arguments.metrics), len(history_errors)
        metrics.write(
            certificates, last_passed, file, problem_count=problem_count, undecided_since=runs.undecided_since
        )
    is_overdue = max_age is not None and not _report_ages(last_passed, max_age)
    failures = [*runs.failures, *runs.incomplete] if arguments.require_latest else runs.failures
    for failure in failures:
        print(f"✗ {localized(failure)}")
    if runs.failures:
        advice = message(
            "Run `swarmdrill certify` until it passes. To retire a drill, delete its last certificate and all older "
            "ones in {path}.",
            path=reports / HISTORY_DIRECTORY,
        )
        print_message(advice if certificates else message("Run `swarmdrill certify` first."))
    if not arguments.require_latest:
        for note in runs.incomplete:
            print_to_stderr(message("warning: {reason}", reason=note))
    return ExitStatus.FAILED if history_errors or is_overdue or failures else ExitStatus.GOOD


def _read_history(
    key_path: Path | None, settings: Settings
) -> tuple[Sequence[Certificate], Sequence[Message], Sequence[Message]]:
    if not key_path and not any((settings.reports_dir / HISTORY_DIRECTORY).glob("*.json")):
        return (), (), ()  # before the first drill, there is no default key either
    key = signature.read_public_key(Path(key_path or signing_keys.find_public_key(settings)))
    return files.read_certificate_history(settings.reports_dir, key)


def _report_ages(last_passed: Mapping[str, Certificate | None], max_age: timedelta) -> bool:
    """Print when each drill last passed, and return whether all of them passed within the limit."""
    all_recent = True
    for name, certificate in last_passed.items():
        if certificate is not None and files.age(certificate) <= max_age:
            issued = f"{certificate.issued:%Y-%m-%d %H:%M}"
            print_message(message("✓ {name}: the last passing drill was on {issued}", name=name, issued=issued))
            continue
        all_recent = False
        explanation = message("no drill has ever passed")
        if certificate:
            explanation = message("the last passing drill was {days} days ago", days=files.age(certificate).days)
        print(f"✗ {name}: {localized(explanation)}")
    return all_recent
