"""Choose the command that the user should run after the offline check of `swarmdrill upgrade`."""

import argparse
import shlex
from collections.abc import Iterator

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import localized
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.redaction import redact


def format_next_step(arguments: argparse.Namespace, status: ExitStatus, target_version: str) -> Iterator[str]:
    """Yield the lines that suggest the next command. The command is not wrapped, so that the user can copy it."""
    instruction, options = _choose_next_step(arguments, status, target_version)
    yield from ("", localized(instruction), f"  {redact(shlex.join(['swarmdrill', 'upgrade', *options]))}")


def _choose_next_step(
    arguments: argparse.Namespace, status: ExitStatus, target_version: str
) -> tuple[Message, list[str]]:
    target = _rebuild_options(arguments, after="--to")  # `after` is the attribute that stores --to
    sources = _rebuild_options(arguments, stack="--stack", backup="--backup", check_context="--check-context")
    others = _rebuild_options(arguments, daemon_json="--daemon-json", api_client="--api-client", rules="--rules")
    others += _rebuild_options(arguments, unlock_key_file="--unlock-key-file")
    if vars(arguments).get("ask_unlock_key"):
        others.append("--ask-unlock-key")
    if status is ExitStatus.FAILED:
        return message("Next, fix these problems and check again:"), [*target, *sources, *others]
    if target_version.count(".") < 2:
        return message("Next, check for the risks of one exact version:"), ["--to=X.Y.Z", *sources, *others]
    if not sources:
        return message("Next, check your services too:"), [*target, "--stack=COMPOSE_FILE", *others]
    if backups := _rebuild_options(arguments, backup="--from-backup"):
        return message("Next, rehearse the upgrade on a copy of your swarm:"), [*backups, *target, *others]
    instruction = message("Next, rehearse the upgrade in a lab. Replace CURRENT with your Docker version:")
    registry = ["--registry"] if vars(arguments).get("stack") else []
    return instruction, ["--from=CURRENT", *target, *sources, *registry, *others]


def _rebuild_options(arguments: argparse.Namespace, **option_by_attribute: str) -> list[str]:
    """Rebuild options that the user gave, as OPTION=VALUE, for use in the suggested command. Each keyword maps an
    attribute of `arguments` to its option. For example, `after="--to"` returns `["--to=29.0.0"]`.
    """
    options = []
    for attribute, option in option_by_attribute.items():
        if value := vars(arguments).get(attribute):
            options += [f"{option}={each}" for each in (value if isinstance(value, list) else [value])]
    return options
