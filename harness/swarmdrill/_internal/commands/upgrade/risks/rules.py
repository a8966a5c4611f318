"""Load and validate the rules that describe known risks of Docker versions. README.md has the format."""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field as dataclass_field, fields, replace
from difflib import get_close_matches
from itertools import chain
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.documents.text_file import load_toml
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.text import collapse_whitespace, escape_unprintable
from swarmdrill._internal.commands.upgrade.risks import subjects
from swarmdrill._internal.commands.upgrade.risks.fields import FIELD_ROOTS, is_field_path, require_known_field
from swarmdrill._internal.commands.upgrade.risks.patterns import (
    as_text,
    is_empty_range,
    is_exclusion,
    is_version_range,
    matches,
    range_bounds,
)
from swarmdrill._internal.commands.upgrade.risks.subjects import ATTRIBUTE_CHOICES, ATTRIBUTES, CONFIG_PREFIX
from swarmdrill._internal.host.tools import parse_version

BUILT_IN_RULES_FILE = Path(__file__).with_name("rules.toml")
BUILT_IN_RULES_DIRECTORY = Path(__file__).with_name("builtin")
RUNTIMES = ("containerd", "runc")
# A condition lists alternatives, of which one must hold. Each maps attributes to patterns, and holds if all its
# attributes match. So `[{}]` always holds, and `[]` never does.
RuleCondition = Sequence[Mapping[str, Sequence[str]]]


@dataclass(frozen=True)
class Rule:
    id: str
    kind: str  # the kind of object that the rule applies to, such as "service"
    versions: Sequence[str]  # the ranges of affected target versions
    when: RuleCondition  # selects objects; empty if the rule is disabled
    unless: RuleCondition  # exempts selected objects
    certain: RuleCondition  # a match is an error if this holds, otherwise a warning
    symptom: str
    remedy: str
    source: str
    reproduced: str  # the Docker version on which a lab showed the symptom; empty if none has
    component: str = "docker"  # the program whose `versions` are affected: Docker, or one of `RUNTIMES`
    common: bool = False  # it matches nearly every stack
    changes_default: bool = False  # every upgrade into `versions` lists it, even if nothing matches
    depends_on_contents: bool = False  # of an image; so it is listed like a changed default
    every_upgrade: bool = False  # it matters even if the current version is affected too
    fixed_in: Sequence[str] = ()  # the Docker versions that fix it, one for each affected range


@dataclass(frozen=True)
class RuleSet:
    rules: dict[str, Rule]  # by id
    covered_versions: list[str]  # the ranges of Docker versions for which the rules are complete
    min_api_by_version: dict[str, str]  # the oldest API that a Docker version and later ones accept by default
    # For each runtime, its versions by the first Docker version that ships them.
    runtimes: dict[str, dict[str, str]] = dataclass_field(default_factory=dict)

    def is_affected(self, rule: Rule, version: str) -> bool | None:
        """Whether a Docker version, or the runtime that it ships, is in a rule's range. None if a series is in part."""
        if rule.component not in RUNTIMES:
            return matches(version, rule.versions)
        results = {matches(each, rule.versions) for each in self.shipped_versions(rule.component, version)}
        return None if len(results) > 1 else next(iter(results), False)

    def shipped_versions(self, runtime: str, version: str) -> list[str]:
        """Return the runtime's version in a Docker release, or all its versions in a series such as 28.5."""
        series = parse_version(version)
        first_release = (*series, 0, 0)[:3]
        changes = sorted((parse_version(since), shipped) for since, shipped in self.runtimes.get(runtime, {}).items())
        earlier = [shipped for since, shipped in changes if since <= first_release]
        later = [shipped for since, shipped in changes if since > first_release and since[: len(series)] == series]
        return [*earlier[-1:], *later]

    def default_min_api(self, version: str) -> str:
        not_newer = (each for each in self.min_api_by_version if parse_version(each) <= parse_version(version))
        return self.min_api_by_version[max(not_newer, key=parse_version, default="0")]

    def newest_covered_version(self, before: str) -> str:
        """Return the newest version older than `before` that the rules cover completely; empty if there is none."""
        bounds = (bound for each in self.covered_versions for bound in range_bounds(each))
        older = (bound for bound in bounds if matches(before, [f">{bound}"]) and matches(bound, self.covered_versions))
        return max(older, key=parse_version, default="")


def load_rules(files: Sequence[Path] = ()) -> RuleSet:
    """Load the built-in rules, then `files`. A later file replaces rules with the same id. Raises UsageProblem."""
    loaded = RuleSet(rules={}, covered_versions=[], min_api_by_version={})
    for file in (BUILT_IN_RULES_FILE, *sorted(BUILT_IN_RULES_DIRECTORY.glob("*.toml")), *files):
        content = load_toml(file)
        with _prefixing_errors(str(file)):
            _require_known(content, ("rule", "covers", "min_api", *RUNTIMES))
            if not content:
                raise UsageProblem(message("{field} is missing", field="[[rule]]"))
            loaded.rules.update(_parse_rules(content.get("rule", []), loaded.rules))
            if "covers" in content:
                loaded.covered_versions.extend(_parse_ranges("covers", content["covers"]))
            loaded.min_api_by_version.update(_parse_min_api(content.get("min_api", {})))
            for runtime in RUNTIMES:
                loaded.runtimes.setdefault(runtime, {}).update(_parse_shipped(runtime, content.get(runtime, {})))
    return loaded


def _parse_rules(tables: object, loaded_rules: Mapping[str, Rule]) -> dict[str, Rule]:
    if not isinstance(tables, list) or not all(isinstance(each, dict) for each in tables):
        raise _wrong_value_error("rule", "[[rule]]")
    rules = {}
    for number, table in enumerate(tables, 1):
        with _prefixing_errors(f"rule {table.get('id', number)}"):
            is_disabling = table == {"id": table.get("id"), "when": False}  # only an id and `when = false`
            rule = _disable_rule(_parse_text(table, "id"), loaded_rules) if is_disabling else _parse_rule(table)
            if rule.id in rules:
                raise _wrong_value_error("id", message("a unique name"))
            rules[rule.id] = rule
    return rules


def _disable_rule(name: str, loaded_rules: Mapping[str, Rule]) -> Rule:
    if name in loaded_rules:
        return replace(loaded_rules[name], when=[])
    if near := get_close_matches(name, loaded_rules, 1):
        raise UsageProblem(message("there is no rule {name} to disable; did you mean {near}?", name=name, near=near[0]))
    text = message("there is no rule {name} to disable; the rules are {known:,}", name=name, known=[*loaded_rules])
    raise UsageProblem(text)


def _parse_rule(table: Mapping[str, Any]) -> Rule:
    _require_known(table, [each.name for each in fields(Rule)])
    texts = {key: _parse_text(table, key) for key in ("id", "kind", "symptom", "remedy", "source")}
    kind = texts["kind"]
    if kind not in ATTRIBUTES:
        raise _wrong_value_error("kind", " | ".join(ATTRIBUTES))
    component = table.get("component", "docker")
    if component not in ("docker", *RUNTIMES):
        raise _wrong_value_error("component", " | ".join(("docker", *RUNTIMES)))
    return Rule(
        versions=_parse_ranges("versions", table.get("versions")),
        when=_parse_condition("when", table.get("when", True), kind),
        unless=_parse_condition("unless", table.get("unless", False), kind),
        certain=_parse_condition("certain", table.get("certain", False), kind),
        reproduced="" if table.get("reproduced", False) is False else _parse_text(table, "reproduced"),
        component=component,
        common=_parse_flag(table, "common"),
        changes_default=_parse_flag(table, "changes_default"),
        depends_on_contents=_parse_flag(table, "depends_on_contents"),
        every_upgrade=_parse_flag(table, "every_upgrade"),
        fixed_in=_parse_fixed_in(table.get("fixed_in", [])),
        **texts,
    )


def _parse_fixed_in(value: object) -> list[str]:
    versions = [str(each) for each in _as_list(value)]
    if not all(re.fullmatch(r"\d{1,9}\.\d{1,9}\.\d{1,9}", each) for each in versions):
        raise _wrong_value_error("fixed_in", "X.Y.Z")
    return versions


def _parse_flag(table: Mapping[str, object], key: str) -> bool:
    value = table.get(key, False)
    if not isinstance(value, bool):
        raise UsageProblem(message("{field}: expected true or false", field=key))
    return value


def _parse_text(table: Mapping[str, object], key: str) -> str:
    value = table.get(key, "")
    if value == "":
        raise UsageProblem(message("{field} is missing", field=key))
    if not isinstance(value, str):
        raise _wrong_value_error(key, message("a string"))
    return escape_unprintable(collapse_whitespace(value))


def _parse_condition(field: str, value: object, kind: str) -> RuleCondition:
    if isinstance(value, bool):
        return [{}] if value else []  # always or never
    alternatives = _as_list(value)
    if not all(isinstance(each, dict) for each in alternatives):
        raise _wrong_value_error(field, message("a mapping"))
    with _prefixing_errors(field):
        tables = [dict(_flatten(each)) for each in alternatives]
        for name in chain.from_iterable(tables):
            _require_known_key(name, kind)
        return [{name: _parse_patterns(name, each) for name, each in table.items()} for table in tables]


def _require_known_key(name: str, kind: str) -> None:
    if is_field_path(kind, name):  # a dotted path into the Engine API's object
        require_known_field(kind, name)
    elif not name.startswith(CONFIG_PREFIX):  # any key is allowed after that prefix
        path_hints = (f"{CONFIG_PREFIX}KEY", *(f"{root}.FIELD" for root in FIELD_ROOTS.get(kind, ())))
        _require_known([name], (*ATTRIBUTES[kind], *subjects.COMMON_ATTRIBUTES, *path_hints))


def _flatten(table: Mapping[str, object], prefix: str = "") -> Iterator[tuple[str, object]]:
    """Flatten a table to dotted keys, because TOML reads `config.key` as a nested table."""
    for key, value in table.items():
        if value and isinstance(value, dict):
            yield from _flatten(value, f"{prefix}{key}.")
        else:
            yield prefix + key, value


def _parse_patterns(field: str, value: object) -> list[str]:
    if field in subjects.BOOLEAN_ATTRIBUTES and not isinstance(value, bool):
        raise UsageProblem(message("{field}: expected true or false", field=field))
    # Floats are rejected because 1.40 would be read as 1.4.
    if value == [] or not all(isinstance(each, str | int) for each in _as_list(value)):
        raise _wrong_value_error(field, message("a string"))
    patterns = [as_text(each) for each in _as_list(value)]
    # A pattern that starts with an operator must be a valid version range or an exclusion (`!GLOB`). `image` allows no
    # exclusions: its patterns have several parts and cannot be negated, so a rule must use `unless`.
    candidates = patterns if field == "image" else [each for each in patterns if not is_exclusion(each)]
    if ranges := [each for each in candidates if each.lstrip().startswith(("<", "=", ">", "!", "~", "^"))]:
        _parse_ranges(field, ranges)  # raises if one is invalid
    choices = ATTRIBUTE_CHOICES.get(field)  # if the attribute has fixed values, each pattern must match one of them
    if choices and not all(matches(choices, [each.lstrip("!")]) for each in patterns):
        raise _wrong_value_error(field, " | ".join(choices))
    return patterns


def _parse_ranges(field: str, value: object) -> list[str]:
    ranges = _as_list(value)
    if not ranges or not all(isinstance(each, str) and (each == "*" or is_version_range(each)) for each in ranges):
        raise _wrong_value_error(field, message("a version range such as '>=27, <28.1' or '=28.0.0'"))
    if empty := next(filter(is_empty_range, ranges), None):  # such as ">28, <27"
        text = message("{field}: no version is {range}; put alternatives in a list", field=field, range=empty)
        raise UsageProblem(text)
    return ranges


def _parse_min_api(table: object) -> dict[str, str]:
    if isinstance(table, dict) and all(
        is_version_range(f"={version}") and isinstance(api, str) and re.fullmatch(r"1\.\d+", api)
        for version, api in table.items()
    ):
        return table
    raise _wrong_value_error("min_api", '{ "29.3" = "1.40" }')


def _parse_shipped(runtime: str, table: object) -> dict[str, str]:
    if isinstance(table, dict) and all(
        is_version_range(f"={since}") and isinstance(shipped, str) and parse_version(shipped)
        for since, shipped in table.items()
    ):
        return table
    raise _wrong_value_error(runtime, '{ "29.1.2" = "1.3.4" }')


def _as_list(value: object) -> list[Any]:
    return value if isinstance(value, list) else [value]


def _require_known(names: Iterable[str], known: Collection[str]) -> None:
    for name in names:
        if name not in known:
            raise UsageProblem(message("unknown key {name}; the valid keys are {known:,}", name=name, known=known))


def _wrong_value_error(field: str, expected: str) -> UsageProblem:
    return UsageProblem(message("{field}: expected {expected}", field=field, expected=expected))


@contextmanager
def _prefixing_errors(location: str) -> Iterator[None]:
    try:
        yield
    except UsageProblem as problem:
        raise UsageProblem(message("{field}: {problem}", field=location, problem=problem.message)) from None
