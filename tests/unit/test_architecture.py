"""The import contract of `pyproject.toml` holds, and there are no import cycles."""

import ast
import subprocess
import sys
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

from pretended import ROOT

PACKAGE = ROOT / "harness" / "swarmdrill"
# What runs on a bare Python, before anything is installed.
BARE = ("setup", "host")


def name_of(path: Path) -> str:
    """The module's name below the package: `base.trace`, `base` for its `__init__.py`."""
    parts = path.relative_to(PACKAGE).with_suffix("").parts
    return ".".join(parts).removesuffix("__init__").removesuffix(".")


MODULES = {name_of(path): path for path in PACKAGE.rglob("*.py")}


def imported(module: str) -> set[str]:
    """The modules of the package that it imports, wherever in the file."""
    is_package = MODULES[module].name == "__init__.py"
    return imported_by(MODULES[module].read_text(encoding="utf-8"), module, is_package=is_package) & MODULES.keys()


def imported_by(source: str, module: str, *, is_package: bool = False) -> set[str]:
    """What the source of `module` imports of the package, in each form that Python has for it."""
    here = ["swarmdrill", *filter(None, module.split(".")), *(["__init__"] if is_package else [])]
    found = set()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Import):
            found |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            base = ".".join([*(here[: -node.level] if node.level else ()), *([node.module] if node.module else ())])
            found |= {name if below(name) in MODULES else base for name in (f"{base}.{a.name}" for a in node.names)}
    return {below(name) for name in found if name.split(".")[0] == "swarmdrill"}


def below(name: str) -> str:
    """A full name of a module as it is in `MODULES`."""
    return name.removeprefix("swarmdrill").removeprefix(".")


def from_outside(module: str) -> set[str]:
    """The packages that it imports from outside of the project, without those of the standard library."""
    tree = ast.walk(ast.parse(MODULES[module].read_text(encoding="utf-8")))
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


def folder(module: str) -> str:
    return module.split(".", maxsplit=1)[0]


def test_a_folder_imports_only_from_folders_below_it() -> None:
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
        "import swarmdrill.base.stored",
        "import os, swarmdrill.base.stored as kept",
        "from swarmdrill.base import stored",
        "from swarmdrill.base.stored import write",
        "from ..base import stored",
        "from ..base.stored import write",
        "def late(): from .. base . stored import write",
    ],
)
def test_every_form_of_an_import_is_seen(line: str) -> None:
    assert imported_by(line, "host.facts") == {"base.stored"}


def test_an_import_from_the_same_folder_is_seen() -> None:
    assert imported_by("from . import tools", "host.facts") == {"host.tools"}
    assert imported_by("from .tools import find", "host", is_package=True) == {"host.tools"}


def test_there_are_no_circles_of_files() -> None:
    tuple(TopologicalSorter({name: imported(name) for name in MODULES}).static_order())


def test_there_are_no_circles_of_the_folders_in_a_folder() -> None:
    """A folder's own modules may hold together what is in the folders below it."""
    below: dict[tuple[str, ...], set[tuple[str, ...]]] = {}
    for module in MODULES:
        for other in imported(module):
            one, another = tuple(module.split(".")[:-1]), tuple(other.split(".")[:-1])
            shared = next((at for at, (a, b) in enumerate(zip(one, another, strict=False)) if a != b), None)
            if shared is not None:
                below.setdefault(one[: shared + 1], set()).add(another[: shared + 1])
    tuple(TopologicalSorter(below).static_order())


def test_set_up_runs_on_a_bare_python() -> None:
    seen, todo = set(), {name for name in MODULES if folder(name) in BARE}
    while todo:
        each = todo.pop()
        seen.add(each)
        todo |= imported(each) - seen
    assert {each: from_outside(each) for each in seen if from_outside(each)} == {}


def test_every_scenario_has_a_subject() -> None:
    assert [*(ROOT / "scenarios").rglob("test_*.py")]
    assert [*(ROOT / "scenarios").glob("test_*.py")] == []


def test_nothing_stands_beside_the_folders() -> None:
    assert {path.name for path in PACKAGE.glob("*.py")} <= {"__init__.py", "__main__.py"}
