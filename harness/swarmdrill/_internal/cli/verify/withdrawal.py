"""Withdraw the earlier verdict as soon as `verify` starts, so that it cannot outlast a command line that is refused."""

import argparse
import io
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout, suppress
from datetime import UTC, datetime
from pathlib import Path

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.cli.help_page import translating_argparse
from swarmdrill._internal.cli.shared_options import Options, extract_language_option
from swarmdrill._internal.cli.verify.flags import VerifyOptions

# These load pydantic and prometheus-client, which a plain --offline does not need.
lazy from swarmdrill._internal.commands.verify import metrics
lazy from swarmdrill._internal.commands.verify.history import starts, store


@contextmanager
def withdrawing_verdict(
    argv: Sequence[str], parse: Callable[[Sequence[str]], Options], find_reports: Callable[[], Path]
) -> Iterator[None]:
    """Mark the drill as started, and set existing metrics to `unknown`. The command itself reports all errors."""
    with translating_argparse():
        parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
        for option in ("--drill", "--metrics"):
            parser.add_argument(option, nargs="?", const="")
        given, _ = parser.parse_known_args(argv)
    with ExitStack() as marker:
        with suppress(UsageProblem, OSError, RuntimeError):
            if given.metrics and metrics.is_own_file(file := locations.expand_home(given.metrics)):
                metrics.write_unknown(datetime.now(UTC), file, offline="--offline" in argv)
        with suppress(UsageProblem, OSError, RuntimeError):
            if given.drill is not None:
                reports, backup = find_reports(), _find_backup(argv, parse)
                if not (backup and reports.is_relative_to(backup.resolve())):  # the backup must not change
                    origin = store.locate(locations.expand_home(given.drill), backup or reports, reports)
                    marker.enter_context(starts.marking(reports, origin))
        yield


def _find_backup(argv: Sequence[str], parse: Callable[[Sequence[str]], Options]) -> Path | None:
    with suppress(SystemExit, UsageProblem), redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
        options = parse(extract_language_option(argv)[1])
        assert isinstance(options, VerifyOptions)
        return options.backups[0]
    return None
