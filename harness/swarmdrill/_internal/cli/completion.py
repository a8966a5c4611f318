"""Generate the script that completes swarmdrill's commands, options and paths in a shell (`--completion`)."""

import argparse
from collections.abc import Mapping

import shtab

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.languages import LANGUAGES, localized
from swarmdrill._internal.base.settings import OPTIONS

_CHOICES_BY_ARGUMENT = {each.name: each.choices for each in OPTIONS if each.choices} | {"lang": tuple(LANGUAGES)}
_FILE_ARGUMENTS = {"drills", "daemon_json", "claims", "profile"}
_DIRECTORY_ARGUMENTS = {"reports_dir", "state_dir"}


def generate_script(shell: str, root: argparse.ArgumentParser, commands: Mapping[str, argparse.ArgumentParser]) -> str:
    """Return the script for the global options (`root`) and each command. The script never runs swarmdrill."""
    parser = _copy_with_completers(root)
    subparsers = parser.add_subparsers()
    for name, command in commands.items():
        description = localized(command.description or "")
        subparsers.add_parser(name, help=description, parents=[_copy_with_completers(command)], add_help=False)
    return shtab.complete(parser, shell)


def _copy_with_completers(source: argparse.ArgumentParser) -> argparse.ArgumentParser:
    """Return a parser with the same arguments, except commands. Path arguments get shtab's `complete` hint."""
    parser = argparse.ArgumentParser(source.prog, add_help=False)
    for action in source._actions:
        if isinstance(action, argparse._SubParsersAction):
            continue
        action.help = localized(action.help) if action.help else action.help
        action.choices = action.choices or _CHOICES_BY_ARGUMENT.get(action.dest)
        is_path = action.type is locations.expand_home or action.metavar in ("FILE", "PATH")
        if action.dest in _DIRECTORY_ARGUMENTS or action.metavar == "DIR":
            vars(action)["complete"] = shtab.DIRECTORY
        elif action.dest in _FILE_ARGUMENTS or is_path:
            vars(action)["complete"] = shtab.FILE
        parser._add_action(action)
    return parser
