"""`pytest.fail` becomes `ConditionNotMet` if a scenario calls it, and `HarnessError` if a library does."""

import runpy
from pathlib import Path

import pytest

from swarmdrill._internal.base import errors
from swarmdrill._internal.base.errors import ConditionNotMet, HarnessError
from swarmdrill._internal.pytestplugin.scenario_run import _converting_pytest_fail


def test_failure_in_a_scenario_is_an_unmet_condition() -> None:
    with pytest.raises(ConditionNotMet, match="the stack is not back"), _converting_pytest_fail():
        pytest.fail("the stack is not back\nsecond line")


def test_pytest_raises_without_an_exception_is_an_unmet_condition() -> None:
    with pytest.raises(ConditionNotMet, match="DID NOT RAISE"), _converting_pytest_fail(), pytest.raises(RuntimeError):
        pass


def test_failure_in_a_library_is_a_harness_error(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """pytest-timeout fails a test this way, in the middle of whatever the scenario is waiting for."""
    library = tmp_path / "timeouts.py"
    library.write_text("import pytest\ndef end():\n    pytest.fail('Timeout >1.0s')\n")
    monkeypatch.setattr(errors, "_LIBRARY_DIRECTORIES", (tmp_path,))
    fail_in_library = runpy.run_path(str(library))["end"]
    with (
        pytest.raises(HarnessError, match=r"outside the scenario: Timeout >1\.0s .*timeouts\.py"),
        _converting_pytest_fail(),
    ):
        fail_in_library()


def test_xfail_passes_through() -> None:
    with pytest.raises(pytest.xfail.Exception), _converting_pytest_fail():
        pytest.xfail("known")
