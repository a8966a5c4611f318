"""Comparing each manager's Raft log with the leader's: it matches (alike), is behind for good (frozen), or diverged.

A comparison first creates a config, to see which logs receive the new entry. Its `fate` is its overall result.
A leader that commits nothing is stuck. On a fake log, `entries(term, indexes, size)` appends entries, and
`as_command_result()` returns the output of the command that reads the log from a machine.
"""

from collections.abc import Callable, Mapping

import pytest

from fakes import cluster as fake
from fakes.engine import FakeEngine
from fakes.logs.log_builder import LogBuilder
from swarmdrill._internal.backup.raft.model import ReplicaFate
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.lab.machines.ssh import CommandResult
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.lab.workload import objects
from swarmdrill._internal.observe import raft_logs

NAMES = ("manager1", "manager2", "manager3")
LAST_INDEX = 20  # of the logs in the `logs` fixture
Logs = dict[str, LogBuilder]


@pytest.fixture
def logs() -> Logs:
    """Three managers with the same log; manager1 leads."""
    return {name: LogBuilder().entries(1, range(1, 11)).entries(2, range(11, 21)) for name in NAMES}


@pytest.fixture
def cluster(logs: Logs, monkeypatch: pytest.MonkeyPatch) -> Cluster:
    """A cluster in which creating a config appends an entry to every log that is up to date."""

    def append_to_current_logs(engine: FakeEngine, name: str, _: str) -> None:
        assert engine.name == "manager1"
        for log in logs.values():
            last_index = log.read().last_index
            if last_index >= LAST_INDEX:
                log.entry(index=last_index + 1, term=2, size=len(name))

    monkeypatch.setattr(objects, "create_config", append_to_current_logs)
    return cluster_with_logs(logs)


def lagging_log() -> LogBuilder:
    """Return a log with only the first 10 of the leader's entries."""
    return LogBuilder().entries(1, range(1, 11))


def cluster_with_logs(logs: Mapping[str, LogBuilder]) -> Cluster:
    return fake.cluster(*(fake.machine(name, engine(name), serve_log(logs, name)) for name in logs))


def serve_log(logs: Mapping[str, LogBuilder], name: str) -> Callable[[str], CommandResult]:
    return lambda _: logs[name].as_command_result()


def engine(name: str) -> FakeEngine:
    """Return a manager's engine that reports manager1 as the leader."""
    fake_engine = FakeEngine(name)
    fake_engine.set_rows(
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
    return fake_engine


def test_managers_with_the_same_log_are_alike(cluster: Cluster) -> None:
    comparison = raft_logs.compare_settled_logs(cluster)
    assert comparison.logs_match
    assert comparison.fate is ReplicaFate.ALIKE
    assert comparison.leader == "manager1"
    assert [log.last_index for log in comparison.logs.values()] == [21, 21, 21], "the comparison added an entry"
    assert "manager2's log: 21 entries up to term 2" in comparison.describe()


def test_manager_that_receives_no_entries_is_frozen(cluster: Cluster, logs: Logs) -> None:
    """It still reports itself reachable, and its API returns the leader's state."""
    logs["manager3"] = lagging_log()
    comparison = raft_logs.compare_settled_logs(cluster)
    assert comparison.result_by_manager == {
        "manager1": ReplicaFate.ALIKE,
        "manager2": ReplicaFate.ALIKE,
        "manager3": ReplicaFate.FROZEN,
    }
    assert f"manager3: {ReplicaFate.FROZEN}" in comparison.describe()
    with pytest.raises(ConditionNotMet, match="manager3's log: 10 entries"):
        raft_logs.wait_for_replicated_log(cluster)


def test_wait_for_matching_logs_fails_for_a_frozen_manager(cluster: Cluster, logs: Logs) -> None:
    assert "manager1's log" in raft_logs.wait_for_matching_logs(cluster)
    logs["manager3"] = lagging_log()
    with pytest.raises(ConditionNotMet, match=f"manager3: {ReplicaFate.FROZEN}"):
        raft_logs.wait_for_matching_logs(cluster)


def test_a_manager_with_another_history_is_diverged(cluster: Cluster, logs: Logs) -> None:
    """Its entries have the same indexes and terms but other contents."""
    logs["manager2"] = lagging_log().entries(2, range(11, 15)).entries(2, range(15, 30), size=99)
    comparison = raft_logs.compare_settled_logs(cluster)
    assert comparison.result_by_manager["manager2"] is comparison.fate is ReplicaFate.DIVERGED


def test_a_leader_that_commits_nothing_is_stuck(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """A write that times out shows a stuck leader. Compare the other refusals in the next two tests."""

    def refuse(engine: FakeEngine, *_: str) -> None:
        raise EngineRefused(engine.name, "config create", "rpc error: code = DeadlineExceeded desc = too late")

    monkeypatch.setattr(objects, "create_config", refuse)
    assert raft_logs.compare_settled_logs(cluster).fate is ReplicaFate.STUCK


def test_write_is_retried_after_a_lost_leader(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    """A new leader can be replaced at once: tools/runs/20261221T030933Z-docker-26.1.5-202d18.json.gz."""
    create = objects.create_config
    refusals = ["rpc error: code = Unknown desc = node lost leader status"]

    def refuse_once(engine: FakeEngine, *arguments: str) -> None:
        if refusals:
            raise EngineRefused(engine.name, "config create", refusals.pop())
        create(engine, *arguments)

    monkeypatch.setattr(objects, "create_config", refuse_once)
    assert raft_logs.compare_settled_logs(cluster).fate is ReplicaFate.ALIKE


def test_any_other_refusal_is_an_error(cluster: Cluster, monkeypatch: pytest.MonkeyPatch) -> None:
    def refuse(engine: FakeEngine, *_: str) -> None:
        raise EngineRefused(engine.name, "config create", "no space left on device")

    monkeypatch.setattr(objects, "create_config", refuse)
    with pytest.raises(EngineRefused, match="no space"):
        raft_logs.compare_settled_logs(cluster)


def test_replicated_log_is_a_prefix_of_every_intact_log(cluster: Cluster, logs: Logs) -> None:
    """A log extends another if it still has all of that log's entries."""
    replicated_log = raft_logs.wait_for_replicated_log(cluster)
    assert replicated_log.last_index == LAST_INDEX
    comparison = raft_logs.compare_settled_logs(cluster)
    assert comparison.all_logs_extend(replicated_log)
    assert not comparison.no_log_extends(replicated_log)
    # One manager loses the newest entries.
    logs["manager2"] = lagging_log()
    comparison = raft_logs.compare_settled_logs(cluster)
    assert not comparison.all_logs_extend(replicated_log)
    # All managers replace those entries with others from a later term.
    logs |= {name: LogBuilder().entries(1, range(1, 11)).entries(3, range(11, 15)) for name in NAMES}
    assert raft_logs.compare_settled_logs(cluster).no_log_extends(replicated_log)


def test_a_manager_that_lags_for_a_moment_is_waited_for(logs: Logs) -> None:
    first_two_reads = [lagging_log(), lagging_log()]

    def read_lagging_manager(_: str) -> CommandResult:
        log = first_two_reads.pop() if first_two_reads else logs["manager3"]
        return log.as_command_result()

    up_to_date = [fake.machine(name, engine(name), serve_log(logs, name)) for name in ("manager1", "manager2")]
    lagging = fake.machine("manager3", engine("manager3"), read_lagging_manager)
    cluster = fake.cluster(*up_to_date, lagging, clock=fake.Clock(1))  # unscaled timeouts allow a third read
    assert raft_logs.wait_for_replicated_log(cluster).last_index == LAST_INDEX


def test_log_is_read_again_if_the_first_read_cut_off_records(logs: Logs) -> None:
    """The first read gets only the first 300 bytes of the log file, which is not all of its records."""
    commands = []

    def answer(command: str) -> CommandResult:
        commands.append(command)
        (segment,) = logs["manager1"].files()
        is_first_read = len(commands) == 1
        complete_output = logs["manager1"].as_command_result().stdout
        stdout = truncated_segment(segment.name, segment.content[:300]) if is_first_read else complete_output
        return CommandResult(0, stdout, "", 0.0)

    log = raft_logs.read_raft_log(fake.machine("manager1", run=answer))
    assert log.last_index == LAST_INDEX
    assert log.torn_write_location == ""
    assert len(commands) == 2


def truncated_segment(name: str, beginning: bytes) -> str:
    """Return the output of a read that got only the `beginning` of a 64 MB log file."""
    return LogBuilder.line(name, beginning, whole=64_000_000)


def test_damaged_log_is_read_again_before_the_lab_is_blamed() -> None:
    """A read can catch a record half-written."""
    intact = LogBuilder().entries(1, [1, 2])
    with_gap = LogBuilder().entries(1, [1, 5])
    reads = [with_gap, intact]
    manager = fake.machine("manager1", run=lambda _: reads.pop(0).as_command_result())
    assert raft_logs.read_raft_log(manager).last_index == 2
    # If the damage is still there at the next read, the lab is broken.
    with pytest.raises(LabBroken, match=r"manager1.s log cannot be read: .*entry 5 follows entry 1"):
        raft_logs.read_raft_log(fake.machine("manager1", run=lambda _: with_gap.as_command_result()))
