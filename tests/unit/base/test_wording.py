"""Stored messages and claims keep working after their text is reworded.

`rewordings` maps old texts to current ones. "every machine vouches for itself" is such an old text. A claim
is a statement about Docker that a scenario tests.
"""

import pytest

from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import from_record, message, placeholders
from swarmdrill._internal.base.wording import rewordings
from swarmdrill._internal.reports.results import store
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.reports.results.ledger import CurrentSources, EvidenceStatus
from swarmdrill._internal.reports.results.records import read_run
from swarmdrill._internal.training.demo.frequencies import frequency_of
from swarmdrill._internal.training.demo.narration import find_narration_by_key


def test_rewordings_are_not_chained_and_keep_their_placeholders():
    new_by_old = rewordings()
    assert not new_by_old.keys() & new_by_old.values()
    assert [old for old, new in new_by_old.items() if placeholders(old) != placeholders(new)] == []


@pytest.mark.parametrize("language", ["en", "ja"])
def test_a_stored_message_is_shown_in_the_current_wording(language):
    record = {"key": "wait until {what}", "args": {"what": {"key": "every machine vouches for itself", "args": {}}}}
    stored = from_record(record)
    current = message("wait until {what}", what=message("every node passes its health check"))
    assert translated(stored, language) == translated(current, language)
    assert stored.record() == record


def test_plain_text_is_not_reworded():
    text = "every machine vouches for itself"
    assert translated(message("wait until {what}", what=text), "en") == f"wait until {text}"


def test_a_recorded_step_keeps_its_narration():
    # A demo explains each recorded step. It finds the explanation by the step's title, here in its old wording.
    assert "Volume data" in find_narration_by_key("beside the document: remove the volume").purpose


def test_a_reworded_expectation_keeps_its_stored_frequency():
    """The stored frequency of a scenario's outcome can be looked up by the outcome's current text or by its old one."""
    frequency = frequency_of("manager-joins-a-large-swarm", "the new manager never becomes a follower")
    assert frequency is not None
    assert frequency == frequency_of("manager-joins-a-large-swarm", "it never is a manager that follows")


def test_a_trial_survives_a_rewording_but_not_a_change_of_its_claim():
    """A trial is one stored run of a scenario.

    This one has an older wording of claim D6. It still counts, unless D6 now says something else.
    """
    stored = read_run(store.COMMITTED_RUNS / "20261225T214015Z-docker-26.1.5-c26427.json.gz")
    record = next(each for each in stored.scenarios if each.name == "restore-one[leader]")
    current_text = all_claims()["D6"].text
    stored_text = next(each.text for each in record.verdicts if each.claim == "D6")
    assert stored_text not in ("", current_text)

    def status_if_claim_reads(claim_text):
        sources = CurrentSources(
            digests={"restore-one": record.source}, digests_by_commit={}, claim_texts={"D6": claim_text}
        )
        return sources.classify(stored.run, record)

    assert status_if_claim_reads(current_text) is EvidenceStatus.TODAY  # still current
    assert status_if_claim_reads("Restoring one manager is enough.") is EvidenceStatus.OUTDATED
