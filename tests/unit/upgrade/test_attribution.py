"""What the lab can have brought about is not blamed on an upgrade, and what was read is not excused."""

from dataclasses import replace
from types import SimpleNamespace
from typing import Any
from unittest.mock import Mock

import pytest

from pretended.drilled.upgrades import decided, done, step
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.drill import docker_failures
from swarmdrill.drill.docker_failures import in_steps
from swarmdrill.judge.attribution import LabHealth
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.upgrade import attribution, comparison, load, run
from swarmdrill.upgrade.comparison import Regression
from swarmdrill.upgrade.outcome import Requests

WAITED, LOST = Regression(said("no leader"), waited=True), Regression(said("secret/token is lost"))


def course(*causes: Cause) -> Any:
    found = [SimpleNamespace(cause=each, severity=None, text=each.value) for each in causes]
    return SimpleNamespace(
        cast=SimpleNamespace(cluster=SimpleNamespace(machines=())), pulse=None, expected={}, found=found
    )


@pytest.mark.parametrize(
    ("before", "meanwhile", "slow", "doubt"),
    [
        (0.2, 0, [], "late by 0.20 s"),
        (0, 0.3, [], "late by 0.30 s"),
        (0, 0, ["manager1"], "overloaded nodes: manager1"),
    ],
)
def test_a_busy_host_explains_only_waits(
    before: float, meanwhile: float, slow: list[str], doubt: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(attribution, "require_healthy_lab", lambda *_: None)
    monkeypatch.setattr(attribution, "overloaded", lambda _: slow)
    monkeypatch.setattr(load, "requests", lambda *_: Requests(9, late=meanwhile))
    busy = attribution.LabGuard(course(), 1, before)
    with pytest.raises(LabBroken, match=f"{doubt}.*no leader"):
        busy.confirm([WAITED], 0)
    assert (busy.confirm([WAITED, LOST], 0), busy.confirm([], 0)) == ("no leader; secret/token is lost", "")
    slow.clear()
    assert attribution.LabGuard(course(), 4, before).confirm([WAITED], 0) == "no leader"


def test_what_a_restore_is_blamed_for_was_waited_for_or_read() -> None:
    assert [each.waited for each in attribution.procedure_failures(course(Cause.NO_LEADER, Cause.OBJECTS_LOST))] == [
        True,
        False,
    ]


def test_a_failure_of_dockers_own_explains_only_what_it_can(monkeypatch: pytest.MonkeyPatch) -> None:
    failure = docker_failures.DockerFailure(said("an interface is in the way"), frozenset({Cause.NOT_SERVING}))
    monkeypatch.setattr(attribution, "drill_health", lambda _, __, runs: LabHealth((), (failure, *in_steps(runs))))
    attribution.require_procedure_at_fault(course(Cause.NOT_SERVING, Cause.OBJECTS_LOST), [])
    with pytest.raises(LabBroken, match="an interface is in the way"):
        attribution.require_procedure_at_fault(course(Cause.NOT_SERVING), [])
    cut: Any = SimpleNamespace(done=False, step=SimpleNamespace(allow_failure=False), phase="restore", machine="m")
    cut.result = SimpleNamespace(output=docker_failures.CUT_ELECTION)
    attribution.require_procedure_at_fault(course(Cause.STEP_FAILED), [])
    with pytest.raises(LabBroken, match=docker_failures.CUT_ELECTION):
        attribution.require_procedure_at_fault(course(Cause.STEP_FAILED), [cut])


def test_a_conclusive_failure_is_not_excused_as_a_wait():
    down = Reason(Cause.NODES_LOST, said("m is down"))
    assert (Regression.of(down).waited, Regression.of(replace(down, final_after=10)).waited) == (True, False)


def test_what_a_killed_engine_may_have_changed_is_not_said_to_be_as_before(monkeypatch: pytest.MonkeyPatch) -> None:
    answers: dict[object, dict[str, object]] = {
        run.Membership: {"now": None},
        run.UpgradeRun: {"_moves": None},
        comparison: {"placements": {}, "changes": [LOST], "lost_volumes": []},
        load: {"requests": Requests(900, 12, elsewhere=12), "unmonitored": ()},
    }
    for owner, named in answers.items():
        for name, answer in named.items():
            monkeypatch.setattr(owner, name, lambda *_, answer=answer, **__: answer)
    upgrade = done(steps=[step(requests=Requests(900, 12, elsewhere=2))])
    monkeypatch.setattr(run, "require_healthy_lab", Mock(side_effect=LabBroken))
    with pytest.raises(LabBroken):
        upgrade._forward(SimpleNamespace(course=course()), SimpleNamespace(state=None))  # type: ignore[arg-type]
    found = decided(upgrade)
    assert (found.compared, found.changes, found.requests.elsewhere) == (False, [], 2)
