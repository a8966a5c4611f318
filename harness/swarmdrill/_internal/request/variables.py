"""Interpolate Compose variables, find their uses, and choose placeholders for those without a value."""

import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count

from swarmdrill._internal.base.documents.yaml_file import YamlFile
from swarmdrill._internal.request.value_kinds import SHORTEST_PLACEHOLDER, Slot, declared_objects

# What `docker stack deploy` interpolates: `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:?error}`. `$$` is a dollar.
_VARIABLE = re.compile(
    r"\$(?:\$|\{(?P<braced>[A-Za-z_]\w*)(?:(?P<operator>:?[-?])(?P<default>[^}]*))?\}|(?P<bare>[A-Za-z_]\w*))", re.ASCII
)
# Docker accepts any text below these keys, including an empty one.
FREE_TEXT_KEYS = frozenset(
    {"environment", "labels", "command", "entrypoint", "test", "build", "options", "driver_opts"}
)
_PATH_NAME = re.compile("(?i)(path|dir|directory|folder|file)$")
_FIRST_PORT = 18000  # each placeholder for a port gets its own number, starting here


@dataclass(frozen=True)
class VariableUse:
    """One use of a variable. `prefix` and `suffix` are the text on either side of it in the YAML value."""

    name: str
    operator: str  # `-` or `:-` before a default, `?` or `:?` for a required value, and otherwise empty
    file: YamlFile
    key_path: tuple[str | int, ...]
    prefix: str = ""
    suffix: str = ""

    def lacks_required_value(self, values: Mapping[str, str]) -> bool:
        if self.operator == ":?":  # unlike `?`, this also rejects an empty value
            return not values.get(self.name)
        return self.operator == "?" and self.name not in values

    @property
    def is_free_text(self) -> bool:
        keys_in_object = self.key_path[2:]  # after the section and the object's name, such as `services.web`
        # Docker ignores the top-level `x-` sections, so they accept any text too.
        return not FREE_TEXT_KEYS.isdisjoint(keys_in_object) or str(self.key_path[0]).startswith("x-")


def interpolate(text: str, values: Mapping[str, str]) -> str:
    """Replace the variables in a text. One that is unset becomes its default, or empty."""

    def substitute(match: re.Match[str]) -> str:
        if match[0] == "$$":
            return "$"
        name = match["braced"] or match["bare"]
        operator, default = match["operator"], match["default"]
        if operator == ":-":  # unlike `-`, this also replaces an empty value
            return values.get(name) or default
        return values.get(name, default if operator == "-" else "")

    return _VARIABLE.sub(substitute, text)


def find_uses(files: Iterable[YamlFile]) -> Iterator[VariableUse]:
    """Yield each use of a variable, including `environment` entries that inherit their value."""
    for file in files:
        for key_path, text in file.texts.items():
            for match in _VARIABLE.finditer(text):
                if name := match["braced"] or match["bare"]:
                    prefix, suffix = text[: match.start()], text[match.end() :]
                    yield VariableUse(name, match["operator"] or "", file, key_path, prefix, suffix)
            if inherited_name := _inherited_variable(key_path, text):
                yield VariableUse(inherited_name, operator="", file=file, key_path=key_path)


def _inherited_variable(key_path: tuple[str | int, ...], text: str) -> str:
    """Return NAME for an `environment` entry that takes its value from the shell (`- NAME` or `NAME:`), else ""."""
    if key_path[2:-1] != ("environment",):  # the path must be services.SERVICE.environment.KEY
        return ""
    is_list_entry = isinstance(key_path[-1], int)
    name = text if is_list_entry else str(key_path[-1])
    may_inherit = is_list_entry or text in ("", "~", "null")  # a list entry `NAME=value` is not an identifier
    return name if may_inherit and name.isidentifier() and name.isascii() else ""


def choose_placeholders(files: Iterable[YamlFile], values: Mapping[str, str]) -> dict[str, str]:
    """Return a value of the right kind for each unset variable that the files cannot be deployed without."""
    needed = [each for each in _collect_variables(list(files)) if each.needs_placeholder(values)]
    unused_ports = count(_FIRST_PORT)
    candidates: dict[str, list[str]] = {}  # the possible placeholders, by variable name
    chosen: dict[str, str] = {}  # the current choice, by variable name
    # Start with a guess for each. The names of Docker objects have a length limit, so they start as short as possible.
    for each in needed:
        candidates[each.name] = each.candidates(values, port=next(unused_ports) if each.is_port else _FIRST_PORT)
        chosen[each.name] = SHORTEST_PLACEHOLDER if each.is_object_name else candidates[each.name][0]
    # Revise each guess in two passes, because variables that share a value (`$IMAGE:$TAG`) depend on each other.
    for variable in [*needed, *needed]:
        chosen.pop(variable.name, None)  # judge it as unset, with the current choices for the others
        other_values = {**values, **chosen}
        if variable.needs_placeholder(other_values):  # the other placeholders may have made it unnecessary
            own = [each for each in candidates[variable.name] if variable.may_have(each, taken=chosen.values())]
            chosen[variable.name] = variable.choose_best(own or candidates[variable.name], other_values)
    return chosen


@dataclass(frozen=True)
class _Variable:
    name: str
    uses: Sequence[VariableUse]
    restricted_uses: Sequence[tuple[VariableUse, Slot]]  # the uses that Docker validates, each with its rules

    @property
    def is_port(self) -> bool:
        return any(use.key_path[2:3] == ("ports",) for use in self.uses)  # services.SERVICE.ports

    @property
    def is_object_name(self) -> bool:
        return any(slot.is_object_name for _, slot in self.restricted_uses)

    def needs_placeholder(self, values: Mapping[str, str]) -> bool:
        """Whether a use requires a value, or the unset variable becomes an empty text that Docker rejects."""
        if any(use.lacks_required_value(values) for use in self.uses):
            return True
        has_use_without_default = any(not use.operator for use, _ in self.restricted_uses)
        return self.name not in values and has_use_without_default and self.count_invalid_uses(values) > 0

    def may_have(self, candidate: str, taken: Iterable[str]) -> bool:
        """Whether a candidate suits a `${NAME}:/target`: it merges no two mounts, and is a path if NAME says so."""
        mounts = (use for use in self.uses if use.key_path[2:3] == ("volumes",))
        if not any(not use.prefix and use.suffix.startswith(":") for use in mounts):
            return True
        return candidate not in taken and ("/" in candidate or not _PATH_NAME.search(self.name))

    def count_invalid_uses(self, values: Mapping[str, str]) -> int:
        results = ((interpolate(use.file.texts[use.key_path], values), slot) for use, slot in self.restricted_uses)
        return sum(1 for interpolated, slot in results if not slot.accepts(interpolated))

    def choose_best(self, candidates: Sequence[str], values: Mapping[str, str]) -> str:
        """Return the first of the candidates that leave the fewest uses invalid."""
        return min(candidates, key=lambda candidate: self.count_invalid_uses({**values, self.name: candidate}))

    def candidates(self, values: Mapping[str, str], port: int) -> list[str]:
        """Return possible placeholders, the likeliest first. The last resort for DB_USER is `placeholder-db-user`."""
        fallback = "-".join(["placeholder", *re.findall("[a-z0-9]+", self.name.lower())])[:40].rstrip("-")
        examples: list[str] = []
        for use, slot in self.restricted_uses:
            prefix, suffix = interpolate(use.prefix, values), interpolate(use.suffix, values)
            examples += slot.candidates(prefix, suffix, fallback, port)
        may_be_empty = all(use.operator != ":?" for use in self.uses)
        return [each for each in (*examples, fallback) if each or may_be_empty]


def _collect_variables(files: Sequence[YamlFile]) -> Iterator[_Variable]:
    declared = declared_objects(files)
    uses_by_name: dict[str, list[VariableUse]] = {}
    for use in find_uses(files):
        uses_by_name.setdefault(use.name, []).append(use)
    for name, uses in uses_by_name.items():
        slots = ((use, Slot(use.file, use.key_path, declared)) for use in uses)
        # A bind volume's `device` is below `driver_opts`, a free-text key, but it must be a path.
        restricted = [(use, slot) for use, slot in slots if slot.is_bind_device_path or not use.is_free_text]
        yield _Variable(name, uses, restricted)
