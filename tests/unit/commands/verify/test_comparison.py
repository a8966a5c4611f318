"""`verify` compares each restored manager's objects with the backup, by id. A broken lab never fails a backup."""

import json
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path
from types import SimpleNamespace
from typing import Any, cast

import pytest

from fakes.cluster import managers
from fakes.engine import FakeEngine
from fakes.logs.backup_builder import SECRET, SERVICE, BackupBuilder, encode_object
from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.commands.verify import comparison
from swarmdrill._internal.commands.verify.plan import (
    BackedUpManager,
    inspect_backups,
    plan_restore,
    uncommitted_object_ids,
)
from swarmdrill._internal.commands.verify.restore import RestoredBackup, VerifyJob

# The objects in the backup. The nodes alpha and beta are restored on manager1 and manager2.
OBJECTS = (
    StoredObject(ObjectKind.CLUSTER, id="c1", name="default", version=1),
    StoredObject(ObjectKind.NODE, id="n1", name="alpha", version=2),
    StoredObject(ObjectKind.NODE, id="n2", name="beta", version=3),
    StoredObject(ObjectKind.SECRET, id="x1", name="tls", version=4),
    StoredObject(ObjectKind.SERVICE, id="s1", name="web", version=5, details={"image": "shop", "replicas": 2}),
)
NODES = [each for each in OBJECTS if each.kind is ObjectKind.NODE]
# The row that `docker service ls` prints for the unchanged service.
WEB = {"ID": "s1", "Name": "web", "Image": "shop", "Replicas": "2"}


def set_identity(engine: FakeEngine, node: str, swarm: str = "c1") -> None:
    """Set the node id and the swarm id that `docker info` reports."""
    engine.set_reply("info", json.dumps({"NodeID": node, "Cluster": {"ID": swarm, "Spec": {"Name": "default"}}}))


def compare_after(change: Callable[[FakeEngine], object], *uncommitted_ids: str) -> RestoredBackup:
    """Compare two managers with the backup, after applying `change` to the second one.

    `uncommitted_ids` has the ids of objects with uncommitted changes at backup time.
    """
    engines = {name: FakeEngine(name) for name in ("manager1", "manager2")}
    members = []
    for engine, node in zip(engines.values(), NODES, strict=True):
        set_identity(engine, node.id)
        engine.set_rows("node ls", {"ID": "n1", "Name": "alpha"}, {"ID": "n2", "Name": "beta"})
        engine.set_rows("secret ls", {"ID": "x1", "Name": "tls", "Version": "4"})
        engine.set_rows("service ls", WEB)
        inspection = SimpleNamespace(identity=SimpleNamespace(node_id=node.id))
        members.append(
            BackedUpManager(node.name, address="", files=cast(Any, Path()), inspection=cast(Any, inspection))
        )
    change(engines["manager2"])
    plan = cast(Any, SimpleNamespace(members=members, objects=OBJECTS))
    restored = RestoredBackup(VerifyJob(plan, uncommitted_ids=uncommitted_ids), managers(engines))
    restored.compare_with_backup()
    return restored


@pytest.fixture(autouse=True)
def healthy_lab(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the lab's health check pass, unless a test replaces it again."""
    monkeypatch.setattr(comparison, "require_healthy_isolated_lab", lambda _: None)


def test_identical_objects_have_no_problem() -> None:
    restored = compare_after(lambda _: None)
    assert restored.problems == []
    assert [(each.id, each.state) for each in restored.objects] == [(each.id, "same") for each in OBJECTS]


@pytest.mark.parametrize(
    ("kind", "row", "state", "problem"),
    [
        pytest.param(
            "secret",
            {"ID": "x2", "Name": "tls"},
            "lost",
            "secret tls was not restored with its ID x1 on beta",
            id="secret-with-a-new-id",
        ),
        pytest.param(
            "node",
            {"ID": "n2", "Name": "beta"},
            "lost",
            "node alpha was not restored with its ID n1 on beta",
            id="missing-node",
        ),
        pytest.param(
            "secret",
            {"ID": "x1", "Name": "tls", "Version": "3"},
            "changed",
            "with changes: version was 4 and is now 3",
            id="older-secret",
        ),
        pytest.param(
            "service",
            WEB | {"Image": "old"},
            "changed",
            "service web was restored with changes: image was shop and is now old",
            id="other-image",
        ),
        pytest.param(
            "service",
            WEB | {"Replicas": "1"},
            "changed",
            "with changes: replicas was 2 and is now 1",
            id="fewer-replicas",
        ),
    ],
)
def test_difference_on_one_manager_is_reported(kind: str, row: dict[str, str], state: str, problem: str) -> None:
    """On beta, `docker KIND ls` lists only `row`. So the row for the node beta means that alpha is missing."""
    restored = compare_after(lambda engine: engine.set_rows(f"{kind} ls", row))
    (line,) = restored.problems
    assert line.endswith(problem)
    assert [(each.kind, each.state) for each in restored.objects if each.problem] == [(kind, state)]


@pytest.mark.parametrize(
    ("uncommitted_id", "problem_count", "note_count"),
    [pytest.param("s1", 0, 1, id="the-changed-service"), pytest.param("x1", 1, 0, id="another-object")],
)
def test_difference_is_only_a_note_if_the_object_had_uncommitted_changes(
    uncommitted_id: str, problem_count: int, note_count: int
) -> None:
    """The service s1 differs in both rows. An uncommitted change may or may not survive a restore."""
    restored = compare_after(lambda engine: engine.set_rows("service ls", WEB | {"Replicas": "1"}), uncommitted_id)
    assert len(restored.problems) == problem_count
    assert len(restored.notes) == note_count


@pytest.mark.parametrize(
    ("uncommitted_entries", "ids"),
    [pytest.param(0, set(), id="all-committed"), pytest.param(1, {"x1"}, id="secret-uncommitted")],
)
def test_objects_changed_after_the_last_raft_commit_are_listed_as_uncommitted(
    uncommitted_entries: int, ids: set[str], tmp_path: Path
) -> None:
    builder = BackupBuilder(days=36500)  # the node's certificate must still be valid at the real date
    builder.change(SERVICE, encode_object("s1", "web", 3))
    builder.change(SECRET, encode_object("x1", "tls", 4))
    files = read_backup(builder.write_to(tmp_path / "backup", committed=builder.last_index - uncommitted_entries))
    inspections = inspect_backups(files, datetime.now(UTC), ())
    plan = plan_restore(files, inspections, ())
    assert uncommitted_object_ids(plan, ()) == ids


def test_different_swarm_or_node_id_is_reported() -> None:
    assert compare_after(lambda engine: set_identity(engine, node="n9", swarm="c9")).problems == [
        "beta has node ID n9 instead of n2",
        "cluster default was not restored with its ID c1 on beta",
    ]


def test_a_manager_that_refuses_is_a_problem() -> None:
    refusal = "Error response from daemon: This node is not a swarm manager."
    (line,) = compare_after(lambda engine: engine.fail_with(refusal)).problems
    assert line.startswith("beta is not an active manager: ")


def test_unresponsive_manager_is_a_lab_failure() -> None:
    with pytest.raises(LabBroken, match="manager2"):
        compare_after(lambda engine: engine.fail_with("context deadline exceeded"))


def test_killed_manager_is_a_lab_failure(monkeypatch: pytest.MonkeyPatch) -> None:
    """The engine's error alone could be the backup's fault. The failed health check puts the blame on the lab."""

    def report_broken_lab(_: object) -> None:
        raise LabBroken

    monkeypatch.setattr(comparison, "require_healthy_isolated_lab", report_broken_lab)
    with pytest.raises(LabBroken):
        compare_after(lambda engine: engine.fail_with("Cannot connect to the Docker daemon"))


@pytest.mark.parametrize("kind", [ObjectKind.SECRET, ObjectKind.CONFIG])
@pytest.mark.parametrize(("version", "state"), [(4, "same"), (3, "changed")])
def test_version_is_read_from_the_engines_document(kind: ObjectKind, version: int, state: str) -> None:
    """`FakeEngine` also returns columns that were not requested, so it cannot show this."""
    document = {"ID": "x1", "Spec": {"Name": "tls"}, "Version": {"Index": version}}
    row = {column: read(document) for column, read in comparison.LIST_ENDPOINTS[kind].columns.items()}
    listings = {"alpha": comparison.ManagerListing("n1", {kind: {"x1": row}})}
    ((restored, _),) = comparison.compare_objects([StoredObject(kind, id="x1", name="tls", version=4)], listings)
    assert restored.state == state
