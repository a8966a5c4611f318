"""Finding where tasks run, and which containers are orphans, by comparing containers with the desired tasks.

A desired task is one that the managers want to run. An orphan is a running container whose task is not desired.
"""

import json
from typing import cast

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import Answer, FakeEngine
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine
from swarmdrill._internal.lab.workload import services


def machine_with_answers(name: str, answers: dict[str, Answer]) -> Machine:
    """Return a machine whose fake engine picks its answer by the command's prefix."""
    engine = FakeEngine(name)
    for prefix, answer in answers.items():
        engine.set_reply(prefix, answer)
    return machine(name, engine)


# `service ps` lists the ids of the desired tasks. Each line of `ps` is `container service task`.
# task3 is not desired, so the container c3 of the service `late` is an orphan.
MANAGER = machine_with_answers("manager1", {"service ps": "task1\ntask2\n", "ps": "c1 web task1\n"})
WORKER = machine_with_answers("worker1", {"ps": "c2 web task2\nc3 late task3\n"})


class TestOrphans:
    def test_container_without_a_desired_task_is_an_orphan(self) -> None:
        assert services.orphaned_containers(cluster(MANAGER, WORKER), MANAGER) == (
            services.TaskContainer("worker1", "c3", "late", "task3"),
        )

    def test_container_with_a_desired_task_is_not_an_orphan(self) -> None:
        assert services.orphaned_containers(cluster(MANAGER), MANAGER) == ()

    def test_wait_passes_without_orphans(self) -> None:
        summary = services.wait_for_no_orphans(cluster(MANAGER), MANAGER)
        assert summary == "2 tasks and no orphaned containers"

    def test_timeout_reports_the_orphans(self) -> None:
        with pytest.raises(ConditionNotMet, match="orphaned containers: late on worker1"):
            services.wait_for_no_orphans(cluster(MANAGER, WORKER), MANAGER)


def wait_for_any_container(machines: list[Machine], service: str) -> str:
    """Wait until the service has a container on one of `machines`, the first of which is the manager to query."""
    return services.wait_for_placement(
        cluster(*machines), machines[0], service, message("runs"), lambda placement: len(placement) > 0
    )


class TestTaskPlacement:
    def test_counts_the_containers_on_each_machine(self) -> None:
        summary = services.wait_for_placement(
            cluster(MANAGER, WORKER), MANAGER, "web", message("two"), lambda placement: sum(placement.values()) == 2
        )
        assert summary == "1 on manager1, 1 on worker1"

    def test_timeout_describes_the_placement(self) -> None:
        with pytest.raises(ConditionNotMet, match=r"containers of web: three .*: 1 on manager1, 1 on worker1"):
            services.wait_for_placement(
                cluster(MANAGER, WORKER),
                MANAGER,
                "web",
                message("three"),
                lambda placement: sum(placement.values()) == 3,
            )

    def test_task_listed_as_running_without_a_container_does_not_count(self) -> None:
        """Right after a restore, the manager's task list is the backup's."""
        listed = {"Node": "manager1", "CurrentState": "Running 2 minutes ago", "DesiredState": "Running", "ID": "task1"}
        manager = machine_with_answers(
            "manager1",
            {
                "service ls": "s1\n",
                "service ps --no-trunc --quiet": "task1\n",
                "service ps": json.dumps(listed),
                "ps": "",
            },
        )
        with pytest.raises(ConditionNotMet, match="nothing runs"):
            wait_for_any_container([manager], "web")

    def test_a_container_of_a_task_that_should_not_run_does_not_count(self) -> None:
        with pytest.raises(ConditionNotMet, match="nothing runs"):
            wait_for_any_container([MANAGER, WORKER], "late")

    @pytest.mark.parametrize("fault", [InjectedFault.ENGINE, InjectedFault.POWER])
    def test_stopped_engine_is_not_queried(self, fault: InjectedFault) -> None:
        """A request to its socket would start it again."""
        stopped = machine_with_answers("worker1", {"ps": "c2 web task2\n"})
        stopped.taken.add(fault)
        assert wait_for_any_container([MANAGER, stopped], "web") == "1 on manager1"
        assert cast(FakeEngine, stopped.engine).client_calls == []

    @pytest.mark.parametrize(
        ("manager", "worker", "expected"),
        [
            (
                {"service ps": (1, "Error response from daemon: The swarm does not have a leader.")},
                {},
                "not have a leader",
            ),
            ({"service ls": "s1\n"}, {"ps": (1, "Cannot connect to the Docker daemon")}, "worker1: .*Cannot connect"),
        ],
        ids=["manager without a leader", "worker that does not answer"],
    )
    def test_engine_errors_are_retried_and_reported(
        self, manager: dict[str, Answer], worker: dict[str, Answer], expected: str
    ) -> None:
        via_manager = machine_with_answers("manager1", manager)
        with pytest.raises(ConditionNotMet, match=expected):
            wait_for_any_container([via_manager, machine_with_answers("worker1", worker)], "web")
