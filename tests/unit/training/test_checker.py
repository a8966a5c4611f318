"""The checker on one manager, with each trouble planted: wrong, healing and a broken lab are three things."""

from dataclasses import replace
from typing import Any

import pytest

from pretended import cluster as pretended
from pretended.engine import PretendedEngine
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.machines.ssh import MachineUnreachable
from swarmdrill.observe.state import ClusterState, SwarmObject
from swarmdrill.training import checker
from swarmdrill.training.facts import LOG, Facts
from swarmdrill.training.outlook import HEALING_SECONDS, Outlook, Result
from swarmdrill.training.stage import WEB
from swarmdrill.workload.network import ProbeSilent
from swarmdrill.workload.probes import Probed

STATE = ClusterState((SwarmObject("cluster", "", "ours", {}),))
WELL = Facts(("loaded", "active", "enabled"), 1000, False, True, (), "ours")
LATE = (1, "context deadline exceeded")


class OneManager:
    """A swarm that is well until a test changes its `engine` or its `facts`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.engine, self.facts = PretendedEngine("manager1"), WELL
        self.engine.lists("version", {"Version": "26.1.5+dfsg1"})
        self.engine.lists("info", {"LocalNodeState": "active", "Error": ""})
        self.engine.knows("node ls", "id manager1 Ready Active Leader")
        monkeypatch.setattr(checker, "facts_of", lambda *_: self.facts)
        monkeypatch.setattr(checker, "state_of", lambda _: STATE)
        monkeypatch.setattr(checker.Checkup, "_fates", {})
        monkeypatch.setattr(Probed, "blind", lambda *_: UNSAID)

    def look(self, version: str = "") -> Result:
        return checker.Checkup(pretended.managers({"manager1": self.engine}), STATE, WEB, version).result()


@pytest.fixture
def swarm(monkeypatch: pytest.MonkeyPatch) -> OneManager:
    return OneManager(monkeypatch)


@pytest.mark.parametrize(
    ("planted", "words"),
    [
        ({"expired": True}, "certificate has expired"),
        ({"missing": (LOG,)}, "lacks raft/"),
        ({"settings": '{"live-restore": true}'}, "daemon.json"),
        ({"settings": "{,}"}, "daemon.json"),
        ({"unconfigured": ("docker.io", "runc")}, "half installed"),
        ({"settings": '{"data-root": "/srv/empty"}'}, "data-root"),
        ({"unit": ("not-found", "active")}, "not-found"),
        ({"by_hand": True}, "by hand"),
        ({"refusal": "no such option: live_restore"}, "dockerd rejects"),
        ({"swarm": "theirs"}, "another swarm"),
    ],
)
def test_what_the_list_of_nodes_does_not_show_is_wrong(swarm: OneManager, planted: dict[str, Any], words: str) -> None:
    swarm.facts = replace(WELL, settings='{"live-restore": false}')
    assert swarm.look().outlook(0) is Outlook.SOLVED
    swarm.facts = replace(WELL, **planted)
    found = swarm.look()
    assert found.outlook(0) is Outlook.WRONG
    assert words in str(found.findings[0].what)


def test_an_upgrade_is_done_when_the_new_engine_runs(swarm: OneManager) -> None:
    assert swarm.look("26.1.5").outlook(0) is Outlook.SOLVED
    assert swarm.look("28.5.2").outlook(0) is Outlook.WRONG


def test_a_manager_that_waits_for_a_leader_heals_and_then_is_wrong(swarm: OneManager) -> None:
    swarm.facts = replace(WELL, leaderless=True)
    swarm.engine.knows("info", LATE)
    swarm.engine.knows("node ls", LATE)
    assert swarm.look().outlook(0) is Outlook.HEALING
    assert swarm.look().outlook(HEALING_SECONDS) is Outlook.WRONG


def test_an_engine_that_answers_nothing_is_never_a_wrong_solution(swarm: OneManager) -> None:
    swarm.engine.fails(LATE[1])
    assert swarm.look().outlook(0) is Outlook.HEALING
    with pytest.raises(LabBroken, match="is running on manager1 but does not answer"):
        swarm.look().outlook(HEALING_SECONDS)


def test_a_machine_that_goes_during_the_look_is_not_healing(swarm: OneManager, monkeypatch: pytest.MonkeyPatch) -> None:
    def gone(*_: object) -> Message:
        raise MachineUnreachable(said("gone"))

    monkeypatch.setattr(Probed, "blind", gone)
    with pytest.raises(MachineUnreachable):
        swarm.look()


@pytest.mark.parametrize(("kind", "at_first"), [("network", Outlook.HEALING), ("service", Outlook.WRONG)])
def test_only_a_network_too_many_may_go_by_itself(
    swarm: OneManager, monkeypatch: pytest.MonkeyPatch, kind: str, at_first: Outlook
) -> None:
    monkeypatch.setattr(checker, "state_of", lambda _: ClusterState((*STATE.objects, SwarmObject(kind, "a", "b", {}))))
    assert swarm.look().outlook(0) is at_first
    assert swarm.look().outlook(HEALING_SECONDS) is Outlook.WRONG


def test_a_dead_member_of_another_name_is_wrong(swarm: OneManager) -> None:
    swarm.engine.knows("node ls", "id manager1 Ready Active Leader\nid2 old Down Active Unreachable")
    assert swarm.look().outlook(0) is Outlook.WRONG
    assert "old is listed" in str(swarm.look().findings[0].what)


@pytest.mark.parametrize("words", [LATE[1], "Error response from daemon: The swarm does not have a leader."])
def test_no_leader_says_when_it_rests_on_time_outs(swarm: OneManager, words: str) -> None:
    swarm.engine.knows("node ls", (1, words))
    assert ("--timeout-scale" in str(swarm.look().findings[-1].why)) is (words == LATE[1])


def test_time_outs_alone_are_never_a_wrong_solution(swarm: OneManager) -> None:
    swarm.engine.knows("node ls", LATE)
    with pytest.raises(LabBroken, match="does not answer"):
        swarm.look().outlook(HEALING_SECONDS)


def test_nor_is_a_probe_that_got_no_time(swarm: OneManager, monkeypatch: pytest.MonkeyPatch) -> None:
    def late(*_: object) -> Message:
        raise ProbeSilent("manager1")

    monkeypatch.setattr(Probed, "blind", late)
    swarm.engine.knows("service ps", LATE)
    with pytest.raises(LabBroken, match="does not answer"):
        swarm.look().outlook(HEALING_SECONDS)
