"""A pytest plugin for a campaign's sessions: `--trials=NAME=N` keeps only the first N trials of a scenario.

`--repeat` is one number for all scenarios. With it alone, each other number of lacking trials would need a session of
its own, and each session boots its labs anew.
"""

import pytest

from swarmdrill.pytestplugin.items import name_of, trial_of


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option."""
    parser.addoption("--trials", metavar="NAME=N", action="append", default=[], help="at most N trials of it")


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the further trials."""
    most = {name: int(number) for name, _, number in (each.rpartition("=") for each in config.option.trials)}
    further = {item for item in items if name_of(item) in most and (trial_of(item) or 1) > most[name_of(item)]}
    config.hook.pytest_deselected(items=list(further))
    items[:] = [item for item in items if item not in further]
