"""List the results of `certify` and `verify --drill`, and check the latest verdicts (`swarmdrill certificates`)."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.base.text import escape_unprintable
from swarmdrill._internal.cli.certify.flags import CertificatesOptions
from swarmdrill._internal.cli.duration_options import parse_max_age
from swarmdrill._internal.cli.printing import print_message, print_to_stderr
from swarmdrill._internal.commands.certify.certificate import latest_runs, listing, metrics
from swarmdrill._internal.commands.certify.certificate.listing import ListedCertificate
from swarmdrill._internal.commands.verify.history import (
    latest_runs as latest_verifications,
    starts,
    store as verification_store,
)
from swarmdrill._internal.commands.verify.history.records import PastRun
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.reports import signature, signing_keys
from swarmdrill._internal.reports.metrics_file import MetricsFile
from swarmdrill._internal.reports.result_chain import Chain, ChainedResult, ChainProblem
from swarmdrill._internal.reports.shards import batch
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY, VERIFICATIONS_DIRECTORY

# Only --page needs it.
lazy from swarmdrill._internal.commands.verify.year import document as year

_NIGHTLY_MAX_AGE = "26h"  # a day, and time for the next run to end


@dataclass(frozen=True)
class _Check:
    """The options of `certificates`. Metrics are collected even without `--metrics`."""

    reports: Path
    max_age: timedelta | None
    requires_latest: bool
    metrics: MetricsFile


def run(options: CertificatesOptions, settings: Settings) -> ExitStatus:
    """List the results signed with the chosen key, newest last, and check them and each drill's latest run."""
    try:
        return _check(options, settings)
    except UsageProblem, KeyboardInterrupt:
        if options.metrics:  # it may show an earlier pass
            Path(options.metrics).unlink(missing_ok=True)
        raise


def _check(options: CertificatesOptions, settings: Settings) -> ExitStatus:
    max_age = _parse_limit(options.max_age or "any")
    certificates, verifications = _read_chains(options.key, settings)
    metrics_file = MetricsFile(Path(options.metrics or ""), "swarmdrill_certificate")
    problem_count = len(certificates.problems) + len(verifications.problems)
    metrics_file.set("problems", "Certificates that were changed or are missing", problem_count)
    check = _Check(settings.reports_dir, max_age, options.require_latest, metrics_file)
    # One kind is enough, but verifications cannot stand in for certificates that do not count.
    needs_certificate = bool(certificates.other_key_notes) or not verifications.results
    has_passed = _check_certificates(certificates, check, needs_one=needs_certificate)
    if verifications != Chain():
        # A night on a read-only disk, or one on which the job never starts, leaves no trace but the age.
        max_age = _parse_limit(options.max_age or _NIGHTLY_MAX_AGE)
        has_passed &= _check_verifications(verifications, replace(check, max_age=max_age))
    if options.metrics:
        metrics_file.write()
    if options.page:
        year.write_page(options.page, settings.reports_dir, _read_key(options.key, settings), "--page")
    return ExitStatus.GOOD if has_passed else ExitStatus.FAILED


def _parse_limit(text: str) -> timedelta | None:
    return None if text == "any" else parse_max_age(text, "26h, 7d or any")


def _read_chains(key_path: Path | None, settings: Settings) -> tuple[Chain[ListedCertificate], Chain[PastRun]]:
    reports = settings.reports_dir
    directories = (reports / HISTORY_DIRECTORY, reports / VERIFICATIONS_DIRECTORY)
    if not key_path and not any(any(directory.glob("*.json")) for directory in directories):
        return Chain(), Chain()  # before the first drill, there is no default key either
    key = _read_key(key_path, settings)
    return listing.read_chain(reports, key), verification_store.read_chain(reports, key)


def _read_key(path: Path | None, settings: Settings) -> Ed25519PublicKey:
    return signature.read_public_key(Path(path or signing_keys.find_public_key(settings)))


def _check_certificates(chain: Chain[ListedCertificate], check: _Check, *, needs_one: bool) -> bool:
    """List the certificates, and return whether they pass."""
    certificates, directory = [*chain.results.values()], check.reports / HISTORY_DIRECTORY
    for certificate in certificates:
        results = [f"{result.disaster.value} {result.verdict.value}" for result in certificate.disasters]
        results += [f"faults {certificate.faults.verdict.value}"] if certificate.faults else []
        _print_row(certificate, certificate.verdict.value, f"{certificate.name}: {', '.join(results)}")
    _print_chain_findings(chain.other_key_notes.values(), chain.problems)
    expected_drills = batch.read_expected_drills(check.reports).values()
    # Each drill's last passing certificate; None for a drill that a batch expected but that has never passed.
    last_passed = {**dict.fromkeys(expected_drills), **listing.find_last_passes(certificates)}
    runs = latest_runs.assess(certificates, last_passed, check.reports)
    if needs_one and not certificates:
        runs.failures.insert(0, message("there is no certificate in {path}", path=directory))
    metrics.add(check.metrics, certificates, last_passed, undecided_since=runs.undecided_since)
    advice = message(
        "Run `swarmdrill certify` until it passes. To retire a drill, delete its last certificate and all older "
        "ones in {path}.",
        path=directory,
    )
    advice = advice if certificates else message("Run `swarmdrill certify` first.")
    return _report_runs(runs, last_passed, advice, check) and not chain.problems


def _check_verifications(chain: Chain[PastRun], check: _Check) -> bool:
    """List the results of `verify --drill`, and return whether they pass."""
    print_message(message("Restores of real backups (`verify --drill`):"))
    for result in chain.results.values():
        _print_row(result, result.verdict.value, f"{result.name}: {result.backup}")
    _print_chain_findings(chain.other_key_notes.values(), chain.problems)
    standings = latest_verifications.find_standings(chain.results)
    runs = latest_runs.LatestRuns()
    for name, standing in standings.items():
        if standing.latest.verdict is not BackupVerdict.GOOD:
            backup, verdict = standing.latest.backup, standing.latest.verdict.value
            text = message("{name}: the latest result for {path} is {verdict}", name=name, path=backup, verdict=verdict)
            runs.failures.append(text)
    last_passed = {name: standing.last_good for name, standing in standings.items()}
    outdated = {name for name, run in last_passed.items() if _is_overdue(run, check.max_age)}
    for name, start in latest_verifications.find_unfinished(standings, starts.read_starts(check.reports)).items():
        unfinished = message("the latest `swarmdrill {command}` has not completed", command="verify --drill")
        text = message("{name}: {why}", name=name, why=unfinished)
        if start.is_running:
            runs.incomplete.append(text)
        else:
            runs.failures.append(text)
            outdated.add(name)
    latest_verifications.add_metrics(check.metrics, [*standings.values()], outdated)
    advice = message(
        "Run `swarmdrill verify --drill` until it passes. To retire a drill, move its last result and all older ones "
        "out of {path}.",
        path=check.reports / VERIFICATIONS_DIRECTORY,
    )
    has_passed = _report_runs(runs, last_passed, advice, check)
    if outdated and not runs.failures:
        print_message(advice)
        print_message(message("If it does not run every night, pass a limit such as --max-age=8d."))
    return has_passed and not chain.problems


def _is_overdue(last_pass: ChainedResult | None, max_age: timedelta | None) -> bool:
    return max_age is not None and (last_pass is None or listing.age(last_pass) > max_age)


def _print_row(result: ChainedResult, verdict: str, subject: str) -> None:
    print(f"{result.issued:%Y-%m-%d %H:%M}  {verdict:20}  {escape_unprintable(subject)}")


def _print_chain_findings(other_key_notes: Iterable[Message], problems: Sequence[ChainProblem]) -> None:
    for note in other_key_notes:
        print_message(message("- not counted: {other}", other=note))
    for problem in problems:
        print(f"✗ {localized(problem.text)}")


def _report_runs(
    runs: latest_runs.LatestRuns, last_passed: Mapping[str, ChainedResult | None], advice: Message, check: _Check
) -> bool:
    """Print what is wrong with the latest runs of one kind, and return whether they pass."""
    is_overdue = check.max_age is not None and not _report_ages(last_passed, check.max_age)
    failures = [*runs.failures, *runs.incomplete] if check.requires_latest else runs.failures
    for failure in failures:
        print(f"✗ {localized(failure)}")
    if runs.failures:
        print_message(advice)
    if not check.requires_latest:
        for note in runs.incomplete:
            print_to_stderr(message("warning: {reason}", reason=note))
    return not is_overdue and not failures


def _report_ages(last_passed: Mapping[str, ChainedResult | None], max_age: timedelta) -> bool:
    """Print when each drill last passed, and return whether all of them passed within the limit."""
    all_recent = True
    for name, certificate in last_passed.items():
        if certificate and not _is_overdue(certificate, max_age):
            issued = f"{certificate.issued:%Y-%m-%d %H:%M}"
            print_message(message("✓ {name}: the last passing drill was on {issued}", name=name, issued=issued))
            continue
        all_recent = False
        explanation = message("no drill has ever passed")
        if certificate:
            explanation = message("the last passing drill was {days} days ago", days=listing.age(certificate).days)
        print(f"✗ {name}: {localized(explanation)}")
    return all_recent
