"""What the lab can have brought about is not blamed on an upgrade, and what was read is not excused."""

from types import SimpleNamespace
from typing import Any

import pytest

from pretended.drilled.upgrades import decided, done, step
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.drill.judging import by_docker
from swarmdrill.judge.reasons import Cause
from swarmdrill.observe.state import ClusterState
from swarmdrill.upgrade import comparing, fairness, load, run as carry_out
from swarmdrill.upgrade.comparing import Harm
from swarmdrill.upgrade.outcome import Requests

WAITED, LOST = Harm(said("no leader"), waited=True), Harm(said("secret/token is lost"))


def course(*causes: Cause) -> Any:
    found = [SimpleNamespace(cause=each, severity=None, text=each.value) for each in causes]
    return SimpleNamespace(
        cast=SimpleNamespace(cluster=SimpleNamespace(machines=())), pulse=None, expected={}, found=found
    )


@pytest.mark.parametrize(
    ("before", "meanwhile", "slow", "doubt"),
    [(0.2, 0, [], "late by 0.20 s"), (0, 0.3, [], "late by 0.30 s"), (0, 0, ["manager1"], "manager1 are overloaded")],
)
def test_a_busy_host_explains_only_waits(
    before: float, meanwhile: float, slow: list[str], doubt: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(fairness, "require_none", lambda _: None)
    monkeypatch.setattr(fairness, "overloaded", lambda _: slow)
    monkeypatch.setattr(load, "requests", lambda *_: Requests(9, late=meanwhile))
    busy = fairness.Fairness(course(), 1, before)
    with pytest.raises(LabBroken, match=f"{doubt}.*no leader"):
        busy.words([WAITED], 0)
    assert (busy.words([WAITED, LOST], 0), busy.words([], 0)) == ("no leader; secret/token is lost", "")
    slow.clear()
    assert fairness.Fairness(course(), 4, before).words([WAITED], 0) == "no leader"


def test_what_a_restore_is_blamed_for_was_waited_for_or_read() -> None:
    assert [each.waited for each in fairness.blamed(course(Cause.NO_LEADER, Cause.OBJECTS_LOST))] == [True, False]


def test_a_failure_of_dockers_own_explains_only_what_it_can(monkeypatch: pytest.MonkeyPatch) -> None:
    failure = by_docker.DockerFailure(said("an interface is in the way"), frozenset({Cause.NOT_SERVING}))
    monkeypatch.setattr(by_docker, "engine_logs", lambda _: {})
    monkeypatch.setattr(by_docker, "in_logs", lambda _: [failure])
    fairness.require_sound_docker(course(Cause.NOT_SERVING, Cause.OBJECTS_LOST), [])
    with pytest.raises(LabBroken, match="an interface is in the way"):
        fairness.require_sound_docker(course(Cause.NOT_SERVING), [])
    cut: Any = SimpleNamespace(done=False, step=SimpleNamespace(allow_failure=False), phase="restore", machine="m")
    cut.result = SimpleNamespace(output=by_docker.CUT_ELECTION)
    fairness.require_sound_docker(course(Cause.STEP_FAILED), [])
    with pytest.raises(LabBroken, match=by_docker.CUT_ELECTION):
        fairness.require_sound_docker(course(Cause.STEP_FAILED), [cut])


@pytest.mark.parametrize(
    ("listed", "state", "harm"),
    [
        ("m", "ready", LOST),
        ("m", "down", Harm(said("m is down"), waited=True)),
        ("n", "ready", Harm(said("m is no member of the swarm"))),
    ],
)
def test_a_canary_and_a_member_that_has_gone_are_read(
    listed: str, state: str, harm: Harm, monkeypatch: pytest.MonkeyPatch
) -> None:
    node, drilled = SimpleNamespace(hostname=listed, state=state, reachability="", availability="active"), course()
    drilled.cast.cluster = SimpleNamespace(machines=[SimpleNamespace(name="m")], wait=lambda *_, **__: None)
    drilled.service, drilled.canaries = None, SimpleNamespace(wrong=lambda *_: [("m", LOST.text)])
    for name, answer in {"members": [node], "led_first": None, "undiscovered": "", "active": None}.items():
        monkeypatch.setattr(comparing, name, lambda _, answer=answer: answer)
    assert [*comparing._not_running(drilled, ClusterState(()))] == [harm]


def test_what_a_killed_engine_may_have_changed_is_not_said_to_be_as_before(monkeypatch: pytest.MonkeyPatch) -> None:
    answers: dict[object, dict[str, object]] = {
        carry_out: {"killed": ["manager1"], "require_none": None},
        carry_out.Membership: {"now": None},
        carry_out.DrilledUpgrade: {"_moves": None},
        comparing: {"placements": {}, "changes": [LOST], "lost_volumes": []},
        load: {"requests": Requests(900, 12, elsewhere=12), "silent": ()},
    }
    for owner, named in answers.items():
        for name, answer in named.items():
            monkeypatch.setattr(owner, name, lambda *_, answer=answer: answer)
    upgrade = done(steps=[step(requests=Requests(900, 12, elsewhere=2))])
    upgrade._forward(SimpleNamespace(course=course()), SimpleNamespace(state=None))  # type: ignore[arg-type]
    found = decided(upgrade)
    assert (found.compared, found.changes, found.requests.elsewhere) == (False, [], 2)
