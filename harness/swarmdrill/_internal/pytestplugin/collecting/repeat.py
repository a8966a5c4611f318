"""Apply `--repeat`: run every scenario several times, each trial as a separate test."""

import re
from collections.abc import Generator, Sequence
from typing import Any

import pytest

from swarmdrill._internal.pytestplugin.items import TRIAL, parse_trial_number, scenario_info_of, trial_of
from swarmdrill._internal.pytestplugin.session import settings_of

_NAMED_CASES = pytest.StashKey[list[str]]()


def pytest_configure(config: pytest.Config) -> None:
    """Note the cases that the arguments name, such as `test_a[leader]`."""
    matches = (re.search(r"::(\w+\[.*\])$", argument) for argument in config.args)
    config.stash[_NAMED_CASES] = sorted({match[1] for match in matches if match})


class Trials(pytest.Collector):
    """The trials of one case, under the name that the case has without `--repeat`."""

    items: Sequence[pytest.Item] = ()

    def collect(self) -> Sequence[pytest.Item]:
        return self.items


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Collector) -> Generator[None, Any, Any]:
    """Let an argument that names a scenario's case select all its trials. Other tests are left alone."""
    nodes = yield
    named_cases = collector.config.stash.get(_NAMED_CASES, [])
    if not named_cases or not isinstance(nodes, list):
        return nodes
    trials = [each for each in nodes if isinstance(each, pytest.Item) and scenario_info_of(each) and trial_of(each)]
    unnamed_trials = [each for each in trials if each.name not in named_cases]
    if not unnamed_trials:
        return nodes
    for case in named_cases:
        names = trial_node_ids(case, _repeat_count(collector.config))
        if items := [each for each in unnamed_trials if each.name in names]:
            group = Trials.from_parent(collector, name=case)
            group.items = items
            nodes = [*(each for each in nodes if each not in items), group]
    return nodes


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
