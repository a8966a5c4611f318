"""`ProbeRestarter` replaces the probe service's missing tasks, unless a user's task is joining a network.

The probe service is swarmdrill's own global service, and Swarm does not restart its tasks. If a node joins two overlay
networks at once, a task can start 30 s late (moby#47396). So restarting the probe while a user's task joins its network
would lengthen the recovery that the drill measures. A task joins its networks in the state "preparing".

The restart is a `docker service rollback` to an identical spec, because that replaces only the tasks that have ended.
It needs two polls in a row without a joining task, so the earliest restart comes at second 1.

The fake swarm has two nodes, with the ids "one" and "two". By default, the probe's task on "two" has ended.
"""

import json
from types import SimpleNamespace

import pytest

from fakes.cluster import cluster, machine
from fakes.engine import FakeEngine
from swarmdrill._internal.base.waiting import Clock
from swarmdrill._internal.pipeline.monitoring import probe_restarts
from swarmdrill._internal.pipeline.monitoring.probe_restarts import MAX_JOIN_WAIT_SECONDS, ProbeRestarter


def api_task(node, state, desired="running", driver="overlay", error=""):
    """Return a task as the Docker API lists it. `driver` is the driver of its network."""
    return {
        "NodeID": node,
        "DesiredState": desired,
        "Status": {"State": state, "Err": error},
        "NetworksAttachments": [{"Network": {"DriverState": {"Name": driver}}}],
    }


# The probe service is global, so it should have one task on each node.
BOTH_RUNNING = [api_task("one", "running"), api_task("two", "running")]
ENDED_ON_NODE_TWO = [api_task("one", "running"), api_task("two", "failed", desired="shutdown")]


class FakeSwarm(FakeEngine):
    """A manager that lists `probe_tasks`, `user_tasks` and two nodes. `node_two_state` describes node "two"."""

    def __init__(self, clock):
        super().__init__("manager1")
        self.probe_tasks = ENDED_ON_NODE_TWO
        self.user_tasks = []
        self.node_two_state = "Ready Active"  # status and availability
        self._clock = clock
        self._restarter = ProbeRestarter()
        self.service_commands = []  # every `docker service` command that the restarter has run

    def listed(self, what, filters=None, **options):
        """Answer the restarter's request for the nodes or the tasks, from this object's current attributes."""
        self.set_reply("node ls", f"one manager1 Ready Active\ntwo worker1 {self.node_two_state}")
        # The restarter's only filter selects the probe service.
        tasks = self.probe_tasks if filters else self.probe_tasks + self.user_tasks
        self.set_reply("service ps", json.dumps(tasks))
        return super().listed(what, filters or {}, **options)

    def poll_for_restarts(self, seconds):
        """Poll once a second for `seconds`, and return the times of the restarts, counted from 0 in each call.

        For example, [1, 7] means that the second and the eighth poll restarted the probe's missing tasks.
        """
        manager = machine("manager1", self)
        restart_seconds = []
        for second in range(seconds):
            self.client_calls.clear()  # `FakeEngine` records each request there, as a tuple of words
            self._restarter.poll(cluster(manager, machine("worker1"), clock=Clock()), manager)
            for words in self.client_calls:
                if words[0] == "service":
                    self.service_commands.append(" ".join(words))
                if words[:2] == ("service", "rollback"):
                    restart_seconds.append(second)
            self._clock.now += 1
        return restart_seconds


@pytest.fixture
def swarm(monkeypatch):
    clock = SimpleNamespace(now=1000)
    monkeypatch.setattr(probe_restarts, "time", SimpleNamespace(monotonic=lambda: clock.now))
    return FakeSwarm(clock)


def test_complete_service_is_left_alone_at_the_cost_of_one_request(swarm):
    swarm.probe_tasks = BOTH_RUNNING
    assert swarm.poll_for_restarts(seconds=30) == []
    assert len(swarm.client_calls) == 1  # in the last poll


@pytest.mark.parametrize("node", ["Down Active", "Ready Drain", "Ready Pause"])
def test_missing_task_on_an_unavailable_node_is_not_replaced(swarm, node):
    swarm.node_two_state = node
    assert swarm.poll_for_restarts(seconds=30) == []


def test_restart_is_a_rollback_between_two_updates_that_change_nothing(swarm):
    """A rollback returns to the previous spec, so the first update makes that spec equal to the current one.

    While the service is rolling back, Swarm restarts its tasks by itself. So once no task is missing, a second update
    ends the rollback.
    """
    swarm.poll_for_restarts(seconds=3)
    swarm.probe_tasks = BOTH_RUNNING
    swarm.poll_for_restarts(seconds=5)
    update = "service update --detach --no-resolve-image swarmdrill-probe"
    assert swarm.service_commands == [update, "service rollback --detach swarmdrill-probe", update]


def test_restart_waits_until_the_users_task_has_joined_its_network(swarm):
    swarm.user_tasks = [api_task("two", "preparing", desired="ready")]
    assert swarm.poll_for_restarts(seconds=5) == []
    swarm.user_tasks = [api_task("two", "ready", desired="ready")]
    assert swarm.poll_for_restarts(seconds=3) == [1]  # at the second poll in a row without a joining task


def test_restart_waits_for_a_node_that_has_not_reconnected(swarm):
    """After an election, a node is "Unknown" until it reconnects. Only then do its new tasks join their networks."""
    swarm.probe_tasks = [api_task("one", "failed", desired="shutdown"), api_task("two", "running")]
    swarm.node_two_state = "Unknown Active"
    assert swarm.poll_for_restarts(seconds=5) == []
    swarm.node_two_state = "Ready Active"
    assert swarm.poll_for_restarts(seconds=3) == [1]


@pytest.mark.parametrize(
    "user_task",
    [
        pytest.param(api_task("two", "preparing", driver="host"), id="host network"),
        pytest.param(api_task("", "pending", error="no suitable node"), id="cannot be scheduled"),
        pytest.param(api_task("two", "assigned", desired="shutdown"), id="being shut down"),
    ],
)
def test_task_that_joins_no_overlay_network_is_not_waited_for(swarm, user_task):
    swarm.user_tasks = [user_task]
    assert swarm.poll_for_restarts(seconds=3) == [1]


def test_task_that_never_gets_its_network_only_delays_the_restart(swarm):
    swarm.user_tasks = [api_task("two", "preparing")]
    assert swarm.poll_for_restarts(seconds=MAX_JOIN_WAIT_SECONDS + 2) == [MAX_JOIN_WAIT_SECONDS]


def test_failing_task_is_restarted_less_and_less_often_until_it_runs(swarm):
    """The pause after a restart doubles from 5 s up to 20 s, and is reset once the task has run.

    After each pause, the second of the two required polls adds 1 s. So the restarts are 6, 11, 21 and 21 s apart.
    """
    assert swarm.poll_for_restarts(seconds=62) == [1, 7, 18, 39, 60]
    swarm.probe_tasks = BOTH_RUNNING
    assert swarm.poll_for_restarts(seconds=20) == []
    swarm.probe_tasks = ENDED_ON_NODE_TWO
    assert swarm.poll_for_restarts(seconds=8) == [1, 7]
