"""The ways between versions: every drill counts, and each trouble is told apart in two worlds."""

from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from fresh import junit
from nightly import night
from nightly.record import Counts
from nightly.upgrades import page, plans, record
from nightly.upgrades.__main__ import as_case, lacking
from nightly.upgrades.plans import PlannedPair, Variant
from nightly.upgrades.record import DrilledPair
from nightly.upgrades.troubles import TROUBLES, verdicts
from pretended.drilled.upgrades import VERSIONS, decided, done, step
from swarmdrill.base.messages import said
from swarmdrill.drill.request.drill_file import read_drill
from swarmdrill.upgrade.comparison import Regression
from swarmdrill.upgrade.moves import Roster
from swarmdrill.upgrade.outcome import Call, Decision, RollbackMethod, RollbackResult, UpgradeOutcome
from swarmdrill.upgrade.request import UpgradeRequest

FOUR = ("20.10.5", "20.10.24", "26.1.5", "28.5.2")
ROSTER = Roster(2, 0)
BY_BACKUP = RollbackResult(RollbackMethod.BACKUP, 2, True, "")


def drilled(first: dict[str, Any] | None = None, last: dict[str, Any] | None = None, **changed: Any) -> UpgradeOutcome:
    """Two steps that went well, but for what a test changes."""
    well = {"ingress": "", "calls": [Call("promote", "manager1")]}
    found = {
        "request": UpgradeRequest(VERSIONS, ROSTER.read("follower1,leader")),
        "roster": ROSTER,
        "steps": [step(**well | (first or {})), step(**well | (last or {}))],
        "way_back": [RollbackResult(RollbackMethod.ENGINES, 2, True, "", read=True), BY_BACKUP],
    }
    return decided(done(**found | changed))


def engines(*, read: bool | None) -> list[RollbackResult]:
    return [RollbackResult(RollbackMethod.ENGINES, 2, False, "refused", read=read), BY_BACKUP]


OTHER_WORLDS = {
    "E4": drilled(way_back=engines(read=False)),
    "moby#35941": drilled({"ingress": "not joined"}),
    "moby#36712": drilled(steps=[step(problem="docker does not start")]),
    "moby#38124": drilled({"calls": [Call("promote", "manager1", "no leader")]}),
    "swarmsible#11": drilled({"members": "the id of manager1 is listed for manager2"}),
    "swarmkit#2284": drilled(compared=False, changes=[Regression(said("nobody manages the swarm"))]),
    "moby#38014": drilled(changes=[Regression(said("service/oom is another one"))]),
    "moby#47331": drilled(last={"serving": "host-bits does not run"}),
}


class TestTroubles:
    @pytest.mark.parametrize("trouble", TROUBLES, ids=lambda each: each.id)
    def test_two_worlds_are_told_apart(self, trouble: Any) -> None:
        for variant in trouble.variants:
            assert verdicts(drilled(), variant)[trouble.id] is False
            assert verdicts(OTHER_WORLDS[trouble.id], variant)[trouble.id] is True

    @pytest.mark.parametrize(
        "found",
        [
            drilled({"discovery": "manager1 does not find web"}),
            drilled(way_back=engines(read=True)),
            drilled(way_back=engines(read=None)),
            drilled({"calls": [Call("scale", "manager1", "refused")]}),
            drilled(last={"ingress": "not joined", "calls": [Call("promote", "manager1", "no leader")]}),
            drilled(last={"serving": "web does not run"}),
        ],
    )
    def test_another_fault_is_none_of_them(self, found: UpgradeOutcome) -> None:
        assert not any(seen for variant in Variant for seen in verdicts(found, variant).values())

    def test_what_was_not_tried_has_no_verdict(self) -> None:
        assert verdicts(OTHER_WORLDS["moby#36712"], Variant.LEADER_FIRST) == {"moby#36712": True}
        assert verdicts(drilled(silent=["the page"]), Variant.LEADER_FIRST) == {}
        lost = drilled(changes=[Regression(said("config/page is lost"))], way_back=engines(read=False))
        assert "E4" not in verdicts(lost, Variant.LEADER_LAST)
        assert "swarmsible#11" not in verdicts(drilled(), Variant.LEADER_LAST)
        assert verdicts(replace(drilled(), versions=VERSIONS[::-1]), Variant.LEADER_LAST) == {"E4": False}


def pair(found: UpgradeOutcome | str, before: str = "26.1.5") -> DrilledPair:
    return record.of(PlannedPair(before, "28.5.2", Variant.LEADER_LAST), "abc", found)


def test_no_outcome_is_lost(tmp_path: Path) -> None:
    record.keep([pair(drilled()), pair(OTHER_WORLDS["moby#35941"])], tmp_path / "kept.json")
    record.keep([pair("the lab broke"), pair(OTHER_WORLDS["E4"], "20.10.24")], tmp_path / "kept.json")
    records = record.kept(tmp_path / "kept.json")
    text = page.with_pairs(f"{page.BEGIN}\n{page.END}\n", records)
    assert "| 20.10.24 | 28.5.2 | ✓ GO 1 of 1 | packages replaced | 0.0 s | 0.4 s | 0 of 1 |" in text
    assert "| 26.1.5 | 28.5.2 | ✓ GO 1 of 3, ✗ NO-GO 1 of 3, ? UNKNOWN 1 of 3 |" in text
    assert "| sometimes: 1 of 3 drills across 2 version pairs | 26.1.5 to 28.5.2, leader last |" in text
    assert all(
        words in text for words in ("not joined", "the lab broke", "without a restore failed: refused", "| not tried |")
    )
    marks = [each.text for each in ElementTree.fromstring(page.picture(records)).iter() if each.text in {*"✓✗?"}]
    assert "".join(marks) == "✓" + "✓✗?" + "✓✗?", "one pair, the other, and the legend"


def test_only_a_drill_without_a_decision_is_made_again() -> None:
    one = PlannedPair("26.1.5", "28.5.2", Variant.LEADER_LAST)
    records = [pair(OTHER_WORLDS["moby#35941"]), pair("the lab broke")]
    assert [each.verdict for each in records] == [Decision.NO_GO, Decision.UNKNOWN]
    assert (lacking([one], records), lacking([one, one], records)) == ([], [one])


def test_a_night_is_red_for_a_drill_without_a_decision_and_not_for_a_no_go(tmp_path: Path) -> None:
    records = [pair(drilled()), pair(OTHER_WORLDS["moby#35941"]), pair("the lab broke")]
    junit.write(tmp_path / "upgrades.xml", [*map(as_case, records)])
    assert night.counts(tmp_path / "upgrades.xml") == Counts(2, 1, 0)


def test_three_trials_are_every_order_of_every_pair(tmp_path: Path) -> None:
    assert len({*plans.planned(FOUR, 3)}) == 36
    troubling = [*plans.troubling(FOUR)]
    assert {each.variant for each in troubling} == {*Variant} - {*plans.ORDERS}
    for each in troubling:
        assert read_drill(Path(each.words(tmp_path)[-1].removeprefix("--drill="))).drill.prepare


def test_the_page_says_what_is_kept() -> None:
    assert page.check(), "run: python -m nightly.upgrades --docs"
