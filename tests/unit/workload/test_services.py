"""What runs for no task: containers as the machines list them, against tasks as a manager lists them."""

import json
from typing import cast

import pytest

from pretended.cluster import cluster, machine
from pretended.engine import Answer, PretendedEngine
from swarmdrill.base.errors import ConditionNotMet
from swarmdrill.base.messages import said
from swarmdrill.swarm.machine import Machine, Taken
from swarmdrill.workload import services


def answering(name: str, answers: dict[str, Answer]) -> Machine:
    """A machine whose engine answers each command by what the command begins with."""
    engine = PretendedEngine(name)
    for words, answer in answers.items():
        engine.knows(words, answer)
    return machine(name, engine)


MANAGER = answering("manager1", {"service ps": "task1\ntask2\n", "ps": "c1 web task1\n"})
WORKER = answering("worker1", {"ps": "c2 web task2\nc3 late task3\n"})
THROUGH = MANAGER


class TestUnwanted:
    def test_names_a_container_whose_task_no_manager_wants(self) -> None:
        assert services.unwanted(cluster(MANAGER, WORKER), THROUGH) == (
            services.TaskContainer("worker1", "c3", "late", "task3"),
        )

    def test_names_none_where_each_has_its_task(self) -> None:
        assert services.unwanted(cluster(MANAGER), THROUGH) == ()

    def test_the_wait_ends_at_once_where_there_is_none(self) -> None:
        seen = services.wait_none_unwanted(cluster(MANAGER), THROUGH)
        assert seen == "2 tasks and no orphaned containers"

    def test_the_wait_that_fails_says_what_runs_where(self) -> None:
        with pytest.raises(ConditionNotMet, match="orphaned containers: late on worker1"):
            services.wait_none_unwanted(cluster(MANAGER, WORKER), THROUGH)


class TestPlaced:
    def test_counts_what_the_machines_themselves_run(self) -> None:
        seen = services.wait_placed(
            cluster(MANAGER, WORKER), THROUGH, "web", said("two"), lambda found: sum(found.values()) == 2
        )
        assert seen == "1 on manager1, 1 on worker1"

    def test_a_wait_that_fails_says_where_some_run(self) -> None:
        with pytest.raises(ConditionNotMet, match=r"containers of web: three .*: 1 on manager1, 1 on worker1"):
            services.wait_placed(
                cluster(MANAGER, WORKER), THROUGH, "web", said("three"), lambda found: sum(found.values()) == 3
            )

    def test_a_task_that_a_manager_only_lists_as_running_does_not_run(self) -> None:
        """Right after a restore that list is the backup's."""
        listed = {"Node": "manager1", "CurrentState": "Running 2 minutes ago", "DesiredState": "Running", "ID": "task1"}
        manager = answering(
            "manager1",
            {
                "service ls": "s1\n",
                "service ps --no-trunc --quiet": "task1\n",
                "service ps": json.dumps(listed),
                "ps": "",
            },
        )
        with pytest.raises(ConditionNotMet, match="nothing runs"):
            services.wait_placed(cluster(manager), manager, "web", said("runs"), bool)

    def test_a_container_of_a_task_that_should_not_run_does_not_count(self) -> None:
        with pytest.raises(ConditionNotMet, match="nothing runs"):
            services.wait_placed(cluster(MANAGER, WORKER), THROUGH, "late", said("runs"), bool)

    @pytest.mark.parametrize("what", [Taken.ENGINE, Taken.POWER])
    def test_an_engine_that_was_taken_is_not_asked(self, what: Taken) -> None:
        """Its socket would start it again."""
        gone = answering("worker1", {"ps": "c2 web task2\n"})
        gone.taken.add(what)
        assert services.wait_placed(cluster(MANAGER, gone), THROUGH, "web", said("runs"), bool) == "1 on manager1"
        assert cast(PretendedEngine, gone.engine).asked == []

    @pytest.mark.parametrize(
        ("manager", "worker", "words"),
        [
            (
                {"service ps": (1, "Error response from daemon: The swarm does not have a leader.")},
                {},
                "not have a leader",
            ),
            ({"service ls": "s1\n"}, {"ps": (1, "Cannot connect to the Docker daemon")}, "worker1: .*Cannot connect"),
        ],
        ids=["the manager", "a machine"],
    )
    def test_who_cannot_tell_is_asked_again_and_named(
        self, manager: dict[str, Answer], worker: dict[str, Answer], words: str
    ) -> None:
        through = answering("manager1", manager)
        with pytest.raises(ConditionNotMet, match=words):
            services.wait_placed(cluster(through, answering("worker1", worker)), through, "web", said("runs"), bool)
