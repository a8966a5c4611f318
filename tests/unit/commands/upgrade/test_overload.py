"""`upgrade` blames the lab, not the new version, only for failures that overload or a known Docker bug explains.

Such a failure is "excused": the upgrade raises LabBroken instead of reporting it.
"""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any

import pytest

from fakes.drilled.upgrades import VERSIONS, decide_outcome, step, successful_upgrade
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import run
from swarmdrill._internal.commands.upgrade.move_plan import Move, SwarmSize
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.execution import health
from swarmdrill._internal.judge.attribution import DockerFailure, LabHealth, MachineHealth
from swarmdrill._internal.judge.engine_log import EngineExit, ExitKind
from swarmdrill._internal.judge.reasons import Cause, Reason

HEALTHY = LabHealth((MachineHealth("manager1"),))
OVERLOADED = LabHealth((MachineHealth("manager1", overloaded=True),))
# A Docker bug, with the causes of failure that it can explain.
KNOWN_BUG = replace(HEALTHY, docker=(DockerFailure("vxlan exists", frozenset({Cause.SERVICE_DEGRADED})),))
PANIC = EngineExit(kind=ExitKind.CRASHED, line="panic: runtime error: nil", restarted=False)
CRASHED = LabHealth((MachineHealth("manager1", exits=(PANIC,)),))
DEGRADED_STEP = {"failures": {"service-degraded": "web runs 0/1"}}
CLUSTER = SimpleNamespace(machines=["manager1", "manager2", "manager3"])


def raises_lab_broken(action: Any, *arguments: object) -> bool:
    """Return whether `action` blames the lab by raising LabBroken."""
    try:
        action(*arguments)
    except LabBroken:
        return True
    return False


@pytest.mark.parametrize(
    # `step_fields` overrides fields of a successful step, which has 12 failed requests and an outage of 0.4 s.
    # `unmanaged` is the management outage in seconds.
    ("lab_health", "step_fields", "limits", "excused"),
    [
        pytest.param(OVERLOADED, DEGRADED_STEP, {}, True, id="overload-explains-degraded-service"),
        pytest.param(OVERLOADED, {"problem": "manager1 is not ready"}, {}, True, id="overload-explains-unready-node"),
        pytest.param(OVERLOADED, {"unmanaged": 30}, {}, True, id="overload-explains-management-outage"),
        pytest.param(OVERLOADED, {}, {"max_outage": 0.1}, True, id="overload-explains-outage"),
        pytest.param(OVERLOADED, {}, {"max_failed": 11}, True, id="overload-explains-failed-requests"),
        pytest.param(KNOWN_BUG, DEGRADED_STEP, {}, True, id="bug-explains-degraded-service"),
        pytest.param(HEALTHY, DEGRADED_STEP, {}, False, id="healthy-lab"),
        pytest.param(OVERLOADED, {}, {"max_outage": 1, "max_failed": 12}, False, id="nothing-to-excuse"),
        pytest.param(
            OVERLOADED,
            {"failures": {**DEGRADED_STEP["failures"], "objects-lost": "gone"}},
            {},
            False,
            id="overload-does-not-explain-loss",
        ),
        pytest.param(
            KNOWN_BUG, {"problem": "manager1 is not ready"}, {}, False, id="bug-does-not-explain-unready-node"
        ),
        pytest.param(CRASHED, {"problem": "Docker does not start"}, {}, False, id="crash-is-not-the-labs-fault"),
    ],
)
def test_failed_step_is_excused_only_if_the_lab_explains_all_of_it(
    monkeypatch: pytest.MonkeyPatch,
    lab_health: LabHealth,
    step_fields: dict[str, Any],
    limits: dict[str, Any],
    excused: bool,
) -> None:
    monkeypatch.setattr(health, "read_drill_health", lambda *_, **__: lab_health)
    monkeypatch.setattr(run, "wait_for_leader", lambda _: "manager1")
    monkeypatch.setattr(run, "current_leader", lambda _: "manager1")
    monkeypatch.setattr(run, "_run_step", lambda *_, **__: step(**step_fields))
    request = UpgradeRequest(VERSIONS, (Move(("follower1",)),), **limits)
    upgrade = successful_upgrade(steps=[], roster=SwarmSize(managers=3, workers=0), request=request)
    installer = SimpleNamespace(cluster=CLUSTER, engine_by_node={"manager1": VERSIONS[0]}, rejoined={})
    membership = SimpleNamespace(describe_misnamed_nodes=lambda: "", describe_missing_ingress=lambda _: None)
    membership.with_new_ids = lambda _: membership
    unused_deployment = unused_task_moves = None
    arguments = (installer, unused_deployment, membership, unused_task_moves, upgrade)
    assert raises_lab_broken(run._run_steps, *arguments) is excused


@pytest.mark.parametrize(
    # A finding with `final_after` is conclusive, not a timeout.
    ("reason", "excused"),
    [
        (Reason(Cause.SERVICE_DEGRADED, message("web is down")), True),
        (Reason(Cause.SERVICE_DEGRADED, message("web is down"), final_after=5), False),
        (Reason(Cause.OBJECTS_LOST, message("secret/token is lost")), False),
    ],
    ids=["degraded at the timeout", "conclusively degraded", "object lost"],
)
def test_comparison_is_withdrawn_if_overload_explains_it(
    monkeypatch: pytest.MonkeyPatch, reason: Reason, excused: bool
) -> None:
    monkeypatch.setattr(health, "read_drill_health", lambda *_, **__: OVERLOADED)
    upgrade = successful_upgrade(changes=[reason])
    assert raises_lab_broken(run._require_changes_caused_by_upgrade, CLUSTER, upgrade) is excused
    outcome = decide_outcome(upgrade)
    is_withdrawn = not outcome.compared  # the outcome no longer claims a comparison with the baseline
    assert is_withdrawn is excused
    assert outcome.changes == ([] if excused else [reason.text])
