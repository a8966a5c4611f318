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
STANDARD_LIBRARY_ONLY = ("_internal.host", "_internal.cli.host.quick_setup")


def name_of(path: Path) -> str:
    """Return the module's name within the package: `base.trace`, or `api` for its `__init__.py`."""
    parts = path.relative_to(PACKAGE).with_suffix("").parts
    return ".".join(parts).removesuffix("__init__").removesuffix(".")


MODULES = {name_of(path): path for path in PACKAGE.rglob("*.py")}


def imports_of_module(module: str) -> set[str]:
    """Return the package's modules that this one imports, anywhere in the file."""
    is_package = MODULES[module].name == "__init__.py"
    return (
        imports_of_source(MODULES[module].read_text(encoding="utf-8"), module, is_package=is_package) & MODULES.keys()
    )


def imports_of_source(source: str, module: str, *, is_package: bool = False) -> set[str]:
    """Return the package's modules that the source imports, in any form of import statement."""
    module_path = f"swarmdrill.{module}".rstrip(".").split(".")
    if is_package:
        module_path.append("__init__")
    names = set()
    for node in walk(parse(source)):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            base = absolute_base(node, module_path)
            for alias in node.names:
                # `from base import x` imports either the submodule `x`, or a name that `base` defines.
                submodule = f"{base}.{alias.name}"
                names.add(submodule if module_key(submodule) in MODULES else base)
    return {module_key(name) for name in names if name.split(".")[0] == "swarmdrill"}


def absolute_base(node: ast.ImportFrom, importer_path: list[str]) -> str:
    """Return the full name of the module after `from`. `node.level` counts the dots of a relative import."""
    parts = importer_path[: -node.level] if node.level else []
    if node.module:
        parts.append(node.module)
    return ".".join(parts)


def module_key(name: str) -> str:
    """Convert a full module name to its key in `MODULES`."""
    return name.removeprefix("swarmdrill").removeprefix(".")


def third_party_imports(module: str) -> set[str]:
    """Return the third-party packages that the module imports."""
    names: list[str] = []
    for node in walk(parse(MODULES[module].read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            names += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom) and node.module:
            names.append(node.module)
    top_level_names = {name.split(".")[0] for name in names}
    return top_level_names - sys.stdlib_module_names - {"swarmdrill"}


def test_packages_import_only_from_lower_layers() -> None:
    result = subprocess.run(
        [sys.executable, "-c", "from importlinter.cli import lint_imports_command as run; run()", "--no-cache"],
        cwd=ROOT,
        env={"PYTHONPATH": "harness", "PATH": ""},
        capture_output=True,
        text=True,
    )
    assert result.returncode == 0, result.stdout + result.stderr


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
    assert imports_of_source(line, "_internal.host.facts") == {"_internal.base.serialization"}


def test_relative_import_from_the_same_package_is_detected() -> None:
    assert imports_of_source("from . import engine", "_internal.host.facts") == {"_internal.host.engine"}
    assert imports_of_source("from .engine import x", "_internal.host", is_package=True) == {"_internal.host.engine"}


def assert_no_cycles(imports: dict[str, set[str]]) -> None:
    """Raise graphlib.CycleError, which names the cycle, if there is one."""
    TopologicalSorter(imports).prepare()


def test_modules_have_no_import_cycles() -> None:
    assert_no_cycles({name: imports_of_module(name) for name in MODULES})


def parent_packages(module: str) -> list[str]:
    """Return the packages that contain a module, outermost first: `a` and `a.b` for `a.b.c`."""
    parts = module.split(".")
    return [".".join(parts[:depth]) for depth in range(1, len(parts))]


def test_sibling_packages_have_no_import_cycles() -> None:
    """An import from `a.b.x.module` to `a.c.y.module` counts as one from `a.b` to its sibling `a.c`.

    Imports between a package and its own subpackages do not count.
    """
    imports: dict[str, set[str]] = {}
    for module in MODULES:
        for other in imports_of_module(module):
            # Descend both paths together. The first packages that differ are the siblings.
            for importer, target in zip(parent_packages(module), parent_packages(other), strict=False):
                if importer != target:
                    imports.setdefault(importer, set()).add(target)
                    break
    assert_no_cycles(imports)


def test_setup_needs_only_the_standard_library() -> None:
    # Collect the package's modules, and all that they import directly or indirectly.
    visited: set[str] = set()
    todo = {name for name in MODULES if name.startswith(STANDARD_LIBRARY_ONLY)}
    assert "_internal.host.setup.__main__" in todo
    while todo:
        each = todo.pop()
        visited.add(each)
        todo |= imports_of_module(each) - visited
    assert {each: third_party_imports(each) for each in visited if third_party_imports(each)} == {}


def test_every_scenario_is_in_a_topic_folder() -> None:
    assert [*(ROOT / "scenarios").rglob("test_*.py")]
    assert [*(ROOT / "scenarios").glob("test_*.py")] == []


def test_top_level_package_has_no_loose_modules() -> None:
    assert {path.name for path in PACKAGE.glob("*.py")} <= {"__init__.py", "__main__.py", "ci_job.py"}
    assert {path.name for path in (PACKAGE / "_internal").glob("*.py")} == {"__init__.py"}
