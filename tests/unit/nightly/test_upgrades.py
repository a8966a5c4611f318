"""The nightly upgrade drills store every result, and detect each publicly reported Docker bug exactly if it occurs.

A drill upgrades a swarm from one Docker version to another (a pair), in a `Variant`: a node order or special workload.
`find_reproduced` maps the id of each bug that a drill could have shown to whether it occurred. A drill's verdict is GO
(the upgrade is safe), NO-GO, or UNKNOWN (the drill could not tell).

After the upgrade, a drill tries two rollbacks: installing the old engines again (a downgrade), and restoring a backup.
"""

from dataclasses import replace
from pathlib import Path
from typing import Any
from xml.etree import ElementTree

import pytest

from fakes.drilled.upgrades import VERSIONS, decide_outcome, step, successful_upgrade
from nightly.upgrades import page, plans, record
from nightly.upgrades.plans import PlannedPair, Variant
from nightly.upgrades.record import DrilledPair
from nightly.upgrades.reported_bugs import REPORTED_BUGS, find_reproduced
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.move_plan import SwarmSize
from swarmdrill._internal.commands.upgrade.outcome import Call, Decision, RollbackMethod, RollbackResult, UpgradeOutcome
from swarmdrill._internal.commands.upgrade.request import UpgradeRequest
from swarmdrill._internal.judge.attribution import difference_finding
from swarmdrill._internal.request.drill_file import read_drill

FOUR_VERSIONS = ("20.10.5", "20.10.24", "26.1.5", "28.5.2")
SWARM_SIZE = SwarmSize(managers=2, workers=0)
# In a `RollbackResult`, `after` is the number of upgrade steps before it, and `found` describes the result.
# `read` says whether the old engines loaded every object of the upgraded state.
SUCCESSFUL_DOWNGRADE = RollbackResult(RollbackMethod.ENGINES, after=2, works=True, found="", read=True)
ROLLBACK_FROM_BACKUP = RollbackResult(RollbackMethod.BACKUP, after=2, works=True, found="")


def upgrade_outcome(
    first_step: dict[str, Any] | None = None, last_step: dict[str, Any] | None = None, **overrides: Any
) -> UpgradeOutcome:
    """Return the outcome of a successful two-step upgrade, with the given changes.

    `first_step` and `last_step` override fields of the two steps, each of which upgrades one manager:

    - `ingress`, `members`, `serving`, `discovery`: the failure of that check after the step, or "" if it passed.
    - `calls`: the management commands that were tried after the step, each with its `problem` if it failed.

    `overrides` replace fields of the outcome:

    - `way_back`: the results of the rollbacks.
    - `changes`: the differences in the swarm's state after the upgrade.
    - `silent`: the targets whose monitoring stopped.
    """
    healthy_step = {"ingress": "", "calls": [Call("promote", "manager1")]}
    first_step_fields = healthy_step | (first_step or {})
    last_step_fields = healthy_step | (last_step or {})
    fields = {
        "request": UpgradeRequest(VERSIONS, SWARM_SIZE.parse_moves("follower1,leader")),
        "roster": SWARM_SIZE,
        "steps": [step(**first_step_fields), step(**last_step_fields)],
        "way_back": [SUCCESSFUL_DOWNGRADE, ROLLBACK_FROM_BACKUP],
    }
    fields.update(overrides)
    return decide_outcome(successful_upgrade(**fields))


def failed_downgrade(*, old_engines_read_state: bool | None) -> list[RollbackResult]:
    """Return a failed rollback by downgrade, and a successful one from the backup.

    `old_engines_read_state` is whether the old engines loaded every object, or None if that is unknown.
    """
    return [
        RollbackResult(RollbackMethod.ENGINES, after=2, works=False, found="refused", read=old_engines_read_state),
        ROLLBACK_FROM_BACKUP,
    ]


# An outcome that shows each bug, by its id. Versions are mixed after the first step, and equal after the last.
OUTCOME_BY_BUG = {
    # The old engine cannot read the upgraded state.
    "E4": upgrade_outcome(way_back=failed_downgrade(old_engines_read_state=False)),
    # A manager that is upgraded before the others has no ingress network.
    "moby#35941": upgrade_outcome(first_step={"ingress": "not joined"}),
    # A manager does not come back, which stops the upgrade.
    "moby#36712": upgrade_outcome(steps=[step(problem="docker does not start")]),
    # A membership change fails while versions are mixed.
    "moby#38124": upgrade_outcome(first_step={"calls": [Call("promote", "manager1", problem="no leader")]}),
    # If the leader is upgraded first, a node is listed with another node's id.
    "swarmsible#11": upgrade_outcome(first_step={"members": "the id of manager1 is listed for manager2"}),
    # The swarm is lost: no manager answers, so its state cannot be compared.
    "swarmkit#2284": upgrade_outcome(compared=False, changes=[difference_finding(message("nobody manages the swarm"))]),
    # A downgrade changes an object whose options the older version lacks.
    "moby#38014": upgrade_outcome(changes=[difference_finding(message("service/oom is another one"))]),
    # The service `host-bits`, whose subnet has host bits set, no longer runs.
    "moby#47331": upgrade_outcome(last_step={"serving": "host-bits does not run"}),
}


class TestReportedBugs:
    @pytest.mark.parametrize("bug", REPORTED_BUGS, ids=lambda each: each.id)
    def test_bug_is_reported_only_when_it_occurs(self, bug: Any) -> None:
        for variant in bug.variants:  # the variants in which this bug can occur
            assert find_reproduced(upgrade_outcome(), variant)[bug.id] is False
            assert find_reproduced(OUTCOME_BY_BUG[bug.id], variant)[bug.id] is True

    @pytest.mark.parametrize(
        "outcome",
        [
            pytest.param(upgrade_outcome(first_step={"discovery": "manager1 does not find web"}), id="discovery fails"),
            # E4 needs old engines that are known not to have read the state.
            pytest.param(
                upgrade_outcome(way_back=failed_downgrade(old_engines_read_state=True)),
                id="downgrade fails after reading the state",
            ),
            pytest.param(
                upgrade_outcome(way_back=failed_downgrade(old_engines_read_state=None)),
                id="downgrade fails for an unknown reason",
            ),
            # moby#38124 concerns only membership changes.
            pytest.param(
                upgrade_outcome(first_step={"calls": [Call("scale", "manager1", problem="refused")]}),
                id="another command is refused",
            ),
            # moby#35941 and moby#38124 need mixed versions, which end with the last step.
            pytest.param(
                upgrade_outcome(
                    last_step={"ingress": "not joined", "calls": [Call("promote", "manager1", problem="no leader")]}
                ),
                id="symptoms in the wrong step",
            ),
            # moby#47331 concerns only the service `host-bits`.
            pytest.param(upgrade_outcome(last_step={"serving": "web does not run"}), id="another service is down"),
        ],
    )
    def test_unrelated_fault_matches_no_reported_bug(self, outcome: UpgradeOutcome) -> None:
        for variant in Variant:
            assert not any(find_reproduced(outcome, variant).values())


class TestUntestedBugs:
    """A bug that the drill could not have shown is left out of the result, rather than reported as absent."""

    def test_stopped_upgrade_tests_only_the_bug_that_stopped_it(self) -> None:
        assert find_reproduced(OUTCOME_BY_BUG["moby#36712"], Variant.LEADER_FIRST) == {"moby#36712": True}

    def test_drill_whose_monitoring_stopped_tests_no_bug(self) -> None:
        assert find_reproduced(upgrade_outcome(silent=["the page"]), Variant.LEADER_FIRST) == {}

    def test_failed_downgrade_proves_nothing_if_the_upgrade_lost_an_object(self) -> None:
        """The object may be missing after the downgrade because the upgrade lost it, and not because of E4."""
        lost_config = difference_finding(message("config/page is lost"))
        outcome = upgrade_outcome(changes=[lost_config], way_back=failed_downgrade(old_engines_read_state=False))
        assert "E4" not in find_reproduced(outcome, Variant.LEADER_LAST)

    def test_bug_that_needs_the_leader_upgraded_first_is_not_tested_in_another_order(self) -> None:
        assert "swarmsible#11" not in find_reproduced(upgrade_outcome(), Variant.LEADER_LAST)

    def test_downgrade_with_the_leader_last_tests_only_whether_the_old_engine_reads_the_state(self) -> None:
        """Only E4 (the old engine cannot read the state) applies to this drill, and it did not occur."""
        downgrade = replace(upgrade_outcome(), versions=VERSIONS[::-1])
        assert find_reproduced(downgrade, Variant.LEADER_LAST) == {"E4": False}


def make_record(outcome: UpgradeOutcome | str, from_version: str = "26.1.5") -> DrilledPair:
    """Return the record of an upgrade drill to 28.5.2. A string as `outcome` says why the drill has no outcome."""
    commit = "abc"
    return record.build_record(PlannedPair(from_version, "28.5.2", Variant.LEADER_LAST), commit, outcome)


@pytest.fixture
def stored_records(tmp_path: Path) -> Any:
    """Four records, stored in two batches and read back: a GO, a NO-GO and an UNKNOWN from 26.1.5, and a GO from
    20.10.24. The last is a GO although its downgrade failed, because the rollback from the backup worked.
    """
    records_file = tmp_path / "records.json"
    record.append_records([make_record(upgrade_outcome()), make_record(OUTCOME_BY_BUG["moby#35941"])], records_file)
    record.append_records(
        [make_record("the lab broke"), make_record(OUTCOME_BY_BUG["E4"], from_version="20.10.24")], records_file
    )
    return record.read_records(records_file)


def test_page_shows_every_stored_outcome(stored_records: Any) -> None:
    empty_page = f"{page.BEGIN}\n{page.END}\n"  # the tables go between these two markers
    text = page.update_page(empty_page, stored_records)
    # The first table has a row for each pair of versions. Its columns are: from, to, decisions, upgrade method,
    # management outage, service outage, and the rollbacks that worked without a restore.
    # The outages are the defaults of the fake `step`. The one downgrade failed, hence "0 of 1".
    assert "| 20.10.24 | 28.5.2 | ✓ GO 1 of 1 | packages replaced | 0.0 s | 0.4 s | 0 of 1 |" in text
    assert "| 26.1.5 | 28.5.2 | ✓ GO 1 of 3, ✗ NO-GO 1 of 3, ? UNKNOWN 1 of 3 |" in text
    # The second table has a row for each bug. Here, moby#35941 occurred in one of the three drills with an outcome
    # (the UNKNOWN has none).
    assert "| sometimes: 1 of 3 drills across 2 version pairs | 26.1.5 to 28.5.2, leader last |" in text
    assert "| not tried |" in text
    # The errors of single drills are counted above, and their text stays in the raw data.
    for error in ("not joined", "the lab broke"):
        assert error in str(stored_records)
        assert error not in text


def test_picture_has_a_symbol_for_every_stored_outcome(stored_records: Any) -> None:
    svg = ElementTree.fromstring(page.picture(stored_records))
    symbols = [element.text for element in svg.iter() if element.text in ("✓", "✗", "?")]
    assert "".join(symbols) == "✓" + "✓✗?" + "✓✗?", "the drill from 20.10.24, the three from 26.1.5, and the legend"


def test_drill_without_an_outcome_is_undecided() -> None:
    records = [make_record(OUTCOME_BY_BUG["moby#35941"]), make_record("the lab broke")]
    assert [each.verdict for each in records] == [Decision.NO_GO, Decision.UNKNOWN]


def test_three_trials_cover_every_order_of_every_pair() -> None:
    # Four versions give 4 * 3 ordered pairs. Each of a pair's 3 trials upgrades the nodes in another order.
    assert len({*plans.plan_standard_drills(FOUR_VERSIONS, 3)}) == 36


def test_bug_drills_cover_the_other_variants_and_have_prepare_steps(tmp_path: Path) -> None:
    bug_drills = [*plans.plan_bug_drills(FOUR_VERSIONS)]
    # `ORDERS` are the variants that differ only in node order. The others need a special workload.
    assert {each.variant for each in bug_drills} == {*Variant} - {*plans.ORDERS}
    for planned in bug_drills:
        *_, drill_option = planned.build_arguments(tmp_path)  # the command's arguments
        drill_file = Path(drill_option.removeprefix("--drill="))
        assert read_drill(drill_file).spec.prepare


def test_picture_matches_the_stored_records() -> None:
    assert page.is_up_to_date(), "run: make pages"
