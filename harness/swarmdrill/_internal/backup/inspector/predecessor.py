"""Compare the newest state with the one before it, because a faithful copy of an emptied swarm restores nothing."""

from collections.abc import Iterator
from datetime import timedelta

from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.backup.inspector.objects import ObjectKind
from swarmdrill._internal.backup.inspector.results import ScanResult, SkippedFile, UnreadableBackup
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message

# A weekly job's interval and a day. An older backup, such as a monthly one, says nothing about what went wrong lately.
_RECENT = timedelta(days=8)


def is_of_other_swarm(backup: Inspection, other: Inspection) -> bool:
    return bool(backup.identity and other.identity and backup.identity.cluster_id != other.identity.cluster_id)


def compare_with_earlier(
    newest: Inspection, previous: Inspection | None, earlier_swarm: Inspection | None
) -> Iterator[ScanResult]:
    """Yield a failure if the swarm has lost its services, or else a note that names those that are gone.

    `previous` is the backup before `newest`, and `earlier_swarm` the last one of another swarm. A new swarm fails
    while it is empty. Any other loss may be intended, so it fails only once.
    """
    if not newest.state or not newest.is_good:
        return
    services = _list_names(newest, ObjectKind.SERVICE)
    if earlier_swarm and _is_empty_successor(newest, earlier_swarm):
        text = message(
            "{backup} is of a new swarm without services. Keep {earlier}, the last backup of the swarm before it. "
            "If this is intended, move that swarm's backups elsewhere.",
            backup=newest.name,
            earlier=earlier_swarm.name,
        )
        yield _failure(newest, text)
        return
    if not previous or newest.written - previous.written > _RECENT:
        return
    earlier_services = _list_names(previous, ObjectKind.SERVICE)
    if not (gone := sorted(earlier_services - services)):
        return
    # Count, because a swarm that is rebuilt may get other names.
    is_barely_rebuilt = is_of_other_swarm(newest, previous) and len(services) < len(earlier_services) / 2
    if not services or is_barely_rebuilt:
        text = message(
            "The number of services fell from {earlier_count} in {earlier} to {count} in {backup}. "
            "Keep the earlier backup. If this is intended, the next backup passes.",
            backup=newest.name,
            count=len(services),
            earlier=previous.name,
            earlier_count=len(earlier_services),
        )
        yield _failure(newest, text)
    else:
        note = message("These services are gone since {earlier}: {names:,}", earlier=previous.name, names=gone)
        yield SkippedFile(previous.name, note)


def _is_empty_successor(newest: Inspection, earlier: Inspection) -> bool:
    """Whether a new swarm has no services, and the earlier one held more. A locked one is taken to have."""
    if _list_names(newest, ObjectKind.SERVICE):
        return False
    if not earlier.state or _list_names(earlier, ObjectKind.SERVICE):
        return True
    stored = (ObjectKind.SECRET, ObjectKind.CONFIG)
    return bool(_list_names(earlier, *stored)) and not _list_names(newest, *stored)


def _list_names(backup: Inspection, *kinds: ObjectKind) -> set[str]:
    return {each.name for each in backup.state.objects if each.kind in kinds} if backup.state else set()


def _failure(backup: Inspection, text: Message) -> UnreadableBackup:
    return UnreadableBackup(backup.name, UsageProblem(text), backup.written.timestamp())
