"""A claim that is expected to vary needs a stored trial of each face: the whole registry against docs/results."""

from pretended.stored_runs import REFUTED, VARIED, a_claim, a_run, build, record, says
from swarmdrill.report.claims import words
from swarmdrill.results import store


def test_what_is_expected_to_vary_has_shown_both_faces() -> None:
    never = [row.claim.id for row in store.collect([store.KEPT]).rows if row.never_varied]
    assert never == [], "keep a run with the other face, or expect the one that was seen"


def test_the_only_face_is_told_with_its_count() -> None:
    refuted = record(says("D1", REFUTED))
    (row,) = build([a_claim(expected=VARIED)], [], outdated=[a_run(refuted, refuted)]).rows
    assert "All stored trials, including outdated ones: refuted, 2 of 2" in words.written(row)
    assert "The variation is assumed" in words.written(row)
