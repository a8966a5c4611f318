"""Draw a seeded sample of mutants with Cosmic Ray's operators."""

import random
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import suppress
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

from mutation.mutant import Mutant


class _Change(NamedTuple):
    path: Path
    node_number: int
    operator: Any
    variant: int
    line: int


def draw_sample(paths: Sequence[Path], size: int, seed: int) -> list[Mutant]:
    """Choose `size` places in function bodies, and one change for each.

    Choosing among all changes would inflate the score: a `+` has eleven replacements, and most of them only crash.
    """
    provider = import_module("cosmic_ray.operators.provider").OperatorProvider()  # only `make mutation` installs it
    operators = [provider[name]() for name in sorted(provider) if not provider[name].arguments()]
    places = [place for path in paths for place in _find_places(path, operators)]
    chance = random.Random(seed)
    mutants: list[Mutant] = []
    for changes in chance.sample(places, len(places)):
        if len(mutants) >= size:
            break
        mutant = _apply(chance.choice(changes), number=len(mutants) + 1)
        with suppress(SyntaxError):  # Cosmic Ray writes `if not name := value`, for example
            compile(mutant.source, mutant.path, "exec")
            mutants.append(mutant)
    print(f"Seed {seed}: {len(mutants)} of {len(places)} places in {len(paths)} modules", flush=True)
    return mutants


def _parse(path: Path) -> list[Any]:
    """Return a module's parso nodes, root first."""
    trees = import_module("cosmic_ray.ast")
    return list(trees.ast_nodes(trees.get_ast(path.read_text(encoding="utf-8"))))


def _find_places(path: Path, operators: Sequence[Any]) -> Iterator[list[_Change]]:
    for number, node in enumerate(_parse(path)):
        if node.type in ("name", "string", "newline") or not _runs_in_function(node):
            continue
        changes = defaultdict[object, list[_Change]](list)
        for operator in operators:
            for variant, (start, _end) in enumerate(operator.mutation_positions(node)):
                changes[start].append(_Change(path, number, operator, variant, line=start[0]))
        yield from changes.values()


def _runs_in_function(node: Any) -> bool:
    """Whether a node is in a function's body, and not in a signature or a type annotation."""
    while parent := node.parent:
        if parent.type == "annassign" and node is parent.children[1]:
            return False
        if parent.type == "funcdef":
            return node is parent.children[-1]
        node = parent
    return False


def _apply(change: _Change, number: int) -> Mutant:
    nodes = _parse(change.path)
    node = nodes[change.node_number]
    siblings = node.parent.children
    position = next(index for index, each in enumerate(siblings) if each is node)
    replacement = change.operator.mutate(node, change.variant)
    siblings[position : position + 1] = [] if replacement is None else [replacement]
    return Mutant(number, change.path, change.line, nodes[0].get_code())
