"""Tests for whether a stored trial is current or outdated, judged by its scenario's revision and source digest.

A trial is one run of a scenario. A revision is a number that the scenario declares, and a digest is its source's hash.
A trial's `EvidenceStatus` is current (TODAY), OUTDATED, or from UNKNOWN sources. `record` makes one trial.

The ledger, which `classify_runs` returns, has one entry per stored run, with the status of each of its trials.
`CurrentSources` describes the scenarios as they are now. A third-party scenario is one that swarmdrill does not ship.
"""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from fakes.stored_runs import HELD, REFUTED, make_run, make_verdict, record, run_id
from swarmdrill._internal.reports.results import first_revision, store
from swarmdrill._internal.reports.results.ledger import (
    CurrentSources,
    EvidenceStatus,
    classify_runs,
    newest_digests,
    read_commit_digests,
)
from swarmdrill._internal.reports.results.records import ScenarioRecord, write_run
from swarmdrill._internal.reports.results.source_digests import current_digests

# The digest of drill-a is "new" today and at commit c0ffee, and was "old" at commit 0ld.
CURRENT_SOURCES = CurrentSources(
    digests={"drill-a": "new"}, digests_by_commit={"c0ffee": {"drill-a": "new"}, "0ld": {"drill-a": "old"}}
)


@pytest.mark.parametrize(
    ("source", "commit", "clean", "evidence_status"),
    [
        ("new", "", None, EvidenceStatus.TODAY),
        ("new", "0ld", False, EvidenceStatus.TODAY),
        ("old", "c0ffee", True, EvidenceStatus.OUTDATED),
        ("", "c0ffee", True, EvidenceStatus.TODAY),
        ("", "c0ffee", False, EvidenceStatus.UNKNOWN),
        ("", "0ld", True, EvidenceStatus.OUTDATED),
        ("", "another", True, EvidenceStatus.UNKNOWN),
        ("", "", None, EvidenceStatus.UNKNOWN),
    ],
    ids=[
        "current digest",
        "current digest outranks an old commit",
        "old digest outranks a current commit",
        "current commit",
        "current commit with local changes",
        "old commit",
        "unknown commit",
        "neither digest nor commit",
    ],
)
def test_evidence_status_follows_the_digest_or_else_the_commit(
    source: str, commit: str, clean: bool | None, evidence_status: EvidenceStatus
) -> None:
    """`source` is the digest stored with the trial, if any. `clean` means that the checkout had no local changes."""
    run = make_run(record(name="drill-a[2 of 3]", source=source), commit=commit, clean=clean)
    (entry,) = classify_runs([run], CURRENT_SOURCES)
    (actual,) = entry.evidence_statuses
    assert actual is evidence_status


def test_evidence_status_does_not_depend_on_the_outcome() -> None:
    records: list[ScenarioRecord] = [
        replace(record(*verdicts), source=source, status=status, reason="whatever")
        for source in ("new", "old", "")
        for status in ("passed", "failed", "broken", "skipped")
        for verdicts in ((), (make_verdict("D1", HELD),), (make_verdict("D1", REFUTED),))
    ]
    (entry,) = classify_runs([make_run(*records)], CURRENT_SOURCES)
    by_source = {each.source: set() for each in records}
    for each, evidence_status in zip(records, entry.evidence_statuses, strict=True):
        by_source[each.source].add(evidence_status)
    assert by_source == {"new": {EvidenceStatus.TODAY}, "old": {EvidenceStatus.OUTDATED}, "": {EvidenceStatus.UNKNOWN}}


@pytest.mark.parametrize(
    ("text", "evidence_status"),
    [("It holds.", EvidenceStatus.TODAY), ("", EvidenceStatus.TODAY), ("It held.", EvidenceStatus.OUTDATED)],
    ids=["same text", "no text stored", "other text"],
)
def test_verdict_on_a_reworded_claim_is_outdated(text: str, evidence_status: EvidenceStatus) -> None:
    verdict = replace(make_verdict("D1", HELD), text=text)
    (entry,) = classify_runs(
        [make_run(record(verdict, source="new"))], replace(CURRENT_SOURCES, claim_texts={"D1": "It holds."})
    )
    assert entry.evidence_statuses == (evidence_status,)


def test_removed_scenario_is_outdated() -> None:
    (entry,) = classify_runs([make_run(record(name="gone", source="new"))], CURRENT_SOURCES)
    assert entry.evidence_statuses == (EvidenceStatus.OUTDATED,)


def test_runs_are_deduplicated_and_sorted_oldest_first() -> None:
    runs = [make_run(id=run_id(number)) for number in (2, 1, 2)]
    assert [entry.stored.run.id for entry in classify_runs(runs, CURRENT_SOURCES)] == [run_id(1), run_id(2)]


def test_third_party_scenario_takes_its_digest_from_the_newest_run() -> None:
    old = make_run(record(name="ours[a]", source="1"), started="2025-11-10T09:12:44Z")
    new = make_run(record(name="ours[b]", source="2"), record(name="b"), started="2025-11-11T09:12:44Z")
    assert newest_digests([new, old]) == {"ours": "2"}


def test_stored_runs_are_compared_with_the_current_scenarios(tmp_path: Path) -> None:
    fields = {"name": "restore-one[leader]", "claims": ("D6",)}
    current_trial = record(make_verdict("D6", HELD), **fields, source=current_digests()["restore-one"])
    outdated_trial = record(make_verdict("D6", REFUTED), **fields, status="failed", source="0123456789abcdef")
    write_run(make_run(current_trial, id=run_id(1)), tmp_path)
    write_run(make_run(outdated_trial, current_trial, id=run_id(2)), tmp_path)
    matrix = store.load_matrix([tmp_path])
    (claim_row,) = (row for row in matrix.rows if row.claim.id == "D6")
    (cell,) = claim_row.cells
    # The current trial counts once in each run. The outdated refutation is counted separately.
    assert (cell.counts.held, cell.counts.refuted) == (2, 0)
    assert cell.outdated_counts.refuted == 1
    # The ledger still lists the outdated failure, under run 2.
    assert [entry.count_with_status("failed") for entry in matrix.ledger] == [0, 1]


def test_commit_digests_are_read_from_the_sources_directory(tmp_path: Path) -> None:
    assert read_commit_digests(tmp_path) == {}
    (tmp_path / "sources").mkdir()
    (tmp_path / "sources" / "c0ffee.json").write_text(json.dumps({"a": "1"}), encoding="utf-8")
    assert read_commit_digests(tmp_path) == {"c0ffee": {"a": "1"}}


def test_committed_runs_without_digests_have_a_commit_table() -> None:
    runs = [entry.stored for entry in store.load_matrix([store.COMMITTED_RUNS]).ledger]
    runs_without_digests = [stored for stored in runs if not all(each.source for each in stored.scenarios)]
    needed = {stored.run.commit for stored in runs_without_digests if stored.run.commit}
    assert needed <= read_commit_digests(store.COMMITTED_RUNS).keys()


@pytest.mark.parametrize("status", ["passed", "failed", "broken", "skipped"])
@pytest.mark.parametrize(
    ("revision", "source", "current_revision", "evidence_status"),
    [
        (1, "refactored", 1, EvidenceStatus.TODAY),
        (1, "new", 2, EvidenceStatus.OUTDATED),
        (3, "new", 2, EvidenceStatus.OUTDATED),
        (None, first_revision.FIRST_REVISION_DIGESTS["full-flow"], 1, EvidenceStatus.TODAY),
        (None, first_revision.FIRST_REVISION_DIGESTS["full-flow"], 2, EvidenceStatus.OUTDATED),
        (None, "older", 1, EvidenceStatus.OUTDATED),
    ],
    ids=[
        "same revision with edited source",
        "older revision",
        "newer revision",
        "digest of revision 1, which is current",
        "digest of revision 1, which is superseded",
        "no revision and an unknown digest",
    ],
)
def test_evidence_status_follows_the_revision_regardless_of_outcome(
    status, revision, source, current_revision, evidence_status
):
    """`revision` and `source` (a digest) are stored with the trial.

    A trial without a revision counts as revision 1 if its digest is the one recorded for that revision.
    """
    run = make_run(record(name="full-flow", status=status, revision=revision, source=source))
    (entry,) = classify_runs(
        [run],
        CurrentSources(digests={"full-flow": "new"}, digests_by_commit={}, revisions={"full-flow": current_revision}),
    )
    assert entry.evidence_statuses == (evidence_status,)


@pytest.mark.parametrize(
    ("old_revision", "new_revision", "evidence_status"),
    [
        (1, 1, EvidenceStatus.TODAY),
        (1, 2, EvidenceStatus.OUTDATED),
        (None, None, EvidenceStatus.OUTDATED),
        (None, 1, EvidenceStatus.OUTDATED),
        (1, None, EvidenceStatus.OUTDATED),
    ],
    ids=["same revision", "revision raised", "no revisions", "revision added", "revision removed"],
)
def test_an_edited_third_party_scenario_follows_its_newest_run(tmp_path, old_revision, new_revision, evidence_status):
    """The scenario was edited between two runs. `evidence_status` is that of the older run.

    The digests differ, so the older run stays current only if both runs declare the same revision.
    """
    for day, revision in enumerate((old_revision, new_revision), 1):
        trial = record(name="ours", revision=revision, source=f"edit {day}")
        write_run(make_run(trial, id=run_id(day), started=f"2025-11-0{day}T09:00:00Z"), tmp_path)
    assert [entry.evidence_statuses for entry in store.load_ledger([tmp_path])] == [
        (evidence_status,),
        (EvidenceStatus.TODAY,),
    ]
