"""Inspection of a backup: its identity, replayed state, secrets, encryption keys and change history.

A new `BackupBuilder` has Raft id 7 and three log entries of term 2: they create the Raft member n1, the cluster
`default` and the node manager1. So a test's first change has index 4. `encode_object` takes an id and a name, and
`encode_message` maps protobuf field numbers to values. The DEK (data encryption key) encrypts the log.
A finding with `Weight.TROUBLE` is a warning.
"""

from base64 import b64encode, urlsafe_b64encode
from pathlib import Path

import pytest
from cryptography.fernet import Fernet

from fakes.logs.backup_builder import (
    CONFIG,
    DEK,
    NOW,
    REMOVED,
    SECRET,
    SERVICE,
    UNLOCK_KEY_BYTES,
    UPDATED,
    BackupBuilder,
    encode_change,
    encode_member,
    encode_object,
    node_certificate,
    with_headers,
)
from fakes.logs.inspection import fatal_findings, inspect_builder, object_names
from fakes.logs.log_builder import encode_message
from swarmdrill._internal.backup.inspector.findings import Weight
from swarmdrill._internal.backup.inspector.inspection import inspect, read_changes, state_at
from swarmdrill._internal.backup.inspector.objects import ObjectKind
from swarmdrill._internal.backup.inspector.source import read_backup
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.backup.layout import SNAPSHOTS

NODE_KEY = "certificates/swarm-node.key"
# Protobuf field numbers: the services in a snapshot's store, and the data in a secret, config or encrypted record.
SNAPSHOT_SERVICES_FIELD = 2
DATA_FIELD = 2
# In a service's spec, and in the messages nested in it.
TASK_TEMPLATE_FIELD = 2
REPLICATED_MODE_FIELD = 3
CONTAINER_FIELD = IMAGE_FIELD = REPLICAS_FIELD = 1
# In a membership change.
CHANGE_TYPE_FIELD = 2
RAFT_ID_FIELD = 3
MEMBER_FIELD = 4
# In an encrypted record.
ALGORITHM_FIELD = 1

# Protobuf enum values.
MEMBERSHIP_ENTRY_KIND = 1
REMOVAL_CHANGE_TYPE = 1
FERNET_ALGORITHM = 2


def add_manager(builder: BackupBuilder, raft_id: int, node_id: str, address: str = "") -> None:
    change = encode_message({RAFT_ID_FIELD: raft_id, MEMBER_FIELD: encode_member(raft_id, node_id, address)})
    builder.write(change, kind=MEMBERSHIP_ENTRY_KIND)


def remove_manager(builder: BackupBuilder, raft_id: int) -> None:
    change = encode_message({CHANGE_TYPE_FIELD: REMOVAL_CHANGE_TYPE, RAFT_ID_FIELD: raft_id})
    builder.write(change, kind=MEMBERSHIP_ENTRY_KIND)


def test_intact_backup_is_described_without_findings() -> None:
    builder = BackupBuilder()
    task_template = encode_message({CONTAINER_FIELD: encode_message({IMAGE_FIELD: b"nginx"})})
    replicated_mode = encode_message({REPLICAS_FIELD: 2})
    spec = {TASK_TEMPLATE_FIELD: task_template, REPLICATED_MODE_FIELD: replicated_mode}
    builder.change(SERVICE, encode_object("s1", "web", version=3, spec=spec))
    inspection = inspect_builder(builder)
    assert inspection.findings == ()
    assert inspection.is_good
    assert inspection.node == "manager1"
    assert inspection.identity is not None
    assert inspection.identity.node_id == "n1"
    assert inspection.identity.cluster_id == "swarm1"
    assert inspection.identity.role == "manager"
    assert inspection.address == "10.0.0.1:2377"
    assert not inspection.hot  # not copied from a running engine
    assert not inspection.locked
    assert inspection.log is not None
    # The builder's three initial entries and the service make four, all in term 2.
    assert inspection.log.last_index == 4
    assert inspection.log.last_term == 2
    assert inspection.log.committed == 4
    assert inspection.log.snapshot == 0  # there is none
    assert inspection.state is not None
    (service,) = inspection.state.of_kind(ObjectKind.SERVICE)
    assert service.version == 3
    assert service.details == {"image": "nginx", "replicas": 2, "mode": "replicated"}
    assert [(each.node_id, each.address) for each in inspection.state.members] == [("n1", "10.0.0.1:2377")]


class TestState:
    def test_has_the_latest_version_of_each_object(self) -> None:
        builder = BackupBuilder()
        builder.change(SERVICE, encode_object("s1", "web", version=3))
        builder.change(SERVICE, encode_object("s2", "gone", version=4))
        builder.change(SERVICE, encode_object("s1", "web", version=5, color="blue"), UPDATED)
        builder.change(SERVICE, encode_object("s2", "gone", version=4), REMOVED)
        inspection = inspect_builder(builder)
        assert inspection.state is not None
        assert [(each.name, list(each.labels)) for each in inspection.state.of_kind(ObjectKind.SERVICE)] == [
            ("web", ["color"])
        ]

    def test_excludes_uncommitted_entries(self) -> None:
        builder = BackupBuilder()
        builder.change(SERVICE, encode_object("s1", "kept", version=3))
        builder.change(SERVICE, encode_object("s2", "pending", version=4))
        # "kept" is entry 4 and "pending" entry 5. The objects' versions are not log indexes.
        assert object_names(inspect_builder(builder, committed=4), ObjectKind.SERVICE) == ["kept"]

    def test_can_be_read_at_any_index_in_the_log(self) -> None:
        builder = BackupBuilder()
        builder.change(SERVICE, encode_object("s1", "first", version=3))
        builder.change(SERVICE, encode_object("s2", "second", version=4))
        files = StateFiles("backup", builder.build_files(), NOW)
        state = state_at(files, log_index=4)  # "first" is entry 4, and "second" entry 5
        assert state is not None
        assert [each.name for each in state.of_kind(ObjectKind.SERVICE)] == ["first"]
        with pytest.raises(LookupError, match="covers only entries 0 to 5"):
            state_at(files, log_index=6)

    def test_starts_from_the_newest_intact_snapshot(self) -> None:
        builder = BackupBuilder()
        builder.change(SERVICE, encode_object("s1", "old", version=3))  # entry 4, replaced by the snapshot
        builder.snapshot(index=4, store={SNAPSHOT_SERVICES_FIELD: encode_object("s3", "in the snapshot", version=3)})
        builder.change(SERVICE, encode_object("s2", "later", version=4))
        # Two newer snapshots that are unusable: one is corrupt and one is empty. Their names are TERM-INDEX.snap.
        for index, content in ((5, b"\x08\x01\x12\x02xy"), (6, b"")):
            builder.files[f"{SNAPSHOTS}/{2:016x}-{index:016x}.snap"] = content
        inspection = inspect_builder(builder)
        assert [finding.weight for finding in inspection.findings] == [Weight.TROUBLE]
        assert object_names(inspection, ObjectKind.SERVICE) == ["in the snapshot", "later"]
        assert inspection.log is not None
        assert inspection.log.snapshot == 4

    def test_applies_membership_changes(self) -> None:
        builder = BackupBuilder()
        add_manager(builder, raft_id=8, node_id="n2", address="10.0.0.2:2377")
        add_manager(builder, raft_id=9, node_id="n3", address="10.0.0.3:2377")
        remove_manager(builder, raft_id=8)
        inspection = inspect_builder(builder)
        assert inspection.state is not None
        assert [each.node_id for each in inspection.state.members] == ["n1", "n3"]


class TestSecrets:
    def test_digests_are_equal_only_for_equal_contents(self) -> None:
        builder = BackupBuilder()
        for id_, kind, content in (("x1", SECRET, b"a"), ("x2", SECRET, b"a"), ("x3", CONFIG, b"b")):
            builder.change(kind, encode_object(id_, id_, version=3, spec={DATA_FIELD: content}))
        inspection = inspect_builder(builder)
        assert inspection.state is not None
        secret, equal_secret = inspection.state.of_kind(ObjectKind.SECRET)
        (config,) = inspection.state.of_kind(ObjectKind.CONFIG)
        assert secret.details == equal_secret.details
        assert secret.details["bytes"] == config.details["bytes"] == 1
        assert secret.details["digest"] != config.details["digest"]

    def test_locked_backup_shows_only_log_metadata(self) -> None:
        inspection = inspect_builder(BackupBuilder(locked=True))
        assert inspection.is_good
        assert inspection.state is None
        assert inspection.log is not None
        assert inspection.log.last_index == 3

    def test_unlock_key_reveals_the_state(self) -> None:
        inspection = inspect_builder(BackupBuilder(locked=True), unlock_keys=[UNLOCK_KEY_BYTES])
        assert inspection.locked
        assert object_names(inspection, ObjectKind.NODE) == ["manager1"]

    def test_wrong_unlock_key_is_fatal(self) -> None:
        inspection = inspect_builder(BackupBuilder(locked=True), unlock_keys=[DEK])  # the log's key, not the unlock key
        assert fatal_findings(inspection) == ["the unlock key does not match this backup"]
        assert inspection.state is None


class TestKeys:
    def test_pending_key_decrypts_entries_written_during_rotation(self) -> None:
        """The log's current key (DEK) and the pending one are both stored in headers of the node's private key."""
        pending_key = b"p" * 32
        builder = BackupBuilder()
        builder.write(encode_change(SERVICE, encode_object("s1", "late", version=4)), key=pending_key)
        _, private_key = node_certificate("n1", "manager", 60)  # only its key is needed
        builder.files[NODE_KEY] = with_headers(
            private_key,
            raft_dek=b64encode(encode_message({DATA_FIELD: DEK})),
            raft_dek_pending=b64encode(encode_message({DATA_FIELD: pending_key})),
        )
        assert object_names(inspect_builder(builder), ObjectKind.SERVICE) == ["late"]

    def test_fips_entries_are_decrypted_with_fernet(self) -> None:
        builder = BackupBuilder()
        builder.last_index += 1
        token = Fernet(urlsafe_b64encode(DEK)).encrypt(encode_change(SERVICE, encode_object("s1", "strict", version=4)))
        encrypted_record = encode_message({ALGORITHM_FIELD: FERNET_ALGORITHM, DATA_FIELD: token})
        builder.log.append_entry(index=builder.last_index, term=2, content=encrypted_record)
        assert object_names(inspect_builder(builder), ObjectKind.SERVICE) == ["strict"]


def test_history_lists_every_change() -> None:
    builder = BackupBuilder()
    builder.change(SERVICE, encode_object("s1", "web", version=3))
    builder.write(
        encode_change(SERVICE, encode_object("s1", "web", version=4), UPDATED)
        + encode_change(CONFIG, encode_object("k1", "page", version=4))
    )
    add_manager(builder, raft_id=8, node_id="n2", address="10.0.0.2:2377")
    remove_manager(builder, raft_id=8)
    builder.write(encode_change(SERVICE, encode_object("s2", "late", version=5)), key=b"x" * 32)  # an unknown key
    # A swarm object has a name, a Raft member has a node id, and an entry that cannot be decrypted has neither.
    history = [
        (each.index, str(each.kind), getattr(each.object, "name", "") or getattr(each.object, "node_id", ""))
        for each in read_changes(StateFiles("backup", builder.build_files(), NOW))
    ]
    assert history == [
        (1, "created", "n1"),
        (2, "created", "default"),
        (3, "created", "manager1"),
        (4, "created", "web"),
        (5, "updated", "web"),
        (5, "created", "page"),
        (6, "created", "n2"),
        (7, "removed", "n2"),
        (8, "cannot be opened", ""),
    ]


def test_history_includes_entries_before_the_snapshot_and_uncommitted_ones() -> None:
    builder = BackupBuilder()
    builder.snapshot(index=3, store={})
    builder.change(SERVICE, encode_object("s1", "web", version=4))
    history = read_changes(StateFiles("backup", builder.build_files(committed=3), NOW))
    assert [(each.index, each.committed) for each in history] == [(1, True), (2, True), (3, True), (4, False)]


def test_inspection_does_not_modify_the_backup(tmp_path: Path) -> None:
    BackupBuilder().write_to(tmp_path)
    before = {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}
    (files,) = read_backup(tmp_path)
    assert inspect(files, NOW).is_good
    assert {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")} == before
