"""`--repeat` expands each node id on the command line into one id per trial (repetition of a scenario)."""

import pytest

from swarmdrill._internal.pytestplugin.collecting.repeat import trial_node_ids

TEST = "scenarios/test_a.py::test_a"
CASE = "2 of 3, not the leader"


@pytest.mark.parametrize(
    ("argument", "repeat", "expected"),
    [
        pytest.param(f"{TEST}[{CASE}]", 2, [f"{TEST}[{CASE}-trial1]", f"{TEST}[{CASE}-trial2]"], id="case"),
        pytest.param(f"{TEST}[{CASE}]", 1, [f"{TEST}[{CASE}]"], id="case without repetition"),
        pytest.param(f"{TEST}[{CASE}-trial7]", 2, [f"{TEST}[{CASE}-trial7]"], id="one trial of a case"),
        pytest.param(f"{TEST}[trial3]", 2, [f"{TEST}[trial3]"], id="one trial of a test"),
        pytest.param(TEST, 2, [TEST], id="whole test"),
        pytest.param("scenarios", 2, ["scenarios"], id="directory"),
    ],
)
def test_only_a_case_without_a_trial_number_is_expanded(argument: str, repeat: int, expected: list[str]) -> None:
    assert trial_node_ids(argument, repeat) == expected
