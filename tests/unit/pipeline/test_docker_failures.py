"""Each known Docker bug explains only the failures that it can cause."""

from datetime import UTC, datetime

import pytest

from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.judge.attribution import is_explained_by_docker
from swarmdrill._internal.judge.engine_log import STARTUP_LINE
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.lab.workload.stuck_networks import STALE_INTERFACE_ERROR, SWARM_INACTIVE_ERROR
from swarmdrill._internal.pipeline import measure
from swarmdrill._internal.pipeline.docker_failures import (
    LOST_LEADERSHIP,
    NETWORK_RECOVERY_SECONDS,
    EngineLog,
    find_bugs_in_logs,
    find_bugs_in_steps,
)
from swarmdrill._internal.pipeline.execution.steps import CommandExit, StepRun
from swarmdrill._internal.pipeline.outcome import Costs, Outage
from swarmdrill._internal.pipeline.request.drill_file import Step, Targets

# Errors logged after time 1000 are recent when the log is read.
READ_AT = 1000 + NETWORK_RECOVERY_SECONDS


def log(text: str, *times: int) -> dict[str, str]:
    """Return manager2's engine log, with the error `text` logged at each of `times`."""
    lines = (f'time="{datetime.fromtimestamp(at, UTC).isoformat()}" level=error msg="{text}"' for at in times)
    return {"manager2": "\n".join(lines)}


@pytest.mark.parametrize(
    ("logs", "is_reported", "explains"),
    [
        (log(STALE_INTERFACE_ERROR, 900, 1001), True, True),
        (log(STALE_INTERFACE_ERROR, 900), True, False),
        (log(STALE_INTERFACE_ERROR, 2800), True, False),  # the clock went back since
        (log(SWARM_INACTIVE_ERROR, 4500, 1001), True, True),
        (log(SWARM_INACTIVE_ERROR, 900, 1001), True, True),
        (log(SWARM_INACTIVE_ERROR, 700, 825), True, True),
        (log(SWARM_INACTIVE_ERROR, 900, 902), False, False),
        ({"manager2": f"{log(SWARM_INACTIVE_ERROR, 700, 825)['manager2']}\n{STARTUP_LINE}"}, False, False),
        (log(SWARM_INACTIVE_ERROR, 1001), False, False),
        (log("something else", 900, 1001), False, False),
    ],
)
def test_network_failure_explains_findings_only_while_it_lasts(
    logs: dict[str, str], is_reported: bool, explains: bool
) -> None:
    """A stale interface explains failures only if its last error is recent.

    "Swarm is not active" counts only if it was logged for longer than NETWORK_RECOVERY_SECONDS since the engine last
    started.
    """
    bugs = [*find_bugs_in_logs({name: EngineLog(text, READ_AT) for name, text in logs.items()})]
    assert [str(each.line).partition(":")[0] for each in bugs] == ["manager2"] * is_reported
    assert is_explained_by_docker({Cause.NOT_SERVING, Cause.TARGET_MISSED}, bugs) is explains
    # A network bug never explains lost objects, a missed target on its own, or a drill without failures.
    assert not is_explained_by_docker({Cause.NOT_SERVING, Cause.OBJECTS_LOST}, bugs)
    assert not is_explained_by_docker({Cause.TARGET_MISSED}, bugs)
    assert not is_explained_by_docker(set(), bugs)


def failed_step_run(phase: str, output: str) -> StepRun:
    return StepRun(phase, "manager1", Step(run="./x"), CommandExit(1, NO_MESSAGE, output), 0, 1)


@pytest.mark.parametrize(
    ("runs", "explains"),
    [
        ([failed_step_run("restore", f"rpc error: {LOST_LEADERSHIP}\n")], True),
        ([failed_step_run("restore", f"{LOST_LEADERSHIP}\nno such file\n")], False),
        ([failed_step_run("restore", LOST_LEADERSHIP), failed_step_run("restore", "")], False),
        ([failed_step_run("backup", LOST_LEADERSHIP)], False),
        ([], False),
    ],
)
def test_lost_leadership_explains_a_restore_that_failed_on_it(runs: list[StepRun], explains: bool) -> None:
    """Every failed step must be a restore step whose last line of output is that error."""
    bugs = [*find_bugs_in_steps(runs)]
    assert is_explained_by_docker({Cause.STEP_FAILED, Cause.NODES_LOST}, bugs) is explains
    assert not is_explained_by_docker({Cause.STEP_FAILED, Cause.STALE_BACKUP}, bugs)


@pytest.mark.parametrize(("ended", "target", "undecided_count"), [(False, 300, 1), (True, 300, 0), (False, None, 0)])
def test_unfinished_outage_below_its_target_leaves_the_target_undecided(
    ended: bool, target: int | None, undecided_count: int
) -> None:
    # The arguments of Outage are: total seconds, longest seconds, and whether it ended.
    costs, targets = Costs(services=Outage(130, 130, ended)), Targets(**({"service_outage": target} if target else {}))
    assert [*measure.find_missed_targets(costs, targets)] == []
    assert len([*measure.find_undecided_targets(costs, targets)]) == undecided_count


@pytest.mark.parametrize(
    ("times", "phases", "explains"),
    [((700, 825), ["restore"], True), ((900, 902), ["restore"], False), ((700, 825), ["backup", "restore"], False)],
)
def test_lasting_inactive_swarm_explains_only_restore_steps(
    times: tuple[int, ...], phases: list[str], explains: bool
) -> None:
    logs = {name: EngineLog(text, READ_AT) for name, text in log(SWARM_INACTIVE_ERROR, *times).items()}
    bugs = [*find_bugs_in_logs(logs, [failed_step_run(each, "no running task") for each in phases])]
    assert is_explained_by_docker({Cause.STEP_FAILED, Cause.NOT_SERVING}, bugs) is explains


@pytest.mark.parametrize(
    ("phases", "cause", "explains"),
    [
        (["restore"], Cause.NODES_LOST, True),
        (["restore"], Cause.QUERY_MISMATCH, True),
        (["restore"], Cause.DATA_EMPTY, True),
        (["restore"], Cause.DATA_TRUNCATED, False),
        ([], Cause.DATA_EMPTY, False),
    ],
)
def test_inactive_swarm_explains_what_an_aborted_restore_left_undone(phases, cause, explains) -> None:
    logs = {name: EngineLog(text, READ_AT) for name, text in log(SWARM_INACTIVE_ERROR, 700, 825).items()}
    bugs = [*find_bugs_in_logs(logs, [failed_step_run(each, "no running task") for each in phases])]
    assert is_explained_by_docker({Cause.NOT_SERVING, cause}, bugs) is explains
