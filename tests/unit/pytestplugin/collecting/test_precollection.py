"""`defines_scenario` finds swarmdrill's `@scenario` decorator in a test file, however the file imports it."""

from pathlib import Path

import pytest

from swarmdrill._internal.pytestplugin.collecting.precollection import defines_scenario


@pytest.mark.parametrize(
    ("import_line", "decorator", "is_scenario"),
    [
        ("from swarmdrill.api import scenario", "scenario", True),
        ("from swarmdrill.api import scenario as drill", "drill", True),
        ("from swarmdrill import api", "api.scenario", True),
        ("from swarmdrill.pytestplugin.markers import scenario", "scenario", True),
        ("from swarmdrill.pytestplugin import markers", "markers.scenario", True),
        ("from pytest_bdd import scenario", "scenario", False),
    ],
)
def test_only_swarmdrills_decorator_is_recognized(
    tmp_path: Path, import_line: str, decorator: str, is_scenario: bool
) -> None:
    file = tmp_path / "test_it.py"
    file.write_text(f'{import_line}\n\n@{decorator}(id="a", title="A")\ndef test_a(): ...\n')
    assert defines_scenario(file) is is_scenario


@pytest.mark.parametrize(
    ("arguments", "is_scenario"),
    [('"a.feature", "A"', False), ('feature_name="a.feature", scenario_name="A"', False), ("**about", True)],
)
def test_mention_of_swarmdrill_does_not_make_a_scenario(tmp_path: Path, arguments: str, is_scenario: bool) -> None:
    file = tmp_path / "test_it.py"
    file.write_text(f'@scenario({arguments})\ndef test_a(): run("swarmdrill --version")\n')
    assert defines_scenario(file) is is_scenario
