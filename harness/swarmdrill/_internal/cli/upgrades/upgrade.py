"""Check or rehearse a Docker upgrade (`swarmdrill upgrade`)."""

import argparse

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli import command_result
from swarmdrill._internal.cli.upgrades import flags, preflight

add_arguments = flags.add_arguments


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Run the rehearsal, or only the preflight checks if there is no --from or --from-backup."""
    with command_result.publishing_errors(), command_result.printing_only_the_result(arguments, settings):
        return _check_or_rehearse(arguments, settings)


def _check_or_rehearse(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    # `arguments.before` is --from, and `arguments.after` is --to.
    has_check_input = arguments.check_context or arguments.backup or arguments.daemon_json or arguments.api_client
    checks_stack = arguments.stack and arguments.after and not (settings.shard or settings.profile)
    has_rehearsal_input = any(vars(arguments).get(name) for name in ("pair", "from_backup", "images", "latest"))
    if arguments.before is None and not has_rehearsal_input and (has_check_input or checks_stack):
        return preflight.run(arguments, settings)
    from swarmdrill._internal.cli.upgrades import rehearsal  # noqa: PLC0415  (importing it takes longer than the checks)

    return rehearsal.run(arguments, settings)
