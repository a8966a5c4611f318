"""Set up this host. With --check, only report what is missing."""

# An older Python must be able to load this file and report that it is too old, so the functions import what they need.
from __future__ import annotations

import argparse
import sys
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from swarmdrill._internal.base.errors import ExitStatus
    from swarmdrill._internal.base.settings import Settings
    from swarmdrill._internal.host.setup.requirements import Requirement

MINIMUM_PYTHON = (3, 15)
TOO_OLD_EXIT_CODE = 2  # ExitStatus.BAD_REQUEST, which an old Python cannot import


def main(
    arguments: Sequence[str] | None = None, list_required: Callable[[Settings], Sequence[Requirement]] = lambda _: ()
) -> int:
    """Run the setup, and return an `ExitStatus`: FAILED if a step failed, BAD_REQUEST if the user must act.

    `list_required` may replace the provider's requirements.
    """
    if sys.version_info[:2] < MINIMUM_PYTHON:
        needed, running = (".".join(map(str, version)) for version in (MINIMUM_PYTHON, sys.version_info[:2]))
        advice = "on Debian, `container/install-runtimes` installs it; to use your own, pass PYTHON=PATH to make"
        print(f"swarmdrill needs Python {needed} or later and this is {running}: {advice}", file=sys.stderr)
        return TOO_OLD_EXIT_CODE
    parser = argparse.ArgumentParser(prog="python3 -m swarmdrill._internal.host.setup", description=__doc__)
    parser.add_argument("--check", action="store_true", help="change nothing; exit 1 when something is missing")
    parser.add_argument("--can-serve", action="store_true", help="change nothing; exit 2 if setup cannot work here")
    options = parser.parse_args(arguments)
    from swarmdrill._internal.base.output import tolerate_any_encoding

    tolerate_any_encoding()
    if options.can_serve:
        return can_serve()
    from swarmdrill._internal.base.directories import prepare_state_directory
    from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
    from swarmdrill._internal.base.languages import localized
    from swarmdrill._internal.base.messages import message_from_error
    from swarmdrill._internal.base.settings import Settings, ini_lookup
    from swarmdrill._internal.host import support

    try:
        settings = Settings.read({}, ini_lookup())
        support.require_supported_host(settings.provider)
        prepare_state_directory(settings.state_dir)
    except UsageProblem as problem:
        print("make setup:", localized(message_from_error(problem)), file=sys.stderr)
        return ExitStatus.BAD_REQUEST
    action = check if options.check else set_up
    return action(settings.provider, settings.docker_host, list_required(settings))


def can_serve() -> ExitStatus:
    """Return GOOD if setup can serve this host. Otherwise print the reason, and return BAD_REQUEST."""
    from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
    from swarmdrill._internal.base.languages import localized
    from swarmdrill._internal.base.messages import message_from_error
    from swarmdrill._internal.base.settings import Settings, ini_lookup
    from swarmdrill._internal.host.setup import obstacles, requirements

    try:
        settings = Settings.read({}, ini_lookup())
    except UsageProblem:
        return ExitStatus.GOOD  # the host is not at fault, and the setup that follows reports the setting
    try:
        required = requirements.list_requirements(settings.provider, settings.docker_host)
        obstacle = obstacles.find_obstacle(required, settings.state_dir)
    except UsageProblem as problem:
        obstacle = message_from_error(problem)
    if not obstacle:
        return ExitStatus.GOOD
    print(localized(obstacle), file=sys.stderr)
    return ExitStatus.BAD_REQUEST


def print_warnings(provider: str) -> None:
    """Print what may break labs on this host although its requirements are met."""
    from swarmdrill._internal.base import locations
    from swarmdrill._internal.base.languages import localized
    from swarmdrill._internal.host import pitfalls

    for warning in pitfalls.list_warnings(provider, locations.state_directory()):
        print(localized(warning), file=sys.stderr)


def check(provider: str, docker_host: str, required: Sequence[Requirement] = ()) -> ExitStatus:
    """Print the status of the provider's requirements without changing anything."""
    from swarmdrill._internal.base.errors import ExitStatus
    from swarmdrill._internal.base.settings import suggest_command
    from swarmdrill._internal.host.setup import doctor, requirements

    required = required or requirements.list_requirements(provider, docker_host)
    statuses = requirements.check_requirements(required)
    print(doctor.requirements_table(required, statuses, suggest_command("setup", provider)))
    print_warnings(provider)
    return ExitStatus.GOOD if doctor.all_requirements_met(required, statuses) else ExitStatus.FAILED


def set_up(provider: str, docker_host: str, required: Sequence[Requirement] = ()) -> ExitStatus:
    """Install the missing requirements. A failure is printed as one message, with the command to run."""
    from swarmdrill._internal.base import directories, locations
    from swarmdrill._internal.base.errors import ExitStatus
    from swarmdrill._internal.base.languages import localized
    from swarmdrill._internal.base.messages import message, message_from_error
    from swarmdrill._internal.base.settings import suggest_command
    from swarmdrill._internal.host.setup import install, requirements, steps

    command = suggest_command("setup")
    try:
        install.set_up(
            required or requirements.list_requirements(provider, docker_host),
            suggested_command=suggest_command("quickstart", provider),
        )
        directories.hide_from_git(locations.state_directory())
    except steps.UserMustAct as problem:
        print(f"{command}: {localized(message_from_error(problem))}", file=sys.stderr)
        return ExitStatus.BAD_REQUEST
    except steps.StepFailed as problem:
        print(localized(message("{this}: a step failed:\n  {problem}", this=command, problem=problem)), file=sys.stderr)
        return ExitStatus.FAILED
    except KeyboardInterrupt:
        print(localized(message("\n{this}: interrupted; run it again to resume", this=command)), file=sys.stderr)
        return ExitStatus.INTERRUPTED
    print_warnings(provider)
    return ExitStatus.GOOD


if __name__ == "__main__":
    sys.exit(main())
