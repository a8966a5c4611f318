"""Read the shell commands that `make` would run for some targets, as far as a Makefile's plain rules show them."""

import re
from collections.abc import Sequence

from swarmdrill._internal.request.shell.parsing import UNKNOWN

MAKEFILE_NAMES = ("GNUmakefile", "makefile", "Makefile")
_RULE = re.compile(r"(?m)^(?P<targets>[\w./ -]+)::?(?!=)(?P<needs>[^\n#;]*).*(?P<recipe>(?:\n(?:\t.*|#.*|))*)")
_DEFINITION = re.compile(r"(?m)^(?:export +)?(\w+) *[:?]*= *([^\n#]*)")
_REFERENCE = re.compile(r"\$\$|\$[({](?P<name>[^(){}]*)[)}]")


def read_recipes(makefile: str, goals: Sequence[str]) -> list[str]:
    """Return the lines of the recipes for `goals` and their prerequisites. Without goals, the first rule counts."""
    text = makefile.replace("\\\n", " ")
    values = {"MAKE": "make", **dict(_DEFINITION.findall(text))}
    rules = [rule for rule in _RULE.finditer(text) if not rule["targets"].startswith(".")]

    def look_up(reference: re.Match[str]) -> str:
        value = values.get(reference["name"], UNKNOWN)
        return "$" if reference[0] == "$$" else _REFERENCE.sub(UNKNOWN, value)

    wanted = list(goals) or [rule["targets"].split()[0] for rule in rules[:1] if rule["targets"].strip()]
    lines = []
    for target in wanted:  # it grows meanwhile
        for rule in rules:
            if target in rule["targets"].split():
                wanted += [name for name in rule["needs"].split() if name not in wanted]
                recipe = rule["recipe"].replace("$$@", UNKNOWN).replace("$@", target)
                lines += [_REFERENCE.sub(look_up, line.lstrip("\t @+-")) for line in recipe.splitlines()]
    return list(filter(None, lines))
