"""Read scenario ids, titles, revisions and source digests without importing the scenarios.

A digest records which code produced a trial. It covers the scenario's module and the swarmdrill modules that it
imports, directly or indirectly, except those in `BELOW`. Comments, docstrings and formatting do not affect it.
"""

import ast
from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import cache
from hashlib import sha256
from pathlib import Path

from swarmdrill.base import places

# Infrastructure that neither acts on a swarm nor checks it.
BELOW = frozenset(("machines", "report", "setup", "results", "host", "base"))
# A scenario does not import the modules behind its fixtures: the lab's doubts and the procedure that is drilled.
GIVEN = {"cluster": "swarmdrill.observe.vouching", "procedure": "swarmdrill.procedures.loading"}
_PACKAGE = "swarmdrill"
# Enough to tell sources apart, and short enough for a table.
_DIGITS = 16

# The text of a module by its path in the package, `observe/verdicts.py`; None where there is none.
Read = Callable[[str], str | None]


class Sources:
    """The modules of one state of the package, each looked at once."""

    def __init__(self, read: Read) -> None:
        self._read = read
        self._modules: dict[str, tuple[str, frozenset[str]] | None] = {}

    def digest(self, text: str) -> str:
        """The digest of the scenarios in a module whose text this is: 16 hexadecimal digits.

        Raises SyntaxError where it is no Python.
        """
        return self._digest(ast.parse(text))

    def catalogue(self, texts: Iterable[str]) -> dict[str, str]:
        """The digest of every scenario in these modules, by its id."""
        return {id_: digest for tree in map(ast.parse, texts) for digest in [self._digest(tree)] for id_ in _ids(tree)}

    def _digest(self, tree: ast.Module) -> str:
        found: dict[str, str] = {}
        to_do = [*_imported(tree), *(GIVEN[name] for name in _arguments(tree) if name in GIVEN)]
        while to_do:
            name = to_do.pop()
            if name not in found and (module := self._module(name)) is not None:
                found[name], others = module
                to_do += others
        parts = [_essence(tree), *(f"{name} {found[name]}" for name in sorted(found))]
        return sha256("\n".join(parts).encode()).hexdigest()[:_DIGITS]

    def _module(self, name: str) -> tuple[str, frozenset[str]] | None:
        """What a module says and imports; None if it is in `BELOW` or outside the package."""
        if name not in self._modules:
            self._modules[name] = self._look(name)
        return self._modules[name]

    def _look(self, name: str) -> tuple[str, frozenset[str]] | None:
        package, *folders = name.split(".")
        if package != _PACKAGE or not folders or folders[0] in BELOW:
            return None
        path = "/".join(folders)
        text = self._read(f"{path}.py")
        if text is None:
            text = self._read(f"{path}/__init__.py")
        if text is None:  # a name in a module, which is found itself
            return None
        tree = ast.parse(text)
        return _essence(tree), frozenset(_imported(tree))


def of_package(name: str) -> str | None:
    """A module's text in the package that is running."""
    path = places.PACKAGE / name
    return path.read_text(encoding="utf-8") if path.is_file() else None


@cache
def digest_of(file: Path) -> str:
    """The digest of the scenarios in a file, as it was when this process first asked; "" where it cannot be read."""
    try:
        return _running().digest(file.read_text(encoding="utf-8"))
    except (OSError, ValueError, SyntaxError):
        return ""


@cache
def todays() -> Mapping[str, str]:
    """The digest of every scenario that swarmdrill brings, by its id, as it was when this process first asked."""
    files = sorted(places.scenarios().rglob("test_*.py"))
    return _running().catalogue(file.read_text(encoding="utf-8") for file in files)


def titles() -> dict[str, str]:
    """The English title of every scenario that swarmdrill brings, by its id. None of them is imported."""
    files = places.scenarios().rglob("test_*.py")
    return {id_: title for file in files for id_, title in _ids(ast.parse(file.read_bytes())).items()}


@cache
def revisions() -> Mapping[str, int]:
    """Return the revision of every built-in scenario, by id."""
    return {
        id_: ast.literal_eval(arguments["revision"])
        for file in places.scenarios().rglob("test_*.py")
        for id_, arguments in _declarations(ast.parse(file.read_bytes()))
        if "revision" in arguments
    }


def is_edited_copy(id_: str, file: Path) -> bool:
    """Return whether `file` reuses the id of a built-in scenario for different code."""
    if file.resolve().is_relative_to(places.scenarios().resolve()):
        return False
    return id_ in revisions() and digest_of(file) != todays()[id_]


@cache
def _running() -> Sources:
    return Sources(of_package)


def _imported(tree: ast.AST) -> Iterator[str]:
    """The names that it imports, wherever it does: of `from a import b` both `a` and `a.b`, which may be a module."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (each.name for each in node.names)
        elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
            yield node.module
            yield from (f"{node.module}.{each.name}" for each in node.names)


def _arguments(tree: ast.AST) -> set[str]:
    """The names of all arguments of its functions, among them the fixtures that its scenarios ask for."""
    return {node.arg for node in ast.walk(tree) if isinstance(node, ast.arg)}


def _ids(tree: ast.AST) -> dict[str, str]:
    """The ids of the scenarios in a module, each with its title: `@scenario(id="restore-one", title=said("..."))`."""
    found = {}
    for id_, arguments in _declarations(tree):
        title = ast.walk(arguments.get("title", arguments["id"]))
        found[id_] = str(next((each.value for each in title if isinstance(each, ast.Constant)), ""))
    return found


def _declarations(tree: ast.AST) -> Iterator[tuple[str, dict[str | None, ast.expr]]]:
    """Yield the id and the keyword arguments of each `@scenario` in a module."""
    for node in ast.walk(tree):
        if isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id == "scenario":
            arguments = {each.arg: each.value for each in node.keywords}
            if isinstance(id_ := arguments.get("id"), ast.Constant):
                yield str(id_.value), arguments


def _essence(node: object) -> str:
    """What a piece of code does, as text: the same in every version of Python that has it."""
    if isinstance(node, list):
        return f"[{','.join(map(_essence, node))}]"
    if not isinstance(node, ast.AST):
        return repr(node)
    # Whether a name is read or written follows from where it stands.
    fields = {name: value for name, value in ast.iter_fields(node) if value not in (None, []) and name != "ctx"}
    if isinstance(node, (ast.Module, ast.ClassDef, ast.FunctionDef)) and ast.get_docstring(node, clean=False):
        fields["body"] = node.body[1:]
    if isinstance(node, ast.JoinedStr):  # Python 3.12.1 ends some of them with an empty text
        fields["values"] = [part for part in node.values if not (isinstance(part, ast.Constant) and part.value == "")]
    return f"{type(node).__name__}({','.join(f'{name}={_essence(value)}' for name, value in fields.items())})"
