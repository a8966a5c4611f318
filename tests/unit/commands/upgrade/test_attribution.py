"""`upgrade` does not blame a timeout on the upgrade if a problem of the lab, such as a busy host, can explain it. A
change in the swarm's state always counts against the upgrade.
"""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import attribution, load
from swarmdrill._internal.commands.upgrade.outcome import Requests
from swarmdrill._internal.execution import docker_failures
from swarmdrill._internal.execution.docker_failures import find_bugs_in_steps
from swarmdrill._internal.judge.attribution import LabHealth, difference_finding, is_timeout, timeout_finding
from swarmdrill._internal.judge.reasons import Cause, Reason

TIMEOUT = timeout_finding(message("no leader"))
LOST_SECRET = difference_finding(message("secret/token is lost"))
# A stub with just the attributes that `OverloadGuard` passes on to the patched functions.
DEPLOYMENT: Any = SimpleNamespace(context=SimpleNamespace(cluster=None, monitor=None), required_responses={})


def make_findings(*causes: Cause) -> list[Reason]:
    return [Reason(each, each.value) for each in causes]


@pytest.mark.parametrize(
    # A lag is how many seconds late the load generator sent its requests.
    ("lag_before", "lag_during", "overloaded_nodes", "explanation"),
    [
        pytest.param(0.2, 0, [], "late by 0.20 s", id="lag before the test"),
        pytest.param(0, 0.3, [], "late by 0.30 s", id="lag during the test"),
        pytest.param(0, 0, ["manager1"], "overloaded nodes: manager1", id="overloaded node"),
    ],
)
def test_busy_host_explains_only_timeouts(
    lag_before: float, lag_during: float, overloaded_nodes: list[str], explanation: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    """`confirm_failures` returns the failures as text, or raises LabBroken if the busy host explains them all.

    It can explain a timeout, but not a lost secret. `explanation` is the sign of overload that the error must name.
    """
    monkeypatch.setattr(attribution, "require_healthy_lab", lambda *_: None)
    monkeypatch.setattr(attribution, "find_overloaded_machines", lambda _: overloaded_nodes)
    monkeypatch.setattr(load, "summarize_requests", lambda *_: Requests(sent=9, late=lag_during))
    guard = attribution.OverloadGuard(DEPLOYMENT, slowdown=1, lag_seconds=lag_before)
    start_time = 0

    with pytest.raises(LabBroken, match=f"{explanation}.*no leader"):
        guard.confirm_failures([TIMEOUT], start_time)
    assert guard.confirm_failures([TIMEOUT, LOST_SECRET], start_time) == "no leader; secret/token is lost"
    assert guard.confirm_failures([], start_time) == ""

    # In a lab that is expected to be 4 times slower, the same lag alone explains nothing.
    monkeypatch.setattr(attribution, "find_overloaded_machines", lambda _: [])
    slow_lab_guard = attribution.OverloadGuard(DEPLOYMENT, slowdown=4, lag_seconds=lag_before)
    assert slow_lab_guard.confirm_failures([TIMEOUT], start_time) == "no leader"


def test_failed_step_of_a_rollback_may_be_a_timeout() -> None:
    """A slow lab can make a rollback's step fail or delay an election, but it cannot lose objects."""
    reasons = make_findings(Cause.NO_LEADER, Cause.STEP_FAILED, Cause.OBJECTS_LOST, Cause.HOT_COPY)
    no_leader, step_failed, objects_lost = attribution.rollback_failures(reasons)  # HOT_COPY, a warning, is dropped
    assert is_timeout(no_leader)
    assert is_timeout(step_failed)
    assert not is_timeout(objects_lost)


@pytest.fixture
def docker_bug_that_stops_services(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the lab report a Docker bug that explains NOT_SERVING, and any known bug in the output of a step."""
    bug = docker_failures.DockerFailure(message("an interface is in the way"), frozenset({Cause.NOT_SERVING}))
    monkeypatch.setattr(
        attribution,
        "read_drill_health",
        lambda _cluster, _findings, runs: LabHealth((), (bug, *find_bugs_in_steps(runs))),
    )


def is_blamed_on_restore(*causes: Cause) -> bool:
    """Whether findings with these causes count against a restore, rather than against Docker or the lab."""
    try:
        attribution.require_restore_at_fault(cluster=None, findings=make_findings(*causes), step_runs=[])
    except LabBroken:
        return False
    return True


@pytest.mark.usefixtures("docker_bug_that_stops_services")
def test_docker_bug_explains_only_its_own_symptoms() -> None:
    """The bug explains NOT_SERVING. It does not explain OBJECTS_LOST, which therefore counts against the restore."""
    assert is_blamed_on_restore(Cause.NOT_SERVING, Cause.OBJECTS_LOST)
    with pytest.raises(LabBroken, match="an interface is in the way"):
        attribution.require_restore_at_fault(cluster=None, findings=make_findings(Cause.NOT_SERVING), step_runs=[])


@pytest.mark.usefixtures("docker_bug_that_stops_services")
def test_failed_step_is_excused_only_if_its_output_shows_a_known_bug() -> None:
    step_hit_by_bug: Any = SimpleNamespace(
        succeeded=False,
        step=SimpleNamespace(allow_failure=False),
        phase="restore",
        machine="manager1",
        result=SimpleNamespace(output_tail=docker_failures.LOST_LEADERSHIP),
    )
    assert is_blamed_on_restore(Cause.STEP_FAILED)  # without any step's output, nothing shows a bug
    with pytest.raises(LabBroken, match=docker_failures.LOST_LEADERSHIP):
        attribution.require_restore_at_fault(
            cluster=None, findings=make_findings(Cause.STEP_FAILED), step_runs=[step_hit_by_bug]
        )


def test_conclusive_failure_is_not_a_timeout() -> None:
    node_down = Reason(Cause.NODES_LOST, message("m is down"))
    assert is_timeout(node_down)
    # `final_after` marks a failure that cannot heal by itself.
    assert not is_timeout(replace(node_down, final_after=10))
