"""The `volumes-lost` disaster waits until the tasks that it killed are gone."""

from itertools import chain, repeat
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.pipeline.data import nodes


@pytest.fixture(autouse=True)
def container_listings(monkeypatch):
    """Make the node list the container "killed" once, and from then on only the container "running"."""
    listings = chain([[SimpleNamespace(id="killed")]], repeat([SimpleNamespace(id="running")]))
    monkeypatch.setattr(nodes, "_list_task_containers", lambda _: next(listings))
    return listings


def test_wait_ends_when_killed_tasks_are_gone():
    nodes._wait_for_killed_containers("manager1", ["killed"], Clock(scale=1))


def test_wait_fails_if_a_killed_task_remains(container_listings):
    next(container_listings)  # skip the listing that lacks "running"
    short_timeouts = Clock(scale=0.001)
    with pytest.raises(LabBroken, match="could not be killed"):
        nodes._wait_for_killed_containers("manager1", ["running"], short_timeouts)
