"""The sabotage suite, which drills good and deliberately broken procedures: its cases, scoring and stored results.

A case applies `change` to the example procedure named by `of`; a good case has no change. Its drill must report the
causes in `expect`, must not report those in `absent`, and may report those in `also`.

A drill ends with a certificate: a verdict, and the reasons for it. Each reason has a cause (its id) and a severity.

The suite scores swarmdrill's verdicts. Sensitivity is the share of broken procedures that were caught for the right
reason, and specificity the share of good procedures that were accepted.
"""

from collections import Counter
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from fakes.fault_causes import FAULT_CAUSES
from nightly.databases.cases import cases as database_cases
from nightly.sabotage import record
from nightly.sabotage.cases import Case, cases
from nightly.sabotage.record import JudgedCase
from swarmdrill._internal.judge.attribution import DOCKER_FAILED
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.request.drill_file import Disaster, read_drill

ALL_CASES = tuple(cases([]))


@pytest.mark.parametrize("case", ALL_CASES, ids=[case.name for case in ALL_CASES])
def test_every_case_is_a_valid_drill(tmp_path: Path, case: Case) -> None:
    drill = read_drill(case.write(tmp_path)).spec
    assert case.disaster in drill.disaster_names, "certify would refuse a disaster that the drill does not list"
    assert {*case.expect, *case.absent, *case.also} <= {each.value for each in Cause}
    assert not {*case.expect, *case.also} & set(case.absent)
    # Every change must be detected, except for the harmless look-alikes, whose names start with "healthy-".
    is_harmful = case.is_variant and not case.name.startswith("healthy-")
    assert bool(case.expect) == is_harmful


def test_good_cases_cover_many_procedures_and_every_disaster() -> None:
    good_cases = [case for case in ALL_CASES if not case.is_variant]
    assert len({case.of for case in good_cases}) >= 12
    on_databases = [case for case in database_cases().values() if case.disaster and not case.status]
    assert {case.disaster for case in (*good_cases, *on_databases)} == {each.value for each in Disaster}


def test_broken_cases_are_numerous_and_cover_the_published_mistakes() -> None:
    assert len([case for case in ALL_CASES if case.change]) >= 50
    # A shape is the kind of published procedure, such as a blog recipe, that has the mistake.
    assert len({case.shape for case in ALL_CASES if case.shape}) == 8


def test_case_names_are_unique() -> None:
    assert len({case.name for case in ALL_CASES}) == len(ALL_CASES)


def test_at_least_two_cases_expect_each_cause() -> None:
    """The causes of `certify --fault` are exempt, because this suite injects no faults."""
    case_counts = Counter(cause for case in (*ALL_CASES, *database_cases().values()) for cause in case.expect)
    assert [cause.value for cause in Cause if case_counts[cause.value] < 2 and cause not in FAULT_CAUSES] == []


def make_certificate(verdict: str, **reasons: str) -> dict[str, Any]:
    """Return a certificate with this verdict. Each keyword is a reason's id, and its value the severity.

    The remark "the lab broke" is read only as the explanation of an unknown verdict.
    """
    entries = [
        {"id": id_.replace("_", "-"), "severity": severity, "evidence": ["seen"]} for id_, severity in reasons.items()
    ]
    return {"verdict": verdict, "reasons": entries, "disasters": [{"remarks": ["the lab broke"]}]}


LOSS = "restores-with-losses"  # both a verdict and the severity of a reason
WARNING = "warning"


@pytest.mark.parametrize(
    ("certificate", "problem"),
    [
        pytest.param(make_certificate(LOSS, objects_lost=LOSS), "", id="only the expected reason"),
        # not-serving is in the case's `also`, and newer-state-still-ran is only a warning.
        pytest.param(
            make_certificate(LOSS, objects_lost=LOSS, newer_state_still_ran=WARNING, not_serving=LOSS),
            "",
            id="also an allowed reason and a warning",
        ),
        pytest.param(
            make_certificate(LOSS, objects_lost=LOSS, hot_copy=WARNING),
            "wrongly said: hot-copy",
            id="hot copy is never a tolerated warning",
        ),
        pytest.param(
            make_certificate(LOSS, objects_changed=LOSS),
            "not caught: objects-lost; found objects-changed",
            id="another reason instead",
        ),
        pytest.param(make_certificate("restores"), "not caught: objects-lost; found nothing", id="no reason"),
        pytest.param(
            make_certificate(LOSS, objects_lost=LOSS, target_missed=LOSS),
            "wrongly said: target-missed",
            id="an unexpected loss",
        ),
        pytest.param(
            make_certificate(LOSS, objects_lost=LOSS, stale_backup=WARNING),
            "wrongly said: stale-backup",
            id="a warning that must be absent",
        ),
        pytest.param(make_certificate("unknown", objects_lost=LOSS), "unknown: the lab broke", id="unknown verdict"),
        pytest.param(
            make_certificate("restores", objects_lost=LOSS),
            "its reasons come to restores-with-losses, and it says restores with exit status 1",
            id="verdict contradicts the reasons",
        ),
    ],
)
def test_case_passes_only_with_the_expected_reason_and_no_unexpected_one(
    certificate: dict[str, Any], problem: str
) -> None:
    """A broken procedure may get extra warnings, except `hot-copy` and those in `absent`, but no extra failure."""
    case = Case(
        name="x",
        of="tar",
        change=[["file", "old text", "new text"]],  # any change makes it a broken procedure
        expect=["objects-lost"],
        absent=["stale-backup"],  # must not be reported
        also=["not-serving"],  # may be reported
    )
    # `problem` returns what is wrong with the certificate and exit status, or "" if the case passes.
    assert case.problem(certificate, status=1) == problem


def test_case_fails_on_a_wrong_exit_status_or_a_reason_without_evidence() -> None:
    case = Case(name="x", of="tar", expect=["objects-lost"])
    certificate = make_certificate(LOSS, objects_lost=LOSS)
    assert case.problem(certificate, status=0).endswith("with exit status 0")
    certificate["reasons"][0]["evidence"] = []
    assert case.problem(certificate, status=1) == "without evidence: objects-lost"


@pytest.mark.parametrize(
    ("verdict", "status", "unproven", "problem"),
    [
        ("unknown", 3, ["volume a"], ""),
        ("unknown", 3, [], "wrongly proven: volume a"),  # as when the lab broke
        ("restores", 0, ["volume a"], "its reasons come to unknown, and it says restores with exit status 0"),
    ],
)
def test_case_with_unproven_data_needs_an_unknown_verdict_that_names_it(verdict, status, unproven, problem) -> None:
    case = Case(name="x", of="tar", expect=["data-not-proven"], unproven=["volume a"])
    certificate = {**make_certificate(verdict, data_not_proven=WARNING), "unproven": unproven}
    assert case.problem(certificate, status) == problem


@pytest.mark.parametrize(
    ("procedure", "problem"),
    [
        pytest.param("tar", "", id="declares the warning"),
        pytest.param("rolling", "wrongly said: quorum-lost-in-backup", id="does not declare it"),
    ],
)
def test_good_procedure_may_get_only_its_declared_warnings(procedure: str, problem: str) -> None:
    """An example procedure declares its warnings in a comment in its drill.yaml."""
    certificate = make_certificate("restores", quorum_lost_in_backup=WARNING)
    assert Case(name=procedure, of=procedure).problem(certificate, status=0) == problem


def make_record(name: str, *, good: bool = False, problem: str = "") -> JudgedCase:
    """Return the record of a drilled case. `problem` says why the verdict was wrong, and is empty if it was right."""
    return JudgedCase(
        case=name,
        good=good,
        disaster="stack-removed",
        when="2026-12-20T10:00Z",
        commit="abc",
        verdict="restores",
        reasons=(),
        problem=problem,
        costs={"rto": 31.4, "management": {"longest": 12.0}, "services": None, "backup_bytes": 2_340_000},
    )


def test_docker_is_blamed_only_if_the_problem_says_so() -> None:
    """The errors in the engines' logs, which the field `docker` holds, are not enough."""
    lab_failure = replace(make_record("tar", problem="unknown"), verdict="unknown", docker=("file exists",))
    assert not lab_failure.failed_by_docker
    assert replace(lab_failure, problem=f"unknown: {DOCKER_FAILED}").failed_by_docker


def test_each_cases_last_drill_is_kept_whatever_its_result(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(record, "PAGE", tmp_path / "page.md")
    record.PAGE.write_text(f"# A\n{record.BEGIN}\n{record.END}\nend\n", encoding="utf-8")
    records_file = tmp_path / "judge.json"
    first = [make_record("tar", good=True), make_record("x", problem="not caught: hot-copy"), make_record("y")]
    second = [make_record("x"), make_record("y", problem="wrongly said: nodes-lost")]
    record.append_records(first, records_file)
    record.append_records(second, records_file)
    assert record.read_records(records_file) == (first[0], *second)
    costs = "| stack-removed | 12 s | not measured | 2.34 MB | 31 s |"  # those in `make_record`
    assert costs in record.PAGE.read_text(encoding="utf-8")


def test_costs_share_a_table_only_if_their_labs_have_the_same_size() -> None:
    records = [make_record(name, good=True) for name in ("gpg", "tar", "volumes")]
    costs, faults = record.update_page(f"{record.BEGIN}\n{record.END}", records).split("## Faults")
    three_managers, one_manager = costs.split("### With 1 manager and 1 worker")
    for part in ("### With 3 managers", "[gpg]", "[tar]"):
        assert part in three_managers
    assert "[volumes]" in one_manager
    assert "volumes/drill.yaml) | interrupted, backup-damaged |" in faults


def test_page_matches_the_stored_records() -> None:
    assert record.is_up_to_date(), "run: make pages"
