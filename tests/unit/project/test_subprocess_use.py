"""Only one module of the package starts subprocesses, however the functions are imported."""

import ast
import os
from collections.abc import Mapping

import pytest

from fakes import ROOT
from fakes.lint import parse, violations, walk

PACKAGE = ROOT / "harness" / "swarmdrill"
PROGRAMS_MODULE = "_internal/base/programs.py"
# `swarmdrill ssh` replaces its own process with ssh, which starts no subprocess.
MAY_EXEC = {"_internal/cli/labs/ssh.py"}
# Standard library modules whose every use starts a process.
MODULES = {"subprocess", "multiprocessing", "pty", "popen2", "commands", "_posixsubprocess", "asyncio.subprocess"}
# Prefixes of such functions in `os`, and in any other module.
OS_PREFIXES = ("exec", "fork", "popen", "posix_spawn", "spawn", "startfile", "system")
ANYWHERE = ("create_subprocess_", "subprocess_exec", "subprocess_shell", "ProcessPoolExecutor")
DYNAMIC_LOOKUPS = {"__import__", "import_module", "getattr"}


def imported_names(tree: ast.AST) -> Mapping[str, str]:
    """Return the full name behind each imported name, such as `subprocess.run` for `run`."""
    found = {}
    for node in walk(tree):
        if isinstance(node, ast.Import):
            found |= {each.asname or each.name.partition(".")[0]: each.name for each in node.names}
        if isinstance(node, ast.ImportFrom):
            found |= {each.asname or each.name: f"{node.module}.{each.name}" for each in node.names}
    return found


def starts_process(name: str) -> bool:
    """Whether a dotted name refers to something that starts processes."""
    module, _, attribute = name.rpartition(".")
    is_in_process_module = any(name == each or name.startswith(f"{each}.") for each in MODULES)
    return (
        is_in_process_module
        or (module in ("os", "posix") and attribute.startswith(OS_PREFIXES))
        or attribute.startswith(ANYWHERE)
    )


def find_process_starts(source: str) -> list[str]:
    """Return the imports, attributes and dynamic lookups that could start a process."""
    tree = parse(source)
    names = imported_names(tree)
    found = [name for name in names.values() if starts_process(name)]
    for node in walk(tree):
        if isinstance(node, ast.Attribute):
            module = names.get(node.value.id, "") if isinstance(node.value, ast.Name) else ""
            if starts_process(f"{module}.{node.attr}"):
                found.append(f"{module}.{node.attr}")
        if isinstance(node, ast.Call):
            called = node.func.attr if isinstance(node.func, ast.Attribute) else getattr(node.func, "id", "")
            first_argument = [names.get(each.id, "") for each in node.args[:1] if isinstance(each, ast.Name)]
            literals = [str(each.value) for each in node.args if isinstance(each, ast.Constant)]
            if called in DYNAMIC_LOOKUPS and (
                first_argument == ["os"] or any(starts_process(each) for each in literals)
            ):
                found.append(ast.unparse(node))
    return found


def test_no_other_module_starts_programs() -> None:
    found = violations(PACKAGE.rglob("*.py"), find_process_starts)
    assert found.pop(f"harness/swarmdrill/{PROGRAMS_MODULE}")
    for name in MAY_EXEC:
        assert [call for call in found.pop(f"harness/swarmdrill/{name}", ()) if not call.startswith("os.exec")] == []
    assert found == {}


@pytest.mark.parametrize(
    "planted",
    [
        "import subprocess",
        "from subprocess import run",
        "import subprocess as s",
        "import asyncio\nasync def f(): await asyncio.create_subprocess_exec('ls')",
        "from asyncio import create_subprocess_shell",
        "import asyncio.subprocess",
        "async def f(loop): await loop.subprocess_shell(None, 'ls')",
        "import pty\npty.spawn('ls')",
        "import multiprocessing",
        "from multiprocessing import Process",
        "from concurrent.futures import ProcessPoolExecutor",
        "import os\nos.posix_spawn('ls', [], {})",
        "import os\nos.execv('ls', [])",
        "import os\nos.popen('ls')",
        "import os\nos.fork()",
        "import os as o\no.system('ls')",
        "import os\nrun = os.system",
        "from os import system as say",
        "import os\ngetattr(os, name)('ls')",
        "import importlib\nimportlib.import_module('subprocess')",
        "__import__('subprocess')",
    ],
)
def test_process_start_is_detected(planted: str) -> None:
    assert find_process_starts(planted)


@pytest.mark.parametrize(
    "right",
    ["import os\nos.stat('x')", "from os import path", "import asyncio", '"""Runs subprocess and os.system."""'],
)
def test_harmless_code_is_accepted(right: str) -> None:
    assert find_process_starts(right) == []


def test_os_prefixes_exist_in_this_python() -> None:
    """`os.startfile` exists only on Windows."""
    assert {each for each in OS_PREFIXES if not any(name.startswith(each) for name in dir(os))} == {"startfile"}
