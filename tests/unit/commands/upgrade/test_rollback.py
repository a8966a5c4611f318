"""The rollback of an upgrade succeeds only if the nodes run the old Docker version again, and it may lose only the
writes that were made since its backup began.

`RollbackTester.test_rollback` tries a downgrade alone, and then a downgrade with a restore of the backup. Each gives a
`RollbackResult`, whose `found` describes what happened. The old version is simply called "old".
"""

from collections.abc import Iterable, Sequence
from pathlib import Path
from types import SimpleNamespace
from typing import Any, NamedTuple
from unittest.mock import Mock

import pytest

from fakes.cluster import cluster, machine
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.events import StepFinished, StepStatus
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import comparison, rollback
from swarmdrill._internal.commands.upgrade.outcome import RollbackResult
from swarmdrill._internal.judge.attribution import difference_finding, timeout_finding
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.policy import Policy
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.observe.state import ClusterState, SwarmObject
from swarmdrill._internal.pipeline.context import Journal
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor, TimedWrite

UNKNOWN_VERSION = ""  # a node's Docker version after a failed installation
RESTORE_POINT: Any = SimpleNamespace(state=None)  # the state to recover; only stubbed functions would read it


@pytest.fixture(autouse=True)
def without_outages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(rollback, "describe_outages", lambda *_: ())
    monkeypatch.setattr(rollback, "list_commands", lambda *_: ())
    monkeypatch.setattr(rollback, "list_repairs", lambda *_: ())
    monkeypatch.setattr(rollback, "read_policy", lambda _: Policy())


class Rollback(NamedTuple):
    result: RollbackResult  # of the downgrade with a restore
    required_writes: list[str]  # the canary writes that later checks will still look for


def fake_overload_guard(context: object = None) -> Any:
    """Return a fake of the guard that decides whether an overloaded lab caused a problem.

    It never blames the lab: `confirm_failures` returns the text of every problem. The tester also reaches the drill's
    `context` through the guard.
    """
    deployment = SimpleNamespace(context=context or SimpleNamespace(journal=Journal(), step_runner=Mock(runs=[])))
    return SimpleNamespace(
        deployment=deployment, confirm_failures=lambda problems, _: "; ".join(each.text for each in problems)
    )


def roll_back_from_backup(monkeypatch: pytest.MonkeyPatch, engine_version: str, restored_writes: set[str]) -> Rollback:
    """Roll back one manager by restoring a backup that was taken from second 10 to 20.

    Canary writes are configs that the drill creates at known times: here "before", "meanwhile" and "after" the backup.
    `restored_writes` are those that exist after the restore. `engine_version` is what the node runs after the
    downgrade: "old" or UNKNOWN_VERSION.
    """
    monitor = Monitor(cluster(), machine("client"), [], lambda _: (), Path())  # never started
    start_by_write = {"before": 5, "meanwhile": 15, "after": 25}
    monitor.timed_writes = [
        TimedWrite(name, requested_at=start, acknowledged_at=start + 1) for name, start in start_by_write.items()
    ]
    without_data = Checkpoint("restore", Baseline(Observation({})), Observation({}), ())
    backup: Any = SimpleNamespace(started_at=10, ended_at=20)
    context = SimpleNamespace(
        monitor=monitor,
        cluster=cluster(),
        container_reader=Mock(),
        data_tracker=Mock(),
        traffic=Mock(),
        repeat_traffic=Mock(),
        roles=None,
        declared=None,
        step_runner=SimpleNamespace(runs=[]),
        journal=Journal(backups=[backup], checkpoints=[without_data]),
        requires_same_ids=True,  # the procedure restores the swarm's state, so it must undo the later writes
    )
    installer: Any = SimpleNamespace(engine_by_node={"manager1": engine_version}, rejoined={})
    monkeypatch.setattr(
        rollback, "run_restore", lambda *_, **__: SimpleNamespace(surviving_writes=restored_writes, findings=[])
    )
    monkeypatch.setattr(rollback, "current_leader", lambda *_: "")  # without a leader, no roles are read
    monkeypatch.setattr(rollback.RollbackTester, "_test_downgrade", lambda *_: [])  # only the restore is under test
    tester = rollback.RollbackTester(installer, fake_overload_guard(context), original_engine="old", results=[])
    tester.test_rollback(step_number=1, restore_point=RESTORE_POINT)
    _downgrade_result, restore_result = tester.results
    return Rollback(restore_result, required_writes=[each.name for each in monitor.timed_writes])


def test_writes_since_the_backup_began_may_be_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the write "before" is restored. The rollback works, and later checks no longer require the other two."""
    result, required_writes = roll_back_from_backup(monkeypatch, engine_version="old", restored_writes={"before"})
    assert result.works
    assert required_writes == ["before"]


@pytest.mark.parametrize(
    ("engine_version", "restored_writes", "expected"),
    [
        (UNKNOWN_VERSION, {"before"}, "could not be downgraded to Docker old"),
        ("old", {"before", "after"}, "the restore had no effect"),
    ],
    ids=["downgrade failed", "a write from after the backup survived"],
)
def test_rollback_fails_without_a_downgrade_or_an_effective_restore(
    engine_version: str, restored_writes: set[str], expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    result = roll_back_from_backup(monkeypatch, engine_version, restored_writes).result
    assert not result.works
    assert expected in result.found  # `found` describes what happened


def test_only_the_failed_rollback_is_a_failed_step(monkeypatch):
    events = []
    monkeypatch.setattr(trace, "TRACE", trace.Trace())
    trace.TRACE.subscribe(events.append)
    roll_back_from_backup(monkeypatch, "old", {"before", "after"})
    assert [each.status for each in events if isinstance(each, StepFinished)] == [StepStatus.OK, StepStatus.FAILED]


@pytest.mark.parametrize(("failures", "works"), [([], True), ([Reason(Cause.STEP_FAILED, message("tar"))], False)])
def test_backup_that_fails_on_the_new_version_is_no_rollback(
    failures: list[Reason], works: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(rollback, "back_up_for_rollback", lambda _: (RESTORE_POINT, failures))
    monkeypatch.setattr(rollback, "wait_for_workload", lambda _: None)
    monkeypatch.setattr(rollback.RollbackTester, "_downgrade", lambda _: "")
    monkeypatch.setattr(rollback.RollbackTester, "_test_restore", lambda *_: [])
    versions = {"manager1": "new"}
    installer: Any = SimpleNamespace(cluster=cluster(machine("manager1")), engine_by_node=versions)
    tester = rollback.RollbackTester(installer, fake_overload_guard(), original_engine="old", results=[])
    assert tester.test_restore_of_post_upgrade_backup(1, versions) is works
    assert [each.works for each in tester.results] == [works]


def test_new_node_ids_are_reported_unless_replaced_on_purpose() -> None:
    def state_with_nodes(**ids: str) -> ClusterState:
        """Return a swarm state whose nodes have these ids, by name."""
        return ClusterState(tuple(SwarmObject("node", name, id_, {}) for name, id_ in ids.items()))

    before = state_with_nodes(a="1", b="2")
    now = state_with_nodes(a="1", b="3", client="4")

    def nodes_named_in(messages: Iterable[str]) -> list[str]:
        """Return the first word of each message, which is a node's name."""
        return [each.split()[0] for each in messages]

    # Node b has a new id, and client has joined.
    assert nodes_named_in(comparison.find_new_members(before, now)) == ["b", "client"]
    assert nodes_named_in(comparison.find_new_members(before, now, replaced_machines=["b"])) == ["client"]


def downgrade_manager(
    monkeypatch: pytest.MonkeyPatch,
    *,
    error: str = "",
    engine_version: str = "old",
    dockerd_runs: bool = True,
    findings: Sequence[Reason] = (),
) -> RollbackResult:
    """Roll back one manager, and return the result of the downgrade alone. By default, the downgrade succeeds.

    The keywords describe the downgrade's end: its error, the installed version, whether dockerd runs, and the findings
    of the comparison with the state before the upgrade.
    """
    monkeypatch.setattr(rollback, "dockerd_pids", lambda *_: dockerd_runs)
    monkeypatch.setattr(rollback, "find_changes", lambda *_, **__: findings)
    monkeypatch.setattr(rollback.RollbackTester, "_downgrade", lambda _: error)
    monkeypatch.setattr(rollback.RollbackTester, "_test_restore", lambda *_: [])  # the restore has no problems
    installer: Any = SimpleNamespace(
        cluster=cluster(machine("manager1")), engine_by_node={"manager1": engine_version}, rejoined={}
    )
    tester = rollback.RollbackTester(installer, fake_overload_guard(), original_engine="old", results=[])
    tester.test_rollback(step_number=1, restore_point=RESTORE_POINT)
    downgrade, restore = tester.results
    assert restore.works
    # `read` says whether the old engine could read the swarm's state.
    assert restore.read is None, "`read` applies only to a downgrade"
    return downgrade


class TestOldEngineReadsState:
    """A downgrade's `read` says whether the old engine could read the swarm's state. None means unknown."""

    def test_state_was_read_if_the_downgrade_works(self, monkeypatch: pytest.MonkeyPatch) -> None:
        downgrade = downgrade_manager(monkeypatch)
        assert downgrade.works
        assert downgrade.read is True

    def test_state_was_read_if_a_service_is_only_slow_to_recover(self, monkeypatch: pytest.MonkeyPatch) -> None:
        # A timeout fails the downgrade, but only a difference in the objects shows that the state was not read.
        downgrade = downgrade_manager(monkeypatch, findings=[timeout_finding(message("users are not served"))])
        assert not downgrade.works
        assert downgrade.read is True

    def test_state_was_not_read_if_an_object_is_lost(self, monkeypatch: pytest.MonkeyPatch) -> None:
        downgrade = downgrade_manager(monkeypatch, findings=[difference_finding(message("config/page is lost"))])
        assert not downgrade.works
        assert downgrade.read is False

    def test_state_was_not_read_if_the_old_engine_does_not_start(self, monkeypatch: pytest.MonkeyPatch) -> None:
        downgrade = downgrade_manager(monkeypatch, error="docker does not start", dockerd_runs=False)
        assert not downgrade.works
        assert downgrade.read is False

    def test_unknown_if_the_old_engine_cannot_be_installed(self, monkeypatch: pytest.MonkeyPatch) -> None:
        downgrade = downgrade_manager(
            monkeypatch, error="apt fails", engine_version=UNKNOWN_VERSION, dockerd_runs=False
        )
        assert not downgrade.works
        assert downgrade.read is None

    def test_unknown_if_the_old_engine_runs_but_its_node_is_not_ready(self, monkeypatch: pytest.MonkeyPatch) -> None:
        downgrade = downgrade_manager(monkeypatch, error="manager1 is not ready")
        assert not downgrade.works
        assert downgrade.read is None
