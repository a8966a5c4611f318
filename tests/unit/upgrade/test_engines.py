"""What keeps an administrator from changing an engine is the lab's fault, or the upgrade's."""

from types import SimpleNamespace
from typing import Any

import pytest

from swarmdrill.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill.base.messages import said
from swarmdrill.upgrade import engines
from swarmdrill.upgrade.engines import EngineInstaller

NO_COURSE: Any = None


@pytest.mark.parametrize(
    ("words", "kind"),
    [
        ("E: Could not get lock /var/lib/dpkg/lock-frontend", LabBroken),
        ("E: You don't have enough free space in /var/cache/apt/archives/", LabBroken),
        ("E: Sub-process /usr/bin/dpkg returned an error code (1)", ConditionNotMet),
    ],
)
def test_an_installation_that_fails(words: str, kind: type[Exception]) -> None:
    failed = SimpleNamespace(exit_status=100, stdout="", stderr=words)
    machine: Any = SimpleNamespace(name="manager1", run=lambda *_, **__: failed)
    administrator = EngineInstaller(NO_COURSE, {"manager1": "26.1.5"})
    with pytest.raises(kind, match=words[:20]) as raised:
        administrator.install(machine, "28.5.2")
    assert (raised.type, administrator.has) == (kind, {"manager1": ""})


def test_a_machine_that_cannot_be_exchanged_on_the_way_back(monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(*_: object) -> None:
        raise UsageProblem(said("it does not install"))

    monkeypatch.setattr(EngineInstaller, "provide", refuse)
    with pytest.raises(LabBroken, match="it does not install"):
        EngineInstaller(NO_COURSE, {})._replace_nodes([], "26.1.5")


@pytest.mark.parametrize(("watched", "leaderless"), [((14.0, None), 14.0), ((None, 11.0), 11.0), ((None, None), None)])
def test_an_election_counts_where_the_packages_restart_the_engine_too(
    watched: tuple[float | None, ...], leaderless: float | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    watches = (SimpleNamespace(leaderless=lambda seconds=seconds: seconds) for seconds in watched)
    monkeypatch.setattr(engines, "LeaderWatch", SimpleNamespace(now=lambda _: next(watches)))
    monkeypatch.setattr(EngineInstaller, "cluster", SimpleNamespace(managers=[], on_each=lambda *_: None))
    for name in ("why_not_in_place", "restart", "wait_ready"):
        monkeypatch.setattr(EngineInstaller, name, lambda *_: "")
    assert EngineInstaller(NO_COURSE, {}).change([], "28.5.2").leaderless == leaderless
