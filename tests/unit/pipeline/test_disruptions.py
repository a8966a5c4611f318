"""The time for which a swarm stays unhealthy after a backup, and its row in the summary."""

import time
from types import SimpleNamespace

import pytest

from swarmdrill._internal.commands.certify.certificate.sentences import describe_backup_outages
from swarmdrill._internal.judge.checks import check_discovery, check_services, check_usable
from swarmdrill._internal.judge.observation import Baseline, Observation, Service, TaskRun
from swarmdrill._internal.pipeline.disruptions import DisruptionTimer
from swarmdrill._internal.pipeline.outcome import Costs, Disruption, Outage

SPLIT = "manager1 cannot see worker1 and worker2"


def test_timer_keeps_the_last_failure_after_the_swarm_has_healed():
    timer = DisruptionTimer(Baseline(Observation({})), [check_discovery], since=time.time() - 60)
    for discovery in ("manager1 sees no task", SPLIT, None, ""):
        timer.record(Observation({}, discovery=discovery))
    assert timer.disruption == Disruption(timer.disruption.seconds, f"Service discovery fails: {SPLIT}")
    assert timer.disruption.seconds >= 60


@pytest.mark.parametrize(("watched_seconds", "is_disrupted"), [(1, False), (20, True)])
def test_download_before_the_scheduling_test_is_no_disruption(watched_seconds, is_disrupted):
    now = time.time()
    timer = DisruptionTimer(Baseline(Observation({})), [check_usable], now - 60, watched_since=now - watched_seconds)
    timer.record(Observation({}, leader="manager1", scheduling="manager1: the task has not started"))
    assert (timer.disruption is not None) is is_disrupted


def test_task_that_is_only_young_is_no_disruption():
    def observe(age):
        return Observation({}, services={"web": Service("replicated", 1, running=(TaskRun("a", "1", "m", age),))})

    timer = DisruptionTimer(Baseline(observe(100)), [check_services], since=time.time())
    timer.record(observe(1))
    assert timer.disruption is None


@pytest.mark.parametrize(
    ("seconds", "added"), [(62.4, [f"after a backup: the swarm was unhealthy for 62 s ({SPLIT})"]), (14.0, [])]
)
def test_summary_shows_a_disruption_only_if_it_outlasts_the_outages(seconds, added):
    costs = Costs(services=Outage(12.0, 12.0, ended=True), after_backup=Disruption(seconds, SPLIT))
    lines = describe_backup_outages([SimpleNamespace(measured=[costs])])
    assert [*lines] == ["during a backup: degraded service for 12.0 s", *added]
