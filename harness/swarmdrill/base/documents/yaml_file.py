"""A YAML file that a person wrote, with the line and column of everything in it."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml
from yaml.nodes import MappingNode, Node, ScalarNode, SequenceNode

from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import Message, quoted, said

Place = tuple[int, int]


class _Loader(yaml.SafeLoader):
    """PyYAML knows YAML 1.1, where `on` is a truth value and `22:22` a number; compose files are read as 1.2."""


# The core schema of YAML 1.2.2 (section 10.3.2); what it does not name is a text.
_Loader.yaml_implicit_resolvers = {}
for _tag, _pattern, _first in (
    ("bool", r"true|True|TRUE|false|False|FALSE", "tTfF"),
    ("null", r"~|null|Null|NULL|", ["~", "n", "N", ""]),
    ("int", r"[-+]?[0-9]+|0o[0-7]+|0x[0-9a-fA-F]+", "-+0123456789"),
    ("float", r"[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?|[-+]?\.(?:inf|Inf|INF)", "-+0123456789."),
    ("merge", r"<<", "<"),
):
    _Loader.add_implicit_resolver(f"tag:yaml.org,2002:{_tag}", re.compile(rf"(?:{_pattern})\Z"), list(_first))


def _integer(loader: _Loader, node: ScalarNode) -> int:
    """PyYAML takes 010 for eight, as YAML 1.1 has it, and 08 for an error."""
    text = str(loader.construct_scalar(node))
    return int(text, 0) if text[:2] in ("0x", "0o") else int(text)


_Loader.add_constructor("tag:yaml.org,2002:int", _integer)


@dataclass(frozen=True)
class YamlFile:
    """What a file holds, and where: `places` has line and column, from 1, by the path of keys and positions.

    `texts` has every scalar as it was written: 0042 is a number for YAML, and a text for a shell.
    """

    path: Path
    data: Any
    places: Mapping[tuple[str | int, ...], Place]
    texts: Mapping[tuple[str | int, ...], str] = field(default_factory=dict)

    def problem(self, where: Sequence[str | int], what: Message) -> UsageProblem:
        """The error for a path in the file, with file, line and column. A missing path gets its nearest parent's."""
        path = tuple(where)
        while path not in self.places and path:
            path = path[:-1]
        line, column = self.places.get(path, (1, 1))
        return UsageProblem(
            said("{file}:{line}:{column}: {problem}", file=self.path, line=line, column=column, problem=what)
        )


def read_yaml(path: Path) -> YamlFile:
    """Read a file that holds one document.

    Raises:
        UsageProblem: it cannot be read, is no YAML, or names a key twice; with line and column.
    """
    try:
        text = path.read_text(encoding="utf-8")
    except OSError as problem:
        reason = problem.strerror or str(problem)
        raise UsageProblem(said("{file} cannot be read: {reason}", file=path, reason=reason)) from None
    except UnicodeDecodeError:
        raise UsageProblem(said("{file} is no text in UTF-8", file=path)) from None
    loader = _Loader(text)
    try:
        root = loader.get_single_node()
        if root is None:
            return YamlFile(path, None, {})
        file = YamlFile(path, None, places := {}, texts := {})
        for where, node, twice in _walk(root):
            places[where] = (node.start_mark.line + 1, node.start_mark.column + 1)
            if isinstance(node, ScalarNode):
                texts[where] = node.value
            if twice:
                raise file.problem(where, said("{key} is there twice", key=str(where[-1])))
        return YamlFile(path, loader.construct_document(root), places, texts)
    except yaml.MarkedYAMLError as problem:
        mark = problem.problem_mark or problem.context_mark
        line, column = (mark.line + 1, mark.column + 1) if mark else (1, 1)
        what = quoted(str(problem.problem))
        if problem.context:
            what = said("{context}: {problem}", context=problem.context, problem=what)
        raise YamlFile(path, None, {(): (line, column)}).problem((), what) from None
    except (yaml.YAMLError, ValueError, RecursionError) as problem:
        raise UsageProblem(said("{file} is no YAML: {problem}", file=path, problem=problem)) from None
    finally:
        loader.dispose()


def _walk(
    node: Node, where: tuple[str | int, ...] = (), above: tuple[Node, ...] = ()
) -> Iterator[tuple[tuple[str | int, ...], Node, bool]]:
    """Every node with its path, and whether its key was there before. An alias of what is around it is not entered."""
    yield where, node, False
    if node in above:
        return
    if isinstance(node, MappingNode):
        seen: set[str] = set()
        for key, value in node.value:
            name = str(key.value) if isinstance(key, ScalarNode) else ""
            if name in seen and name != "<<":
                yield (*where, name), key, True
            seen.add(name)
            yield from _walk(value, (*where, name), (*above, node))
    elif isinstance(node, SequenceNode):
        for number, value in enumerate(node.value):
            yield from _walk(value, (*where, number), (*above, node))
