"""Listing a service's tasks, and waiting for them to stay off a node or stop running.

A desired task is one that the managers want to run. A fake engine's answer is its output, or a pair of exit status and
error.
"""

from unittest.mock import Mock

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import Answer, FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DockerClientFailed, EngineRefused, Reply, classify_reply
from swarmdrill._internal.lab.workload import tasks


def machine_with_answers(name: str, answers: dict[str, Answer]) -> Machine:
    """Return a machine whose fake engine picks its answer by the command's prefix."""
    engine = FakeEngine(name)
    for prefix, answer in answers.items():
        engine.set_reply(prefix, answer)
    return machine(name, engine)


def manager_with_tasks(*tasks: str) -> Machine:
    """Return a manager that lists these tasks, each written `id state desired-state node`.

    `list_service_tasks` gets ids from `service ps`, and builds its result only from their `inspect`. The fake's
    `inspect` prints `tasks` whatever the ids are, so "t1" only has to make the list of ids non-empty.
    """
    return machine_with_answers("manager1", {"service ps": "t1", "inspect": "\n".join(tasks)})


def reply(command: str, *, exit_status: int, stdout: str, stderr: str = "") -> Reply:
    """Return manager1's reply to `docker COMMAND`."""
    return classify_reply("manager1", command, exit_status, stdout, stderr, elapsed_seconds=0, timeout_seconds=30)


class TestTasks:
    @pytest.mark.parametrize("stderr", ["Error: No such task: t2", "Error response from daemon: task t2 not found"])
    def test_task_removed_during_the_call_is_left_out(self, stderr: str) -> None:
        """These are the errors of 20.10.24 and 26.1.5. The client prints the other task, and exits with 1."""
        manager = machine("manager1")
        ids = reply("service ps", exit_status=0, stdout="t1\nt2")
        details = reply("inspect", exit_status=1, stdout="t1 running running node1", stderr=stderr)
        manager.engine.docker = Mock(side_effect=[ids, details])
        assert tasks.list_service_tasks(manager, "web") == (tasks.TaskView("t1", "running", "running", "node1"),)

    def test_other_refusal_raises(self) -> None:
        manager = machine_with_answers(
            "manager1", {"service ps": "t1", "inspect": (1, "Error response from daemon: no leader")}
        )
        with pytest.raises(EngineRefused, match="no leader"):
            tasks.list_service_tasks(manager, "web")

    def test_refusal_on_stdout_with_empty_stderr_raises(self, monkeypatch: pytest.MonkeyPatch) -> None:
        manager = manager_with_tasks()
        ids = reply("service ps", exit_status=0, stdout="t1")
        refusal = reply("inspect", exit_status=1, stdout="Error response from daemon: no leader")
        monkeypatch.setattr(manager.engine, "docker", Mock(side_effect=[ids, refusal]))
        with pytest.raises(EngineRefused, match="no leader"):
            tasks.list_service_tasks(manager, "web")

    def test_failure_without_any_output_is_a_client_failure(self) -> None:
        manager = machine_with_answers("manager1", {"service ps": "t1", "inspect": (1, "")})
        with pytest.raises(DockerClientFailed):
            tasks.list_service_tasks(manager, "web")


class TestTasksStayOffANode:
    def test_reports_the_desired_tasks_and_the_number_of_checks(self) -> None:
        via_manager = manager_with_tasks("t1 running running node1", "t2 shutdown shutdown node2")
        summary = tasks.verify_no_task_on_node(cluster(), via_manager, "web", "node2")
        # Only t1 is desired. The fake cluster's clock shrinks the 30 s watch to 30 ms, less than the 0.5 s between
        # checks, so there is one check at the start and one at the end.
        assert summary.startswith("none of 1 desired tasks is on the node; checked 2 times")

    @pytest.mark.parametrize("task", ["t2 running running node2", "t2 assigned running node2", "t2 new ready node2"])
    def test_fails_if_a_task_is_assigned_to_the_node(self, task: str) -> None:
        with pytest.raises(ConditionNotMet, match="1 of 2 desired tasks is on the node"):
            tasks.verify_no_task_on_node(
                cluster(), manager_with_tasks("t1 running running node1", task), "web", "node2"
            )

    def test_fails_without_any_desired_task(self) -> None:
        with pytest.raises(ConditionNotMet, match="manager1 lists no task of web"):
            tasks.verify_no_task_on_node(cluster(), manager_with_tasks("t1 shutdown shutdown node1"), "web", "node2")


class TestWaitUntilTasksStop:
    """`wait_not_running` takes the ids of the tasks that must stop, and returns a description of their states."""

    def test_retries_without_a_leader(self) -> None:
        no_leader = (1, "Error response from daemon: The swarm does not have a leader.")
        no_tasks = ""
        answers: list[str | tuple[int, str]] = [no_leader, no_tasks]
        via_manager = machine_with_answers("manager1", {"service ps": lambda _: answers.pop(0)})
        # `Clock(1)` leaves the 30 s timeout unscaled. The fake cluster's default, 30 ms, could expire before the retry.
        assert tasks.wait_not_running(cluster(clock=Clock(1)), via_manager, "web", {"t1"}) == "no task"

    def test_passes_for_orphaned_or_unlisted_tasks(self) -> None:
        via_manager = manager_with_tasks("t1 orphaned shutdown node1", "t3 running running node1")
        assert tasks.wait_not_running(cluster(), via_manager, "web", {"t1", "t2"}) == "orphaned (desired: shutdown)"

    def test_times_out_with_the_state_of_a_running_task(self) -> None:
        with pytest.raises(ConditionNotMet, match=r"running \(desired: shutdown\)"):
            tasks.wait_not_running(cluster(), manager_with_tasks("t1 running shutdown node1"), "web", {"t1"})
