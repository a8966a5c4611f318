"""Tests for how the claims page lists its changes since a snapshot (the saved findings of an earlier page).

`record` makes one trial, `make_run` a stored run of trials, and `build` the matrix from claims and runs. A claim is
narrowed if its counterexamples were moved to other claims.
"""

import pytest

from claims_pages import markdown
from claims_pages.changes import (
    ClaimsSnapshot,
    SnapshotClaim,
    changes_section,
    read_claims_snapshot,
)
from fakes.stored_runs import build, make_claim, make_run, make_verdict, record, run_id
from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.reports.results import store
from swarmdrill._internal.reports.results.cells import CellFinding
from swarmdrill._internal.reports.results.claims import Provenance, all_claims


def make_snapshot(text: str = make_claim().text) -> ClaimsSnapshot:
    """Return a snapshot in which claim D1 has this text, and held in 3 of 3 trials."""
    claim = SnapshotClaim("claim", CellFinding.HELD, held=3, trials=3, text=text)
    return ClaimsSnapshot("abc1234", "2026-11-25", {"D1": claim})


@pytest.mark.parametrize(
    ("outcome", "wording"),
    [
        (Outcome.HELD, "held, 1 of 1 | same finding"),
        (Outcome.REFUTED, "refuted, 1 of 1 | **another finding**; **unexpected**"),
    ],
    ids=["same finding", "another finding"],
)
def test_row_shows_earlier_and_current_finding(outcome: Outcome, wording: str) -> None:
    run = make_run(record(make_verdict("D1", outcome)))
    page = markdown.as_markdown(build([make_claim()], [run]), make_snapshot())
    assert f"| [D1](#D1) | held, 3 of 3 | {wording} |" in page
    assert "commit `abc1234`" in page


def test_outdated_runs_do_not_affect_the_comparison() -> None:
    matrix = build([make_claim()], [], outdated=[make_run(record(make_verdict("D1", Outcome.REFUTED)))])
    last_row = changes_section(matrix, make_snapshot())[-1]
    assert last_row == "| [D1](#D1) | held, 3 of 3 | not checked | not checked again |"


def test_difference_between_engines_is_listed_by_engine() -> None:
    held = make_run(record(make_verdict("D1", Outcome.HELD)), engine="20.10.24")
    refuted = make_run(record(make_verdict("D1", Outcome.REFUTED)), id=run_id(2))
    wording = "held, 1 of 1 on Debian's 20.10.24, containers<br>refuted, 1 of 1 on Debian's 26.1.5, containers"
    assert wording in changes_section(build([make_claim()], [held, refuted]), make_snapshot())[-1]


def test_row_mentions_a_needed_workaround() -> None:
    with_workaround = record(make_verdict("libnetwork#1765", Outcome.HELD), make_verdict("D1", Outcome.HELD))
    row = changes_section(build([make_claim()], [make_run(with_workaround)]), make_snapshot())[-1]
    assert "held, 1 of 1<br>1 of them after a workaround for libnetwork#1765" in row


def test_narrowed_claim_links_to_the_claim_that_covers_its_counterexamples() -> None:
    claim = make_claim(written=Provenance(narrowed=("R1",)))
    matrix = build([claim], [make_run(record(make_verdict("D1", Outcome.HELD)))])
    page = markdown.as_markdown(matrix, make_snapshot())
    # The link is in the matrix, and again in the table of changes.
    assert page.count("**narrowed after the observation**: see [R1](#R1)") == 2


def test_narrowed_claims_refer_to_registered_claims() -> None:
    assert set(all_claims()["D6"].written.narrowed) == {"R2", "R21", "R22"}
    assert {id_ for claim in all_claims().values() for id_ in claim.written.narrowed} <= all_claims().keys()


def test_claim_unchecked_on_both_pages_is_marked_never_checked() -> None:
    unchecked = SnapshotClaim("claim", CellFinding.NOT_CHECKED, held=0, trials=0, text="")
    snapshot = ClaimsSnapshot("abc1234", "2026-11-25", {"D1": unchecked})
    assert "| never checked;" in changes_section(build([make_claim()], []), snapshot)[-1]


def test_added_and_dropped_claims_are_listed() -> None:
    *_, added, dropped = changes_section(build([make_claim("D2")], []), make_snapshot("Old."))
    assert added == "| [D2](#D2) | \N{EN DASH} | not checked | added |"
    assert dropped == "| D1 | held, 3 of 3 | \N{EN DASH} | dropped: Old. |"


def test_reworded_claim_shows_its_earlier_text() -> None:
    assert changes_section(build([make_claim()], []), make_snapshot("Old."))[-1].endswith("; reworded from: Old. |")


@pytest.mark.parametrize(
    ("kind", "summary"), [("claim", [42, 4, 3, 0]), ("trouble", [12, 10, 1, 1])], ids=["claims", "known issues"]
)
def test_snapshot_matches_the_earlier_pages_summary(kind: str, summary: list[int]) -> None:
    """`summary` has the numbers of claims that held, were refuted, varied and were not checked. They come from the top
    of the earlier page (`git show 6d6b588:docs/claims.md`).
    """
    findings = [each.finding for each in read_claims_snapshot(store.DOCS).claims.values() if each.kind == kind]
    assert [findings.count(finding) for finding in CellFinding] == summary
