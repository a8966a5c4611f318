"""Findings on damaged backups, and whether each prevents a restore.

A finding's `weight` is its severity (`TROUBLE` is a warning), and `what` is its text.

A new `BackupBuilder` has Raft id 7 and three log entries of term 2. `encode_object` takes an id, a name and a version.
`write(..., kind=1)` appends a membership change, whose protobuf fields are 2 (1 for a removal), 3 (the Raft id) and 4
(the member).
"""

from base64 import b64encode
from collections.abc import Callable
from datetime import timedelta

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import (
    BestAvailableEncryption,
    Encoding,
    PrivateFormat,
    load_pem_private_key,
)

from fakes.logs.backup_builder import (
    NOW,
    SERVICE,
    UNLOCK,
    BackupBuilder,
    bolt_database,
    encode_object,
    locked_with,
    node_certificate,
    root_ca,
    with_headers,
)
from fakes.logs.inspection import fatal_findings, inspect_written
from fakes.logs.log_builder import encode_message
from swarmdrill._internal.backup.inspector.findings import Weight
from swarmdrill._internal.backup.inspector.inspection import inspect
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.backup.layout import WAL
from swarmdrill._internal.backup.wal import end_of_records, frames

NODE_KEY, NODE_CERTIFICATE = "certificates/swarm-node.key", "certificates/swarm-node.crt"
ROOT_CA = "certificates/swarm-root-ca.crt"


def without(path: str) -> Callable[[dict[str, bytes]], None]:
    def damage(files: dict[str, bytes]) -> None:
        del files[path]

    return damage


def without_log(files: dict[str, bytes]) -> None:
    for path in [each for each in files if each.startswith(WAL)]:
        del files[path]


def with_flipped_byte(files: dict[str, bytes]) -> None:
    (path,) = (each for each in files if each.startswith(WAL))
    files[path] = files[path][:200] + bytes([files[path][200] ^ 1]) + files[path][201:]


def with_zeroed_record_length(files: dict[str, bytes]) -> None:
    """Zero the length of a record in the middle of the log, so that an engine stops reading there."""
    (path,) = (each for each in files if each.startswith(WAL) and each.endswith(".wal"))
    place = [*frames(files[path])][3].offset
    files[path] = files[path][:place] + bytes(8) + files[path][place + 8 :]


def with_another_address(files: dict[str, bytes]) -> None:
    files["docker-state.json"] = b'{"AdvertiseAddr": "10.0.0.2:2377"}'


def with_another_log(files: dict[str, bytes]) -> None:
    """Replace the Raft log with that of a different manager."""
    without_log(files)
    files.update({path: content for path, content in BackupBuilder("n2").all().items() if path.startswith(WAL)})


def with_another_key(files: dict[str, bytes]) -> None:
    """Replace the node's private key and its Raft encryption key with unrelated ones."""
    files[NODE_KEY] = with_headers(
        node_certificate("n1", "manager", 60)[1], raft_dek=b64encode(encode_message({2: b"x" * 32}))
    )


def with_content(path: str, content: bytes = b"") -> Callable[[dict[str, bytes]], None]:
    def damage(files: dict[str, bytes]) -> None:
        files[path] = content

    return damage


def cut_off(end: int) -> Callable[[dict[str, bytes]], None]:
    """Truncate the log at `end` bytes relative to the end of its last record."""

    def damage(files: dict[str, bytes]) -> None:
        (path,) = (each for each in files if each.startswith(WAL))
        files[path] = files[path][: end_of_records(files[path]) + end]

    return damage


@pytest.mark.parametrize(
    ("damage", "expected"),
    [
        (cut_off(0), "0000000000000000-0000000000000000.wal is truncated"),
        (cut_off(-20), "0000000000000000-0000000000000000.wal is truncated"),
        (without(ROOT_CA), "swarm-root-ca.crt is missing"),
        (
            with_content(ROOT_CA, root_ca("another")[0].public_bytes(Encoding.PEM)),
            "swarm-root-ca.crt does not match certificates/swarm-node.crt",
        ),
        (
            with_content(NODE_KEY, node_certificate("n9", "manager", 60)[1]),
            "swarm-node.key does not match certificates/swarm-node.crt",
        ),
        (with_content(NODE_CERTIFICATE), "swarm-node.crt is damaged: it is empty"),
        (with_content("docker-state.json"), "docker-state.json is damaged: it is empty"),
        (with_content("docker-state.json", b"[" * 100_000), "docker-state.json is damaged: "),
        (with_content("docker-state.json", b"[]"), "docker-state.json is damaged: it does not identify a swarm"),
        (with_content("state.json", b"{"), "state.json is damaged: "),
        (with_content("state.json", b"{}"), "state.json is damaged: it is not a list of managers"),
        (with_content("worker/tasks.db", b"no database"), "worker/tasks.db is damaged: it is not a database"),
        (
            with_content("worker/tasks.db", bolt_database()[:9000]),
            "tasks.db is damaged: it has only 9000 of 16384 bytes",
        ),
        # The first meta page has a wrong checksum, and the second is cut off.
        (
            with_content("worker/tasks.db", bolt_database().replace((10).to_bytes(8, "little"), bytes(8))[:4096]),
            "worker/tasks.db is damaged: it is not a database",
        ),
        (with_content(ROOT_CA, root_ca("swarm1", days=-1)[0].public_bytes(Encoding.PEM)), "or out of date"),
        (with_zeroed_record_length, "its log has a premature end marker; more entries follow at 0000000000000000-"),
        (without(NODE_CERTIFICATE), "swarm-node.crt is missing"),
        (without(NODE_KEY), "swarm-node.key is missing"),
        (without("docker-state.json"), "docker-state.json is missing"),
        (without_log, "it has no log"),
        (with_flipped_byte, "its log is damaged: 0000000000000000-0000000000000000.wal, byte "),
        (with_another_log, "its certificate belongs to node n1, but its log belongs to node n2"),
        (with_another_key, "its log cannot be opened: no key in this backup decrypts it"),
    ],
)
def test_damage_is_fatal(damage: Callable[[dict[str, bytes]], None], expected: str) -> None:
    files = BackupBuilder().all()
    damage(files)
    inspection = inspect(StateFiles("it", files, NOW), NOW)
    assert not inspection.is_good
    assert any(expected in each for each in fatal_findings(inspection)), inspection.findings


@pytest.mark.parametrize(
    ("hot", "weight", "expected"),
    [
        (False, Weight.FATAL, "its log ends in the middle of a record, although Docker was stopped: 0000000000000000-"),
        (True, Weight.NOTE, "the last write to its log is incomplete: 0000000000000000-"),
    ],
)
def test_torn_record_is_fatal_only_in_a_cold_copy(hot: bool, weight: Weight, expected: str) -> None:
    """The last segment has its full length, but only zeros from the middle of a record on."""
    builder = BackupBuilder()
    builder.change(SERVICE, encode_object("s1", "web" * 1000, 3))
    # A .tmp segment marks a hot copy, one taken while Docker was running.
    files = builder.all() | ({f"{WAL}/0.tmp": b""} if hot else {})
    (path,) = (each for each in files if each.endswith(".wal"))
    longest = max(frames(files[path]), key=lambda frame: frame.size)
    files[path] = files[path][: longest.offset + 1000] + bytes(1 << 20)
    inspection = inspect(StateFiles("it", files, NOW), NOW)
    assert [each.weight for each in inspection.findings if expected in each.what] == [weight]


def test_an_empty_task_store_is_harmless() -> None:
    assert inspect(StateFiles("it", BackupBuilder().all() | {"worker/tasks.db": b""}, NOW), NOW).is_good


@pytest.mark.parametrize(
    ("issuer", "owner", "days", "is_good"),
    [
        ("company", "swarm1", 999, True),
        ("company", "swarm1", -1, False),
        ("company", "other", 999, False),
        ("swarm1", "swarm1", 999, False),
    ],
    ids=["intermediate", "expired", "of another swarm", "root with a bad signature"],
)
def test_intermediate_ca_is_accepted_only_if_valid(issuer: str, owner: str, days: int, is_good: bool) -> None:
    owner_ca, validity = root_ca(owner)[0], (NOW - timedelta(days=99), NOW + timedelta(days=days))
    certificate = x509.CertificateBuilder(
        root_ca(issuer)[0].subject, owner_ca.subject, owner_ca.public_key(), 2, *validity
    )
    signed = certificate.sign(root_ca("company")[1], SHA256()).public_bytes(Encoding.PEM)
    assert inspect(StateFiles("it", BackupBuilder().all() | {ROOT_CA: signed}, NOW), NOW).is_good is is_good


def test_locked_private_key_is_checked_with_the_unlock_key() -> None:
    files = BackupBuilder(locked=True).all()
    assert inspect(StateFiles("it", files, NOW), NOW, unlock_keys=[UNLOCK]).is_good
    headers = files[NODE_KEY].partition(b"\n\n")[0]
    files[NODE_KEY] = (
        headers + b"\n\n" + locked_with(UNLOCK, node_certificate("n9", "manager", 60)[1]).partition(b"\n")[2]
    )
    (problem,) = fatal_findings(inspect(StateFiles("it", files, NOW), NOW, unlock_keys=[UNLOCK]))
    assert problem == "certificates/swarm-node.key does not match certificates/swarm-node.crt"
    assert inspect(StateFiles("it", files, NOW), NOW).is_good, "the key cannot be checked without the unlock key"


def test_private_key_locked_in_openssl_format_is_accepted() -> None:
    """Old engines encrypt the key as OpenSSL does, with Proc-Type and DEK-Info headers."""
    files = BackupBuilder(locked=True).all()
    key = load_pem_private_key(node_certificate("n1", "manager", 60)[1], None)
    old = key.private_bytes(Encoding.PEM, PrivateFormat.TraditionalOpenSSL, BestAvailableEncryption(UNLOCK))
    (dek,) = (line for line in files[NODE_KEY].splitlines() if line.startswith(b"raft-dek"))
    files[NODE_KEY] = old.replace(b"\nDEK-Info", b"\n" + dek + b"\nDEK-Info")
    assert inspect(StateFiles("it", files, NOW), NOW, unlock_keys=[UNLOCK]).findings == ()


def test_address_mismatch_is_a_warning() -> None:
    files = BackupBuilder().all()
    with_another_address(files)
    (finding,) = inspect(StateFiles("it", files, NOW), NOW).findings
    assert finding.weight is Weight.TROUBLE
    assert finding.what == "its address is 10.0.0.2 in docker-state.json but 10.0.0.1 in the swarm"


def test_premature_end_marker_is_reported_in_a_hot_copy() -> None:
    files = {**BackupBuilder().all(), f"{WAL}/0.tmp": b""}
    with_zeroed_record_length(files)
    inspection = inspect(StateFiles("it", files, NOW), NOW)
    assert any("its log has a premature end marker" in each.what for each in inspection.findings)


def test_certificate_that_is_not_yet_valid_is_fatal() -> None:
    inspection = inspect(StateFiles("it", BackupBuilder().all(), NOW), NOW - timedelta(days=95))
    assert "its certificate is not valid before 2026-09-02" in fatal_findings(inspection)


def test_expired_certificate_is_fatal() -> None:
    assert fatal_findings(inspect_written(BackupBuilder(days=-2))) == ["its certificate expired on 2026-11-29"]


def test_worker_backup_is_fatal() -> None:
    inspection = inspect_written(BackupBuilder(role="worker"))
    assert "it is a backup of a worker" in fatal_findings(inspection)


def test_backup_of_removed_manager_is_fatal() -> None:
    builder = BackupBuilder()
    builder.write(encode_message({2: 1, 3: 7}), kind=1)
    assert fatal_findings(inspect_written(builder)) == ["its own log says that it is no longer a manager"]


@pytest.mark.parametrize("committed", [1, 99])
def test_commit_index_outside_the_log_is_fatal(committed: int) -> None:
    builder = BackupBuilder()
    builder.snapshot(3, {})
    (expected,) = fatal_findings(inspect_written(builder, committed=committed))
    assert expected == f"its log marks entry {committed} as committed but contains only entries 3 to 3"


def test_gap_between_snapshot_and_log_is_fatal() -> None:
    builder = BackupBuilder()
    builder.last = 9
    builder.log.snapshot(9, 2)
    builder.change(SERVICE, encode_object("s1", "late", 3))
    assert fatal_findings(inspect_written(builder)) == ["the entries 1 to 9 are missing"]


def test_hot_copy_is_a_warning() -> None:
    builder = BackupBuilder()
    builder.files[f"{WAL}/0.tmp"] = b""
    inspection = inspect_written(builder)
    assert inspection.hot
    assert inspection.is_good
    assert [finding.weight for finding in inspection.findings] == [Weight.TROUBLE]


@pytest.mark.parametrize("segment", [0, 1])
def test_damaged_segment_is_fatal_only_after_the_snapshot(segment: int) -> None:
    builder = BackupBuilder()
    builder.log.cut()
    builder.change(SERVICE, encode_object("s1", "web", 3))
    builder.snapshot(4, {2: encode_object("s1", "web", 3)})
    files = builder.all()
    path = sorted(each for each in files if each.startswith(WAL))[segment]
    files[path] = files[path][:60] + bytes([files[path][60] ^ 1]) + files[path][61:]
    inspection = inspect(StateFiles("it", files, NOW), NOW)
    assert inspection.is_good is (segment == 0)
    (damaged,) = (each.what for each in inspection.findings if "is damaged" in each.what)
    assert damaged.startswith("an old part of its log" if segment == 0 else "its log")


def test_missing_segment_before_the_snapshot_is_a_warning() -> None:
    builder = BackupBuilder()
    for name in ("old", "middle", "new"):
        builder.log.cut()
        builder.change(SERVICE, encode_object("s1", name, 3))
    builder.snapshot(6, {2: encode_object("s1", "new", 3)})
    files = builder.all()
    del files[sorted(each for each in files if each.startswith(WAL))[1]]
    inspection = inspect(StateFiles("it", files, NOW), NOW)
    assert inspection.is_good
    assert [finding.weight for finding in inspection.findings] == [Weight.TROUBLE]
