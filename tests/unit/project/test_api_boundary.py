"""Code that users copy imports only `swarmdrill.api`. Only `compat` and its tests use the import paths of earlier
releases (released paths).
"""

import ast
import json
import re
import textwrap
from collections.abc import Iterator

import pytest

from fakes import ROOT
from fakes.lint import parse, violations, walk
from swarmdrill import api

PACKAGE = ROOT / "harness" / "swarmdrill"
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
RELEASED_MODULES = json.loads((PACKAGE / "compat" / "moves.json").read_bytes())["modules"]
COMPAT_PACKAGES = {"compat", *(module.partition(".")[0] for module in RELEASED_MODULES)}
MAY_USE_COMPAT = (
    PACKAGE / "compat",
    PACKAGE / "__init__.py",
    *(ROOT / "tests").glob("*/compat"),
    ROOT / "tests" / "unit" / "test_released_imports.py",
    ROOT / "tools" / "released_table.py",
)
CODE_DIRECTORIES = ("harness", "scenarios", "examples", "tests", "tools")
ALL_CODE = [
    *ROOT.glob("*.py"),
    *(path for directory in CODE_DIRECTORIES for path in (ROOT / directory).rglob("*.py")),
    *(ROOT / "docs" / "site").glob("*.py"),
]
CURRENT_CODE = [path for path in ALL_CODE if not any(path.is_relative_to(allowed) for allowed in MAY_USE_COMPAT)]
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


def subpackage_of(name: str) -> str:
    """Return `base` for `swarmdrill.base.messages` or `swarmdrill.base:name`."""
    return re.split("[.:]", name)[1]


def compat_imports(source: str) -> list[str]:
    """Return the imports of `swarmdrill.compat` and of released paths."""
    if not re.search(r"swarmdrill(\.(?!_internal\b)|\s+import)", source):  # saves parsing most files
        return []
    names = (name for name in imported_names(source) if name.startswith("swarmdrill."))
    return [name for name in names if subpackage_of(name) in COMPAT_PACKAGES]


def test_examples_import_only_the_api() -> None:
    # `violations` applies a rule to the text of each file, and returns the non-empty results by path.
    assert violations(EXAMPLES, private_imports) == {}


def test_python_blocks_in_the_documentation_import_only_the_api() -> None:
    assert violations(PAGES, PYTHON_BLOCK.findall), "no page has a Python block"
    assert violations(PAGES, private_imports_in_page) == {}


def test_only_compat_and_its_tests_import_released_paths() -> None:
    assert violations(CURRENT_CODE, compat_imports) == {}


@pytest.mark.parametrize(
    ("source", "is_private", "is_compat"),
    [
        ("from swarmdrill.api import Cluster", False, False),
        ("from swarmdrill import api", False, False),
        ("import swarmdrill_plugin.swarm", False, False),
        ('entry_points(group="swarmdrill.procedures")', False, False),
        ("from swarmdrill.api import no_such_name", True, False),
        ("from swarmdrill._internal.base.messages import message", True, False),
        ("from swarmdrill.base.messages import said", True, True),
        ("from swarmdrill import swarm", True, True),
        ("def late():\n    import swarmdrill.compat.loader", True, True),
        ('importlib.import_module("swarmdrill.certify.run")', True, True),
        ('monkeypatch.setattr("swarmdrill.swarm.boot.boot", None)', True, True),
    ],
)
def test_private_and_released_imports_are_detected(source: str, is_private: bool, is_compat: bool) -> None:
    assert bool(private_imports(source)) == is_private
    assert bool(private_imports_in_page(f"Text.\n\n```python\n{source}\n```\n")) == is_private
    assert bool(compat_imports(source)) == is_compat
