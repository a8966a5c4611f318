"""The rollback of an upgrade succeeds only if the nodes run the old Docker version again, and it may lose only the
writes that were made since its backup began.

`RollbackTester.test_rollback` tries a downgrade alone, and then a downgrade with a restore of the backup. Each gives a
`RollbackResult`, whose `found` describes what happened. The old version is simply called "old".
"""

from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from fakes.cluster import cluster, machine
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade import comparison, rollback
from swarmdrill._internal.commands.upgrade.outcome import RollbackResult
from swarmdrill._internal.judge.attribution import difference_finding, timeout_finding
from swarmdrill._internal.judge.reasons import Reason
from swarmdrill._internal.observe.state import ClusterState, SwarmObject
from swarmdrill._internal.pipeline.monitoring.monitor import Monitor, TimedWrite


def fake_overload_guard(context: object = None) -> Any:
    """Return a fake of the guard that decides whether an overloaded lab caused a problem. It never blames the lab."""
    deployment = SimpleNamespace(context=context)
    return SimpleNamespace(
        deployment=deployment, confirm_failures=lambda problems, _: "; ".join(each.text for each in problems)
    )


def roll_back_from_backup(
    monkeypatch: pytest.MonkeyPatch, engine_version: str, restored_writes: set[str]
) -> tuple[RollbackResult, list[str]]:
    """Restore a backup taken from second 10 to 20. Return the result, and the canary writes still expected.

    Canary writes are configs that the drill creates at known times: here "before", "meanwhile" and "after" the backup.
    `restored_writes` are those that exist after the restore. `engine_version` is what the node runs after the
    downgrade: "old", or "" if the installation failed.
    """
    monitor = Monitor(cluster(), machine("client"), [], lambda _: (), Path())
    start_by_write = {"before": 5, "meanwhile": 15, "after": 25}
    monitor.timed_writes = [TimedWrite(name, start, start + 1) for name, start in start_by_write.items()]
    context = SimpleNamespace(
        monitor=monitor, cluster=None, step_runner=SimpleNamespace(runs=[]), requires_same_ids=True
    )
    context.journal = SimpleNamespace(backups=[SimpleNamespace(started_at=10, ended_at=20)])
    installer: Any = SimpleNamespace(engine_by_node={"manager1": engine_version})
    monkeypatch.setattr(
        rollback, "run_restore", lambda *_, **__: SimpleNamespace(surviving_writes=restored_writes, findings=[])
    )
    monkeypatch.setattr(rollback, "current_leader", lambda *_: "")
    monkeypatch.setattr(rollback.RollbackTester, "_test_downgrade", lambda *_: [])  # only the restore is under test
    tester = rollback.RollbackTester(installer, fake_overload_guard(context), original_engine="old", results=[])
    tester.test_rollback(step_number=1, restore_point=SimpleNamespace(state=None))  # type: ignore[arg-type]
    return tester.results[-1], [each.name for each in monitor.timed_writes]


def test_writes_since_the_backup_began_may_be_lost(monkeypatch: pytest.MonkeyPatch) -> None:
    result, expected_writes = roll_back_from_backup(monkeypatch, engine_version="old", restored_writes={"before"})
    assert result.works
    assert expected_writes == ["before"]


@pytest.mark.parametrize(
    ("engine_version", "restored_writes", "expected"),
    [
        ("", {"before"}, "could not be downgraded to Docker old"),
        ("old", {"before", "after"}, "the restore had no effect"),
    ],
    ids=["downgrade failed", "a write from after the backup survived"],
)
def test_rollback_fails_without_a_downgrade_or_an_effective_restore(
    engine_version: str, restored_writes: set[str], expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    result, _ = roll_back_from_backup(monkeypatch, engine_version, restored_writes)
    assert not result.works
    assert expected in result.found


def test_new_node_ids_are_reported_unless_replaced_on_purpose() -> None:
    def state_with_nodes(**ids: str) -> ClusterState:
        """Return a swarm state whose nodes have these ids, by name."""
        return ClusterState(tuple(SwarmObject("node", name, id_, {}) for name, id_ in ids.items()))

    before = state_with_nodes(a="1", b="2")
    now = state_with_nodes(a="1", b="3", client="4")
    # Node b has a new id, and client has joined. Each message starts with the node's name.
    assert [each.split()[0] for each in comparison.find_new_members(before, now)] == ["b", "client"]
    assert [each.split()[0] for each in comparison.find_new_members(before, now, replaced_machines=["b"])] == ["client"]


@pytest.mark.parametrize(
    ("downgrade_error", "dockerd_runs", "changes", "state_was_read"),
    [
        pytest.param("", True, [], True, id="success"),
        pytest.param("", True, [timeout_finding(message("users are not served"))], True, id="only-a-timeout"),
        pytest.param("", True, [difference_finding(message("config/page is lost"))], False, id="object-lost"),
        pytest.param("docker does not start", False, [], False, id="engine-does-not-start"),
        pytest.param("apt fails", False, [], None, id="installation-fails"),
        pytest.param("manager1 is not ready", True, [], None, id="node-not-ready"),
    ],
)
def test_downgrade_reports_whether_the_old_engines_read_the_state(
    downgrade_error: str,
    dockerd_runs: bool,
    changes: list[Reason],
    state_was_read: bool | None,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    """`changes` are the findings after a downgrade without an error. `state_was_read` is:

    - True if no object was lost, even if a service is slow to recover;
    - False if an object was lost, or if the old engine is installed but does not start;
    - None (unknown) after any other error.
    """
    monkeypatch.setattr(rollback, "dockerd_pids", lambda *_: dockerd_runs)
    monkeypatch.setattr(rollback, "find_changes", lambda *_: changes)
    monkeypatch.setattr(rollback.RollbackTester, "_downgrade", lambda _: downgrade_error)
    monkeypatch.setattr(rollback.RollbackTester, "_test_restore", lambda *_: [])
    installation_failed = downgrade_error == "apt fails"
    engine_by_node = {"manager1": "" if installation_failed else "old"}  # "" is an unknown version
    installer: Any = SimpleNamespace(cluster=cluster(machine("manager1")), engine_by_node=engine_by_node)
    tester = rollback.RollbackTester(installer, fake_overload_guard(), original_engine="old", results=[])
    tester.test_rollback(step_number=1, restore_point=SimpleNamespace(state=None))  # type: ignore[arg-type]
    downgrade, restore = tester.results
    assert downgrade.works == (not downgrade_error and not changes)
    # `read` says whether the old engines could read the swarm's state. It applies only to a downgrade.
    assert downgrade.read is state_was_read
    assert restore.works
    assert restore.read is None
