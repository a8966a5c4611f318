"""The nightly upgrade drills store every result, and detect each publicly reported Docker bug exactly if it occurs."""

from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from fakes.drilled.upgrades import VERSIONS, decided, done, step
from fresh import junit
from nightly import runner
from nightly.record import Counts
from nightly.upgrades import page, plans, record
from nightly.upgrades.__main__ import as_junit_case, missing_drills
from nightly.upgrades.plans import PlannedPair, Variant
from nightly.upgrades.record import DrilledPair
from nightly.upgrades.reported_bugs import REPORTED_BUGS, find_reproduced
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.move_plan import SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import Call, Decision, RollbackMethod, RollbackResult, UpgradeOutcome
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.judge.attribution import difference_finding
from swarmdrill._internal.pipeline.request.drill_file import read_drill

FOUR = ("20.10.5", "20.10.24", "26.1.5", "28.5.2")
ROSTER = SwarmSize(2, 0)
BY_BACKUP = RollbackResult(RollbackMethod.BACKUP, 2, True, "")


def upgrade_outcome(
    first: dict[str, Any] | None = None, last: dict[str, Any] | None = None, **changed: Any
) -> UpgradeOutcome:
    """Return the outcome of a successful two-step upgrade, with the given changes.

    `first` and `last` override fields of the two steps. A step's check fields (`ingress`, `members`, `serving`,
    `discovery`) hold the failure, or "" if the check passed. `changed` overrides the results: `way_back` has the
    rollbacks, `changes` the differences in the swarm's state, and `silent` the targets whose monitoring stopped.
    """
    healthy_step = {"ingress": "", "calls": [Call("promote", "manager1")]}
    fields = {
        "request": UpgradeRequest(VERSIONS, ROSTER.parse_moves("follower1,leader")),
        "roster": ROSTER,
        "steps": [step(**healthy_step | (first or {})), step(**healthy_step | (last or {}))],
        "way_back": [RollbackResult(RollbackMethod.ENGINES, 2, True, "", read=True), BY_BACKUP],
    }
    return decided(done(**fields | changed))


def engines(*, read: bool | None) -> list[RollbackResult]:
    """Return a failed rollback by downgrade, and a successful one from the backup.

    `read` is whether the old engines loaded every object, or None if that is unknown.
    """
    return [RollbackResult(RollbackMethod.ENGINES, 2, False, "refused", read=read), BY_BACKUP]


# An outcome that shows each bug, by its id. E4: the old engine cannot read the upgraded state.
WITH_BUG = {
    "E4": upgrade_outcome(way_back=engines(read=False)),
    "moby#35941": upgrade_outcome({"ingress": "not joined"}),
    "moby#36712": upgrade_outcome(steps=[step(problem="docker does not start")]),
    "moby#38124": upgrade_outcome({"calls": [Call("promote", "manager1", "no leader")]}),
    "swarmsible#11": upgrade_outcome({"members": "the id of manager1 is listed for manager2"}),
    "swarmkit#2284": upgrade_outcome(compared=False, changes=[difference_finding(message("nobody manages the swarm"))]),
    "moby#38014": upgrade_outcome(changes=[difference_finding(message("service/oom is another one"))]),
    "moby#47331": upgrade_outcome(last={"serving": "host-bits does not run"}),
}


class TestReportedBugs:
    @pytest.mark.parametrize("trouble", REPORTED_BUGS, ids=lambda each: each.id)
    def test_bug_is_reported_only_when_it_occurs(self, trouble: Any) -> None:
        for variant in trouble.variants:
            assert find_reproduced(upgrade_outcome(), variant)[trouble.id] is False
            assert find_reproduced(WITH_BUG[trouble.id], variant)[trouble.id] is True

    @pytest.mark.parametrize(
        "found",
        [
            upgrade_outcome({"discovery": "manager1 does not find web"}),
            upgrade_outcome(way_back=engines(read=True)),
            upgrade_outcome(way_back=engines(read=None)),
            upgrade_outcome({"calls": [Call("scale", "manager1", "refused")]}),
            upgrade_outcome(last={"ingress": "not joined", "calls": [Call("promote", "manager1", "no leader")]}),
            upgrade_outcome(last={"serving": "web does not run"}),
        ],
    )
    def test_unrelated_fault_matches_no_reported_bug(self, found: UpgradeOutcome) -> None:
        assert not any(seen for variant in Variant for seen in find_reproduced(found, variant).values())

    def test_untested_bug_has_no_verdict(self) -> None:
        # The upgrade stopped before the other bugs could show.
        assert find_reproduced(WITH_BUG["moby#36712"], Variant.LEADER_FIRST) == {"moby#36712": True}
        # Monitoring stopped, so the drill is undecided.
        assert find_reproduced(upgrade_outcome(silent=["the page"]), Variant.LEADER_FIRST) == {}
        # The upgrade itself lost an object, so the failed rollback proves nothing.
        lost = upgrade_outcome(
            changes=[difference_finding(message("config/page is lost"))], way_back=engines(read=False)
        )
        assert "E4" not in find_reproduced(lost, Variant.LEADER_LAST)
        # This bug needs the leader to be upgraded first.
        assert "swarmsible#11" not in find_reproduced(upgrade_outcome(), Variant.LEADER_LAST)
        # In this variant, only E4 applies to a downgrade.
        assert find_reproduced(replace(upgrade_outcome(), versions=VERSIONS[::-1]), Variant.LEADER_LAST) == {
            "E4": False
        }


def pair(found: UpgradeOutcome | str, before: str = "26.1.5") -> DrilledPair:
    """Return the record of an upgrade drill from version `before` to 28.5.2. `found` is the drill's outcome, or a
    string that says why there is none.
    """
    return record.build_record(PlannedPair(before, "28.5.2", Variant.LEADER_LAST), "abc", found)


def test_page_shows_every_stored_outcome(tmp_path: Path) -> None:
    record.append_records([pair(upgrade_outcome()), pair(WITH_BUG["moby#35941"])], tmp_path / "kept.json")
    record.append_records([pair("the lab broke"), pair(WITH_BUG["E4"], "20.10.24")], tmp_path / "kept.json")
    records = record.read_records(tmp_path / "kept.json")
    text = page.update_page(f"{page.BEGIN}\n{page.END}\n", records)
    assert "| 20.10.24 | 28.5.2 | ✓ GO 1 of 1 | packages replaced | 0.0 s | 0.4 s | 0 of 1 |" in text
    assert "| 26.1.5 | 28.5.2 | ✓ GO 1 of 3, ✗ NO-GO 1 of 3, ? UNKNOWN 1 of 3 |" in text
    assert "| sometimes: 1 of 3 drills across 2 version pairs | 26.1.5 to 28.5.2, leader last |" in text
    assert all(
        words in text for words in ("not joined", "the lab broke", "without a restore failed: refused", "| not tried |")
    )
    marks = [each.text for each in ElementTree.fromstring(page.picture(records)).iter() if each.text in {*"✓✗?"}]
    assert "".join(marks) == "✓" + "✓✗?" + "✓✗?", "one pair, the other, and the legend"


def test_only_drills_without_a_decision_are_repeated() -> None:
    one = PlannedPair("26.1.5", "28.5.2", Variant.LEADER_LAST)
    records = [pair(WITH_BUG["moby#35941"]), pair("the lab broke")]
    assert [each.verdict for each in records] == [Decision.NO_GO, Decision.UNKNOWN]
    assert (missing_drills([one], records), missing_drills([one, one], records)) == ([], [one])


def test_nightly_fails_on_an_undecided_drill_but_not_on_a_no_go(tmp_path: Path) -> None:
    records = [pair(upgrade_outcome()), pair(WITH_BUG["moby#35941"]), pair("the lab broke")]
    junit.write(tmp_path / "upgrades.xml", [*map(as_junit_case, records)])
    # Two passed, one failed, none skipped.
    assert runner.count_tests(tmp_path / "upgrades.xml") == Counts(2, 1, 0)


def test_three_trials_cover_every_order_of_every_pair(tmp_path: Path) -> None:
    # 12 ordered pairs of versions, each with 3 upgrade orders.
    assert len({*plans.plan_standard_drills(FOUR, 3)}) == 36
    bug_drills = [*plans.plan_bug_drills(FOUR)]
    assert {each.variant for each in bug_drills} == {*Variant} - {*plans.ORDERS}
    for each in bug_drills:
        # `words` are the command's arguments.
        assert read_drill(Path(each.words(tmp_path)[-1].removeprefix("--drill="))).drill.prepare


def test_page_matches_the_stored_records() -> None:
    assert page.is_up_to_date(), "run: python -m nightly.upgrades --docs"
