"""Worlds in which tasks find each other at once, later or never, and one in which a machine does not answer."""

from collections.abc import Callable, Iterator
from functools import partial
from typing import Any, cast

import pytest

from pretended.clock import PretendedTime
from pretended.serving.swarm import NO_NETWORK, ServedSwarm, everybody, pretend_time, same_role
from scenarios.services import test_discovery as discovery
from swarmdrill.base import trace
from swarmdrill.base.errors import ClaimRefuted, LabBroken
from swarmdrill.base.events import Event, Outcome, TrialObserved, VerdictGiven
from swarmdrill.observe import vouching
from swarmdrill.observe.verdicts import Judgement, judged
from swarmdrill.procedures.document import DocumentProcedure
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.workload import probes


class Restarts:
    """A procedure that stops all managers and starts them; `then` is what the world is like afterwards."""

    def __init__(self, then: Any) -> None:
        self._then = then

    def backup(self, cluster: Cluster) -> None:
        cluster.stop_docker()
        cluster.start_docker()
        self._then()

    def restore(self, cluster: Cluster, backup: None) -> None:
        self.backup(cluster)


class World:
    """What the scenario said in it."""

    def __init__(self, time: PretendedTime) -> None:
        self.time = time
        self.swarm = ServedSwarm("manager1", "manager2", "manager3", "worker1", "worker2")
        self.heard: list[Event] = []
        trace.TRACE.subscribe(self.heard.append)

    @property
    def judgement(self) -> Judgement:
        """As a drill has it: every machine vouches for itself before a verdict."""
        return Judgement("26.1.5", doubts=partial(vouching.doubts, self.swarm.cluster))

    def drill(self, then: Any) -> None:
        with judged(self.judgement):
            discovery.test_served_after_the_restore(self.swarm.cluster, cast(DocumentProcedure, Restarts(then)))

    def restart_all(self, then: Any) -> None:
        """The scenario that restarts the workers too; afterwards the world is like `then` makes it."""
        start = self.swarm.cluster.start_docker

        def started(machines: Any) -> None:
            start(machines)
            then()

        self.swarm.cluster.start_docker = started  # type: ignore[method-assign,assignment]
        with judged(self.judgement):
            discovery.test_served_after_a_restart_of_all_machines(self.swarm.cluster)

    @property
    def verdicts(self) -> dict[str, Outcome]:
        """By claim; what the scenario itself relies on has none."""
        given = [event for event in self.heard if isinstance(event, VerdictGiven)]
        return {claim: event.outcome for event in given for claim in event.claims or ("",)}

    @property
    def trials(self) -> list[str]:
        return [event.outcome for event in self.heard if isinstance(event, TrialObserved)]


@pytest.fixture
def world(monkeypatch: pytest.MonkeyPatch) -> Iterator[World]:
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    monkeypatch.setattr(probes, "has_virtual_addresses", lambda _: False)
    return World(pretend_time(monkeypatch))


def test_whole_at_once_is_held(world: World) -> None:
    world.drill(lambda: None)
    assert world.verdicts == {
        "R10": Outcome.HELD,
        "libnetwork#1765": Outcome.REFUTED,
        "": Outcome.HELD,
        "D1": Outcome.HELD,
    }
    assert world.trials == ["whole at once"]


def test_cut_in_two_for_a_while_is_refuted(world: World) -> None:
    def cut() -> None:
        heals = world.time.now + 40
        world.swarm.finds = lambda asker, other: same_role(asker, other) or world.time.now >= heals

    world.drill(cut)
    assert world.verdicts == {
        "R10": Outcome.REFUTED,
        "libnetwork#1765": Outcome.REFUTED,
        "": Outcome.HELD,
        "D1": Outcome.HELD,
    }
    assert world.trials == ["cut in two at first"]


def test_cut_in_two_for_ever_is_refuted_and_fails(world: World) -> None:
    def cut() -> None:
        world.swarm.finds = same_role

    with pytest.raises(
        ClaimRefuted, match="Observed: after the backup: users are not served; discovery whole: more than"
    ):
        world.drill(cut)
    assert world.verdicts == {"R10": Outcome.REFUTED, "libnetwork#1765": Outcome.REFUTED, "": Outcome.REFUTED}
    assert world.trials == ["not served in time"]


def test_whole_by_name_after_the_restore_but_without_an_answer_refutes_the_restore(world: World) -> None:
    restarts = iter([everybody, same_role])

    def cut() -> None:
        world.swarm.reaches = next(restarts)

    with pytest.raises(AssertionError, match="D1 refuted"):
        world.drill(cut)
    assert world.verdicts == {
        "R10": Outcome.HELD,
        "libnetwork#1765": Outcome.REFUTED,
        "": Outcome.HELD,
        "D1": Outcome.REFUTED,
    }


def test_a_worker_that_no_longer_answers_is_a_broken_lab(world: World) -> None:
    with pytest.raises(LabBroken, match="some nodes could not be probed"):
        world.drill(lambda: world.swarm.dies("worker2"))
    assert world.verdicts == {}


def after_the_restore(then: Callable[[], None]) -> Callable[[], None]:
    """The restart for the backup changes nothing, the one for the restore does."""
    left = [then, lambda: None]

    def restarted() -> None:
        left.pop()()

    return restarted


def test_tasks_that_never_run_after_the_restore_refute_it(world: World) -> None:
    with pytest.raises(AssertionError, match=r"D1 refuted.* tasks run: more than 240 s .*worker1: No such image"):
        world.drill(after_the_restore(lambda: world.swarm.rejects_tasks("worker1", errors=["No such image"])))
    assert world.verdicts == {
        "R10": Outcome.UNKNOWN,
        "libnetwork#1765": Outcome.REFUTED,
        "": Outcome.HELD,
        "D1": Outcome.REFUTED,
    }
    assert world.trials == ["not served in time"]


def test_a_node_that_is_not_ready_after_the_restore_refutes_it(world: World) -> None:
    def missing() -> None:
        alone = {"ID": "1", "Hostname": "manager1", "Status": "Ready", "Availability": "Active"}
        for engine in world.swarm.engines.values():
            engine.lists("node ls", alone | {"ManagerStatus": "Leader"})

    with pytest.raises(AssertionError, match="D1 refuted"):
        world.drill(after_the_restore(missing))
    assert world.verdicts == {
        "R10": Outcome.HELD,  # of the backup; a scenario that fails before its end holds no claim (results.precedence)
        "libnetwork#1765": Outcome.REFUTED,
        "": Outcome.HELD,
        "D1": Outcome.REFUTED,
    }


def test_an_engine_without_its_network_says_nothing_of_the_restore(world: World) -> None:
    """What is left of the network is removed, as an operator would, and then the service is served."""
    world.drill(after_the_restore(lambda: world.swarm.rejects_tasks("worker1")))
    assert world.verdicts == {
        "R10": Outcome.UNKNOWN,
        "libnetwork#1765": Outcome.HELD,
        "": Outcome.HELD,
        "D1": Outcome.HELD,
    }
    assert world.trials == ["an engine without its network"]


def test_workers_that_are_restarted_too_and_find_all_at_once_are_the_way_out(world: World) -> None:
    """As in docs/results/20261218T165233Z-docker-26.1.5-7d84a3.json."""
    world.restart_all(lambda: None)
    assert world.verdicts == {"R11": Outcome.HELD, "libnetwork#1765": Outcome.REFUTED, "": Outcome.HELD}


def test_a_recovery_that_never_ends_fails_with_what_engines_say_and_says_nothing_of_the_way_out(world: World) -> None:
    """As in docs/results/20261217T203510Z-docker-26.1.5-f3b262.json, where the scenario came to no verdict."""
    world.swarm.can_be_freed = False
    with pytest.raises(ClaimRefuted, match="every node resolves and reaches each task"):
        world.restart_all(lambda: world.swarm.rejects_tasks("manager1", "worker1"))
    assert world.verdicts == {"R11": Outcome.UNKNOWN, "libnetwork#1765": Outcome.HELD, "": Outcome.REFUTED}
    *_, observed = [str(event.observed) for event in world.heard if isinstance(event, VerdictGiven)]
    assert "not served; tasks run: more than 240 s (timed out waiting until " in observed
    assert "no task of web runs on manager1 and worker1" in observed
    assert (
        f"; manager1 and worker1: {NO_NETWORK}; stale overlay interfaces had to be removed on manager1 and worker1 "
        in observed
    )


@pytest.mark.parametrize("dead", [["worker2"], ["manager2", "manager3"], ["manager1", "manager2", "manager3"]])
def test_a_recovery_that_never_ends_in_a_dead_lab_is_broken(world: World, dead: list[str]) -> None:
    """Whether its engines are missed at once, or a phase does not end since managers have no leader without them."""

    def die() -> None:
        world.swarm.dies(*dead)
        if len(dead) > 1:
            no_leader = (1, "Error response from daemon: The swarm does not have a leader.")
            world.swarm.engines["manager1"].knows("node ls", no_leader)

    with pytest.raises(LabBroken):
        world.restart_all(die)
    assert Outcome.REFUTED not in world.verdicts.values()
    assert Outcome.HELD not in world.verdicts.values()


def test_workers_that_are_restarted_too_and_are_still_cut_off_refute_the_way_out(world: World) -> None:
    def cut() -> None:
        heals = world.time.now + 40
        world.swarm.finds = lambda asker, other: same_role(asker, other) or world.time.now >= heals

    world.restart_all(cut)
    assert world.verdicts == {"R11": Outcome.REFUTED, "libnetwork#1765": Outcome.REFUTED, "": Outcome.HELD}


def test_each_restart_has_its_own_delay_which_the_trial_stores(world: World) -> None:
    world.drill(lambda: None)
    (factors,) = [event.factors for event in world.heard if isinstance(event, TrialObserved)]
    delays = {str(name): str(value) for name, value in factors.items() if "delay" in name}
    assert delays == {"delay before the backup": "0 to 10 s", "delay before the restore": "50 to 60 s"}
    assert sum(world.time.slept) == pytest.approx(8.1 + 50.8, abs=0.1)
