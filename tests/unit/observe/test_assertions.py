"""Scenario assertions and their verdicts on claims about Docker: held, refuted, or unknown if the lab broke.

D1, D5 and the like are the ids of claims.
"""

from collections.abc import Iterator
from functools import partial

import pytest

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, ConditionNotMet, LabBroken
from swarmdrill._internal.base.events import Event, Observation, Outcome, StepFinished, StepStatus, VerdictGiven
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.waiting import try_wait
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.observe.assertions import (
    Judgement,
    expect,
    expecting,
    refute_on_failure,
    require,
    sharing_health_check,
    use_judgement,
)
from swarmdrill._internal.scenario_support.refusals import expect_refusal


@pytest.fixture
def events(monkeypatch: pytest.MonkeyPatch) -> Iterator[list[Event]]:
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    recorded: list[Event] = []
    trace.TRACE.subscribe(recorded.append)
    return recorded


def verdicts(events: list[Event]) -> list[tuple[tuple[str, ...], str, str, Outcome]]:
    """Return each recorded verdict as (claims, expected, observed, outcome)."""
    return [(e.claims, e.expected, e.observed, e.outcome) for e in events if isinstance(e, VerdictGiven)]


def outcomes(events: list[Event]) -> list[Outcome]:
    """Return the outcome of each recorded verdict."""
    return [event.outcome for event in events if isinstance(event, VerdictGiven)]


class TestExpect:
    def test_true_result_is_recorded_as_held(self, events: list[Event]) -> None:
        expect(("D1", "D2"), message("it is back"), holds=True, observed=message("all of it"))
        assert verdicts(events) == [(("D1", "D2"), "it is back", "all of it", Outcome.HELD)]

    def test_false_result_raises_and_is_recorded_as_refuted(self, events: list[Event]) -> None:
        with pytest.raises(ClaimRefuted) as refuted:
            expect(("D1", "D2"), message("it is back"), holds=False, observed=message("lost service/web"))
        assert str(refuted.value) == "D1, D2 refuted. Expected: it is back. Observed: lost service/web"
        assert verdicts(events) == [(("D1", "D2"), "it is back", "lost service/web", Outcome.REFUTED)]


class TestExpecting:
    """`expecting` gives a verdict on a `with` block: the claims hold if the block completes."""

    def test_completed_block_is_recorded_as_held(self, events: list[Event]) -> None:
        with expecting(("D5",), message("the stack serves")):
            assert verdicts(events) == [], "the verdict is given at the end"
        assert verdicts(events) == [(("D5",), "the stack serves", "the stack serves", Outcome.HELD)]

    def test_unmet_condition_refutes_the_claim(self, events: list[Event]) -> None:
        cause = ConditionNotMet(message("timed out: task runs after 90 s"))
        with pytest.raises(ClaimRefuted) as refuted, expecting(("D5",), message("the stack serves")):
            raise cause
        assert str(refuted.value) == "D5 refuted. Expected: the stack serves. timed out: task runs after 90 s"
        assert refuted.value.__cause__ is cause
        assert verdicts(events) == [(("D5",), "the stack serves", str(cause), Outcome.REFUTED)]

    def test_refutation_without_claims_names_the_expectation(self, events: list[Event]) -> None:
        with pytest.raises(ClaimRefuted) as refuted, expecting((), message("the stack serves")):
            raise ConditionNotMet(message("timed out"))
        assert str(refuted.value) == "Expected: the stack serves. timed out"

    @pytest.mark.parametrize("problem", [LabBroken(message("manager1 is gone\nmore")), OSError("manager1 is gone")])
    def test_unknown_when_the_lab_breaks(self, events: list[Event], problem: Exception) -> None:
        with pytest.raises(type(problem)) as raised, expecting(("D5",), message("the stack serves")):
            raise problem
        assert raised.value is problem
        assert verdicts(events) == [(("D5",), "the stack serves", "manager1 is gone", Outcome.UNKNOWN)]

    def test_nested_refutation_is_recorded_once(self, events: list[Event]) -> None:
        """The inner `expect` has already refuted D1, so the enclosing block gives no verdict on D5."""
        with pytest.raises(ClaimRefuted, match="D1 refuted"), expecting(("D5",), message("the stack serves")):
            expect(("D1",), message("x"), holds=False, observed=message("y"))
        assert [(claims, outcome) for claims, _, _, outcome in verdicts(events)] == [(("D1",), Outcome.REFUTED)]

    @pytest.mark.parametrize("end", [KeyboardInterrupt, pytest.skip.Exception])
    def test_interrupt_or_skip_gives_no_verdict(self, events: list[Event], end: type[BaseException]) -> None:
        with pytest.raises(end), expecting(("D5",), message("the stack serves")):
            raise end
        assert verdicts(events) == []


class TestRefusalDuringAnElection:
    """During an election, managers refuse every request. That alone refutes nothing."""

    refusal = EngineRefused("manager1", "service ls", "Error response from daemon: The swarm does not have a leader.")

    def run_scenario(self, leader: Message, problem: Exception) -> None:
        """Fail with `problem`. `leader` names the manager that is elected afterwards, and is empty if none is."""
        with use_judgement(Judgement(wait_for_leader=lambda: leader)), expecting(("D5",), message("the stack serves")):
            raise problem

    def test_outcome_is_unknown_if_a_leader_follows(self, events: list[Event]) -> None:
        """The check may only have come too early, so it says nothing about the claim."""
        with pytest.raises(LabBroken, match="the check ran only once, before manager2 was elected leader"):
            self.run_scenario(message("manager2"), self.refusal)
        assert outcomes(events) == [Outcome.UNKNOWN]

    def test_refutes_if_no_leader_follows(self, events: list[Event]) -> None:
        with pytest.raises(ClaimRefuted, match="does not have a leader"):
            self.run_scenario(NO_MESSAGE, self.refusal)
        assert outcomes(events) == [Outcome.REFUTED]

    @pytest.mark.parametrize(
        "problem",
        [
            # A wait that timed out has already allowed time for an election.
            ConditionNotMet(message("timed out: the swarm does not have a leader")),
            EngineRefused("manager1", "service ls", "Error response from daemon: This node is not a swarm manager."),
        ],
        ids=["waited for", "another refusal"],
    )
    def test_other_failures_still_refute(self, events: list[Event], problem: Exception) -> None:
        with pytest.raises(ClaimRefuted):
            self.run_scenario(message("manager2"), problem)
        assert outcomes(events) == [Outcome.REFUTED]

    def test_try_wait_raises_the_refusal_instead_of_reporting_a_timeout(self) -> None:
        def query() -> Message:
            raise self.refusal

        with pytest.raises(EngineRefused):
            try_wait(query)


class TestRefuteOnFailure:
    """`refute_on_failure` wraps a shared action, such as a restore that must end with a leader."""

    def test_failure_refutes_only_declared_claims(self, events: list[Event]) -> None:
        with (
            pytest.raises(ClaimRefuted, match="D1 refuted"),
            use_judgement(Judgement(declared_claims=("D1", "R10"))),
            refute_on_failure(("D1",), message("one leads")),
        ):
            raise ConditionNotMet(message("nobody leads"))
        assert verdicts(events) == [(("D1",), "one leads", "nobody leads", Outcome.REFUTED)]

    def test_failure_propagates_if_no_claim_is_declared(self, events: list[Event]) -> None:
        with (
            pytest.raises(ConditionNotMet, match="nobody leads"),
            use_judgement(Judgement(declared_claims=("R10",))),
            refute_on_failure(("D1",), message("one leads")),
        ):
            raise ConditionNotMet(message("nobody leads"))
        assert verdicts(events) == []

    def test_success_gives_no_verdict(self, events: list[Event]) -> None:
        with use_judgement(Judgement(declared_claims=("D1",))), refute_on_failure(("D1",), message("one leads")):
            pass
        assert verdicts(events) == []

    def test_a_lab_that_breaks_refutes_nothing(self, events: list[Event]) -> None:
        with (
            pytest.raises(LabBroken),
            use_judgement(Judgement(declared_claims=("D1",))),
            refute_on_failure(("D1",), message("one leads")),
        ):
            raise LabBroken(message("manager1 is gone"))
        assert verdicts(events) == []


class TestRequire:
    """`require` checks a precondition of the scenario, not a claim."""

    def test_success_records_the_observation(self, events: list[Event]) -> None:
        require(message("the page is shown"), holds=True, observed=message("Hello"))
        assert [(e.title, e.text) for e in events if isinstance(e, Observation)] == [("the page is shown", "Hello")]

    def test_failure_raises_without_a_verdict(self, events: list[Event]) -> None:
        with pytest.raises(ConditionNotMet, match=r"^expected: the page is shown; observed: 404$"):
            require(message("the page is shown"), holds=False, observed=message("404"))
        assert len(events) == 1  # the observation
        assert verdicts(events) == [], "no claim is concerned"

    def test_failure_inside_expecting_refutes_the_claim(self, events: list[Event]) -> None:
        with pytest.raises(ClaimRefuted), expecting(("D5",), message("the stack serves")):
            require(message("the page is shown"), holds=False, observed=message("404"))
        assert outcomes(events)[0] is Outcome.REFUTED


class TestExpectRefusal:
    def test_expected_error_is_captured_and_the_step_marked_refused(self, events: list[Event]) -> None:
        with expect_refusal(LabBroken) as refusal, trace.step("step 8"):
            raise LabBroken(message("no space left"))
        assert str(refusal) == "no space left"
        assert isinstance(refusal.error, LabBroken)
        assert [event.status for event in events if isinstance(event, StepFinished)] == [StepStatus.REFUSED]

    def test_block_without_an_error_fails(self) -> None:
        with pytest.raises(ConditionNotMet, match="expected LabBroken"), expect_refusal(LabBroken):
            pass

    def test_other_errors_propagate(self, events: list[Event]) -> None:
        with pytest.raises(OSError, match="gone"), expect_refusal(LabBroken), trace.step("step 8"):
            raise OSError(2, "gone")
        assert [event.status for event in events if isinstance(event, StepFinished)] == [StepStatus.BROKEN]


def test_verdicts_share_a_health_check_only_inside_the_block(events: list[Event]) -> None:
    # Only the first health check finds the lab healthy.
    answers = iter([NO_MESSAGE, message("manager1 cannot be reached")])
    give_verdict = partial(expect, ("D1",), message("it is back"), holds=True, observed=message("all of it"))
    with use_judgement(Judgement(find_lab_problems=partial(next, answers))):
        with sharing_health_check():
            give_verdict()
            give_verdict()
        with pytest.raises(LabBroken, match="manager1 cannot be reached"):
            give_verdict()
    # The first two verdicts share the first health check. The third runs the second, which fails.
    assert outcomes(events) == [Outcome.HELD, Outcome.HELD, Outcome.UNKNOWN]
