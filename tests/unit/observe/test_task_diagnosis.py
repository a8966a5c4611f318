"""The state and last output of a failing task, from the engine's documents to the text of the finding."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import join_messages, message
from swarmdrill._internal.commands.verify.drill.privacy import Concealer
from swarmdrill._internal.execution.task_output import select_task_output
from swarmdrill._internal.judge.checks import check_services
from swarmdrill._internal.judge.failing_tasks import FailingTask, TaskState
from swarmdrill._internal.judge.observation import Baseline, Observation, Service, TaskRun
from swarmdrill._internal.lab.swarm.engine import Engine
from swarmdrill._internal.observe.task_diagnosis import diagnose

FAILED_CHECK = {"Log": [{"ExitCode": 1, "Output": "503 maintenance\n"}]}
PASSED_CHECK = {"Log": [*FAILED_CHECK["Log"], {"ExitCode": 0, "Output": ""}]}
LOG = "2026-01-01T00:00:02Z FATAL: hunter2 was refused\n2026-01-01T00:00:01Z starting\n"


def diagnosed(read_log=lambda *_, **__: LOG, output_filter=select_task_output, **state):
    machine = SimpleNamespace(
        name="worker1", engine=Engine(SimpleNamespace(name="worker1", quietly=read_log), Path(), "docker")
    )
    state = {"Status": "exited", "ExitCode": 1} | state
    return diagnose(machine, {"Id": "c1", "Config": {"Env": ["DB_PASSWORD=hunter2"]}, "State": state}, output_filter)


@pytest.mark.parametrize(
    ("state", "expected"),
    [
        ({}, TaskState.EXITED),
        ({"Health": FAILED_CHECK}, TaskState.EXITED),
        ({"ExitCode": 137}, TaskState.KILLED),
        ({"ExitCode": 137, "OOMKilled": True}, TaskState.OUT_OF_MEMORY),
        ({"ExitCode": 137, "Health": FAILED_CHECK}, TaskState.UNHEALTHY),
        ({"Status": "running", "Health": FAILED_CHECK}, TaskState.UNHEALTHY),
        ({"Status": "running", "Health": PASSED_CHECK}, None),
        ({"Status": "running", "Health": {"Log": None}}, None),
        ({"Status": "running", "Health": FAILED_CHECK | {"FailingStreak": 0}}, TaskState.STARTING),
        ({"Status": "running", "Health": FAILED_CHECK | {"FailingStreak": 1}}, TaskState.UNHEALTHY),
        ({"ExitCode": 137, "Health": FAILED_CHECK | {"FailingStreak": 0}}, TaskState.KILLED),
        ({"Status": "paused"}, TaskState.PAUSED),
    ],
)
def test_state(state, expected):
    task = diagnosed(**state)
    assert (task and task.state) is expected


def test_log_is_ordered_and_has_no_password():
    assert diagnosed().log == ("starting", "FATAL: $DB_PASSWORD was refused")


def test_unhealthy_task_has_the_output_of_its_check():
    assert diagnosed(Status="running", Health=FAILED_CHECK).health_output == ("503 maintenance",)


def test_no_output_is_read_without_a_filter():
    task = diagnosed(read_log=None, output_filter=None, Status="running", Health=FAILED_CHECK)
    assert task == FailingTask("worker1", TaskState.UNHEALTHY, 1)


def test_unreadable_log_is_no_error():
    def fail(*_, **__):
        raise LabBroken(message("none"))

    assert diagnosed(read_log=fail) == FailingTask("worker1", TaskState.EXITED, 1)


def test_error_above_a_stack_trace_is_kept():
    output = "Error: EMFILE\n" + "".join(f"  at frame{number}\n" for number in range(9))
    assert select_task_output(output, {}) == ("Error: EMFILE", "...", "at frame7", "at frame8")


def test_real_backups_output_is_concealed():
    concealer, task = Concealer(["worker1"]), diagnosed()
    assert concealer.conceal_text(join_messages(task.describe())) == (
        "its task on worker1 exited with status 1; the task printed: (see the private log)"
    )
    assert "starting" not in repr(concealer.conceal_record(task))


def finding_for(**fields):
    before = Service("replicated", 1, running=(TaskRun("t1", "1", "worker1", 30),))
    after = Service("replicated", 1, **{"scheduled": 1} | fields)
    (finding,) = check_services(
        Baseline(Observation({}, services={"db": before})), Observation({}, services={"db": after})
    )
    return finding


def test_paused_task_is_named_and_ends_the_wait():
    finding = finding_for(paused=1, failing=diagnosed(Status="paused"))
    assert finding.text == "db has 0 of 1 stable tasks; its task on worker1 is paused"
    assert finding.final_after


def test_wait_goes_on_if_a_paused_task_has_a_successor():
    assert finding_for(paused=1, scheduled=2).final_after is None


def test_crash_loop_shows_its_log_and_keeps_its_deadline():
    finding = finding_for(crashed=(TaskRun("t2", "1", "worker1", 1),) * 2, failing=diagnosed())
    assert finding.text.endswith("exited with status 1; the task printed: starting | FATAL: $DB_PASSWORD was refused")
    assert finding.final_after is None
