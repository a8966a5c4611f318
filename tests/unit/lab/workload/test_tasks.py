"""Running a command in a service's container, including while managers list outdated tasks."""

import json

import pytest

from fakes import cluster as fake
from fakes.cluster import machine
from fakes.engine import Answer, FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.workload.tasks import exec_in_service, served_page

TASK = {"ID": "t1", "Node": "manager2", "CurrentState": "Running 1 second ago", "DesiredState": "Running"}
NO_SUCH_CONTAINER = "Error response from daemon: No such container: c1"


@pytest.fixture
def engine(fake_engine: FakeEngine) -> FakeEngine:
    """Return manager1's engine, which lists one running task, in container c1 on manager2."""
    fake_engine.set_rows("service ps", TASK)
    set_container_id(fake_engine, "c1")
    return fake_engine


def set_container_id(engine: FakeEngine, container: str) -> None:
    status = {"ContainerStatus": {"ContainerID": container}} if container else {}
    engine.set_reply("inspect --type task", json.dumps([{"Status": status}]))


def cluster_with_exec_answer(engine: FakeEngine, answer: Answer) -> Cluster:
    """Return a cluster in which `docker exec` on the task's node gives `answer`.

    `answer` is the output, a pair of exit status and error, or a function of the command line that returns either.
    """
    task_engine = FakeEngine("manager2")
    task_engine.set_reply("exec", answer)
    return fake.cluster(machine("manager1", engine), machine("manager2", task_engine), clock=Clock(0.005))


def test_command_runs_in_the_tasks_container(engine: FakeEngine) -> None:
    commands: list[str] = []

    def run(line: str) -> str:
        commands.append(line)
        return "Hello\n"

    assert exec_in_service(cluster_with_exec_answer(engine, run), "web", "cat /page") == "Hello\n"
    assert commands == ["exec c1 cat /page"]


@pytest.mark.parametrize("stderr", [NO_SUCH_CONTAINER, "Error response from daemon: container c1 is not running"])
def test_container_from_before_a_restore_is_looked_up_again(engine: FakeEngine, stderr: str) -> None:
    def run(line: str) -> str | tuple[int, str]:
        """Fail in the outdated container c1, after which the manager reports c2. Succeed in c2."""
        if " c2 " in line:
            return "Hello\n"
        set_container_id(engine, "c2")
        return 1, stderr

    assert exec_in_service(cluster_with_exec_answer(engine, run), "web", "cat /page") == "Hello\n"


def test_missing_container_times_out(engine: FakeEngine) -> None:
    with pytest.raises(
        ConditionNotMet, match=r"timed out waiting until cat works in web.*manager2: exit status 1: .*No such container"
    ):
        exec_in_service(cluster_with_exec_answer(engine, (1, NO_SUCH_CONTAINER)), "web", "cat /page")


def test_any_other_error_ends_the_wait(engine: FakeEngine) -> None:
    with pytest.raises(ConditionNotMet, match=r"can no longer happen.*cat: /page: No such file"):
        exec_in_service(cluster_with_exec_answer(engine, (1, "cat: /page: No such file")), "web", "cat /page")


def test_silent_engine_is_retried_until_the_timeout(engine: FakeEngine) -> None:
    """The engine may come back or its task may move, so this is an unmet condition and not a broken lab."""
    with pytest.raises(
        ConditionNotMet, match=r"timed out waiting until cat works in web.*Cannot connect to the Docker daemon"
    ):
        exec_in_service(
            cluster_with_exec_answer(engine, (1, "Cannot connect to the Docker daemon")), "web", "cat /page"
        )


def test_server_that_is_not_listening_yet_is_retried(engine: FakeEngine) -> None:
    answers: list[str | tuple[int, str]] = [(7, "curl: (7) connection refused"), "Hello\n"]
    assert served_page(cluster_with_exec_answer(engine, lambda _: answers.pop(0)), "web") == "Hello\n"


@pytest.mark.parametrize("tasks", [[], [TASK | {"CurrentState": "Preparing 1 second ago"}]])
def test_service_without_a_running_task_times_out(engine: FakeEngine, tasks: list[dict[str, str]]) -> None:
    engine.set_rows("service ps", *tasks)
    with pytest.raises(ConditionNotMet, match=r"timed out.*no task of web runs"):
        exec_in_service(cluster_with_exec_answer(engine, ""), "web", "true")


def test_running_task_without_a_container_id_is_not_used(engine: FakeEngine) -> None:
    set_container_id(engine, "")
    with pytest.raises(ConditionNotMet, match="no task of web runs"):
        exec_in_service(cluster_with_exec_answer(engine, ""), "web", "true")


def test_missing_service_fails_at_once(engine: FakeEngine) -> None:
    engine.fail_with("Error response from daemon: no such service: web")
    with pytest.raises(ConditionNotMet, match=r"can no longer happen.*no such service: web"):
        exec_in_service(cluster_with_exec_answer(engine, ""), "web", "true")
    assert len(engine.client_calls) == 1
