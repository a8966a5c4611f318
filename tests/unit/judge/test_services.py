"""The conditions under which a service counts as deployed, stable, degraded or lost."""

from dataclasses import replace

import pytest

from swarmdrill._internal.judge.checks import check_services
from swarmdrill._internal.judge.observation import PROBE_SERVICE, Baseline, Observation, Service, TaskRun
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.judge.services import fails_to_start, is_deployed


def tasks(*ages, slot="1"):
    return tuple(TaskRun(f"task{age}", slot, "manager1", age) for age in ages)


def service(**fields):
    return replace(Service("replicated", wanted=1, scheduled=1), **fields)


def check(before, after, **options):
    baseline = Baseline(Observation({}, services=before), **options)
    findings = check_services(baseline, Observation({}, services=after))
    return [each.cause.value if isinstance(each, Reason) else "not checked" for each in findings]


SERVER = service(running=tasks(30), longest_run=30)
PERIODIC = service(completed=tasks(1))
HOURLY = replace(PERIODIC, restart_delay=3600)
CASES = {
    "up for ten seconds": (SERVER, service(running=tasks(10)), []),
    "too young": (SERVER, service(running=tasks(9)), ["service-degraded"]),
    "outlived a crash": (SERVER, service(running=tasks(30), crashed=tasks(20)), []),
    "may crash again": (SERVER, service(running=tasks(29), crashed=tasks(20)), ["service-degraded"]),
    "crash in another slot": (SERVER, service(running=tasks(10), crashed=tasks(20, slot="2")), []),
    "no task": (SERVER, service(), ["not-serving"]),
    "between crashes": (SERVER, service(crashed=tasks(1)), ["service-degraded"]),
    "not restarted": (SERVER, service(crashed=tasks(1), always_restarts=False, scheduled=0), ["not-serving"]),
    "quit early": (replace(SERVER, always_restarts=False), service(completed=tasks(29)), ["not-serving"]),
    "finished its work": (replace(SERVER, always_restarts=False), service(completed=tasks(30)), []),
    "job": (replace(SERVER, mode="job"), service(), []),
    "never ran": (service(), service(), ["not checked"]),
    "no replicas": (service(wanted=0), service(wanted=0), []),
    "ran again": (PERIODIC, replace(PERIODIC, rerun=tasks(1)), []),
    "did not run again": (PERIODIC, PERIODIC, ["not-serving"]),
    "not due": (HOURLY, HOURLY, ["not checked"]),
    "crashed once": (HOURLY, replace(HOURLY, rerun=tasks(1), crashed=tasks(1)), []),
    "keeps crashing": (HOURLY, replace(HOURLY, rerun=tasks(1), crashed=tasks(1, 2)), ["service-degraded"]),
}


@pytest.mark.parametrize(("before", "after", "expected"), CASES.values(), ids=CASES)
def test_service_is_compared_with_its_baseline(before, after, expected):
    assert check({"web": before}, {"web": after}) == expected


@pytest.mark.parametrize("same_ids", [False, True])
def test_only_the_probe_service_may_be_missing(same_ids):
    assert check({"web": SERVER}, {}, same_ids=same_ids) == ["objects-lost"]
    assert check({PROBE_SERVICE: SERVER}, {}, same_ids=same_ids) == []


@pytest.mark.parametrize(
    ("fields", "seconds"),
    [({}, 10), ({"may_finish": True}, 60), ({"restart_delay": 60}, 60), ({"always_restarts": False}, 90)],
)
def test_task_that_may_exit_is_watched_longer_before_the_baseline(fields, seconds):
    assert not is_deployed(service(running=tasks(seconds - 1), **fields), stable_seconds=90)
    assert is_deployed(service(running=tasks(seconds), **fields), stable_seconds=90)


def test_global_service_without_a_node_has_not_failed_to_start():
    assert not fails_to_start(service(mode="global", wanted=0))
    assert fails_to_start(service(mode="global", wanted=0, crashed=tasks(1)))


@pytest.mark.parametrize(
    ("always_restarts", "scheduled", "is_final"), [(False, 0, True), (False, 1, False), (True, 0, False)]
)
def test_wait_may_end_early_only_if_swarm_starts_no_more_tasks(always_restarts, scheduled, is_final):
    now = Observation({}, services={"web": service(always_restarts=always_restarts, scheduled=scheduled)})
    (failure,) = check_services(Baseline(Observation({}, services={"web": SERVER})), now)
    assert (failure.final_after is not None) is is_final
