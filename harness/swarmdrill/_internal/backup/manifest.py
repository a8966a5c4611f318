"""Compare a restored state directory with its backup by their manifests (each file's size, digest and mode)."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill._internal.base.errors import UnfaithfulCopy
from swarmdrill._internal.base.messages import Message, message


@dataclass(frozen=True)
class File:
    """A manifest entry: `size` in bytes, the content's `digest` in hex, and `mode` in octal."""

    size: int
    digest: str
    mode: str


Manifest = Mapping[str, File]


class CopyKind(StrEnum):
    """The result of comparing a restored directory with its backup. FAITHFUL means identical."""

    FAITHFUL = message("faithful")
    SWAPPED = message("another manager's backup")
    NESTED = message("nested copy")
    STALE = message("stale directory")  # it has files or contents that are not from the backup
    INCOMPLETE = message("incomplete")
    CORRUPT = message("corrupt")  # the backup itself has changed since it was taken


@dataclass(frozen=True)
class CopyFinding:
    """The classification of one machine's copy, with brief evidence."""

    machine: str
    kind: CopyKind
    detail: Message

    def describe(self) -> Message:
        return message("{machine}: {kind}: {detail}", machine=self.machine, kind=self.kind, detail=self.detail)


class UnfaithfulRestore(UnfaithfulCopy):
    """The restored copies are not as expected. `findings` has one entry per machine."""

    def __init__(self, findings: Sequence[CopyFinding]) -> None:
        self.findings = tuple(findings)
        super().__init__(message("{findings:lines}", findings=[finding.describe() for finding in findings]))


def require_kind(findings: Sequence[CopyFinding], expected: CopyKind = CopyKind.FAITHFUL) -> None:
    """Raise UnfaithfulRestore with all findings unless every one is of the `expected` kind."""
    if any(finding.kind is not expected for finding in findings):
        raise UnfaithfulRestore(findings)


def classify_restored_copy(
    machine: str, restored: Manifest, backups: Mapping[str, Manifest], current_backup: Manifest, nested_directory: str
) -> CopyFinding:
    """Classify the directory that was restored on `machine`. The most specific matching kind wins.

    `backups` has each manager's manifest at the time of the backup. `current_backup` is this machine's backup as it is
    now. `nested_directory` is the subdirectory that `cp -r` creates if its target already exists.
    """
    original = backups[machine]
    if restored == original:
        return CopyFinding(machine, CopyKind.FAITHFUL, message("{number} files match the backup", number=len(restored)))
    certificate = _certificate_digest(restored)
    for other_machine, manifest in backups.items():
        if other_machine != machine and certificate and certificate == _certificate_digest(manifest):
            detail = message("the node certificate comes from {machine}'s backup", machine=other_machine)
            return CopyFinding(machine, CopyKind.SWAPPED, detail)
    nested_paths = {path for path in restored if path.startswith(f"{nested_directory}/")}
    if nested_paths and all(f"{nested_directory}/{path}" in nested_paths for path in original):
        detail = message("the backup is in {name}/ inside an older state directory", name=nested_directory)
        return CopyFinding(machine, CopyKind.NESTED, detail)
    damaged = sorted(path for path in original if path in current_backup and current_backup[path] != original[path])
    lost = sorted(set(original) - set(current_backup))
    if damaged or lost:
        changes = [message("{path} changed", path=path) for path in damaged]
        changes += [message("{path} is gone", path=path) for path in lost]
        detail = message("since the backup was taken: {changes:,}", changes=changes)
        return CopyFinding(machine, CopyKind.CORRUPT, detail)
    missing = sorted(set(original) - set(restored))
    if missing:
        detail = message(
            "{number} of {all} files missing: {first} ...", number=len(missing), all=len(original), first=missing[0]
        )
        return CopyFinding(machine, CopyKind.INCOMPLETE, detail)
    extra = sorted(set(restored) - set(original))
    if extra:
        detail = message("{number} files are not from the backup: {first} ...", number=len(extra), first=extra[0])
        return CopyFinding(machine, CopyKind.STALE, detail)
    differing = sorted(path for path in original if restored[path] != original[path])
    for path in differing:
        size, full_size = restored[path].size, original[path].size
        if size < full_size:
            detail = message("{path} has {size} of {all} bytes", path=path, size=size, all=full_size)
            return CopyFinding(machine, CopyKind.INCOMPLETE, detail)
    detail = message("the backup is intact, but these files differ from it: {paths:,}", paths=differing)
    return CopyFinding(machine, CopyKind.STALE, detail)


def _certificate_digest(manifest: Manifest) -> str:
    certificate = manifest.get("certificates/swarm-node.crt")
    return certificate.digest if certificate else ""
