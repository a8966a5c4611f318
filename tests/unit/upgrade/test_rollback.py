"""A way back is one only on the old engines, and what it rightly takes back is not lost; nobody comes in unseen."""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from pretended.cluster import cluster, machine
from swarmdrill.base.messages import said
from swarmdrill.drill.watch.pulse import KnownChange, Pulse
from swarmdrill.observe.state import ClusterState, SwarmObject
from swarmdrill.upgrade import comparison, rollback
from swarmdrill.upgrade.comparison import Regression
from swarmdrill.upgrade.outcome import RollbackResult

FAIR: Any = SimpleNamespace(confirm=lambda found, _: "; ".join(each.text for each in found))


def restored(monkeypatch: pytest.MonkeyPatch, has: str, back: set[str]) -> tuple[RollbackResult, list[str]]:
    """What comes of a restore of the backup of second 10 to 20 that brings these marks back, and the marks then."""
    pulse = Pulse(cluster(), machine("client"), [], lambda _: (), Path())
    pulse.marks = [KnownChange(name, at, at + 1) for name, at in (("before", 5), ("meanwhile", 15), ("after", 25))]
    course = SimpleNamespace(pulse=pulse, backups=[SimpleNamespace(began=10, ended=20)], same_ids=True)
    course.cast, course.steps = SimpleNamespace(cluster=None), SimpleNamespace(runs=[])
    administrator: Any = SimpleNamespace(course=course, has={"manager1": has})
    monkeypatch.setattr(rollback, "restore", lambda *_, **__: SimpleNamespace(marks=back))
    for name in ("leader_of", "require_procedure_at_fault"):
        monkeypatch.setattr(rollback, name, lambda *_: "")
    monkeypatch.setattr(rollback.RollbackTester, "_engines", lambda *_: [])
    rollbacks = rollback.RollbackTester(administrator, FAIR, "old", [])
    rollbacks.from_here(1, SimpleNamespace(state=None))  # type: ignore[arg-type]
    return rollbacks.tried[-1], [each.name for each in pulse.marks]


def test_changes_since_the_backup_began_may_go(monkeypatch: pytest.MonkeyPatch) -> None:
    way, marks = restored(monkeypatch, "old", {"before"})
    assert (way.works, marks) == (True, ["before"])


@pytest.mark.parametrize(
    ("has", "back", "words"),
    [
        ("", {"before"}, "could not be downgraded to Docker old"),
        ("old", {"before", "after"}, "the restore had no effect"),
    ],
)
def test_what_is_no_way_back(has: str, back: set[str], words: str, monkeypatch: pytest.MonkeyPatch) -> None:
    way, _ = restored(monkeypatch, has, back)
    assert (way.works, words in way.found) == (False, True)


def test_a_member_too_many_or_under_another_id() -> None:
    def state(**ids: str) -> ClusterState:
        return ClusterState(tuple(SwarmObject("node", name, id_, {}) for name, id_ in ids.items()))

    before, now = state(a="1", b="2"), state(a="1", b="3", client="4")
    assert [each.split()[0] for each in comparison.new_members(before, now)] == ["b", "client"]
    assert [each.split()[0] for each in comparison.new_members(before, now, ["b"])] == ["client"]


@pytest.mark.parametrize(
    ("problem", "runs", "noticed", "read"),
    [
        ("", True, [], True),
        ("", True, [Regression(said("users are not served"), waited=True)], True),
        ("", True, [Regression(said("config/page is lost"))], False),
        ("docker does not start", False, [], False),
        ("apt fails", False, [], None),
        ("manager1 is not ready", True, [], None),
    ],
)
def test_whether_the_engines_alone_have_read_the_state(
    problem: str, runs: bool, noticed: list[Regression], read: bool | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    course = SimpleNamespace(cast=SimpleNamespace(cluster=cluster(machine("manager1"))))
    answers = {"processes": runs, "changes": noticed}
    for name, answer in answers.items():
        monkeypatch.setattr(rollback, name, lambda *_, answer=answer: answer)
    monkeypatch.setattr(rollback.RollbackTester, "_downgrade", lambda _: problem)
    monkeypatch.setattr(rollback.RollbackTester, "_restored", lambda *_: [])
    has = {"manager1": "" if "apt" in problem else "old"}
    rollbacks = rollback.RollbackTester(SimpleNamespace(course=course, has=has), FAIR, "old", [])  # type: ignore[arg-type]
    rollbacks.from_here(1, SimpleNamespace(state=None))  # type: ignore[arg-type]
    assert [(each.works, each.read) for each in rollbacks.tried] == [(not problem and not noticed, read), (True, None)]
