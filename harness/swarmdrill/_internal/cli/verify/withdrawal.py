"""Withdraw the earlier verdict as soon as `verify` starts, so that it cannot outlast a command line that is refused."""

import argparse
import io
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, redirect_stderr, redirect_stdout, suppress
from datetime import UTC, datetime
from pathlib import Path

# These are slow to load, and a plain --offline does not need them.
lazy from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.languages import current_language, using_language
from swarmdrill._internal.base.settings import Settings, ini_lookup
from swarmdrill._internal.cli.help_page import translating_argparse
from swarmdrill._internal.cli.shared_options import Options, extract_language_option
from swarmdrill._internal.cli.verify.flags import VerifyOptions
lazy from swarmdrill._internal.commands.verify import metrics
lazy from swarmdrill._internal.commands.verify.history import starts, store
lazy from swarmdrill._internal.commands.verify.year import document as year
lazy from swarmdrill._internal.reports import owned_files, signature, signing_keys


@contextmanager
def withdrawing_verdict(
    argv: Sequence[str], parse: Callable[[Sequence[str]], Options], find_reports: Callable[[], Path]
) -> Iterator[None]:
    """Mark the drill as started, also on the year's page, and set metrics to `unknown`. The command reports errors."""
    with translating_argparse():
        parser = argparse.ArgumentParser(add_help=False, allow_abbrev=False)
        for option in ("--drill", "--metrics", "--key", "--state-dir"):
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
                    _update_page(reports, given, argv)
        yield


def _update_page(reports: Path, given: argparse.Namespace, argv: Sequence[str]) -> None:
    """Rewrite the year's page now, since a killed run cannot. Without the results' key, remove the page instead."""
    page = reports / year.PAGE_FILE
    if not page.exists():
        return
    owned_files.require_own_html(page, "--reports-dir")
    key = _find_key(reports, given)
    if key is None:
        page.resolve().unlink()
        return
    language = current_language()
    with suppress(UsageProblem):
        language, _ = extract_language_option(argv)
    with using_language(language):
        year.write_page(page, reports, key)


def _find_key(reports: Path, given: argparse.Namespace) -> Ed25519PublicKey | None:
    """Return the key of `--key` or else the default one, whichever has signed earlier results."""
    with suppress(UsageProblem, OSError, RuntimeError):
        if given.key:
            key = signature.read_private_key(locations.expand_home(given.key)).public_key()
            if store.read_chain(reports, key).results:
                return key
    with suppress(UsageProblem, OSError, RuntimeError):
        settings = Settings.read({"reports_dir": str(reports), "state_dir": given.state_dir}, ini_lookup())
        key = signature.read_public_key(signing_keys.find_public_key(settings))
        if store.read_chain(reports, key).results:
            return key
    return None


def _find_backup(argv: Sequence[str], parse: Callable[[Sequence[str]], Options]) -> Path | None:
    with suppress(SystemExit, UsageProblem), redirect_stdout(io.StringIO()), redirect_stderr(io.StringIO()):
        options = parse(extract_language_option(argv)[1])
        assert isinstance(options, VerifyOptions)
        return options.backups[0]
    return None
