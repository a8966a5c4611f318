"""Parse and format the scenario names in stored results, and convert legacy names.

A name is the scenario's id and case: `restore-one[leader]`. Until swarmdrill 0.1 it was pytest's node id, which
includes the file. Stored results are never rewritten; `former_names.toml` maps the old names to ids.
"""

import re
import tomllib
from collections.abc import Iterable
from functools import cache
from pathlib import Path

FORMER_NAMES_FILE = Path(__file__).with_name("former_names.toml")


@cache
def former_names() -> dict[str, str]:
    """Return scenario ids by their former pytest node ids, without the case."""
    names: dict[str, str] = tomllib.loads(FORMER_NAMES_FILE.read_text(encoding="utf-8"))["scenario"]
    return names


def current_name(stored_name: str) -> str:
    """Convert a stored name to the current one: `scenarios/test_a.py::test_a[leader]` becomes `a[leader]`."""
    node, bracket, case = stored_name.partition("[")
    return f"{former_names().get(node, node)}{bracket}{case}"


def scenario_id_of(name: str) -> str:
    return name.partition("[")[0]


def trial_label(name: str, trial: int | None) -> str:
    """Return the label of a scenario or trial: `restore-one[leader]`, `full-flow, trial 3`."""
    return name if trial is None else f"{name}, trial {trial}"


def find_version_change(observed: Iterable[str]) -> str:
    """Return the version change that prefixes a scenario's observations, such as `26.1.5 to 28.5.2`, or ""."""
    matches = (re.match(r"(\d+\.\d+\.\d+ to \d+\.\d+\.\d+): ", text) for text in observed)
    return next((match[1] for match in matches if match), "")
