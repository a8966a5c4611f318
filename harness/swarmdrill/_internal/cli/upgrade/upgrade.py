"""Check or rehearse a Docker upgrade (`swarmdrill upgrade`)."""

import argparse

from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli import command_result
from swarmdrill._internal.cli.upgrade import flags, preflight

add_arguments = flags.add_arguments


def run(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    """Rehearse the upgrade in a lab, or only run the preflight checks if no option (such as --from) needs a lab."""
    with command_result.publishing_errors(), command_result.printing_only_the_result(arguments, settings):
        return _check_or_rehearse(arguments, settings)


def _check_or_rehearse(arguments: argparse.Namespace, settings: Settings) -> ExitStatus:
    from_version, to_version = arguments.before, arguments.after
    has_check_input = arguments.check_context or arguments.backup or arguments.daemon_json or arguments.api_client
    has_stack_to_check = arguments.stack and to_version and not (settings.shard or settings.profile)
    has_rehearsal_input = any(vars(arguments).get(name) for name in ("pair", "from_backup", "images", "latest"))
    has_current = vars(arguments).get("current") is not None
    if has_current and (from_version is not None or has_rehearsal_input or not to_version):
        raise UsageProblem(
            message("--current requires --to, and is only for the offline check. A rehearsal uses --from.")
        )
    if from_version is None and not has_rehearsal_input and (has_check_input or has_stack_to_check or has_current):
        return preflight.run(arguments, settings)
    from swarmdrill._internal.cli.upgrade import rehearsal  # noqa: PLC0415  (importing it takes longer than the checks)

    return rehearsal.run(arguments, settings)
