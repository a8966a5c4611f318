"""The names, scenarios and examples of each release, taken from git, work with the current package."""

import importlib
import inspect
import json
import os
import shutil
import subprocess
import sys
import warnings

import pytest
from released_table import RELEASES, ROOT, released_files, released_names, renamed_parameters

from fakes import STARTUP
from swarmdrill._internal.pipeline.request.drill_file import read_drill
from swarmdrill._internal.pipeline.request.python_procedure import load_python_procedure
from swarmdrill._internal.procedures import loading
from swarmdrill.compat.loader import moves

HAS_HISTORY = subprocess.run(["git", "-C", ROOT, "cat-file", "-e", RELEASES[0]], capture_output=True).returncode == 0
# Every release has at least this many.
MIN_SCENARIOS = 126
MIN_EXAMPLES = 15
pytestmark = pytest.mark.skipif(not HAS_HISTORY, reason="this checkout lacks the released commits")


def extract(commit, folder, target):
    """Write `folder` as it was at `commit` into the directory `target`, and return its path there."""
    for name, content in released_files(commit, folder).items():
        (target / name).parent.mkdir(parents=True, exist_ok=True)
        (target / name).write_bytes(content)
    return target / folder


def test_every_released_name_imports_without_a_warning():
    with warnings.catch_warnings(action="error"):
        modules = {name: importlib.import_module(f"swarmdrill.{name}") for name in released_names()}
        missing = [
            (path, name)
            for path, names in released_names().items()
            for name in names
            if not hasattr(modules[path], name)
        ]
    assert missing == []
    assert all(map(inspect.ismodule, modules.values()))


def test_no_further_parameter_is_renamed():
    """compat/moves.json, which maps the names of earlier releases to the current ones, has every rename."""
    table = moves()
    for function, renamed in renamed_parameters(table):
        assert renamed.items() <= table["keywords"].get(function, {}).items(), f"undo the rename in {function}"


@pytest.mark.parametrize("commit", RELEASES)
def test_released_scenarios_are_collected_without_a_warning(commit, tmp_path):
    """Only a checkout may use the built-in scenario ids, so build one from the old scenarios and today's package."""
    extract(commit, "scenarios", tmp_path)
    extract(commit, "conftest.py", tmp_path)
    shutil.copytree(ROOT / "harness", tmp_path / "harness")
    (tmp_path / "pyproject.toml").touch()
    command = [sys.executable, "-mpytest", "--import-mode=importlib", "--collect-only", "-q", "-Werror", "scenarios"]
    environment = {**os.environ, "PYTHONPATH": f"{tmp_path / 'harness'}:{STARTUP}"}
    finished = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=300)
    assert finished.returncode == 0, finished.stdout + finished.stderr
    assert finished.stdout.count("::test_") >= MIN_SCENARIOS, finished.stdout


@pytest.mark.parametrize("commit", RELEASES)
def test_released_examples_load(commit, tmp_path):
    drills = [*map(read_drill, extract(commit, "examples", tmp_path).rglob("drill.yaml"))]
    procedures = [load_python_procedure(each, loading.load_procedure) for each in drills]
    assert len(drills) >= MIN_EXAMPLES
    assert any(procedures), "at least one example has a Python procedure"


def key_paths(schema, definitions, path="", enclosing_refs=()):
    """Yield the path of every key that a JSON schema describes, such as `/backups/written`."""
    if not isinstance(schema, dict):
        return
    ref = schema.get("$ref")
    if ref and ref not in enclosing_refs:
        yield from key_paths(definitions[ref.rpartition("/")[2]], definitions, path, (*enclosing_refs, ref))
    for key, value in schema.get("properties", {}).items():
        yield f"{path}/{key}"
        yield from key_paths(value, definitions, f"{path}/{key}", enclosing_refs)
    alternatives = [each for keyword in ("anyOf", "oneOf", "allOf") for each in schema.get(keyword, ())]
    for each in (*alternatives, schema.get("items"), schema.get("additionalProperties")):
        yield from key_paths(each, definitions, path, enclosing_refs)


@pytest.mark.parametrize("commit", RELEASES)
def test_released_json_keys_still_exist(commit):
    """The schemas are generated from classes, so renaming a field would silently rename its key."""
    files = released_files(commit, "harness")
    released_schemas = {path: json.loads(content) for path, content in files.items() if path.endswith(".schema.json")}
    assert released_schemas
    for path, released in released_schemas.items():
        current_path = moves()["files"][path.removeprefix("harness/swarmdrill/")]
        current = json.loads((ROOT / "harness/swarmdrill" / current_path).read_bytes())
        released_keys = set(key_paths(released, released.get("$defs", {})))
        current_keys = set(key_paths(current, current.get("$defs", {})))
        assert released_keys, path
        assert released_keys - current_keys == set(), path
