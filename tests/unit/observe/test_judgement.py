"""How a scenario is judged: by the registry's word, on a lab that vouches for itself, and by all that it found."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from swarmdrill.base import trace
from swarmdrill.base.errors import ClaimHeld, ClaimRefuted, ConditionNotMet, HarnessError, LabBroken
from swarmdrill.base.events import Event, Outcome, VerdictGiven
from swarmdrill.base.messages import UNSAID, Message, said
from swarmdrill.observe.verdicts import Judgement, expect, expected_of, expecting, judged, require, vouched
from swarmdrill.results.claims import all_claims

# What the registry expects of each: that it holds, that it does not, nothing.
HOLDS, WRONG, VARIES = "D1", "E1", "R1"
SEEN = said("what was seen")
EXPECTED = said("what was expected")
FULL = said("manager2 has 0 MB left on its disk")


class Lab:
    """Vouches for itself until a test says that it does not; `asked` is how often it was asked."""

    def __init__(self) -> None:
        self.doubts: Message = UNSAID
        self.asked = 0

    def __call__(self) -> Message:
        self.asked += 1
        return self.doubts


@pytest.fixture
def outcomes(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[Outcome]]:
    """Those of all verdicts, in order."""
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    found: list[Outcome] = []

    def hear(event: Event) -> None:
        if isinstance(event, VerdictGiven):
            found.append(event.outcome)

    trace.TRACE.subscribe(hear)
    return found


@pytest.fixture
def lab() -> Lab:
    return Lab()


def test_the_registry_has_one_of_each() -> None:
    expected = [all_claims()[claim].expected_outcome("26.1.5") for claim in (HOLDS, WRONG, VARIES)]
    assert expected == [Outcome.HELD, Outcome.REFUTED, Outcome.VARIED]


class TestWhatIsGoneOnAfter:
    def test_a_no_that_the_lab_may_be_the_reason_of_is_none(self, lab: Lab) -> None:
        with judged(Judgement(doubts=lab)):
            assert vouched((False, SEEN)) == (False, SEEN)
            lab.doubts = FULL
            assert vouched((True, SEEN)) == (True, SEEN)
            with pytest.raises(LabBroken, match="0 MB left"):
                vouched((False, SEEN))


class TestTheRegistrysWord:
    def test_a_claim_that_is_known_to_be_wrong_may_be(self, outcomes: list[Outcome]) -> None:
        with judged(Judgement()):
            expect((WRONG,), EXPECTED, holds=False, observed=SEEN)
        assert outcomes == [Outcome.REFUTED]

    def test_one_that_varies_may_be_either(self, outcomes: list[Outcome]) -> None:
        with judged(Judgement()):
            for holds in (True, False):
                expect((VARIES,), EXPECTED, holds=holds, observed=SEEN)
        assert outcomes == [Outcome.HELD, Outcome.REFUTED]

    def test_a_surprise_that_holds_fails_the_scenario_at_its_end(self, outcomes: list[Outcome]) -> None:
        def scenario() -> None:
            expect((WRONG,), EXPECTED, holds=True, observed=SEEN)
            expect((HOLDS,), EXPECTED, holds=True, observed=SEEN)

        with pytest.raises(ClaimHeld, match="E1 held") as end, judged(Judgement()):
            scenario()
        assert outcomes == [Outcome.HELD, Outcome.HELD], "the scenario came to its other verdicts"
        assert "D1" not in str(end.value)

    def test_a_surprise_that_refutes_ends_it_at_once(self, outcomes: list[Outcome]) -> None:
        def scenario() -> None:
            expect((WRONG,), EXPECTED, holds=True, observed=SEEN)
            expect((HOLDS, VARIES), EXPECTED, holds=False, observed=SEEN)
            raise AssertionError("it went on")

        with pytest.raises(ClaimRefuted, match="D1 refuted"), judged(Judgement()):
            scenario()
        assert outcomes == [Outcome.HELD, Outcome.REFUTED]

    def test_where_nobody_judges_a_surprise_is_said_at_once(self) -> None:
        with pytest.raises(ClaimHeld, match="E1 held"):
            expect((WRONG,), EXPECTED, holds=True, observed=SEEN)

    def test_a_block_that_misses_ends_the_scenario_whatever_is_expected(self, outcomes: list[Outcome]) -> None:
        for claim in (WRONG, VARIES):
            with pytest.raises(ClaimRefuted), judged(Judgement()), expecting((claim,), EXPECTED):
                raise ConditionNotMet(SEEN)
        assert outcomes == [Outcome.REFUTED] * 2

    def test_the_engine_counts_while_it_is_judged(self) -> None:
        found = []
        for engine in ("20.10.24", "26.1.5"):
            with judged(Judgement(engine)):
                found.append(expected_of("swarmkit#2959"))
        assert found == [Outcome.REFUTED, Outcome.HELD]
        assert expected_of("swarmkit#2959") is Outcome.HELD, "nobody is judged any more"

    def test_a_users_own_claim_is_to_hold(self) -> None:
        assert expected_of("OURS-1") is Outcome.HELD


class TestALabThatDoesNotVouch:
    @pytest.mark.parametrize("holds", [True, False])
    def test_nothing_is_said_of_the_claim(self, outcomes: list[Outcome], lab: Lab, *, holds: bool) -> None:
        lab.doubts = FULL
        with (
            pytest.raises(LabBroken, match="is unhealthy, so there is no verdict: manager2 has 0 MB left"),
            judged(Judgement(doubts=lab)),
        ):
            expect((HOLDS,), EXPECTED, holds=holds, observed=SEEN)
        assert outcomes == [Outcome.UNKNOWN]

    @pytest.mark.parametrize("reached", [True, False])
    def test_nor_by_a_block(self, outcomes: list[Outcome], lab: Lab, *, reached: bool) -> None:
        lab.doubts = FULL
        with pytest.raises(LabBroken, match="manager2"), judged(Judgement(doubts=lab)), expecting((HOLDS,), EXPECTED):
            require(EXPECTED, holds=reached, observed=SEEN)
        assert outcomes == [Outcome.UNKNOWN]

    def test_nor_by_what_a_scenario_only_relies_on(self, lab: Lab) -> None:
        lab.doubts = FULL
        with pytest.raises(LabBroken, match=r"manager2.*what was seen"), judged(Judgement(doubts=lab)):
            require(EXPECTED, holds=False, observed=SEEN)

    def test_a_verdict_of_before_is_not_taken_back(self, outcomes: list[Outcome], lab: Lab) -> None:
        def scenario() -> None:
            try:
                expect((HOLDS,), EXPECTED, holds=False, observed=SEEN)
            finally:
                lab.doubts = FULL

        with pytest.raises(ClaimRefuted), judged(Judgement(doubts=lab)):
            scenario()
        assert outcomes == [Outcome.REFUTED]
        assert lab.asked == 1, "it had vouched for itself by then"

    def test_a_lab_that_broke_is_not_asked(self, outcomes: list[Outcome], lab: Lab) -> None:
        with pytest.raises(LabBroken, match="gone"), judged(Judgement(doubts=lab)), expecting((HOLDS,), EXPECTED):
            raise LabBroken(said("manager1 is gone"))
        assert outcomes == [Outcome.UNKNOWN]
        assert lab.asked == 0


class TestWhoseExpectationItIs:
    """Only what the scenario expects can refute. An assertion of the harness, or of a library, is an error."""

    def failing(self, folder: Path) -> object:
        """A function whose plain assertion stands in a file of that folder."""
        names: dict[str, object] = {}
        exec(compile("def fails():\n    assert 1 == 2, 'one is not two'", str(folder / "its.py"), "exec"), names)
        return names["fails"]

    def test_a_plain_assertion_of_a_scenario_refutes(self, outcomes: list[Outcome], tmp_path: Path) -> None:
        with pytest.raises(ClaimRefuted, match="one is not two"), judged(Judgement()), expecting((HOLDS,), EXPECTED):
            self.failing(tmp_path)()  # type: ignore[operator]
        assert outcomes == [Outcome.REFUTED]

    @pytest.mark.parametrize("owner", [trace, pytest], ids=["the harness", "a library"])
    def test_one_of_somebody_else_does_not(self, outcomes: list[Outcome], owner: object) -> None:
        folder = Path(str(owner.__file__)).parent  # type: ignore[attr-defined]
        with pytest.raises(HarnessError, match="one is not two"), judged(Judgement()), expecting((HOLDS,), EXPECTED):
            self.failing(folder)()  # type: ignore[operator]
        assert outcomes == [Outcome.UNKNOWN]


class TestWhatAScenarioDoesAboutItsVerdicts:
    def test_one_that_it_goes_on_after_fails_it_at_its_end(self) -> None:
        def scenario() -> None:
            with suppress(AssertionError):
                expect((HOLDS,), EXPECTED, holds=False, observed=SEEN)
            with suppress(AssertionError), expecting((VARIES,), EXPECTED):
                raise ConditionNotMet(SEEN)

        with pytest.raises(ClaimRefuted, match=r"D1 refuted.*R1 refuted"), judged(Judgement()):
            scenario()

    def test_it_owes_one_on_what_it_checks(self) -> None:
        with pytest.raises(HarnessError, match="without a verdict on D1"), judged(Judgement(owed=(HOLDS,))):
            require(EXPECTED, holds=True, observed=SEEN)
        with judged(Judgement(owed=(HOLDS, VARIES))):
            expect((VARIES,), EXPECTED, holds=True, observed=SEEN)

    @pytest.mark.parametrize("holds", [True, False])
    def test_it_gives_none_on_what_it_does_not_name(self, outcomes: list[Outcome], *, holds: bool) -> None:
        with pytest.raises(HarnessError, match="a verdict on E1, which"), judged(Judgement(named=(HOLDS,))):
            expect((WRONG,), EXPECTED, holds=holds, observed=SEEN)
        assert outcomes == []
