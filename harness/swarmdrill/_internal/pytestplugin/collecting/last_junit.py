"""Preserve the last run's JUnit file when a session that was meant to run scenarios runs nothing."""

from typing import Any

import pytest

from swarmdrill._internal.pytestplugin.collecting import precollection
from swarmdrill._internal.pytestplugin.options import SCENARIO_DEST

# pytest's JUnit writer is private. If pytest renames its stash key, this fallback key makes the module do nothing.
_UNUSED_KEY = pytest.StashKey[Any]()


def _writer_key(config: pytest.Config) -> pytest.StashKey[Any]:
    return getattr(config.pluginmanager.get_plugin("junitxml"), "xml_key", _UNUSED_KEY)


def _junit_writer(config: pytest.Config) -> Any:
    return config.stash.get(_writer_key(config), None)


def preserve(config: pytest.Config) -> None:
    """Preserve the last JUnit file: unregister pytest's writer as its `pytest_unconfigure` does, before it writes."""
    if (junit := _junit_writer(config)) is not None:
        del config.stash[_writer_key(config)]
        config.pluginmanager.unregister(junit)


def drop_test_case(config: pytest.Config, node: object, nodeid: str) -> None:
    """Drop a test case of the xdist worker `node`, so that it counts only once when another worker reruns it."""
    if (junit := _junit_writer(config)) is None:
        return
    for (case_nodeid, case_node), case in list(junit.node_reporters.items()):
        # In newer versions of pytest, the node id is not a str.
        if str(case_nodeid) == nodeid and case_node == node:
            del junit.node_reporters[case_nodeid, case_node]
            junit.node_reporters_ordered.remove(case)


def set_class_name(config: pytest.Config, report: pytest.TestReport, name: str) -> None:
    """Set the class name of a report's test case, which pytest would derive from the path of its file."""
    if (junit := _junit_writer(config)) is not None:
        junit.node_reporter(report).add_attribute("classname", name)


def preserve_if_drill_requested(config: pytest.Config) -> None:
    """Preserve the last JUnit file if the session was only for scenarios. Other sessions write theirs as usual."""
    session: Any = config.pluginmanager.get_plugin("session")
    if _writer_key(config) not in config.stash or session.testsfailed:  # collection errors belong in the JUnit file
        return
    if config.getoption(SCENARIO_DEST) or precollection.all_files_have_scenarios(config):
        preserve(config)
