"""A scenario's verdict on a claim (a statement about Docker) is compared with the claim's expected outcome, after a
health check of the lab.

A `with use_judgement(...)` block stands for one run of a scenario. Inside it:

- `expect(claims, ..., holds=...)` gives a verdict on the claims: held or refuted.
- `with expecting(claims, ...)` gives a verdict too: held if its block completes, and refuted if a check in it fails.
- `require(..., holds=...)` checks a precondition, and gives no verdict.

The claims' registry, claims.toml, has each claim's expected outcome. Any other outcome fails the scenario, unless the
claim is expected to vary.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import (
    ClaimRefuted,
    ClaimUnexpectedlyHeld,
    ConditionNotMet,
    HarnessError,
    LabBroken,
)
from swarmdrill._internal.base.events import Event, Outcome, VerdictGiven
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.observe.assertions import (
    Judgement,
    check_lab_if_negative,
    expect,
    expected_claim_outcome,
    expecting,
    require,
    use_judgement,
)
from swarmdrill._internal.reports.results.claims import all_claims

# Claims that the registry expects to hold, to be refuted, and to vary.
TRUE_CLAIM, FALSE_CLAIM, VARYING_CLAIM = "D1", "E1", "R1"
OBSERVED = message("what was seen")
EXPECTED = message("what was expected")
DISK_FULL = message("manager2 has 0 MB left on its disk")


class FakeHealthCheck:
    """Reports a healthy lab until a test sets `problems`. `calls` counts the calls."""

    def __init__(self) -> None:
        self.problems: Message = NO_MESSAGE
        self.calls = 0

    def __call__(self) -> Message:
        self.calls += 1
        return self.problems


@pytest.fixture
def outcomes(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[Outcome]]:
    """The outcomes of all verdicts, in order."""
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    recorded: list[Outcome] = []

    def record(event: Event) -> None:
        if isinstance(event, VerdictGiven):
            recorded.append(event.outcome)

    trace.TRACE.subscribe(record)
    return recorded


@pytest.fixture
def health_check() -> FakeHealthCheck:
    return FakeHealthCheck()


def test_sample_claims_have_the_assumed_expectations() -> None:
    expected = [all_claims()[claim].expected_outcome("26.1.5") for claim in (TRUE_CLAIM, FALSE_CLAIM, VARYING_CLAIM)]
    assert expected == [Outcome.HELD, Outcome.REFUTED, Outcome.VARIED]


class TestIntermediateResult:
    def test_negative_result_on_an_unhealthy_lab_raises(self, health_check: FakeHealthCheck) -> None:
        """A result is a (success, evidence) pair. `check_lab_if_negative` returns it unchanged if it can be trusted."""
        with use_judgement(Judgement(find_lab_problems=health_check)):
            assert check_lab_if_negative((False, OBSERVED)) == (False, OBSERVED)
            health_check.problems = DISK_FULL  # from here on, only a positive result gets through
            assert check_lab_if_negative((True, OBSERVED)) == (True, OBSERVED)
            with pytest.raises(LabBroken, match="0 MB left"):
                check_lab_if_negative((False, OBSERVED))


class TestExpectedOutcomes:
    def test_known_wrong_claim_may_be_refuted(self, outcomes: list[Outcome]) -> None:
        with use_judgement(Judgement()):
            expect((FALSE_CLAIM,), EXPECTED, holds=False, observed=OBSERVED)
        assert outcomes == [Outcome.REFUTED]

    def test_claim_with_a_varying_outcome_may_hold_or_be_refuted(self, outcomes: list[Outcome]) -> None:
        with use_judgement(Judgement()):
            for holds in (True, False):
                expect((VARYING_CLAIM,), EXPECTED, holds=holds, observed=OBSERVED)
        assert outcomes == [Outcome.HELD, Outcome.REFUTED]

    def test_unexpectedly_held_claim_fails_the_scenario_at_its_end(self, outcomes: list[Outcome]) -> None:
        def scenario() -> None:
            expect((FALSE_CLAIM,), EXPECTED, holds=True, observed=OBSERVED)
            expect((TRUE_CLAIM,), EXPECTED, holds=True, observed=OBSERVED)

        with pytest.raises(ClaimUnexpectedlyHeld, match="E1 held") as raised, use_judgement(Judgement()):
            scenario()
        assert outcomes == [Outcome.HELD, Outcome.HELD], "the scenario continued to its second verdict"
        assert "D1" not in str(raised.value)

    def test_unexpectedly_refuted_claim_fails_at_once(self, outcomes: list[Outcome]) -> None:
        def scenario() -> None:
            expect((FALSE_CLAIM,), EXPECTED, holds=True, observed=OBSERVED)
            expect((TRUE_CLAIM, VARYING_CLAIM), EXPECTED, holds=False, observed=OBSERVED)
            raise AssertionError("the scenario continued")

        with pytest.raises(ClaimRefuted, match="D1 refuted"), use_judgement(Judgement()):
            scenario()
        assert outcomes == [Outcome.HELD, Outcome.REFUTED]

    def test_unexpected_outcome_outside_a_scenario_raises_at_once(self) -> None:
        with pytest.raises(ClaimUnexpectedlyHeld, match="E1 held"):
            expect((FALSE_CLAIM,), EXPECTED, holds=True, observed=OBSERVED)

    def test_failed_expecting_block_ends_the_scenario_even_if_refutation_is_expected(
        self, outcomes: list[Outcome]
    ) -> None:
        """Unlike a failed `expect`, the block has stopped partway, so the scenario cannot go on."""
        for claim in (FALSE_CLAIM, VARYING_CLAIM):
            with pytest.raises(ClaimRefuted), use_judgement(Judgement()), expecting((claim,), EXPECTED):
                raise ConditionNotMet(OBSERVED)
        assert outcomes == [Outcome.REFUTED] * 2

    def test_expectation_depends_on_the_scenarios_engine_version(self) -> None:
        """The registry expects this claim to hold in general, but to be refuted on Docker 20.10.24."""
        recorded = []
        for engine in ("20.10.24", "26.1.5"):
            with use_judgement(Judgement(engine_version=engine)):
                recorded.append(expected_claim_outcome("swarmkit#2959"))
        assert recorded == [Outcome.REFUTED, Outcome.HELD]
        assert expected_claim_outcome("swarmkit#2959") is Outcome.HELD, "outside a scenario, no engine version applies"

    def test_unknown_claim_is_expected_to_hold(self) -> None:
        assert expected_claim_outcome("OURS-1") is Outcome.HELD


class TestUnhealthyLab:
    @pytest.mark.parametrize("holds", [True, False])
    def test_expect_gives_an_unknown_outcome(
        self, outcomes: list[Outcome], health_check: FakeHealthCheck, *, holds: bool
    ) -> None:
        health_check.problems = DISK_FULL
        with (
            pytest.raises(LabBroken, match="is unhealthy, so there is no verdict: manager2 has 0 MB left"),
            use_judgement(Judgement(find_lab_problems=health_check)),
        ):
            expect((TRUE_CLAIM,), EXPECTED, holds=holds, observed=OBSERVED)
        assert outcomes == [Outcome.UNKNOWN]

    @pytest.mark.parametrize("holds", [True, False])
    def test_expecting_gives_an_unknown_outcome(
        self, outcomes: list[Outcome], health_check: FakeHealthCheck, *, holds: bool
    ) -> None:
        health_check.problems = DISK_FULL
        with (
            pytest.raises(LabBroken, match="manager2"),
            use_judgement(Judgement(find_lab_problems=health_check)),
            expecting((TRUE_CLAIM,), EXPECTED),
        ):
            require(EXPECTED, holds=holds, observed=OBSERVED)
        assert outcomes == [Outcome.UNKNOWN]

    def test_failed_require_is_a_broken_lab(self, health_check: FakeHealthCheck) -> None:
        health_check.problems = DISK_FULL
        with (
            pytest.raises(LabBroken, match=r"manager2.*what was seen"),
            use_judgement(Judgement(find_lab_problems=health_check)),
        ):
            require(EXPECTED, holds=False, observed=OBSERVED)

    def test_verdict_given_before_the_lab_became_unhealthy_is_kept(
        self, outcomes: list[Outcome], health_check: FakeHealthCheck
    ) -> None:
        def scenario() -> None:
            try:
                expect((TRUE_CLAIM,), EXPECTED, holds=False, observed=OBSERVED)
            finally:
                health_check.problems = DISK_FULL

        with pytest.raises(ClaimRefuted), use_judgement(Judgement(find_lab_problems=health_check)):
            scenario()
        assert outcomes == [Outcome.REFUTED]
        assert health_check.calls == 1, "the health check ran only before the verdict"

    def test_lab_error_skips_the_health_check(self, outcomes: list[Outcome], health_check: FakeHealthCheck) -> None:
        with (
            pytest.raises(LabBroken, match="gone"),
            use_judgement(Judgement(find_lab_problems=health_check)),
            expecting((TRUE_CLAIM,), EXPECTED),
        ):
            raise LabBroken(message("manager1 is gone"))
        assert outcomes == [Outcome.UNKNOWN]
        assert health_check.calls == 0


class TestAssertionOrigin:
    """Only the scenario's own assertions refute claims. One in the harness or a library is an error."""

    def make_failing_function(self, folder: Path) -> Callable[[], None]:
        """Return a function with a failing assertion whose source file appears to be in `folder`."""
        names: dict[str, Callable[[], None]] = {}
        exec(compile("def fails():\n    assert 1 == 2, 'one is not two'", str(folder / "its.py"), "exec"), names)
        return names["fails"]

    def test_a_plain_assertion_of_a_scenario_refutes(self, outcomes: list[Outcome], tmp_path: Path) -> None:
        failing_scenario_code = self.make_failing_function(tmp_path)
        with (
            pytest.raises(ClaimRefuted, match="one is not two"),
            use_judgement(Judgement()),
            expecting((TRUE_CLAIM,), EXPECTED),
        ):
            failing_scenario_code()
        assert outcomes == [Outcome.REFUTED]

    @pytest.mark.parametrize("owner", [trace, pytest], ids=["the harness", "a library"])
    def test_assertion_of_the_harness_or_a_library_is_an_error(self, outcomes: list[Outcome], owner: object) -> None:
        folder = Path(str(owner.__file__)).parent  # type: ignore[attr-defined]
        failing_library_code = self.make_failing_function(folder)
        with (
            pytest.raises(HarnessError, match="one is not two"),
            use_judgement(Judgement()),
            expecting((TRUE_CLAIM,), EXPECTED),
        ):
            failing_library_code()
        assert outcomes == [Outcome.UNKNOWN]


class TestScenarioObligations:
    def test_suppressed_refutation_still_fails_the_scenario(self) -> None:
        def scenario() -> None:
            with suppress(AssertionError):
                expect((TRUE_CLAIM,), EXPECTED, holds=False, observed=OBSERVED)
            with suppress(AssertionError), expecting((VARYING_CLAIM,), EXPECTED):
                raise ConditionNotMet(OBSERVED)

        with pytest.raises(ClaimRefuted, match=r"D1 refuted.*R1 refuted"), use_judgement(Judgement()):
            scenario()

    def test_at_least_one_verdict_is_required(self) -> None:
        """A scenario must give a verdict on at least one of its `claims_to_check`."""
        with (
            pytest.raises(HarnessError, match="without a verdict on D1"),
            use_judgement(Judgement(claims_to_check=(TRUE_CLAIM,))),
        ):
            require(EXPECTED, holds=True, observed=OBSERVED)  # a precondition, which gives no verdict

    def test_verdict_on_one_of_several_claims_is_enough(self) -> None:
        with use_judgement(Judgement(claims_to_check=(TRUE_CLAIM, VARYING_CLAIM))):
            expect((VARYING_CLAIM,), EXPECTED, holds=True, observed=OBSERVED)

    @pytest.mark.parametrize("holds", [True, False])
    def test_verdict_on_an_undeclared_claim_is_an_error(self, outcomes: list[Outcome], *, holds: bool) -> None:
        """A scenario may give verdicts only on its `declared_claims`."""
        with (
            pytest.raises(HarnessError, match="a verdict on E1, which"),
            use_judgement(Judgement(declared_claims=(TRUE_CLAIM,))),
        ):
            expect((FALSE_CLAIM,), EXPECTED, holds=holds, observed=OBSERVED)
        assert outcomes == []
