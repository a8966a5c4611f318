"""The JUnit file of the last run: it stays where a session was to drill, and drills nothing."""

from typing import Any

import pytest

from swarmdrill.pytestplugin.collecting import foresight
from swarmdrill.pytestplugin.options import SCENARIO

# pytest has no public access to its JUnit writer. If it renames the key, only this module stops having an effect.
_ABSENT = pytest.StashKey[Any]()


def _key(config: pytest.Config) -> pytest.StashKey[Any]:
    return getattr(config.pluginmanager.get_plugin("junitxml"), "xml_key", _ABSENT)


def keep(config: pytest.Config) -> None:
    """As pytest's own `pytest_unconfigure` does it; else pytest writes a file without any test at the end."""
    if (junit := config.stash.get(_key(config), None)) is not None:
        del config.stash[_key(config)]
        config.pluginmanager.unregister(junit)


def forget(config: pytest.Config, node: object, nodeid: str) -> None:
    """Have no test case of what a worker was at: it goes to another one, and counts once."""
    if (junit := config.stash.get(_key(config), None)) is None:
        return
    for key, case in list(junit.node_reporters.items()):
        # Newer versions of pytest have more than a text for a node id.
        if (str(key[0]), key[1]) == (nodeid, node):
            del junit.node_reporters[key]
            junit.node_reporters_ordered.remove(case)


def keep_where_a_drill_was_asked_for(config: pytest.Config) -> None:
    """The same where all that the session was to look into are scenarios: any other writes its file as ever.

    So does one that could not load a test file: that is in pytest's file.
    """
    session: Any = config.pluginmanager.get_plugin("session")
    if _key(config) not in config.stash or session.testsfailed:
        return
    if config.getoption(SCENARIO) or foresight.only_scenarios(config):
        keep(config)
