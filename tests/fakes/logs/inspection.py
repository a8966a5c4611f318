"""Inspects a `BackupBuilder`, for the inspector's tests."""

from fakes.logs.backup_builder import NOW, BackupBuilder
from swarmdrill._internal.backup.inspector.findings import Weight
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect
from swarmdrill._internal.backup.inspector.objects import ObjectKind
from swarmdrill._internal.backup.inspector.state_files import StateFiles


def inspect_builder(written: BackupBuilder, *, committed: int | None = None, **how: object) -> Inspection:
    """Inspect a backup as of the time at which it was written."""
    return inspect(StateFiles("it", written.build_files(committed=committed), NOW), NOW, **how)  # type: ignore[arg-type]


def object_names(found: Inspection, kind: ObjectKind) -> list[str]:
    """Return the names of its objects of one kind."""
    assert found.state is not None, found.findings
    return [each.name for each in found.state.of_kind(kind)]


def fatal_findings(found: Inspection) -> list[str]:
    """Return the findings that prevent a restore."""
    return [str(finding.what) for finding in found.findings if finding.weight is Weight.FATAL]
