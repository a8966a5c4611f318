"""The import contract of `pyproject.toml` holds, and there are no import cycles."""

import ast
import subprocess
import sys
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.lint import parse, walk

PACKAGE = ROOT / "harness" / "swarmdrill"
# This package, which includes `make setup`, runs before any dependency is installed.
STANDARD_LIBRARY_ONLY = "_internal.host"


def name_of(path: Path) -> str:
    """Return the module's name within the package: `base.trace`, or `api` for its `__init__.py`."""
    parts = path.relative_to(PACKAGE).with_suffix("").parts
    return ".".join(parts).removesuffix("__init__").removesuffix(".")


MODULES = {name_of(path): path for path in PACKAGE.rglob("*.py")}


def imported(module: str) -> set[str]:
    """Return the package's modules that this one imports, anywhere in the file."""
    is_package = MODULES[module].name == "__init__.py"
    return imported_by(MODULES[module].read_text(encoding="utf-8"), module, is_package=is_package) & MODULES.keys()


def imported_by(source: str, module: str, *, is_package: bool = False) -> set[str]:
    """Return the package's modules that the source imports, in any form of import statement."""
    module_path = ["swarmdrill", *filter(None, module.split(".")), *(["__init__"] if is_package else [])]
    names = set()
    for node in walk(parse(source)):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            base = ".".join(
                [*(module_path[: -node.level] if node.level else ()), *([node.module] if node.module else ())]
            )
            names |= {
                name if module_key(name) in MODULES else base for name in (f"{base}.{a.name}" for a in node.names)
            }
    return {module_key(name) for name in names if name.split(".")[0] == "swarmdrill"}


def module_key(name: str) -> str:
    """Convert a full module name to its key in `MODULES`."""
    return name.removeprefix("swarmdrill").removeprefix(".")


def third_party_imports(module: str) -> set[str]:
    """Return the third-party packages that the module imports."""
    tree = walk(parse(MODULES[module].read_text(encoding="utf-8")))
    names = {
        name.split(".")[0]
        for node in tree
        for name in (
            [alias.name for alias in node.names]
            if isinstance(node, ast.Import)
            else [node.module or ""]
            if isinstance(node, ast.ImportFrom)
            else []
        )
    }
    return names - sys.stdlib_module_names - {"swarmdrill", ""}


def test_packages_import_only_from_lower_layers() -> None:
    done = subprocess.run(
        [sys.executable, "-c", "from importlinter.cli import lint_imports_command as run; run()", "--no-cache"],
        cwd=ROOT,
        env={"PYTHONPATH": "harness", "PATH": ""},
        capture_output=True,
        text=True,
    )
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.parametrize(
    "line",
    [
        "import swarmdrill._internal.base.serialization",
        "import os, swarmdrill._internal.base.serialization as kept",
        "from swarmdrill._internal.base import serialization",
        "from swarmdrill._internal.base.serialization import write",
        "from ..base import serialization",
        "from ..base.serialization import write",
        "def late(): from .. base . serialization import write",
    ],
)
def test_every_import_form_is_detected(line: str) -> None:
    assert imported_by(line, "_internal.host.facts") == {"_internal.base.serialization"}


def test_relative_import_from_the_same_package_is_detected() -> None:
    assert imported_by("from . import engine", "_internal.host.facts") == {"_internal.host.engine"}
    assert imported_by("from .engine import x", "_internal.host", is_package=True) == {"_internal.host.engine"}


def test_modules_have_no_import_cycles() -> None:
    tuple(TopologicalSorter({name: imported(name) for name in MODULES}).static_order())


def test_sibling_packages_have_no_import_cycles() -> None:
    """A package's own modules may still combine its subpackages."""
    imports: dict[tuple[str, ...], set[tuple[str, ...]]] = {}
    for module in MODULES:
        for other in imported(module):
            importer, target = tuple(module.split(".")[:-1]), tuple(other.split(".")[:-1])
            # The depth at which the two package paths part, or None if one contains the other.
            depth = next((at for at, (a, b) in enumerate(zip(importer, target, strict=False)) if a != b), None)
            if depth is not None:
                imports.setdefault(importer[: depth + 1], set()).add(target[: depth + 1])
    tuple(TopologicalSorter(imports).static_order())


def test_setup_needs_only_the_standard_library() -> None:
    visited, todo = set(), {name for name in MODULES if name.startswith(STANDARD_LIBRARY_ONLY)}
    assert "_internal.host.setup.__main__" in todo
    while todo:
        each = todo.pop()
        visited.add(each)
        todo |= imported(each) - visited
    assert {each: third_party_imports(each) for each in visited if third_party_imports(each)} == {}


def test_every_scenario_is_in_a_topic_folder() -> None:
    assert [*(ROOT / "scenarios").rglob("test_*.py")]
    assert [*(ROOT / "scenarios").glob("test_*.py")] == []


def test_top_level_package_has_no_loose_modules() -> None:
    assert {path.name for path in PACKAGE.glob("*.py")} <= {"__init__.py", "__main__.py"}
    assert {path.name for path in (PACKAGE / "_internal").glob("*.py")} == {"__init__.py"}
