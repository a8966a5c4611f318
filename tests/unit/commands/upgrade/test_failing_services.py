"""A service that fails before the upgrade gets no GO, unless the user excuses it."""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.commands.upgrade import failing_services
from swarmdrill._internal.commands.upgrade.job import UpgradePlan, UpgradeResults
from swarmdrill._internal.commands.upgrade.move_plan import SwarmSize
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.judge.observation import Observation, Service, TaskRun
from swarmdrill._internal.pipeline.context import Deployment
from swarmdrill._internal.request.compose_file import Adaptation
from swarmdrill._internal.request.drill_file import JudgeSection

SHORT, LONG = TaskRun("a", "1", "manager1", 2), TaskRun("b", "1", "manager1", 30)
CRASHING = Service("replicated", 1, running=(SHORT,), crashed=(SHORT, SHORT), error="non-zero exit (1)")


@pytest.fixture(autouse=True)
def healthy_lab(monkeypatch):
    monkeypatch.setattr("swarmdrill._internal.pipeline.failing_services.require_healthy_lab", lambda *_, **__: None)


def assumptions_for(service, allow_failing=(), stand_ins=(), in_drill=()):
    stack = SimpleNamespace(adaptation=Adaptation(stand_ins=frozenset(stand_ins)))
    context = SimpleNamespace(request=SimpleNamespace(stacks={"app": stack}), cluster=None)
    context.spec = SimpleNamespace(judge=JudgeSection(allow_failing=[*in_drill]))
    deployment = Deployment(context, Observation({}, services={"app_worker": service}))
    results = UpgradeResults(UpgradePlan(UpgradeRequest((), (), allow_failing=allow_failing), SwarmSize(1, 0, 1)))
    errors = failing_services.find_startup_errors(deployment, is_swarm_copy=False)
    failing_services.require_excused(context, results, errors)
    return results.notes.assumptions


@pytest.mark.parametrize("allow_failing", [(), ("web",)])
def test_failing_service_is_refused_with_its_error(allow_failing):
    with pytest.raises(UsageProblem, match=r"app_worker .* non-zero exit \(1\).* --allow-failing=app_worker"):
        assumptions_for(CRASHING, allow_failing)


@pytest.mark.parametrize("name", ["worker", "app_worker"])
def test_excused_service_becomes_an_assumption(name):
    expected = ["assumes that app_worker survives the upgrade; it never ran in the lab: non-zero exit (1)"]
    assert assumptions_for(CRASHING, (name,)) == assumptions_for(CRASHING, in_drill=[name]) == expected


def test_stand_in_needs_no_excuse():
    assert assumptions_for(CRASHING, stand_ins=["worker"]) == []


@pytest.mark.parametrize(
    "service",
    [
        pytest.param(Service("replicated", 1, running=(LONG,), crashed=(SHORT, SHORT)), id="started late"),
        pytest.param(Service("replicated", 1, completed=(SHORT,)), id="finished"),
        pytest.param(Service("replicated", 0), id="no replicas"),
        pytest.param(Service("global", 0), id="no eligible node"),
        pytest.param(Service("job", 1), id="job"),
    ],
)
def test_healthy_service_needs_no_excuse(service):
    assert assumptions_for(service) == []
