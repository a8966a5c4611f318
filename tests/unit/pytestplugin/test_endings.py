"""What ends a test by pytest's own means is judged by who did it."""

import runpy
from pathlib import Path

import pytest

from swarmdrill.base import errors
from swarmdrill.base.errors import ConditionNotMet, HarnessError
from swarmdrill.pytestplugin.drill import _missed


def test_a_scenario_that_misses_something_says_so_of_docker() -> None:
    with pytest.raises(ConditionNotMet, match="the stack is not back"), _missed():
        pytest.fail("the stack is not back\nsecond line")
    with pytest.raises(ConditionNotMet, match="DID NOT RAISE"), _missed(), pytest.raises(RuntimeError):
        pass


def test_what_a_library_ends_says_nothing_of_it(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """As pytest-timeout does, in the middle of whatever the scenario waits for."""
    library = tmp_path / "timeouts.py"
    library.write_text("import pytest\ndef end():\n    pytest.fail('Timeout >1.0s')\n")
    monkeypatch.setattr(errors, "_LIBRARIES", (tmp_path,))
    end = runpy.run_path(str(library))["end"]
    with pytest.raises(HarnessError, match=r"outside the scenario: Timeout >1\.0s .*timeouts\.py"), _missed():
        end()


def test_what_is_expected_to_fail_stays_so() -> None:
    with pytest.raises(pytest.xfail.Exception), _missed():
        pytest.xfail("known")
