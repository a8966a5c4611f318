"""Choosing the tasks for a step with `service:`, awaiting started ones, and shortening their health checks."""

from types import SimpleNamespace

import pytest

from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.waiting import Done, Never, NotYet
from swarmdrill._internal.execution import health_intervals
from swarmdrill._internal.execution.service_tasks import poll_step_place
from swarmdrill._internal.execution.started_tasks import wait_for_new_tasks

GLOBAL, JOB, IDLE = {"Global": {}}, {"ReplicatedJob": {}}, {"Replicated": {"Replicas": 0}}
REPLICATED = {"Replicated": {"Replicas": 2}}


class Swarm:
    """A cluster, its only machine and its engine, with the service `saver`."""

    def __init__(self, mode, **restart_policy):
        self.spec = {
            "Name": "saver",
            "Mode": mode,
            "TaskTemplate": {"ContainerSpec": {}, "RestartPolicy": restart_policy},
        }
        self.tasks, self.containers = [], []
        self.engine, self.managers, self.machines = self, [self], [self]

    def add_task(self, place, state="running", desired="running", **health_check):
        id_ = f"task{len(self.tasks)}"
        task = {"ID": id_, "CreatedAt": id_, "Slot": place, "NodeID": place}
        self.tasks.append(task | {"DesiredState": desired, "Status": {"State": state}})
        if state in ("starting", "running"):
            labels = {"com.docker.swarm.task.name": f"saver.{place}.{id_}", "com.docker.swarm.service.name": "saver"}
            config = {"Labels": labels, "Healthcheck": health_check}
            self.containers.append({"Id": id_, "Labels": labels, "Status": f"Up (health: {state})", "Config": config})

    def listed(self, endpoint, *_, **__):
        by_resource = {"/services": [{"ID": "id", "Spec": self.spec}], "/tasks": self.tasks}
        return SimpleNamespace(documents=lambda: by_resource.get(endpoint.resource, self.containers))

    def update_service(self, _service, spec, **_):
        self.spec = spec
        return SimpleNamespace(or_raise=str)

    def wait(self, what, poll, **_):
        self.has_timed_out = not isinstance(poll(), Done)
        if self.has_timed_out:
            raise ConditionNotMet(what)

    def place(self, name="saver"):
        answer = poll_step_place(self, name, has_command=True, needs_manager=True)
        return [each.id for each in answer.value.containers] if isinstance(answer, Done) else type(answer)


@pytest.mark.parametrize(
    ("mode", "tasks", "expected"),
    [
        (REPLICATED, [(2,), (1,)], ["task1"]),
        (REPLICATED, [(1, "starting")], NotYet),
        (REPLICATED, [(1, "running", "shutdown")], NotYet),
        (GLOBAL, [("a",), ("b",)], ["task0", "task1"]),
        (GLOBAL, [("a",), ("b", "ready", "ready")], NotYet),
        (IDLE, [], []),
        (JOB, [(0, "complete", "complete")], []),
        (JOB, [(0, "running", "complete")], NotYet),
    ],
)
def test_step_waits_for_the_tasks_in_which_it_runs(mode, tasks, expected):
    swarm = Swarm(mode)
    for task in tasks:
        swarm.add_task(*task)
    assert swarm.place() == expected


def test_missing_service_is_not_waited_for():
    assert Swarm(GLOBAL).place("save") is Never


@pytest.mark.parametrize(("attempts", "state"), [(0, "failed"), (1, "complete")])
def test_retry_counts_only_if_retries_are_limited(attempts, state):
    swarm = Swarm(JOB, MaxAttempts=attempts)
    for each in ("complete", "failed", "complete"):
        swarm.add_task(0, each, "shutdown")
    (task,) = wait_for_new_tasks(swarm, "saver", old_tasks=swarm.tasks[:1], seconds=1)
    assert (task["Status"]["State"], swarm.has_timed_out) == (state, False)


@pytest.mark.parametrize(("desired", "waits"), [("complete", True), ("shutdown", False)])
def test_failure_is_final_only_after_swarm_has_decided_on_a_retry(desired, waits):
    swarm = Swarm(JOB, MaxAttempts=1)
    swarm.add_task(0, "failed", desired)
    wait_for_new_tasks(swarm, "saver", old_tasks=(), seconds=1)
    assert swarm.has_timed_out is waits


@pytest.mark.parametrize(
    ("mode", "interval", "age", "during_step", "retries"),
    [
        (REPLICATED, 300, 15, False, 120),
        (REPLICATED, 120, 15, False, None),
        (REPLICATED, 300, 6, False, None),
        (REPLICATED, 300, 15, True, None),
        (REPLICATED, 300, 65, True, 120),
        (JOB, 300, 65, False, None),
    ],
)
def test_only_an_interval_beyond_the_deadline_is_shortened(monkeypatch, mode, interval, age, during_step, retries):
    monkeypatch.setattr(health_intervals, "time", SimpleNamespace(monotonic=iter([0, age]).__next__))
    swarm, shortener = Swarm(mode), health_intervals.IntervalShortener()
    swarm.add_task(1, "starting", Interval=interval * 10**9, Retries=2)
    shortener.poll(swarm, during_step=during_step)
    shortener.poll(swarm, during_step=during_step)
    expected = {"Healthcheck": {"Interval": 5 * 10**9, "Retries": retries}} if retries else {}
    assert swarm.spec["TaskTemplate"]["ContainerSpec"] == expected
    assert [*shortener.substitutions] == (["saver"] if retries else [])
