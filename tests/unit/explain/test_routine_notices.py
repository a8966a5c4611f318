"""The reason for a failure quotes nothing that is printed when all goes well."""

from dataclasses import replace

import pytest

from swarmdrill._internal.base.messages import NO_MESSAGE, message
from swarmdrill._internal.execution.error_lines import find_error_lines, quote_failure
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.explain.step_errors import collect_step_errors, without_notices_of
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.request.drill_file import Step

NO_REGISTRY = """\
image shop:1 could not be accessed on a registry to record
its digest. Each node will access shop:1 independently,
possibly leading to different nodes running different
versions of the image.
"""
NOTICE, ERROR = "warning: the configuration is old", "tar: a: Cannot open"
LOSS = Reason(Cause.DATA_EMPTY, message("lost"), "manager1")


def ran(phase, output, status=0):
    result = CommandExit(status, NO_MESSAGE, output, error_lines=find_error_lines(output))
    return StepRun(phase, "manager1", Step(run=f"./{phase}"), result, 0, 1)


def test_dockers_routine_notices_are_no_errors():
    assert find_error_lines(f"{NO_REGISTRY}WARNING: No swap limit support\n{ERROR}") == (ERROR,)
    output = f"Cancelled\n{NO_REGISTRY}"
    assert quote_failure(output, find_error_lines(output)) == "Cancelled"


@pytest.mark.parametrize(
    ("runs", "finding", "quoted"),
    [
        ([ran("prepare", NOTICE), ran("restore", f"{NOTICE}\n{ERROR}")], LOSS, [ERROR]),
        ([ran("backup", NOTICE), ran("restore", ERROR, 1)], LOSS, [ERROR]),
        ([ran("backup", NOTICE), ran("backup", f"{NOTICE}\n{ERROR}", 1)], LOSS, [ERROR]),
        ([ran("backup", ERROR), ran("restore", "")], replace(LOSS, at_fault="restore"), []),
        ([ran("backup", NOTICE), ran("backup", NOTICE)], LOSS, [NOTICE]),  # neither is known to have gone well
        ([ran("backup", ERROR), ran("restore", "", 1)], LOSS, [ERROR]),
    ],
)
def test_lines_of_the_same_lab(runs, finding, quoted):
    assert [line for errors in collect_step_errors(runs, [finding]) for line in errors.lines] == quoted


def test_notices_of_a_lab_that_passed():
    runs = [ran("restore", f"{NOTICE}\n{ERROR}")]
    (errors,) = without_notices_of(collect_step_errors(runs, [LOSS]), passed=collect_step_errors(runs, []))
    assert errors.lines == (ERROR,)  # it may have been harmless only after the other disaster


def test_errors_that_the_deployment_printed_too():
    absent = "Error response from daemon: secret key not found"
    (errors,) = collect_step_errors([ran("restore", f"{absent}\n{ERROR}")], [LOSS], deploy_errors=[absent])
    assert errors.lines == (ERROR,)
