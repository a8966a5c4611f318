"""List the certificates and check their age, for cron and monitoring (`swarmdrill certificates`)."""

import argparse
from collections.abc import Iterator, Mapping, Sequence
from datetime import timedelta
from pathlib import Path

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.duration_options import parse_max_age
from swarmdrill._internal.cli.option_types import add_flag, add_option, add_path
from swarmdrill._internal.cli.printing import print_message, print_to_stderr
from swarmdrill._internal.commands.certify.certificate import files, metrics
from swarmdrill._internal.commands.certify.certificate.document import Certificate
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports import attempts, signature, signing_keys
from swarmdrill._internal.reports.shards import batch
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY


def add_arguments(parser: argparse.ArgumentParser) -> None:
    add_option(parser, "--reports-dir", "DIR", message("reports directory of `certify` (default reports)"))
    add_option(parser, "--max-age", "TIME", message("fail if the last passing drill is older than this: 26h, 7d, 2w"))
    help_text = message("fail unless each drill's latest certificate and the latest certify or merge run passed")
    add_flag(parser, "--require-latest", help_text)
    add_path(parser, "--key", "FILE", message("public key (default: the one in the work directory)"))
    add_option(parser, "--metrics", "FILE", message("write metrics for the Prometheus textfile collector"))


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """List the certificates signed with the chosen key, newest last. Fail if one was changed or removed."""
    max_age = parse_max_age(arguments.max_age, "26h, 7d or 2w") if arguments.max_age else None
    key = signature.read_public_key(Path(arguments.key or signing_keys.find_public_key(settings)))
    certificates, history_errors, skip_notes = files.read_certificate_history(settings.reports_dir, key)
    for each in certificates:
        results = [f"{result.disaster.value} {result.verdict.value}" for result in each.disasters]
        results += [f"faults {each.faults.verdict.value}"] if each.faults else []
        print(f"{each.issued:%Y-%m-%d %H:%M}  {each.verdict.value:20}  {each.name}: {', '.join(results)}")
    for note in skip_notes:
        print_message(message("- not counted: {other}", other=note))
    for problem in history_errors:
        print(f"✗ {localized(problem)}")
    if not certificates:
        print_message(message("there is no certificate in {path}", path=settings.reports_dir / HISTORY_DIRECTORY))
    expected_drills = batch.read_expected_drills(settings.reports_dir).values()
    # Each drill's last passing certificate; None for a drill that a batch expected but that has never passed.
    last_passed = {**dict.fromkeys(expected_drills), **files.find_last_passes(certificates)}
    if arguments.metrics:
        metrics.write(certificates, last_passed, Path(arguments.metrics), problem_count=len(history_errors))
    fails_max_age = False
    if max_age is not None:
        all_recent = _report_ages(last_passed, max_age)
        fails_max_age = not all_recent or not certificates
    recent_failures = list(_find_recent_failures(certificates, last_passed, settings.reports_dir))
    for problem in recent_failures:
        if arguments.require_latest:
            print(f"✗ {localized(problem)}")
        else:
            print_to_stderr(message("warning: {reason}", reason=problem))
    fails_require_latest = arguments.require_latest and (recent_failures or not certificates)
    return ExitStatus.FAILED if history_errors or fails_max_age or fails_require_latest else ExitStatus.GOOD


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


def _find_recent_failures(
    certificates: Sequence[Certificate], last_passed: Mapping[str, Certificate | None], reports_dir: Path
) -> Iterator[Message]:
    """Yield the recent failures that an older passing certificate would hide."""
    latest = {each.name: each for each in certificates}  # by drill; the newest comes last, so it wins
    for name, last_pass in last_passed.items():
        if name in latest and latest[name].verdict is not DrillVerdict.RESTORES:
            yield message("{name}: the latest certificate is {verdict}", name=name, verdict=latest[name].verdict.value)
        elif last_pass is None or last_pass != latest[name]:  # only a run with every disaster counts as a pass
            yield message("{name}: the latest run did not certify every disaster", name=name)
    attempt = attempts.read_last_attempt(reports_dir)  # the last command, even if it wrote no certificate
    if attempt is None or attempt.command not in ("certify", attempts.MERGE_COMMAND):
        return
    command = attempt.command
    if attempt.status is None:
        yield message("the latest `swarmdrill {command}` has not completed", command=command)
    elif attempt.status != ExitStatus.GOOD:
        yield message("the latest `swarmdrill {command}` exited {status}", command=command, status=attempt.status)
