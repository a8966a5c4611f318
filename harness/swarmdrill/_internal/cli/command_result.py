"""Deliver the result of `certify`, `upgrade` or `verify` to programs: `--json`, `--quiet` and GitHub's job summary."""

import json
import os
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager, redirect_stdout
from contextvars import ContextVar
from dataclasses import dataclass
from itertools import accumulate
from pathlib import Path
from typing import TYPE_CHECKING

from swarmdrill._internal.base.errors import ExitStatus, SwarmdrillError, UsageProblem
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import message, message_from_error
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.settings import Settings, process_environment
from swarmdrill._internal.base.text import escape_unprintable
from swarmdrill._internal.cli.shared_options import JobOptions
from swarmdrill._internal.reports import markdown

if TYPE_CHECKING:  # slow to load, and a dataclass would resolve a lazy import that its fields name
    from swarmdrill._internal.reports.answer import Answer

JOB_SUMMARY_VARIABLE = "GITHUB_STEP_SUMMARY"
NO_VERDICT = message("? no verdict")
# GitHub rejects a summary of more than 1 MiB, and a character takes up to four bytes.
_MAX_SUMMARY_CHARACTERS = 100_000
# Collects the results while `printing_only_the_result` is active, and is None otherwise.
_published_results: ContextVar[list[CommandResult] | None] = ContextVar("published", default=None)


@dataclass(frozen=True)
class CommandResult:
    verdict: str  # one line
    reasons: Sequence[str] = ()  # for a result without `answers`, such as an error
    json_text: str = ""  # the output of `--json`
    details: str = ""  # the full text for the terminal
    answers: Sequence[Answer] = ()  # the same as on the terminal
    job_answers: Sequence[Answer] = ()  # of a batch's jobs, which have each added their own to the job summary
    repeats_verdict: bool = True  # after the rows

    def as_text(self) -> str:
        """Return the verdict's line, which scripts read, before and usually also after the indented rows."""
        rows = (line.lstrip() for answer in (*self.answers, *self.job_answers) for line in answer.format())
        verdict = escape_unprintable(localized(self.verdict).strip())
        text = "\n  ".join((verdict, *map(localized, (*self.reasons, *rows))))
        has_rows = self.answers or self.job_answers
        return redact(f"{text}\n{verdict}" if has_rows and self.repeats_verdict else text)

    def as_markdown(self) -> str:
        """Return the verdict as a heading, the reasons and rows as lists, and the details folded away."""
        body = [f"- {markdown.escape(localized(each))}" for each in self.reasons]
        body += (line for answer in self.answers for line in answer.format_markdown())
        if omitted := sum(size > _MAX_SUMMARY_CHARACTERS for size in accumulate(map(len, body))):
            body[-omitted:] = ["- " + localized(message("and {number} more", number=omitted))]
        lines = [f"## {markdown.escape(localized(self.verdict))}", "", *body]
        if self.details:
            # An indented code block, which no output of the user's scripts can close.
            details = self.details[:_MAX_SUMMARY_CHARACTERS].expandtabs()
            block = (f"    {escape_unprintable(line)}" for line in details.splitlines())
            heading = localized(message("Details"))
            lines += ["", f"<details><summary>{heading}</summary>", "", *block, "", "</details>"]
        return redact("\n".join(lines)) + "\n\n"


def is_printing_only_the_result() -> bool:
    return _published_results.get() is not None


def publish(result: CommandResult) -> None:
    """Put the result at the top of the job summary, if there is one, and keep it for `--json` and `--quiet`."""
    results = _published_results.get()
    if results is not None:
        results.append(result)
    if summary_path := process_environment().get(JOB_SUMMARY_VARIABLE):
        # The file is rewritten in place, because it may be mounted into a container.
        with Path(summary_path).open("a+", encoding="utf-8") as summary:
            summary.seek(0)
            earlier_text = summary.read()
            summary.truncate(0)
            summary.write(result.as_markdown() + earlier_text)


def combine_results(
    status: ExitStatus, reasons: Sequence[str], job_outputs: Mapping[str, tuple[ExitStatus, Path | None]]
) -> CommandResult:
    """Combine the results of several jobs. `job_outputs` has each one's status and JSON file (or None), by name."""
    verdicts = {ExitStatus.GOOD: message("✓ every job passed"), ExitStatus.FAILED: message("✗ a job failed")}
    jobs = [
        {"name": name, "exit_code": int(job_status), "result": json.loads(file.read_bytes()) if file else None}
        for name, (job_status, file) in job_outputs.items()
    ]
    verdict = verdicts.get(status, NO_VERDICT)
    return CommandResult(verdict, reasons, format_json({"exit_code": int(status), "jobs": jobs}))


def format_json(document: object) -> str:
    return json.dumps(document, indent=2, ensure_ascii=False)


@contextmanager
def publishing_errors() -> Iterator[None]:
    """Put an error that ends the block into the job summary, in place of a verdict."""
    try:
        yield
    except SwarmdrillError as problem:
        publish(CommandResult(NO_VERDICT, localized(message_from_error(problem)).splitlines()))
        raise


@contextmanager
def printing_only_the_result(options: JobOptions, settings: Settings) -> Iterator[None]:
    """With `--json` or `--quiet`, print only the block's last published result on stdout. Raises UsageProblem."""
    as_json, is_quiet = options.json, options.quiet
    if not as_json and not is_quiet:
        yield
        return
    if is_quiet and (options.verbose or settings.pause):
        raise UsageProblem(message("--quiet cannot be combined with --verbose or --pause"))
    results: list[CommandResult] = []
    token = _published_results.set(results)
    try:
        with redirected_stdout(discard=is_quiet):  # the block's other output goes to stderr, or nowhere
            yield
    finally:
        _published_results.reset(token)
    if results:
        print(results[-1].json_text if as_json else results[-1].as_text())


@contextmanager
def redirected_stdout(*, discard: bool = False) -> Iterator[None]:
    """Send stdout to stderr, or discard it. Progress lines and child processes use the file descriptor directly."""
    sys.stdout.flush()
    original_stdout = os.dup(1)
    with Path(os.devnull).open("w", encoding="utf-8") as devnull:
        os.dup2(devnull.fileno() if discard else 2, 1)
        try:
            with redirect_stdout(devnull if discard else sys.stderr):
                yield
        finally:
            sys.stdout.flush()
            os.dup2(original_stdout, 1)
            os.close(original_stdout)


@contextmanager
def hiding_job_summary() -> Iterator[None]:
    """Hide the job summary from the block, so that a pytest session does not add its table of scenarios."""
    summary_path = os.environ.pop(JOB_SUMMARY_VARIABLE, None)
    try:
        yield
    finally:
        if summary_path is not None:
            os.environ[JOB_SUMMARY_VARIABLE] = summary_path
