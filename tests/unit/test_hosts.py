"""Labs can run on a remote Docker host, so only a few packages may assume the local one or read environment variables.
All other code must get its host as an argument.
"""

import ast
from collections.abc import Iterator

import pytest

from fakes import ROOT
from fakes.lint import parse, walk

PACKAGE = ROOT / "harness" / "swarmdrill" / "_internal"
MODULES = {".".join(path.relative_to(PACKAGE).with_suffix("").parts): path for path in PACKAGE.rglob("*.py")}
# These packages examine the local host or read the user's settings.
UNRESTRICTED = ("host", "cli", "base")
# This module chooses the host: the requested one, or the one where a lab was created.
CHOOSES_HOST = ("lab.machines.hosts",)
# These packages write to a terminal or a CI system.
WRITES_OUTPUT = ("reports", "pytestplugin")
# These parts of `reports` only handle stored results and other hosts.
WRITES_NO_OUTPUT = ("reports.shards.", "reports.results.")
# Modules that provide the local host's defaults.
LOCAL_DEFAULTS = ("swarmdrill._internal.host.client", "swarmdrill._internal.host.address")
# The function that returns the local host.
LOCAL_HOST_FACTORY = "this_host"
# The members of `os` that read environment variables.
ENVIRONMENT_ACCESSORS = ("environ", "environb", "getenv", "getenvb")


def violations(module: str, text: str) -> list[str]:
    """Return the forbidden names that the module uses."""
    return [name for name in _names_used(parse(text)) if not _is_allowed(module, name)]


def _is_allowed(module: str, name: str) -> bool:
    """Whether the module may use a name that `_names_used` yields."""
    package = module.split(".", maxsplit=1)[0]
    if name == LOCAL_HOST_FACTORY:
        return package in UNRESTRICTED or module in CHOOSES_HOST
    if name == "process_environment":  # swarmdrill's own accessor of the environment
        return package in (*UNRESTRICTED, *WRITES_OUTPUT) and not module.startswith(WRITES_NO_OUTPUT)
    # Any module may format a host's address.
    return package in UNRESTRICTED or name == "swarmdrill._internal.host.address.redact_address"


def _names_used(tree: ast.Module) -> Iterator[str]:
    """Yield each use of the environment, of `this_host`, or of the local host's defaults."""
    for node in walk(tree):
        if isinstance(node, ast.Attribute) and node.attr in (*ENVIRONMENT_ACCESSORS, LOCAL_HOST_FACTORY):
            yield node.attr
        elif isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names if alias.name.startswith(LOCAL_DEFAULTS))
        elif isinstance(node, ast.ImportFrom):
            for alias in node.names:
                full_name = f"{node.module}.{alias.name}"
                if alias.name in (*ENVIRONMENT_ACCESSORS, LOCAL_HOST_FACTORY, "process_environment"):
                    yield alias.name
                elif full_name.startswith(LOCAL_DEFAULTS):
                    yield full_name


def test_no_module_assumes_the_local_host() -> None:
    assert {*CHOOSES_HOST, "host.client", "host.address"} <= MODULES.keys()
    by_module = {module: violations(module, path.read_text(encoding="utf-8")) for module, path in MODULES.items()}
    assert {module: names for module, names in by_module.items() if names} == {}


@pytest.mark.parametrize(
    ("planted", "expected"),
    [
        ("import os\nhome = os.environ['HOME']", "environ"),
        ("import os\nhome = os.getenv('HOME')", "getenv"),
        ("from os import environ", "environ"),
        ("from swarmdrill._internal.host import client\nclient.path()", "swarmdrill._internal.host.client"),
        ("from swarmdrill._internal.host.client import client_path", "swarmdrill._internal.host.client.client_path"),
        ("import swarmdrill._internal.host.client", "swarmdrill._internal.host.client"),
        (
            "from swarmdrill._internal.host.address import resolve_engine_address",
            "swarmdrill._internal.host.address.resolve_engine_address",
        ),
        ("def f():\n    from swarmdrill._internal.host.host import this_host", "this_host"),
        ("from swarmdrill._internal.host import host\nhost.this_host()", "this_host"),
        ("from swarmdrill._internal.base.settings import process_environment", "process_environment"),
    ],
)
def test_use_of_the_local_host_is_detected(planted: str, expected: str) -> None:
    text = MODULES["lab.machines.containers.provider"].read_text(encoding="utf-8")
    assert violations("lab.machines.containers.provider", f"{text}\n{planted}\n") == [expected]


def test_engine_queries_require_a_host() -> None:
    """The signatures then make mypy enforce this for every caller."""
    tree = parse(MODULES["host.engine"].read_text(encoding="utf-8"))
    parameters = [[arg.arg for arg in node.args.args] for node in tree.body if isinstance(node, ast.FunctionDef)]
    assert parameters == [["host"]] * 3, "each of the three functions takes exactly a host"
