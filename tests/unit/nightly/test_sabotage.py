"""The sabotage suite, which drills good and deliberately broken procedures: its cases, scoring and stored results.

A case applies `change` to the example procedure named by `of`; a good case has no change. Its drill must report the
causes in `expect`, must not report those in `absent`, and may report those in `also`.
"""

from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from nightly.sabotage import record
from nightly.sabotage.cases import Case, cases
from nightly.sabotage.record import JudgedCase
from swarmdrill._internal.judge.attribution import DOCKER_FAILED
from swarmdrill._internal.judge.faults.properties import FAULT_CAUSES
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.pipeline.request.drill_file import Disaster, read_drill

ALL = tuple(cases([]))


@pytest.mark.parametrize("case", ALL, ids=[case.name for case in ALL])
def test_every_case_is_a_valid_drill(tmp_path: Path, case: Case) -> None:
    drill = read_drill(case.write(tmp_path)).drill
    assert case.disaster in list(drill.disasters), "certify would refuse a disaster that the drill does not list"
    assert {*case.expect, *case.absent, *case.also} <= {each.value for each in Cause}
    assert not {*case.expect, *case.also} & set(case.absent)
    # Every change must be detected, except for the harmless look-alikes, whose names start with "healthy-".
    assert bool(case.expect) == (bool(case.change) and not case.name.startswith("healthy-"))


def test_cases_cover_every_disaster_and_cause() -> None:
    good = [case for case in ALL if not case.change]
    assert len({case.of for case in good}) >= 12
    assert {case.disaster for case in good} == {each.value for each in Disaster}
    # A shape is the kind of published procedure, such as a blog recipe, that has the mistake.
    assert len({case.shape for case in ALL if case.shape}) == 8
    assert len({case.name for case in ALL}) == len(ALL)
    assert sum(bool(case.change) for case in ALL) >= 50
    expected = Counter(cause for case in ALL for cause in case.expect)
    assert [each.value for each in Cause if expected[each.value] < 2 and each not in FAULT_CAUSES] == []


def certificate(verdict: str, **reasons: str) -> dict[str, Any]:
    """Return a certificate with this verdict. Each keyword is a reason's id, and its value the severity."""
    found = [
        {"id": id_.replace("_", "-"), "severity": severity, "evidence": ["seen"]} for id_, severity in reasons.items()
    ]
    return {"verdict": verdict, "reasons": found, "disasters": [{"remarks": ["the lab broke"]}]}


LOSS, WARNING = "restores-with-losses", "warning"


@pytest.mark.parametrize(
    ("found", "problem"),
    [
        (certificate(LOSS, objects_lost=LOSS), ""),
        (certificate(LOSS, objects_lost=LOSS, newer_state_still_ran=WARNING, not_serving=LOSS), ""),
        (certificate(LOSS, objects_lost=LOSS, hot_copy=WARNING), "wrongly said: hot-copy"),
        (certificate(LOSS, objects_changed=LOSS), "not caught: objects-lost; found objects-changed"),
        (certificate("restores"), "not caught: objects-lost; found nothing"),
        (certificate(LOSS, objects_lost=LOSS, target_missed=LOSS), "wrongly said: target-missed"),
        (certificate(LOSS, objects_lost=LOSS, stale_backup=WARNING), "wrongly said: stale-backup"),
        (certificate("unknown", objects_lost=LOSS), "unknown: the lab broke"),
        (
            certificate("restores", objects_lost=LOSS),
            "its reasons come to restores-with-losses, and it says restores with exit status 1",
        ),
    ],
)
def test_case_passes_only_with_the_expected_reason_and_no_unexpected_one(found: dict[str, Any], problem: str) -> None:
    case = Case("x", "tar", change=[["a", "b", "c"]], expect=["objects-lost"], absent=["stale-backup"])
    # `problem` takes the certificate and the exit status, and returns what is wrong with them.
    assert replace(case, also=["not-serving"]).problem(found, 1) == problem


def test_case_fails_on_a_wrong_exit_status_or_a_reason_without_evidence() -> None:
    case, found = Case("x", "tar", expect=["objects-lost"]), certificate(LOSS, objects_lost=LOSS)
    assert case.problem(found, 0).endswith("with exit status 0")
    found["reasons"][0]["evidence"] = []
    assert case.problem(found, 1) == "without evidence: objects-lost"


@pytest.mark.parametrize(("of", "problem"), [("tar", ""), ("rolling", "wrongly said: quorum-lost-in-backup")])
def test_good_procedure_may_get_only_its_declared_warnings(of: str, problem: str) -> None:
    assert Case(of, of).problem(certificate("restores", quorum_lost_in_backup=WARNING), 0) == problem


# Exit status 2 is a refused request, None a drill that hung, and 3 a broken lab.
@pytest.mark.parametrize(("status", "counted"), [(2, 1), (None, 1), (3, 0)])
def test_refused_or_hung_drill_lowers_the_measured_accuracy(status: int | None, counted: int) -> None:
    refused = replace(judged("tar", good=True, problem="no certificate"), verdict="", status=status)
    assert record.accuracy_lines([refused])[1].startswith(f"specificity: 0 of {counted} ")


def test_docker_failures_are_counted_separately_from_lab_failures() -> None:
    broken = replace(judged("tar", good=True, problem="unknown"), verdict="unknown")
    broken_with_docker_error = replace(broken, case="hot", docker=("file exists",))
    by_docker = replace(broken_with_docker_error, case="gpg", problem=f"unknown: {DOCKER_FAILED}")
    assert record.accuracy_lines([broken, broken_with_docker_error, by_docker])[1:] == (
        "specificity: 0 of 0 drills of good procedures accepted",
        "not judged, since Docker itself failed: 1",
        "not judged, since the lab broke: 2",
    )


def judged(name: str, *, good: bool = False, problem: str = "") -> JudgedCase:
    """Return the record of a drilled case. `problem` says why the verdict was wrong, and is empty if it was right."""
    costs = {"rto": 31.4, "management": {"longest": 12.0}, "services": None, "backup_bytes": 2_340_000}
    return JudgedCase(name, good, "stack-removed", "2026-12-20T10:00Z", "abc", "restores", (), problem, costs)


def test_rates_use_each_cases_last_drill_and_all_records_are_kept(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(record, "PAGE", tmp_path / "page.md")
    monkeypatch.setattr(record, "ACCURACY_PAGE", tmp_path / "accuracy.md")
    record.PAGE.write_text(f"# A\n{record.BEGIN}\n{record.END}\nend\n", encoding="utf-8")
    kept = tmp_path / "judge.json"
    record.append_records([judged("tar", good=True), judged("x", problem="not caught: hot-copy"), judged("y")], kept)
    record.append_records([judged("x"), judged("y", problem="wrongly said: nodes-lost")], kept)
    assert len(record.read_records(kept)) == 5
    page = record.ACCURACY_PAGE.read_text(encoding="utf-8") + record.PAGE.read_text(encoding="utf-8")
    assert "| stack-removed | 12 s | not measured | 2.34 MB | 31 s |" in page
    assert "- sensitivity: 1 of 2 bad procedures" in page
    assert "- specificity: 1 of 1 drills of good procedures" in page
    assert "- of all 5 recorded drills, 2 had an unexpected result" in page
    assert "- without a stored result, " in page
    assert "| `y` | wrongly said: nodes-lost |" in page
    assert "hot-copy" not in page


def test_page_matches_the_stored_records() -> None:
    assert record.is_up_to_date(), "run: python -m nightly.sabotage --docs"
