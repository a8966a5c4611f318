"""Each known Docker bug explains only the failures that it can cause. The last test covers outage targets instead.

The bugs are recognized by errors in the engine logs or in a step's output. If they explain all of a drill's failures
(`Cause`), Docker is blamed instead of the user's procedure. The bugs are:

- stale interface: a leftover VXLAN interface keeps an engine from creating a network, until it is removed
- inactive swarm: an engine wrongly says "swarm is not active" and rejects tasks, until it restarts
- lost leadership: a command fails because the leader changed while it ran
"""

from collections.abc import Sequence
from datetime import UTC, datetime

import pytest

from swarmdrill._internal.base.messages import NO_MESSAGE
from swarmdrill._internal.execution.docker_failures import (
    LOST_LEADERSHIP,
    NETWORK_RECOVERY_SECONDS,
    EngineLog,
    find_bugs_in_logs,
    find_bugs_in_steps,
)
from swarmdrill._internal.execution.steps import CommandExit, StepRun
from swarmdrill._internal.judge.attribution import DockerFailure, is_explained_by_docker
from swarmdrill._internal.judge.engine_log import STARTUP_LINE
from swarmdrill._internal.judge.reasons import Cause
from swarmdrill._internal.lab.workload.stuck_networks import STALE_INTERFACE_ERROR, SWARM_INACTIVE_ERROR
from swarmdrill._internal.pipeline import recovery_objectives
from swarmdrill._internal.pipeline.outcome import Costs, Outage
from swarmdrill._internal.request.drill_file import Step, Targets

# The Unix time at which every log is read. An error is recent for NETWORK_RECOVERY_SECONDS (30 s).
READ_AT = 1000 + NETWORK_RECOVERY_SECONDS
RECENT = READ_AT - (NETWORK_RECOVERY_SECONDS - 1)
OLD = READ_AT - (NETWORK_RECOVERY_SECONDS + 100)
# A log has times after READ_AT if the machine's clock was set back after the error.
FUTURE = 2800
FAR_FUTURE = 4500
# The times of the first and the last error. Both periods are old.
LONG_PERIOD = (700, 825)  # longer than NETWORK_RECOVERY_SECONDS
BRIEF_PERIOD = (900, 902)  # shorter than NETWORK_RECOVERY_SECONDS
# The causes of a drill in which a service was down, and so missed its target for the outage.
SERVICE_OUTAGE = {Cause.NOT_SERVING, Cause.TARGET_MISSED}


def engine_log(error: str, at: Sequence[int]) -> str:
    """Return the text of an engine log that has `error` at each of these Unix times."""
    timestamps = (datetime.fromtimestamp(seconds, UTC).isoformat() for seconds in at)
    return "\n".join(f'time="{timestamp}" level=error msg="{error}"' for timestamp in timestamps)


def find_bugs_on_manager2(log_text: str, failed_phases: Sequence[str] = ()) -> list[DockerFailure]:
    """Return the bugs in manager2's engine log, for a drill with one failed step in each of `failed_phases`."""
    step_runs = [failed_step_run(phase, "no running task") for phase in failed_phases]
    return list(find_bugs_in_logs({"manager2": EngineLog(log_text, READ_AT)}, step_runs))


def machines_with_bugs(bugs: Sequence[DockerFailure]) -> list[str]:
    """Return the machine of each bug, whose `line` has the form "MACHINE: log message"."""
    return [str(bug.line).partition(":")[0] for bug in bugs]


def assert_explains_no_other_failures(bugs: Sequence[DockerFailure]) -> None:
    """Assert that the bugs explain neither lost objects, a missed target on its own, nor a drill without failures."""
    assert not is_explained_by_docker({Cause.NOT_SERVING, Cause.OBJECTS_LOST}, bugs)
    assert not is_explained_by_docker({Cause.TARGET_MISSED}, bugs)
    assert not is_explained_by_docker(set(), bugs)


@pytest.mark.parametrize(
    ("error_times", "explains"),
    [
        pytest.param([OLD, RECENT], True, id="last error is recent"),
        pytest.param([OLD], False, id="last error is old"),
        pytest.param([FUTURE], False, id="error from the future is not recent"),
    ],
)
def test_stale_interface_is_always_reported_but_explains_an_outage_only_if_recent(
    error_times: list[int], explains: bool
) -> None:
    """A stale interface is soon removed, so an old error is not the reason why a service is still down."""
    bugs = find_bugs_on_manager2(engine_log(STALE_INTERFACE_ERROR, at=error_times))
    assert machines_with_bugs(bugs) == ["manager2"]
    assert is_explained_by_docker(SERVICE_OUTAGE, bugs) is explains
    assert_explains_no_other_failures(bugs)


@pytest.mark.parametrize(
    "error_times",
    [
        pytest.param([OLD, RECENT], id="last error is recent"),
        pytest.param(LONG_PERIOD, id="last error is old"),
        pytest.param([FAR_FUTURE, RECENT], id="errors are far apart because the clock went back"),
    ],
)
def test_lasting_inactive_swarm_explains_an_outage_at_any_age(error_times: Sequence[int]) -> None:
    """The error is lasting if its first and last times are more than NETWORK_RECOVERY_SECONDS apart.

    The engine then stays broken until it restarts, so the age of the errors does not matter.
    """
    bugs = find_bugs_on_manager2(engine_log(SWARM_INACTIVE_ERROR, at=error_times))
    assert machines_with_bugs(bugs) == ["manager2"]
    assert is_explained_by_docker(SERVICE_OUTAGE, bugs) is True
    assert_explains_no_other_failures(bugs)


@pytest.mark.parametrize(
    "log_text",
    [
        pytest.param(engine_log(SWARM_INACTIVE_ERROR, at=BRIEF_PERIOD), id="inactive briefly"),
        pytest.param(engine_log(SWARM_INACTIVE_ERROR, at=[RECENT]), id="inactive once"),
        pytest.param(f"{engine_log(SWARM_INACTIVE_ERROR, at=LONG_PERIOD)}\n{STARTUP_LINE}", id="restarted since"),
        pytest.param(engine_log("something else", at=[OLD, RECENT]), id="unrelated error"),
    ],
)
def test_temporary_or_unrelated_error_is_no_bug(log_text: str) -> None:
    """An inactive swarm counts as a bug only if the error lasts, and the engine has not restarted since."""
    bugs = find_bugs_on_manager2(log_text)
    assert bugs == []
    assert is_explained_by_docker(SERVICE_OUTAGE, bugs) is False
    assert_explains_no_other_failures(bugs)


def failed_step_run(phase: str, output: str) -> StepRun:
    """Return the record of a "backup" or "restore" step that printed `output` and exited with 1."""
    result = CommandExit(exit_code=1, interruption=NO_MESSAGE, output_tail=output)
    return StepRun(phase, "manager1", Step(run="./x"), result, started_at=0, ended_at=1)


@pytest.mark.parametrize(
    ("runs", "explains"),
    [
        pytest.param([failed_step_run("restore", f"rpc error: {LOST_LEADERSHIP}\n")], True, id="last line"),
        pytest.param([failed_step_run("restore", f"{LOST_LEADERSHIP}\nno such file\n")], False, id="not the last line"),
        pytest.param(
            [failed_step_run("restore", LOST_LEADERSHIP), failed_step_run("restore", "")],
            False,
            id="another step failed too",
        ),
        pytest.param([failed_step_run("backup", LOST_LEADERSHIP)], False, id="backup step"),
        pytest.param([], False, id="no failed step"),
    ],
)
def test_lost_leadership_explains_a_restore_that_failed_on_it(runs: list[StepRun], explains: bool) -> None:
    """Every failed step must be a restore step whose last line of output is that error."""
    bugs = [*find_bugs_in_steps(runs)]
    assert is_explained_by_docker({Cause.STEP_FAILED, Cause.NODES_LOST}, bugs) is explains
    # A leader change during the restore cannot have made the backup stale.
    assert not is_explained_by_docker({Cause.STEP_FAILED, Cause.STALE_BACKUP}, bugs)


@pytest.mark.parametrize(
    ("error_times", "failed_phases", "explains"),
    [
        pytest.param(LONG_PERIOD, ["restore"], True, id="inactive for long"),
        pytest.param(BRIEF_PERIOD, ["restore"], False, id="inactive briefly"),
        pytest.param(LONG_PERIOD, ["backup", "restore"], False, id="a backup step failed too"),
    ],
)
def test_lasting_inactive_swarm_explains_only_restore_steps(
    error_times: tuple[int, ...], failed_phases: list[str], explains: bool
) -> None:
    """A restore step may have waited for a task that the broken engine rejected."""
    bugs = find_bugs_on_manager2(engine_log(SWARM_INACTIVE_ERROR, at=error_times), failed_phases)
    assert is_explained_by_docker({Cause.STEP_FAILED, Cause.NOT_SERVING}, bugs) is explains


@pytest.mark.parametrize(
    ("failed_phases", "cause", "explains"),
    [
        pytest.param(["restore"], Cause.NODES_LOST, True, id="nodes lost"),
        pytest.param(["restore"], Cause.QUERY_MISMATCH, True, id="query differs"),
        pytest.param(["restore"], Cause.DATA_EMPTY, True, id="data empty"),
        pytest.param(["restore"], Cause.DATA_TRUNCATED, False, id="truncated data has another cause"),
        pytest.param([], Cause.DATA_EMPTY, False, id="the restore did not abort"),
    ],
)
def test_inactive_swarm_explains_what_an_aborted_restore_left_undone(failed_phases, cause, explains) -> None:
    """A restore that stops at a failed step skips the later ones, so nodes and data may be missing, but not damaged."""
    bugs = find_bugs_on_manager2(engine_log(SWARM_INACTIVE_ERROR, at=LONG_PERIOD), failed_phases)
    assert is_explained_by_docker({Cause.NOT_SERVING, cause}, bugs) is explains


@pytest.mark.parametrize(
    ("ended", "target", "undecided_count"),
    [
        pytest.param(False, 300, 1, id="unfinished"),
        pytest.param(True, 300, 0, id="finished"),
        pytest.param(False, None, 0, id="no target"),
    ],
)
def test_unfinished_outage_below_its_target_leaves_the_target_undecided(
    ended: bool, target: int | None, undecided_count: int
) -> None:
    """An outage of 130 s has not missed a target of 300 s. If it has not ended, it still might."""
    costs = Costs(services=Outage(total=130, longest=130, ended=ended))
    targets = Targets(service_outage=target) if target else Targets()
    assert [*recovery_objectives.find_missed_targets(costs, targets)] == []
    assert len([*recovery_objectives.find_undecided_targets(costs, targets)]) == undecided_count
