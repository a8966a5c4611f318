"""Match an upgrade risk rule's field paths, such as `container.Mounts.Type`, against Engine API objects."""

from collections import defaultdict
from collections.abc import Mapping, Sequence
from difflib import get_close_matches

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.upgrade.preflight.api_fields import visible_fields
from swarmdrill._internal.commands.upgrade.risks.patterns import all_of, any_of, as_text, matches, matches_number

# For each kind of object that a rule tests: the words that can start a path, and the API type of each.
FIELD_ROOTS: Mapping[str, Mapping[str, str]] = {
    "service": {"spec": "ServiceSpec", "container": "ContainerSpec", "network": "Network"},
    "network": {"spec": "Network"},
    "volume": {"spec": "Volume"},
}
# These lists are matched as one string, so that a pattern can span several words.
_COMMAND_LINES = ("Command", "Args", "Test")
_PATTERNS_FOR_UNSET = ("false", "0")
_PatternsByPath = Mapping[str, Sequence[str]]  # paths are dotted, and the empty one is the value itself


def is_field_path(kind: str, name: str) -> bool:
    """Whether a key of a condition is a field path rather than an attribute."""
    root, _, path = name.partition(".")
    return bool(path) and root in FIELD_ROOTS.get(kind, ())


def require_known_field(kind: str, name: str) -> None:
    """Raise UsageProblem unless the field exists. A misspelt one would silently never match."""
    root, *parts = name.split(".")
    object_type = FIELD_ROOTS[kind][root]
    for part in parts:
        if object_type == "map":  # it may have any key
            return
        types_by_field = visible_fields(object_type)
        if part not in types_by_field:
            raise UsageProblem(_describe_unknown_field(name, part, list(types_by_field)))
        object_type = types_by_field[part]


def _describe_unknown_field(path: str, name: str, known: Sequence[str]) -> Message:
    by_lower_case = {each.lower(): each for each in known}
    if close := get_close_matches(name.lower(), by_lower_case, n=1):
        near = by_lower_case[close[0]]
        return message("{path}: there is no field {name}; did you mean {near}?", path=path, name=name, near=near)
    return message("{path}: there is no field {name}; the fields are {known:,}", path=path, name=name, known=known)


def match_fields(value: object, tests: _PatternsByPath) -> bool | None:
    """Whether a document passes all `tests`, which map dotted paths to patterns. None means undecided.

    Paths that lead through a list must all match the same item: `Mounts.Type` and `Mounts.Source` test one mount.
    """
    if isinstance(value, list) and value and isinstance(value[0], Mapping):
        return any_of(match_fields(each, tests) for each in value)
    document = value if isinstance(value, Mapping) else {}
    tests_by_key = defaultdict[str, dict[str, Sequence[str]]](dict)
    for path in filter(None, tests):  # {"Mounts.Type": patterns} becomes {"Mounts": {"Type": patterns}}
        key = _first_key(path, document)
        rest_of_path = path.removeprefix(key).removeprefix(".")
        tests_by_key[key][rest_of_path] = tests[path]
    results = [_match_child(document, key, each) for key, each in tests_by_key.items()]
    if "" in tests:  # a path that ends here
        results.append(_match_value(value, tests[""]))
    return all_of(results)


def _first_key(path: str, document: Mapping[str, object]) -> str:
    """Return the key with which a path starts. The keys of labels and sysctls contain dots themselves."""
    return path if path in document else path.partition(".")[0]


def _match_child(document: Mapping[str, object], key: str, tests: _PatternsByPath) -> bool | None:
    child = document.get(key)
    return match_fields(" ".join(child) if key in _COMMAND_LINES and isinstance(child, list) else child, tests)


def _match_value(value: object, patterns: Sequence[str]) -> bool | None:
    if not value:  # a missing field equals an empty, zero or false one, because only some sources omit those
        return any(each in _PATTERNS_FOR_UNSET for each in patterns)
    if isinstance(value, int) and not isinstance(value, bool):
        return matches_number(value, patterns)
    if isinstance(value, Mapping | list):  # any key or item may match
        return matches([as_text(each) for each in value], patterns)
    return matches(as_text(value), patterns)
