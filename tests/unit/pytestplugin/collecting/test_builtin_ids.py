"""The ids of the built-in scenarios are found by scanning their files, and are reserved."""

from pathlib import Path

import pytest

from fakes import ROOT
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.pytestplugin.collecting import builtin_ids

SCENARIOS = ROOT / "scenarios"


def test_scan_finds_every_scenario() -> None:
    """The scan would miss a `@scenario` decorator whose first argument is not the id."""
    decorator_count = sum(file.read_text().count("@scenario(") for file in SCENARIOS.rglob("test_*.py"))
    assert len(builtin_ids.scenario_files_by_id(SCENARIOS)) == decorator_count
    assert decorator_count > 50, "the scenario files were not found"


def test_builtin_files_may_use_their_ids() -> None:
    for id_, file in builtin_ids.scenario_files_by_id(SCENARIOS).items():
        builtin_ids.require_unreserved_id(id_, str(file), file)


def test_other_files_may_not_use_builtin_ids(tmp_path: Path) -> None:
    builtin_file = SCENARIOS / "restore" / "test_full_flow.py"
    with pytest.raises(
        UsageProblem, match=rf"mine\.py:4: scenario id 'full-flow' is taken by a built-in scenario in {builtin_file}"
    ):
        builtin_ids.require_unreserved_id("full-flow", "mine.py:4", tmp_path / "mine.py")


def test_other_files_may_use_new_ids(tmp_path: Path) -> None:
    builtin_ids.require_unreserved_id("a-flow-of-mine", "mine.py:4", tmp_path / "mine.py")


def test_scan_of_a_users_file_rejects_a_builtin_id(tmp_path: Path) -> None:
    (tmp_path / "mine.py").write_text('@scenario(\n    id="full-flow",\n    title="Mine")\ndef test_mine(): ...\n')
    with pytest.raises(UsageProblem, match="'full-flow'"):
        builtin_ids.require_unreserved_ids(tmp_path / "mine.py")
