"""Apply `--repeat`: run every scenario several times, each trial as a separate test."""

import pytest

from swarmdrill._internal.pytestplugin.items import TRIAL, parse_trial_number, scenario_info_of, trial_of
from swarmdrill._internal.pytestplugin.session import settings_of


def pytest_configure(config: pytest.Config) -> None:
    """Expand an argument such as `test_a[leader]` to all its trials, so that it works with and without `--repeat`."""
    if any(argument.endswith("]") for argument in config.args):
        repeat = _repeat_count(config)
        config.args = [each for argument in config.args for each in trial_node_ids(argument, repeat)]


def trial_node_ids(argument: str, repeat: int) -> list[str]:
    """Return the node ids of all trials of a case. Other arguments, including a single trial's id, are unchanged."""
    if repeat == 1 or not argument.endswith("]") or parse_trial_number(argument) is not None:
        return [argument]
    return [f"{argument[:-1]}-{TRIAL}{number}]" for number in range(1, repeat + 1)]


def _repeat_count(config: pytest.Config) -> int:
    """Return the repeat count, or 1 if the settings are invalid. A session with scenarios reports that error later."""
    try:
        return settings_of(config).repeat
    except pytest.UsageError:
        return 1


@pytest.hookimpl(trylast=True)
def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """With `--repeat`, add the trial as each scenario's last parameter, so that node ids end in `trial3`."""
    repeat = _repeat_count(metafunc.config) if scenario_info_of(metafunc.definition) else 1
    if repeat > 1:
        if TRIAL not in metafunc.fixturenames:
            metafunc.fixturenames.append(TRIAL)
        trials = range(1, repeat + 1)
        metafunc.parametrize(TRIAL, trials, indirect=True, ids=[f"{TRIAL}{number}" for number in trials])


@pytest.fixture
def trial(request: pytest.FixtureRequest) -> int | None:
    """The number of this trial, from 1; None without `--repeat`.

    allure-pytest records it as a parameter, so that each trial is a separate result.
    """
    return trial_of(request.node)
