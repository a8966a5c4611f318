"""`volumes-lost` waits for the tasks that it has killed."""

from itertools import chain, repeat

import pytest

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.waiting import Clock
from swarmdrill.drill.data import nodes


def test_a_task_may_be_listed_briefly_but_not_for_ever(monkeypatch):
    listed = chain([[{"Id": "killed"}]], repeat([{"Id": "running"}]))
    monkeypatch.setattr(nodes, "_tasks", lambda _: next(listed))
    nodes._wait_killed("manager1", ["killed"], Clock(1))
    with pytest.raises(LabBroken, match="could not be killed"):
        nodes._wait_killed("manager1", ["running"], Clock(0.001))
