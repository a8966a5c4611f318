"""Classifying a restored state directory (faithful, stale, swapped...) by its manifest, the list of its files.

A restored directory is faithful if it equals its backup, and swapped if it has another manager's certificate. It is
nested if the backup was copied into the old directory instead of replacing it, and incomplete if files are missing or
cut off. It is stale if it has content that is not from the backup, and corrupt if the backup itself has changed.
`backup_now` is the backup as it is at the restore; it differs from the one in `BACKUPS` only if it has changed since.
"""

import hashlib
from dataclasses import replace

import pytest
from hypothesis import given, settings, strategies as st

from swarmdrill._internal.backup.manifest import (
    CopyFinding,
    CopyKind,
    File,
    Manifest,
    UnfaithfulRestore,
    classify_restored_copy,
)
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message

CERTIFICATE = "certificates/swarm-node.crt"
WAL = "raft/wal-v3-encrypted/0000000000000000-0000000000000000.wal"


def make_file(content: str, *, size: int = 10, mode: str = "600") -> File:
    return File(size, hashlib.blake2b(content.encode()).hexdigest(), mode)


def make_manifest(owner: str, *, at: str = "backup") -> dict[str, File]:
    """Return the manifest of manager `owner` at the time `at`."""
    return {
        CERTIFICATE: make_file(f"certificate of {owner}"),
        "docker-state.json": make_file("state"),
        WAL: make_file(f"log {at}", size=1000),
    }


# OWN and OTHER are the backups of manager1 and manager2. LIVE_STATE is manager1's, with a later log.
OWN, OTHER = make_manifest("manager1"), make_manifest("manager2")
BACKUPS = {"manager1": OWN, "manager2": OTHER, "manager3": make_manifest("manager3")}
LIVE_STATE = make_manifest("manager1", at="now")


def nested(inside: Manifest, around: Manifest) -> dict[str, File]:
    """Return the manifest `around` with the files of `inside` added under swarm-bk/."""
    return {**around, **{f"swarm-bk/{path}": entry for path, entry in inside.items()}}


def without(manifest: Manifest, *paths: str) -> dict[str, File]:
    return {path: entry for path, entry in manifest.items() if path not in paths}


def changed(manifest: Manifest, path: str, **attributes: object) -> dict[str, File]:
    return {**manifest, path: replace(manifest[path], **attributes)}


def classify_restored(restored: Manifest, backup_now: Manifest = OWN) -> CopyFinding:
    """Classify manager1's restored directory. `backup_now` is the current manifest of its backup."""
    return classify_restored_copy("manager1", restored, BACKUPS, backup_now, "swarm-bk")


CORRUPT_WAL = changed(OWN, WAL, digest="0" * 64)
TRUNCATED_WAL = changed(OWN, WAL, size=400, digest="1" * 64)


class TestKinds:
    @pytest.mark.parametrize(
        ("restored", "backup_now", "kind", "evidence"),
        [
            pytest.param(OWN, OWN, CopyKind.FAITHFUL, "3 files match the backup", id="faithful"),
            pytest.param(OTHER, OWN, CopyKind.SWAPPED, "comes from manager2's backup", id="swapped"),
            pytest.param(OTHER, OTHER, CopyKind.SWAPPED, "manager2", id="the backups were exchanged on the machines"),
            pytest.param(
                make_manifest("manager3", at="now"), OWN, CopyKind.SWAPPED, "manager3", id="another manager's state"
            ),
            pytest.param(nested(OWN, LIVE_STATE), OWN, CopyKind.NESTED, "swarm-bk/ inside an older", id="nested"),
            # In these two rows the backup itself has changed since it was taken, and was then copied correctly.
            pytest.param(CORRUPT_WAL, CORRUPT_WAL, CopyKind.CORRUPT, f"{WAL} changed", id="corrupt"),
            pytest.param(without(OWN, WAL), without(OWN, WAL), CopyKind.CORRUPT, f"{WAL} is gone", id="file lost"),
            # In these three the backup is intact, but the copy lacks something.
            pytest.param(without(OWN, WAL), OWN, CopyKind.INCOMPLETE, "1 of 3 files missing: raft", id="incomplete"),
            pytest.param({}, OWN, CopyKind.INCOMPLETE, "3 of 3 files missing", id="empty"),
            pytest.param(TRUNCATED_WAL, OWN, CopyKind.INCOMPLETE, f"{WAL} has 400 of 1000 bytes", id="file cut off"),
            pytest.param(
                {**OWN, "extra": make_file("x")},
                OWN,
                CopyKind.STALE,
                "1 files are not from the backup: extra",
                id="extra",
            ),
            pytest.param(
                LIVE_STATE,
                OWN,
                CopyKind.STALE,
                f"the backup is intact, but these files differ from it: {WAL}",
                id="stale",
            ),
            pytest.param(changed(OWN, WAL, size=2000), OWN, CopyKind.STALE, WAL, id="file that has grown"),
            pytest.param(changed(OWN, CERTIFICATE, mode="644"), OWN, CopyKind.STALE, CERTIFICATE, id="mode"),
        ],
    )
    def test_copy_is_classified_with_evidence(
        self, restored: Manifest, backup_now: Manifest, kind: CopyKind, evidence: str
    ) -> None:
        finding = classify_restored(restored, backup_now)
        assert finding.machine == "manager1"
        assert finding.kind == kind
        assert evidence in finding.detail

    def test_every_kind_has_a_classification_case(self) -> None:
        (parametrize_mark,) = self.test_copy_is_classified_with_evidence.pytestmark
        _, rows = parametrize_mark.args
        row_values = [row.values for row in rows]
        tested_kinds = {kind for _, _, kind, _ in row_values}
        assert tested_kinds == set(CopyKind)


class TestPriorities:
    """If several kinds match, the most specific one wins."""

    @pytest.mark.parametrize(
        ("restored", "backup_now", "kind"),
        [
            pytest.param(OWN, CORRUPT_WAL, CopyKind.FAITHFUL, id="faithful although the backup was damaged later"),
            pytest.param(OTHER, CORRUPT_WAL, CopyKind.SWAPPED, id="swapped before corrupt"),
            pytest.param(without(OTHER, WAL), OWN, CopyKind.SWAPPED, id="swapped before incomplete"),
            pytest.param({**OTHER, "extra": make_file("x")}, OWN, CopyKind.SWAPPED, id="swapped before stale"),
            pytest.param(nested(OTHER, OTHER), OWN, CopyKind.SWAPPED, id="swapped before nested"),
            pytest.param(nested(OWN, LIVE_STATE), CORRUPT_WAL, CopyKind.NESTED, id="nested before corrupt"),
            pytest.param(nested(OWN, without(LIVE_STATE, WAL)), OWN, CopyKind.NESTED, id="nested before incomplete"),
            pytest.param(
                without(CORRUPT_WAL, CERTIFICATE), CORRUPT_WAL, CopyKind.CORRUPT, id="corrupt before incomplete"
            ),
            pytest.param(LIVE_STATE, CORRUPT_WAL, CopyKind.CORRUPT, id="corrupt before stale"),
            pytest.param(
                {**without(OWN, WAL), "x": make_file("x")}, OWN, CopyKind.INCOMPLETE, id="incomplete before stale"
            ),
            pytest.param(
                nested(without(OWN, WAL), LIVE_STATE),
                OWN,
                CopyKind.STALE,
                id="a partial nested copy is stale, not nested",
            ),
        ],
    )
    def test_most_specific_kind_wins(self, restored: Manifest, backup_now: Manifest, kind: CopyKind) -> None:
        assert classify_restored(restored, backup_now).kind is kind

    def test_copy_without_certificates_is_stale_rather_than_swapped(self) -> None:
        """Only a certificate identifies a manager. Two missing ones must not count as equal."""
        own_without_certificate = without(OWN, CERTIFICATE)
        backups = {"manager1": own_without_certificate, "manager2": without(OTHER, CERTIFICATE)}
        restored = without(LIVE_STATE, CERTIFICATE)
        finding = classify_restored_copy("manager1", restored, backups, own_without_certificate, "swarm-bk")
        assert finding.kind is CopyKind.STALE


FILES = st.builds(File, st.integers(0, 3), st.sampled_from(["a", "b"]), st.sampled_from(["600", "644"]))
PATHS = st.sampled_from([CERTIFICATE, WAL, "state", f"swarm-bk/{WAL}", "swarm-bk/state", f"swarm-bk/{CERTIFICATE}"])
MANIFESTS = st.dictionaries(PATHS, FILES, max_size=4)


class TestProperties:
    @settings(max_examples=150)
    @given(data=st.data(), own=MANIFESTS, other=MANIFESTS, backup_now=MANIFESTS)
    def test_copy_is_faithful_exactly_when_it_equals_its_backup(
        self, data: st.DataObject, own: Manifest, other: Manifest, backup_now: Manifest
    ) -> None:
        restored = data.draw(
            st.one_of(MANIFESTS, st.just(dict(own)), st.just(dict(other)), st.just(nested(own, backup_now)))
        )
        finding = classify_restored_copy("a", restored, {"a": own, "b": other}, backup_now, "swarm-bk")
        assert (finding.kind is CopyKind.FAITHFUL) == (restored == own)
        assert finding.detail

    @settings(max_examples=100)
    @given(own=MANIFESTS.filter(bool), data=st.data())
    def test_one_change_of_one_file_is_noticed(self, own: dict[str, File], data: st.DataObject) -> None:
        path = data.draw(st.sampled_from(sorted(own)))
        attributes = {"size": own[path].size + 1, "digest": "c", "mode": "777"}
        attribute = data.draw(st.sampled_from(sorted(attributes)))
        restored = {**own, path: replace(own[path], **{attribute: attributes[attribute]})}
        finding = classify_restored_copy("a", restored, {"a": own}, own, "swarm-bk")
        assert finding.kind is not CopyKind.FAITHFUL
        assert path in finding.detail


def test_the_error_has_a_line_per_machine() -> None:
    findings = (
        CopyFinding("manager1", CopyKind.FAITHFUL, message("fine")),
        CopyFinding("manager2", CopyKind.STALE, message("old")),
    )
    error = UnfaithfulRestore(findings)
    assert error.findings == findings
    assert str(error) == "manager1: faithful: fine\nmanager2: stale directory: old"
    assert isinstance(error, LabBroken)
