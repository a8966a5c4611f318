"""Gives a name to the programs whose source travels with their command, so that no handler depends on their text."""

import re
import shlex
from functools import cache
from importlib.resources import files

_INLINE = re.compile(r"python3 -\w+c (?=')")
_ON_STDIN = re.compile(r"python3 -\w+ -(?= |$)")


@cache
def _sources() -> dict[str, str]:
    package = files("swarmdrill._internal")
    programs = [*(package / "execution" / "on_machines").iterdir(), package / "observe" / "send-traffic"]
    return {each.name: each.read_text(encoding="utf-8") for each in programs if each.is_file()}


_quote = cache(shlex.quote)


def with_program_name(command: str, stdin: str) -> str:
    """Return `NAME ARGUMENTS` for a command line that runs a node program. Return any other line as it is."""
    if launcher := _INLINE.match(command):
        for name, source in _sources().items():
            if command.startswith(_quote(source), launcher.end()):
                return name + command[launcher.end() + len(_quote(source)) :]
    elif launcher := _ON_STDIN.match(command):
        for name, source in _sources().items():
            if stdin == source:
                return name + command[launcher.end() :]
    return command
