"""What every manager holds, read from its own log; each fate is planted, and named."""

from collections.abc import Callable, Mapping

import pytest

from pretended import cluster as pretended
from pretended.engine import PretendedEngine
from pretended.logs.written_log import WrittenLog
from swarmdrill.base.errors import ConditionNotMet, LabBroken
from swarmdrill.machines.ssh import Completed
from swarmdrill.observe import logs_held
from swarmdrill.raft.model import Fate
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.replies import EngineRefused
from swarmdrill.workload import objects

NAMES = ("manager1", "manager2", "manager3")
Logs = dict[str, WrittenLog]


@pytest.fixture
def logs() -> Logs:
    """Three managers with the same log; manager1 leads."""
    return {name: WrittenLog().entries(1, range(1, 11)).entries(2, range(11, 21)) for name in NAMES}


@pytest.fixture
def cluster(logs: Logs, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """Its leader writes one more entry when it is told to, and every manager gets it that `follows`."""

    def write(engine: PretendedEngine, name: str, _: str) -> None:
        assert engine.name == "manager1"
        for log in logs.values():
            if (index := log.read().last_index) >= 20:
                log.entry(index + 1, 2, len(name))

    monkeypatch.setattr(objects, "create_config", write)
    return of_logs(logs)


def of_logs(logs: Mapping[str, WrittenLog]) -> Cluster:
    return pretended.cluster(*(pretended.machine(name, engine(name), listed(logs, name)) for name in logs))


def listed(logs: Mapping[str, WrittenLog], name: str) -> Callable[[str], Completed]:
    return lambda _: logs[name].listed()


def engine(name: str) -> PretendedEngine:
    """An engine of a manager to whom manager1 leads."""
    made = PretendedEngine(name)
    made.lists(
        "node ls",
        *(
            {
                "ID": each,
                "Hostname": each,
                "Status": "Ready",
                "Availability": "Active",
                "ManagerStatus": "Leader" if each == "manager1" else "Reachable",
            }
            for each in NAMES
        ),
    )
    return made


def test_managers_with_the_same_log_are_alike(cluster: Cluster) -> None:
    found = logs_held.settled(cluster)
    assert (found.alike, found.fate, found.leader) == (True, Fate.ALIKE, "manager1")
    assert [log.last_index for log in found.logs.values()] == [21, 21, 21]
    assert "manager2's log: 21 entries up to term 2" in found.describe()


def test_a_manager_that_gets_nothing_more_is_frozen(cluster: Cluster, logs: Logs) -> None:
    """It says that it is reachable, and answers with what its leader has."""
    logs["manager3"] = WrittenLog().entries(1, range(1, 11))
    found = logs_held.settled(cluster)
    assert found.fates == {"manager1": Fate.ALIKE, "manager2": Fate.ALIKE, "manager3": Fate.FROZEN}
    assert f"manager3: {Fate.FROZEN}" in found.describe()
    with pytest.raises(ConditionNotMet, match="manager3's log: 10 entries"):
        logs_held.shared(cluster)


def test_nobody_takes_the_leaders_answer_for_a_frozen_managers(cluster: Cluster, logs: Logs) -> None:
    assert "manager1's log" in logs_held.wait_alike(cluster)
    logs["manager3"] = WrittenLog().entries(1, range(1, 11))
    with pytest.raises(ConditionNotMet, match=f"manager3: {Fate.FROZEN}"):
        logs_held.wait_alike(cluster)


def test_a_manager_with_another_history_is_diverged(cluster: Cluster, logs: Logs) -> None:
    """The same indexes, the same terms, other entries."""
    logs["manager2"] = WrittenLog().entries(1, range(1, 11)).entries(2, range(11, 15)).entries(2, range(15, 30), 99)
    found = logs_held.settled(cluster)
    assert found.fates["manager2"] is found.fate is Fate.DIVERGED


def test_a_leader_that_commits_nothing_is_stuck(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(engine: PretendedEngine, *_: str) -> None:
        raise EngineRefused(engine.name, "config create", "rpc error: code = DeadlineExceeded desc = too late")

    monkeypatch.setattr(objects, "create_config", refuse)
    assert logs_held.settled(cluster).fate is Fate.STUCK


def test_one_refusal_is_of_a_moment(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """A new leader can lose its office at once: docs/results/20261221T030933Z-docker-26.1.5-202d18.json."""
    create, refusals = objects.create_config, ["rpc error: code = Unknown desc = node lost leader status"]

    def refuse_once(engine: PretendedEngine, *words: str) -> None:
        if refusals:
            raise EngineRefused(engine.name, "config create", refusals.pop())
        create(engine, *words)

    monkeypatch.setattr(objects, "create_config", refuse_once)
    assert logs_held.settled(cluster).fate is Fate.ALIKE


def test_any_other_refusal_is_an_error(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(engine: PretendedEngine, *_: str) -> None:
        raise EngineRefused(engine.name, "config create", "no space left on device")

    monkeypatch.setattr(objects, "create_config", refuse)
    with pytest.raises(EngineRefused, match="no space"):
        logs_held.settled(cluster)


def test_what_is_shared_is_in_every_log(cluster: Cluster, logs: Logs) -> None:
    newest = logs_held.shared(cluster)
    assert newest.last_index == 20
    found = logs_held.settled(cluster)
    assert found.all_continue(newest)
    assert not found.none_continues(newest)
    logs["manager2"] = WrittenLog().entries(1, range(1, 11))
    found = logs_held.settled(cluster)
    assert not found.all_continue(newest)
    logs |= {name: WrittenLog().entries(1, range(1, 11)).entries(3, range(11, 15)) for name in NAMES}
    assert logs_held.settled(cluster).none_continues(newest)


def test_a_manager_that_lags_for_a_moment_is_waited_for(logs: Logs) -> None:
    behind = WrittenLog().entries(1, range(1, 11))
    looks = [behind, behind]
    machines = [pretended.machine(name, engine(name), listed(logs, name)) for name in NAMES if name != "manager3"]
    late = pretended.machine(
        "manager3", engine("manager3"), lambda _: (looks.pop() if looks else logs["manager3"]).listed()
    )
    # Long enough for a third look.
    assert logs_held.shared(pretended.cluster(*machines, late, clock=pretended.Clock(1))).last_index == 20


def test_more_is_read_of_a_log_that_goes_on(logs: Logs) -> None:
    """A machine sends the beginning of each segment; where records follow, it is asked for more."""
    asked = []

    def answer(command: str) -> Completed:
        asked.append(command)
        (segment,) = logs["manager1"].files()
        cut = len(asked) == 1
        whole = logs["manager1"].listed().stdout
        return Completed(0, cut_to(segment.name, segment.content[:300]) if cut else whole, "", 0.0)

    log = logs_held.held_by(pretended.machine("manager1", run=answer))
    assert (log.last_index, log.torn, len(asked)) == (20, "", 2)


def cut_to(name: str, beginning: bytes) -> str:
    return WrittenLog.line(name, beginning, whole=64_000_000)


def test_a_damaged_log_is_looked_at_again_and_then_a_broken_lab() -> None:
    """Half a record is seen where an engine just writes it."""
    good, bad = WrittenLog().entries(1, [1, 2]), WrittenLog().entries(1, [1, 5])
    looks = [bad, good]
    assert logs_held.held_by(pretended.machine("manager1", run=lambda _: looks.pop(0).listed())).last_index == 2
    with pytest.raises(LabBroken, match=r"manager1.s log cannot be read: .*entry 5 follows entry 1"):
        logs_held.held_by(pretended.machine("manager1", run=lambda _: bad.listed()))
