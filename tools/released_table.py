"""Read the names and parameters of the releases that `compat/moves.json` serves from git, for its tests."""

import ast
import inspect
import subprocess
import tarfile
from collections.abc import Iterator
from functools import cache
from io import BytesIO
from pathlib import Path
from pkgutil import resolve_name

from swarmdrill.compat.loader import Moves

# Only releases without `_internal` belong here.
RELEASES = ("2686207a", "33e817f8")
ROOT = Path(__file__).resolve().parents[1]
_PACKAGE = "harness/swarmdrill/"


def released_files(commit: str, *paths: str) -> dict[str, bytes]:
    """Return the content of a release's files below these paths."""
    packed = subprocess.run(["git", "-C", ROOT, "archive", commit, *paths], check=True, capture_output=True).stdout
    with tarfile.open(fileobj=BytesIO(packed)) as archive:
        return {each.name: file.read() for each in archive if (file := archive.extractfile(each))}


@cache
def _released_sources() -> list[tuple[str, ast.Module]]:
    files = (each for commit in RELEASES for each in released_files(commit, "harness", "scenarios", "examples").items())
    return [(path, ast.parse(content)) for path, content in files if path.endswith(".py")]


def _released_modules() -> Iterator[tuple[str, ast.Module]]:
    for path, tree in _released_sources():
        module = path.removeprefix(_PACKAGE).removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        if path.startswith(_PACKAGE) and not module.startswith(("__", "compat")):
            yield module, tree


@cache
def released_names() -> dict[str, set[str]]:
    """Return the public names that each released module defined, or that released code imported from it."""
    names: dict[str, set[str]] = {}
    for module, tree in _released_modules():
        names.setdefault(module, set()).update(_definitions(tree))
    for module, name in (each for _, tree in _released_sources() for each in _imports(tree)):
        if module in names and f"{module}.{name}" not in names:
            names[module].add(name)
    return {module: {each for each in found if not each.startswith("_")} for module, found in names.items()}


def _definitions(tree: ast.Module) -> Iterator[str]:
    for node in tree.body:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
            yield node.name
        elif isinstance(node, ast.Assign | ast.AnnAssign):
            targets = node.targets if isinstance(node, ast.Assign) else [node.target]
            yield from (each.id for target in targets for each in ast.walk(target) if isinstance(each, ast.Name))
    aliases = (each for each in ast.walk(tree) if isinstance(each, ast.alias))
    yield from (each.name for each in aliases if each.asname == each.name)


def _imports(tree: ast.Module) -> Iterator[tuple[str, str]]:
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module and node.module.startswith("swarmdrill."):
            yield from ((node.module.removeprefix("swarmdrill."), each.name) for each in node.names)


def _released_functions(table: Moves) -> Iterator[tuple[str, ast.FunctionDef | ast.AsyncFunctionDef]]:
    """Yield the current place and the released definition of each public function, method and constructor."""
    functions = ast.FunctionDef | ast.AsyncFunctionDef
    for module, tree in _released_modules():
        for node in tree.body:
            if isinstance(node, functions) and not node.name.startswith("_"):
                yield _current_place(table, module, node.name), node
            elif isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
                owner = _current_place(table, module, node.name)
                aliases = _inherited_aliases(table, owner)
                for method in (each for each in node.body if isinstance(each, functions)):
                    if method.name in ("__init__", "__call__") or not method.name.startswith("_"):
                        yield f"{owner}.{aliases.get(method.name, method.name)}", method


def _inherited_aliases(table: Moves, owner: str) -> dict[str, str]:
    """Return the renamed members of a current class and of its base classes."""
    bases = reversed(getattr(resolve_name(f"swarmdrill.{owner}"), "__mro__", ()))
    places = (f"{base.__module__.removeprefix('swarmdrill.')}:{base.__name__}" for base in bases)
    return {old: new for place in places for old, new in table["members"].get(place, {}).items()}


def renamed_parameters(table: Moves) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each function with parameters that have the position of released ones, but other names."""
    for current, node in _released_functions(table):
        module, _, path = current.partition(":")
        owner, _, name = path.rpartition(".")
        function = inspect.getattr_static(resolve_name(f"swarmdrill.{module}:{owner}"), name, None)
        if function is None or not inspect.isfunction(inspect.unwrap(function)):
            continue
        now, renamed = inspect.signature(inspect.unwrap(function)).parameters.values(), dict[str, str]()
        for kind, released in (("POSITIONAL_OR_KEYWORD", node.args.args), ("KEYWORD_ONLY", node.args.kwonlyargs)):
            old, new = [each.arg for each in released], [each.name for each in now if each.kind.name == kind]
            if kind == "KEYWORD_ONLY":
                old, new = [each for each in old if each not in new], [each for each in new if each not in old]
            renamed |= {was: name for was, name in zip(old, new, strict=False) if was not in (name, "self", "cls")}
        if renamed:
            yield current, renamed


def _current_place(table: Moves, module: str, name: str) -> str:
    return table["names"].get(module, {}).get(name) or f"{table['modules'][module]}:{name}"
