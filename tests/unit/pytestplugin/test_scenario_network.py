"""Only a test that runs nothing of the user's may do without isolation."""

from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.pipeline.job import Job
from swarmdrill._internal.pytestplugin import fixtures
from swarmdrill._internal.pytestplugin.scenario_network import needs_isolation

BUILT_IN_FILE = locations.scenarios_directory() / "restore" / "test_restore_one.py"


def own_stack():
    """Stand for a fixture in a user's conftest.py."""


def make_item(path, stack_fixture=fixtures.stack, job=None):
    return SimpleNamespace(
        path=path,
        config=SimpleNamespace(pluginmanager=SimpleNamespace(get_plugin=lambda _: job)),
        fixturenames=["stack"],
        _fixtureinfo=SimpleNamespace(name2fixturedefs={"stack": [SimpleNamespace(func=stack_fixture)]}),
    )


@pytest.mark.parametrize(
    ("item", "procedure", "expected"),
    [
        (make_item(BUILT_IN_FILE), "hot", False),
        (make_item(BUILT_IN_FILE), "from-a-plugin", True),
        (make_item(BUILT_IN_FILE, stack_fixture=own_stack), "hot", True),
        (make_item(Path(__file__)), "hot", True),
        (make_item(BUILT_IN_FILE, job=Job(None)), "hot", True),
        (make_item(Path(__file__), job=Job(None, needs_isolation=False)), "hot", False),
    ],
    ids=["built-in", "own procedure", "own stack", "own scenario", "drill", "built-in upgrade"],
)
def test_anything_of_the_users_needs_isolation(item, procedure, expected):
    settings = replace(Settings.read({}, lambda _: None), procedure=procedure)
    assert needs_isolation(item, settings) is expected
