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
FILES_THAT_MAY_EXEC = {"_internal/cli/labs/ssh.py"}
# The database agent runs on the nodes, where the rest of the package is not installed.
AGENT = PACKAGE / "_internal/agent"
# Standard library modules whose every use starts a process.
PROCESS_MODULES = {
    "subprocess",
    "multiprocessing",
    "pty",
    "popen2",
    "commands",
    "_posixsubprocess",
    "asyncio.subprocess",
}
# Name prefixes of the functions that start a process: in `os`, and in any module.
OS_PREFIXES = ("exec", "fork", "popen", "posix_spawn", "spawn", "startfile", "system")
OTHER_PREFIXES = ("create_subprocess_", "subprocess_exec", "subprocess_shell", "ProcessPoolExecutor")
DYNAMIC_LOOKUPS = {"__import__", "import_module", "getattr"}


def imported_names(tree: ast.AST) -> Mapping[str, str]:
    """Return the full name behind each imported name, such as `subprocess.run` for `run`."""
    full_names = {}
    for node in walk(tree):
        if isinstance(node, ast.Import):
            for alias in node.names:
                top_level_package, _, _ = alias.name.partition(".")
                full_names[alias.asname or top_level_package] = alias.name
        if isinstance(node, ast.ImportFrom):
            for alias in node.names:
                full_names[alias.asname or alias.name] = f"{node.module}.{alias.name}"
    return full_names


def starts_process(name: str) -> bool:
    """Whether a dotted name refers to something that starts processes."""
    module, _, attribute = name.rpartition(".")
    is_in_process_module = any(name == each or name.startswith(f"{each}.") for each in PROCESS_MODULES)
    return (
        is_in_process_module
        or (module in ("os", "posix") and attribute.startswith(OS_PREFIXES))
        or attribute.startswith(OTHER_PREFIXES)
    )


def is_suspicious_lookup(call: ast.Call, full_names: Mapping[str, str]) -> bool:
    """Whether the call is a dynamic lookup such as `getattr(os, name)` or `import_module("subprocess")`."""
    function_name = call.func.attr if isinstance(call.func, ast.Attribute) else getattr(call.func, "id", "")
    if function_name not in DYNAMIC_LOOKUPS:
        return False
    first_argument = call.args[0] if call.args else None
    if isinstance(first_argument, ast.Name) and full_names.get(first_argument.id) == "os":
        return True
    literals = [str(argument.value) for argument in call.args if isinstance(argument, ast.Constant)]
    return any(starts_process(literal) for literal in literals)


def find_process_starts(source: str) -> list[str]:
    """Return the imports, attributes and dynamic lookups that could start a process."""
    tree = parse(source)
    full_names = imported_names(tree)
    starts = [name for name in full_names.values() if starts_process(name)]
    for node in walk(tree):
        if isinstance(node, ast.Attribute):
            module = full_names.get(node.value.id, "") if isinstance(node.value, ast.Name) else ""
            if starts_process(f"{module}.{node.attr}"):
                starts.append(f"{module}.{node.attr}")
        if isinstance(node, ast.Call) and is_suspicious_lookup(node, full_names):
            starts.append(ast.unparse(node))
    return starts


def test_no_other_module_starts_programs() -> None:
    host_files = [path for path in PACKAGE.rglob("*.py") if path.parent != AGENT]
    starts_by_file = violations(host_files, find_process_starts)
    # Remove the files that are allowed to start processes. No other may remain.
    assert starts_by_file.pop(f"harness/swarmdrill/{PROGRAMS_MODULE}")
    for name in FILES_THAT_MAY_EXEC:
        starts = starts_by_file.pop(f"harness/swarmdrill/{name}", ())
        assert [start for start in starts if not start.startswith("os.exec")] == []
    assert starts_by_file == {}


@pytest.mark.parametrize(
    "source",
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
def test_process_start_is_detected(source: str) -> None:
    assert find_process_starts(source)


@pytest.mark.parametrize(
    "source",
    ["import os\nos.stat('x')", "from os import path", "import asyncio", '"""Runs subprocess and os.system."""'],
)
def test_harmless_code_is_accepted(source: str) -> None:
    assert find_process_starts(source) == []


def test_os_prefixes_exist_in_this_python() -> None:
    """`os.startfile` exists only on Windows."""
    unmatched_prefixes = {prefix for prefix in OS_PREFIXES if not any(name.startswith(prefix) for name in dir(os))}
    assert unmatched_prefixes == {"startfile"}
