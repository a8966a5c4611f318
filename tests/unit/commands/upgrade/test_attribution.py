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
from swarmdrill._internal.judge.attribution import LabHealth, difference_finding, is_timeout, timeout_finding
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.pipeline import docker_failures
from swarmdrill._internal.pipeline.docker_failures import find_bugs_in_steps

TIMEOUT, LOST = timeout_finding(message("no leader")), difference_finding(message("secret/token is lost"))


DEPLOYMENT: Any = SimpleNamespace(context=SimpleNamespace(cluster=None, monitor=None), required_responses={})


def findings(*causes: Cause) -> list[Reason]:
    return [Reason(each, each.value) for each in causes]


@pytest.mark.parametrize(
    # The load generator's lag in seconds before and during the test, the overloaded nodes, and the expected excuse.
    ("before", "meanwhile", "slow", "doubt"),
    [
        (0.2, 0, [], "late by 0.20 s"),
        (0, 0.3, [], "late by 0.30 s"),
        (0, 0, ["manager1"], "overloaded nodes: manager1"),
    ],
)
def test_busy_host_explains_only_timeouts(
    before: float, meanwhile: float, slow: list[str], doubt: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(attribution, "require_healthy_lab", lambda *_: None)
    monkeypatch.setattr(attribution, "find_overloaded_machines", lambda _: slow)
    monkeypatch.setattr(load, "summarize_requests", lambda *_: Requests(9, late=meanwhile))
    guard = attribution.OverloadGuard(DEPLOYMENT, pace=1, late=before)
    # `confirm_failures` returns the failures as text, or raises if the busy host explains them all.
    with pytest.raises(LabBroken, match=f"{doubt}.*no leader"):
        guard.confirm_failures([TIMEOUT], 0)
    assert (guard.confirm_failures([TIMEOUT, LOST], 0), guard.confirm_failures([], 0)) == (
        "no leader; secret/token is lost",
        "",
    )
    slow.clear()
    # In a lab that is expected to be 4 times slower, the same lag is no excuse.
    assert attribution.OverloadGuard(DEPLOYMENT, pace=4, late=before).confirm_failures([TIMEOUT], 0) == "no leader"


def test_failed_step_of_a_rollback_may_be_a_timeout() -> None:
    reasons = findings(Cause.NO_LEADER, Cause.STEP_FAILED, Cause.OBJECTS_LOST, Cause.HOT_COPY)
    # HOT_COPY is only a warning, and is dropped.
    assert [*map(is_timeout, attribution.rollback_failures(reasons))] == [True, True, False]


def test_docker_bug_explains_only_its_own_symptoms(monkeypatch: pytest.MonkeyPatch) -> None:
    failure = docker_failures.DockerFailure(message("an interface is in the way"), frozenset({Cause.NOT_SERVING}))
    monkeypatch.setattr(
        attribution, "read_drill_health", lambda _, __, runs: LabHealth((), (failure, *find_bugs_in_steps(runs)))
    )
    # The bug can stop a service, but cannot lose objects. The call raises only if the bug explains every finding.
    attribution.require_restore_at_fault(None, findings(Cause.NOT_SERVING, Cause.OBJECTS_LOST), [])
    with pytest.raises(LabBroken, match="an interface is in the way"):
        attribution.require_restore_at_fault(None, findings(Cause.NOT_SERVING), [])
    # A failed step is excused only if its output shows a known bug.
    interrupted_step: Any = SimpleNamespace(
        succeeded=False, step=SimpleNamespace(allow_failure=False), phase="restore", machine="m"
    )
    interrupted_step.result = SimpleNamespace(output_tail=docker_failures.LOST_LEADERSHIP)
    attribution.require_restore_at_fault(None, findings(Cause.STEP_FAILED), [])
    with pytest.raises(LabBroken, match=docker_failures.LOST_LEADERSHIP):
        attribution.require_restore_at_fault(None, findings(Cause.STEP_FAILED), [interrupted_step])


def test_conclusive_failure_is_not_a_timeout():
    # `final_after` marks a failure that cannot heal by itself.
    down = Reason(Cause.NODES_LOST, message("m is down"))
    assert (is_timeout(down), is_timeout(replace(down, final_after=10))) == (True, False)
