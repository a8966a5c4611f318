"""Choose the command that the user should run after the offline check of `swarmdrill upgrade`."""

import argparse
import shlex
from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.lab.machines.build import releases

_VERSION_OPTIONS = ("--from", "--to")
_UNKNOWN_VERSION = "CURRENT"


def format_next_step(
    arguments: argparse.Namespace, status: ExitStatus, target_version: str, advised_version: str
) -> Iterator[str]:
    """Yield the lines that suggest the next command. The command is not wrapped, so that the user can copy it."""
    instruction, options = _choose_next_step(arguments, status, target_version, advised_version)
    yield from ("", localized(instruction), _format_command(options))
    is_rehearsal = any(each.startswith(("--from=", "--from-backup=")) for each in options)
    if is_rehearsal and (own_builds := [*map(_select_dockers_build, options)]) != options:
        yield localized(
            message("If your nodes use Docker's own packages (docker-ce) instead of Debian's, add +docker:")
        )
        yield _format_command(own_builds)


def _format_command(options: Sequence[str]) -> str:
    return f"  {redact(shlex.join(['swarmdrill', 'upgrade', *options]))}"


def _select_dockers_build(option: str) -> str:
    """Add +docker to a version that would select Debian's build. A package's version already says whose it is."""
    name, _, value = option.partition("=")
    version = releases.resolve_version(value) if name in _VERSION_OPTIONS and not {"+", ":"} & {*value} else ""
    if version == _UNKNOWN_VERSION or version in releases.builtin_releases().keys() - releases.user_releases().keys():
        return f"{name}={version}{releases.DOCKER_BUILD_SUFFIX}"
    return option


def _choose_next_step(
    arguments: argparse.Namespace, status: ExitStatus, target_version: str, advised_version: str
) -> tuple[Message, list[str]]:
    target = _rebuild_options(arguments, after="--to")  # `after` is the attribute that stores --to
    if advised_version:
        target = [f"--to={advised_version}"]
    current = _rebuild_options(arguments, current="--current")
    sources = _rebuild_options(arguments, stack="--stack", backup="--backup", check_context="--check-context")
    other_options = _rebuild_options(arguments, daemon_json="--daemon-json", api_client="--api-client")
    other_options += _rebuild_options(arguments, rules="--rules", unlock_key_file="--unlock-key-file")
    if arguments.ask_unlock_key:
        other_options.append("--ask-unlock-key")
    if status is ExitStatus.FAILED:
        return message("Next, fix these problems and check again:"), [*current, *target, *sources, *other_options]
    if advised_version:
        return message("Next, check the advised version:"), [*current, *target, *sources, *other_options]
    if target_version.count(".") < 2:  # a partial version, such as 29
        instruction = message("Next, check for the risks of one exact version:")
        return instruction, [*current, "--to=X.Y.Z", *sources, *other_options]
    if not sources:
        return message("Next, check your services too:"), [*current, *target, "--stack=COMPOSE_FILE", *other_options]
    if backups := _rebuild_options(arguments, backup="--from-backup"):
        return message("Next, rehearse the upgrade on a copy of your swarm:"), [*backups, *target, *other_options]
    instruction = message("Next, rehearse the upgrade in a lab. Replace CURRENT with your Docker version:")
    if current:
        instruction = message("Next, rehearse the upgrade in a lab:")
    start = _rebuild_options(arguments, current="--from") or [f"--from={_UNKNOWN_VERSION}"]
    lab_options = ["--registry"] if arguments.stack else []
    return instruction, [*start, *target, *sources, *lab_options, *other_options]


def _rebuild_options(arguments: argparse.Namespace, **option_by_attribute: str) -> list[str]:
    """Return as OPTION=VALUE those of the options that the user gave. `after="--to"` gives `["--to=29.0.0"]`."""
    options = []
    for attribute, option in option_by_attribute.items():
        if value := vars(arguments).get(attribute):
            options += [f"{option}={each}" for each in (value if isinstance(value, list) else [value])]
    return options
