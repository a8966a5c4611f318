"""Code that users copy imports only `swarmdrill.api`."""

import ast
import re
import textwrap
from collections.abc import Iterator

import pytest

from fakes import ROOT
from fakes.lint import parse, violations, walk
from swarmdrill import api

EXAMPLES = [
    *(ROOT / "examples").rglob("*.py"),
    ROOT / "scenarios" / "restore" / "test_full_flow.py",
    ROOT / "scenarios" / "restore" / "test_restore_one.py",
]
PAGES = [
    *(ROOT / "docs").glob("*.md"),
    ROOT / "docs" / "site" / "api.md",
    ROOT / "README.md",
    ROOT / "CONTRIBUTING.md",
    *ROOT.glob("examples/*/README.md"),
]
PYTHON_BLOCK = re.compile(r"^ *```(?:python|py)\b[^\n]*\n(.*?)^ *```", re.DOTALL | re.MULTILINE)
PUBLIC_NAMES = {"swarmdrill.api", *(f"swarmdrill.api.{name}" for name in api.__all__)}
# These functions import the module that their first argument names. `setattr` is monkeypatch's.
DYNAMIC_IMPORTS = ("import_module", "__import__", "resolve_name", "run_module", "patch", "setattr")


def imported_names(source: str) -> Iterator[str]:
    """Yield the dotted name of everything that the source imports, by a statement or by a literal name."""
    for node in walk(parse(source)):
        match node:
            case ast.Import(names=aliases):
                yield from (alias.name for alias in aliases)
            case ast.ImportFrom(module=module, names=aliases, level=0):
                yield from (f"{module}.{alias.name}" for alias in aliases)
            case ast.Call(func=function, args=[ast.Constant(value=str(name)), *_]):
                if ast.unparse(function).rpartition(".")[2] in DYNAMIC_IMPORTS:
                    yield name


def private_imports(source: str) -> list[str]:
    """Return the imports from swarmdrill that are not part of `swarmdrill.api`."""
    return [name for name in imported_names(source) if name.startswith("swarmdrill.") and name not in PUBLIC_NAMES]


def private_imports_in_page(page: str) -> list[str]:
    return [name for block in PYTHON_BLOCK.findall(page) for name in private_imports(textwrap.dedent(block))]


def test_examples_import_only_the_api() -> None:
    # `violations` applies a rule to the text of each file, and returns the non-empty results by path.
    assert violations(EXAMPLES, private_imports) == {}


def test_python_blocks_in_the_documentation_import_only_the_api() -> None:
    assert violations(PAGES, PYTHON_BLOCK.findall), "no page has a Python block"
    assert violations(PAGES, private_imports_in_page) == {}


@pytest.mark.parametrize(
    ("source", "is_private"),
    [
        ("from swarmdrill.api import Cluster", False),
        ("from swarmdrill import api", False),
        ("import swarmdrill_plugin.swarm", False),
        ('entry_points(group="swarmdrill.procedures")', False),
        ("from swarmdrill.api import no_such_name", True),
        ("from swarmdrill._internal.base.messages import message", True),
        ("from swarmdrill import _internal", True),
        ("def late():\n    import swarmdrill._internal.base", True),
        ('importlib.import_module("swarmdrill._internal.cli.main")', True),
        ('monkeypatch.setattr("swarmdrill._internal.lab.swarm.boot.boot", None)', True),
    ],
)
def test_private_imports_are_detected(source: str, is_private: bool) -> None:
    assert bool(private_imports(source)) == is_private
    assert bool(private_imports_in_page(f"Text.\n\n```python\n{source}\n```\n")) == is_private
