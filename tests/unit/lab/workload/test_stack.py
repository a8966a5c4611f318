"""Test how a stack is recognized as running or removed (gone) from a manager's reports, and the wait for a
stack to run.
"""

from pathlib import Path

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.lab.workload.stack import Stack, StackView, quote_compose_path

STACK = Stack("test", Path("compose.yml"))


def service(name: str) -> dict[str, object]:
    return {"ID": f"id of {name}", "Name": name}


def task(task_id: str, service_name: str, state: str = "Running", desired: str = "Running") -> dict[str, object]:
    return {"ID": task_id, "ServiceID": f"id of {service_name}", "CurrentState": state, "DesiredState": desired}


@pytest.fixture
def manager(fake_engine: FakeEngine) -> FakeEngine:
    """Return a manager's engine on which the stack `test` runs, with two services and a config."""
    fake_engine.set_rows("service ls", service("test_web"), service("test_db"))
    fake_engine.set_rows("service ps", task("t1", "test_web"), task("t2", "test_db"))
    fake_engine.set_rows("config ls", {"Name": "test_page"})
    fake_engine.set_rows("stack ls", {"Name": "other"}, {"Name": "test"})
    return fake_engine


def test_stack_with_a_task_for_each_service_is_running(manager: FakeEngine) -> None:
    view = STACK.view(manager)
    assert view == StackView(
        "manager1",
        services=("test_db", "test_web"),
        running_services=("test_db", "test_web"),
        configs=("test_page",),
        is_listed=True,
    )
    assert view.is_running
    assert len(manager.client_calls) == 4  # services, tasks, configs and stacks


def container(service: str, task_id: str) -> str:
    """Return the fake engine's `docker ps` line for a task: container id, service and task id."""
    return f"c-{task_id} {service} {task_id}\n"


class TestWaitRunning:
    def test_passes_if_each_service_has_a_container(self, manager: FakeEngine) -> None:
        worker = FakeEngine("worker1")
        manager.set_reply("ps", container("test_web", "t1"))
        worker.set_reply("ps", container("test_db", "t2"))
        summary = STACK.wait_running(cluster(machine("manager1", manager), machine("worker1", worker)))
        assert "test_db runs on worker1; test_web runs on manager1" in summary

    @pytest.mark.parametrize(
        "containers",
        ["", container("test_web", "t1"), container("test_db", "t0")],
        ids=["no containers", "only web's container", "container of an outdated db task"],
    )
    def test_fails_if_a_listed_task_has_no_container(self, manager: FakeEngine, containers: str) -> None:
        """Right after a restore, the manager's task list is the backup's."""
        manager.set_reply("ps", containers)
        with pytest.raises(ConditionNotMet, match=r"containers of stack test run .*test_db runs on none"):
            STACK.wait_running(cluster(machine("manager1", manager)))


@pytest.mark.parametrize(
    "db_task",
    [task("t2", "test_db", state="Preparing"), task("t2", "test_db", desired="Shutdown")],
    ids=["starting", "being shut down"],
)
def test_stack_is_not_running_while_a_service_has_no_running_task(
    manager: FakeEngine, db_task: dict[str, object]
) -> None:
    manager.set_rows("service ps", task("t1", "test_web"), db_task)
    view = STACK.view(manager)
    assert view.running_services == ("test_web",)
    assert not view.is_running
    assert "running: test_web" in view.describe()


def test_stack_without_objects_is_gone(fake_engine: FakeEngine) -> None:
    view = STACK.view(fake_engine)
    assert view.is_gone
    task_listings = [command for command in fake_engine.client_calls if command[0].startswith("service ps")]
    assert not task_listings, "tasks are not listed without services"


@pytest.mark.parametrize(
    ("command", "name"),
    [("config ls", "test_page"), ("stack ls", "test"), ("service ls", "test_web"), ("network ls", "test_default")],
)
def test_stack_with_any_object_left_is_not_gone(fake_engine: FakeEngine, command: str, name: str) -> None:
    fake_engine.set_rows(command, {"Name": name})
    assert not STACK.view(fake_engine).is_gone


def test_view_with_an_error_is_neither_gone_nor_running(manager: FakeEngine) -> None:
    manager.fail_with("Error response from daemon: rpc error: code = Unknown desc = The swarm does not have a leader.")
    view = STACK.view(manager)
    assert view.error == "The swarm does not have a leader."
    assert not view.is_gone
    assert not view.is_running


@pytest.mark.parametrize(
    ("path", "option"),
    [
        ("/tmp/with blank/é/backup.yaml", "/tmp/with blank/é/backup.yaml"),
        ('/tmp/a "b", c/x.yaml', '"/tmp/a ""b"", c/x.yaml"'),
        ("/tmp/a,b/x.yaml", '"/tmp/a,b/x.yaml"'),
        ("/tmp/it's/x.yaml", "/tmp/it's/x.yaml"),
    ],
)
def test_compose_path_is_quoted_as_csv(path: str, option: str) -> None:
    assert quote_compose_path(Path(path)) == option
