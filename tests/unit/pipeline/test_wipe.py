"""The `volumes-lost` disaster waits until the tasks that it killed are gone."""

from itertools import chain, repeat
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.pipeline.data import nodes


def test_wait_ends_when_killed_tasks_are_gone_and_fails_if_one_remains(monkeypatch):
    # The first listing still has the container "killed". All later ones have only "running".
    listings = chain([[SimpleNamespace(id="killed")]], repeat([SimpleNamespace(id="running")]))
    monkeypatch.setattr(nodes, "_list_task_containers", lambda _: next(listings))
    nodes._wait_for_killed_containers("manager1", ["killed"], Clock(scale=1))
    # The container "running" never goes away. The small scale shortens the timeout.
    with pytest.raises(LabBroken, match="could not be killed"):
        nodes._wait_for_killed_containers("manager1", ["running"], Clock(scale=0.001))
