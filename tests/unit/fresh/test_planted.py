"""The installation test (`python -m fresh`) is itself checked by planting faults in the repository. A fault counts as
detected only if it is the reason why the run failed.
"""

import shutil
from pathlib import Path
from xml.etree import ElementTree

import pytest

from fresh import __main__ as program, planted
from fresh.machine import REPOSITORY, ROOT
from fresh.planted import FAULTS, PlantedFault
from fresh.runner import Result
from fresh.steps import Step
from swarmdrill._internal.base.errors import UsageProblem

# Planting replaces the text `good` with `bad` in the file. A step must then fail and print the fault's `words`.
FAULT = PlantedFault("a fault", path="file", good="good", bad="bad", phases=(), words="the fault's words")


def step_result(problem: str, *, tried: bool = True) -> Result:
    """Return the result of a `make scenarios` step. It was skipped if `tried` is false."""
    return Result(
        Step(ROOT, "make scenarios", "drill"), problem, last_line="", seconds=0.0, log=Path("log"), was_run=tried
    )


@pytest.mark.parametrize(
    ("problems", "is_detected"),
    [
        pytest.param([""], False, id="no-failure"),
        pytest.param(["", "exit status 2\n    the fault's words"], True, id="expected-failure"),
        pytest.param(["exit status 2\n    no network"], False, id="other-failure"),
        pytest.param(
            ["exit status 2\n    the fault's words", "exit status 2\n    something else"], False, id="two-failures"
        ),
        pytest.param([], False, id="no-steps"),
    ],
)
def test_fault_is_detected_only_if_the_single_failed_step_reports_it(problems: list[str], is_detected: bool) -> None:
    assert FAULT.seen_in([step_result(problem) for problem in problems]) is is_detected


def test_skipped_steps_after_the_failure_are_ignored() -> None:
    failed = step_result("exit status 2\n    the fault's words")
    assert FAULT.seen_in([failed, step_result("not tried, since `make scenarios` failed", tried=False)])


@pytest.mark.parametrize("fault", planted.FAULTS, ids=lambda fault: fault.name)
def test_every_fault_can_be_planted_in_this_checkout(fault: PlantedFault, tmp_path: Path) -> None:
    """Otherwise an outdated fault would be noticed only when someone runs `make fresh-proof`."""
    file = tmp_path / fault.path
    file.parent.mkdir(parents=True)
    shutil.copy(REPOSITORY / fault.path, file)
    fault.plant(tmp_path)
    assert file.read_text(encoding="utf-8") != (REPOSITORY / fault.path).read_text(encoding="utf-8")


@pytest.mark.parametrize("text", ["neither", "good and good"], ids=["text to replace is missing", "text occurs twice"])
def test_outdated_fault_is_a_usage_problem(tmp_path: Path, text: str) -> None:
    (tmp_path / "file").write_text(text)
    with pytest.raises(UsageProblem, match="plant a fault anew"):
        FAULT.plant(tmp_path)


def test_faults_cover_setup_and_the_unit_tests() -> None:
    assert [fault.path for fault in FAULTS] == [
        "harness/swarmdrill/_internal/host/setup/requirements.py",
        "tests/unit/host/test_acceleration.py",
    ]


def test_junit_file_has_a_case_for_each_fault(tmp_path: Path) -> None:
    undetected, *detected = FAULTS
    program.write_proof([undetected], tmp_path / "junit" / "fresh-proof.xml")
    cases = list(ElementTree.parse(tmp_path / "junit" / "fresh-proof.xml").iter("testcase"))
    assert [(case.get("name"), [child.tag for child in case]) for case in cases] == [
        (undetected.name, ["failure"]),
        *((fault.name, []) for fault in detected),
    ]
