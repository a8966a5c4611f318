"""The failure of a scenario calls a known trouble reproduced or not, and a claim held or refuted."""

import pytest

from swarmdrill.base import trace
from swarmdrill.base.errors import ClaimHeld, ClaimRefuted, ConditionNotMet
from swarmdrill.base.events import Event, StepFinished
from swarmdrill.base.messages import said
from swarmdrill.observe.verdicts import Judgement, expect, expecting, judged
from swarmdrill.pytestplugin.record.failure_words import reworded_failures

# The registry expects it on 26.1.5, and not on 20.10.24.
TROUBLE = "swarmkit#2959"
EXPECTED, SEEN = said("a WAL error"), said("what was seen")


def test_a_trouble_that_came_is_reproduced_and_a_claim_beside_it_held() -> None:
    with pytest.raises(ClaimHeld) as failure, reworded_failures(), judged(Judgement("20.10.24")):
        expect((TROUBLE, "E1"), EXPECTED, holds=True, observed=SEEN)
    assert str(failure.value) == f"{TROUBLE} reproduced; E1 held. Expected: a WAL error. Observed: what was seen"


def test_a_trouble_that_stayed_away_is_not_reproduced() -> None:
    with pytest.raises(ClaimRefuted) as failure, reworded_failures(), judged(Judgement("26.1.5")):
        expect((TROUBLE,), EXPECTED, holds=False, observed=SEEN)
    assert str(failure.value) == f"{TROUBLE} not reproduced. Expected: a WAL error. Observed: what was seen"


def test_so_is_one_that_a_block_did_not_reach() -> None:
    with pytest.raises(ClaimRefuted) as failure, reworded_failures(), expecting((TROUBLE, "D1"), EXPECTED):
        raise ConditionNotMet(SEEN)
    assert str(failure.value) == f"{TROUBLE} not reproduced; D1 refuted. Expected: a WAL error. what was seen"


def test_a_phase_that_ends_with_it_has_the_same_words(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    events: list[Event] = []
    trace.TRACE.subscribe(events.append)
    with pytest.raises(ClaimRefuted) as failure, reworded_failures(), judged(Judgement("26.1.5")), trace.phase("start"):
        expect((TROUBLE,), EXPECTED, holds=False, observed=SEEN)
    assert [each.error for each in events if isinstance(each, StepFinished)] == [str(failure.value)]
    assert str(failure.value).startswith(f"{TROUBLE} not reproduced.")
