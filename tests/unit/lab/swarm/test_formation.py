"""Forming a swarm when a join is slow, never finishes, or is refused.

`simulated_lab` forms a swarm on simulated machines. Each test replaces their handler for `docker swarm join`.
"""

import pytest

from fakes.clock import FakeClock
from fakes.simulator.docker import client
from fakes.simulator.docker.client import Call, Refused
from fakes.simulator.docker.membership import JOIN_TIMED_OUT, join
from fakes.simulator.lab import simulated_lab
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.swarm.replies import EngineRefused


def test_join_that_finishes_after_the_clients_timeout_succeeds(
    fake_time: FakeClock, monkeypatch: pytest.MonkeyPatch
) -> None:
    def join_but_report_timeout(call: Call) -> str:
        join(call)
        raise Refused(JOIN_TIMED_OUT)

    monkeypatch.setitem(client._ANSWERS, "swarm join", join_but_report_timeout)
    _, cluster = simulated_lab(fake_time, workers=1)
    # Each of the three managers lists all four nodes.
    assert [len(view.nodes) for view in cluster.views().values()] == [4, 4, 4]


def test_join_that_never_finishes_times_out(fake_time: FakeClock, monkeypatch: pytest.MonkeyPatch) -> None:
    def time_out(call: Call) -> str:
        raise Refused(JOIN_TIMED_OUT)

    monkeypatch.setitem(client._ANSWERS, "swarm join", time_out)
    with pytest.raises(ConditionNotMet, match="manager2 finishes joining"):
        simulated_lab(fake_time)


def test_refused_join_raises_without_waiting(fake_time: FakeClock, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(call: Call) -> str:
        raise Refused("remote CA does not match fingerprint")

    monkeypatch.setitem(client._ANSWERS, "swarm join", refuse)
    with pytest.raises(EngineRefused, match="fingerprint"):
        simulated_lab(fake_time)
