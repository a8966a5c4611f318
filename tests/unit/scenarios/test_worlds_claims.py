"""Run the scenario that tests each claim (statement about Docker) on two simulated swarms (worlds),
one where the claim holds and one where it does not.

In the usual world, the claim has the outcome that claims.toml expects. The other world gives the opposite one.
`CASES` names each claim's scenario (a key of `DRILLS`), and the setups of its two worlds (`usual` and `other`).
"""

from pathlib import Path

import pytest

from fakes.clock import FakeClock
from fakes.verdict_checks.claims import CASES
from fakes.verdict_checks.drills import DRILLS
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results.claims import all_claims


@pytest.mark.parametrize("claim", CASES)
def test_scenario_gives_opposite_verdicts_in_the_two_worlds(claim: str, fake_time: FakeClock, tmp_path: Path) -> None:
    case = CASES[claim]
    scenario = DRILLS[case.drill]
    other_scenario = DRILLS[case.other_drill or case.drill]  # the other world may need other parameters
    expected = all_claims()[claim].expected_outcome(scenario.engine)

    usual = scenario.run(fake_time, tmp_path, setup=case.usual)
    other = other_scenario.run(fake_time, tmp_path, setup=case.other)

    assert usual.record.status == "passed", str(usual)
    assert usual.outcome_of(claim) in (Outcome.HELD, Outcome.REFUTED), str(usual)
    opposite = Outcome.REFUTED if usual.outcome_of(claim) is Outcome.HELD else Outcome.HELD
    assert other.outcome_of(claim) is opposite, str(other)
    # A claim that is expected to vary may have either outcome in either world.
    if expected is not Outcome.VARIED:
        assert usual.outcome_of(claim) == expected, str(usual)
        assert other.record.status == "failed", str(other)


def test_every_testable_claim_has_two_worlds(capsys: pytest.CaptureFixture[str]) -> None:
    testable_claims = {id_ for id_, claim in all_claims().items() if not claim.out_of_reach}
    with capsys.disabled():
        print(f"\n{len(testable_claims & CASES.keys())} of {len(testable_claims)} claims have two worlds")
    assert testable_claims == CASES.keys(), "give it two worlds, in tests/fakes/verdict_checks/claims.py"
