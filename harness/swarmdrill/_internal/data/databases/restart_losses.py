"""Compare a restored database just before and just after a restart.

Its applications run meanwhile, so only what they cannot have changed, or would not, counts as a loss.
"""

from collections.abc import Iterator

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.data.databases.comparison import History, compare_contents
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.databases.tracked import TrackedDatabase
from swarmdrill._internal.judge.database_model import NextStart
from swarmdrill._internal.judge.database_objects import abridge
from swarmdrill._internal.judge.database_writes import to_numbers


def compare_across_restart(
    database: TrackedDatabase, before: Snapshot, after: Snapshot, *, has_clients: bool
) -> NextStart:
    """Return what the restart broke. Raises LabBroken if the reader failed for a reason of its own."""
    reading = after.reading
    if reading.problem == "unsupported":
        raise LabBroken(message("{what} could not be checked: {why}", what=database.found.name, why=reading.detail))
    unopened = [message("it cannot be opened: {why}", why=reading.detail)] if reading.problem else []
    if losses := unopened or [*_find_losses(database, before, after, has_clients=has_clients)]:
        if not database.source:
            losses.append(message("no named volume is mounted at {path}", path=before.reading.directory))
        return NextStart(join_messages(losses), is_volatile=not database.source)
    if reading.unusable and not before.reading.unusable and not (reading.replica and not before.reading.replica):
        return NextStart(message("the application's account cannot use it: {why}", why=reading.unusable))
    return NextStart()


def _find_losses(
    database: TrackedDatabase, before: Snapshot, after: Snapshot, *, has_clients: bool
) -> Iterator[Message]:
    # The rows that count are those that have stayed the same from the backup until the restart.
    backup = database.history.last_backup[0]
    contents = compare_contents(History(database.history.initial, last_backup=(backup, before)), after)
    if gone := [each for each in contents.missing if each.startswith(("table ", "collection "))]:
        yield message("these are gone: {names:,}", names=abridge(gone))
    written, kept = _list_writes(before), _list_writes(after)
    if lost := written - kept:
        yield message("{lost} of the drill's {all} test rows are gone", lost=len(lost), all=len(written))
    missing = sum(each.missing for each in contents.tables)
    # A table that is empty now may be one that the server keeps only in memory.
    undisturbed = (each for each in contents.tables if backup.digest(each.name) == before.digest(each.name))
    is_unexplained = not has_clients and any(each.missing and after.count(each.name) for each in undisturbed)
    is_mostly_gone = (lost or not written) and missing > contents.rows / 2
    if is_unexplained or is_mostly_gone:
        yield message("{lost} of its {all} rows are gone", lost=missing, all=contents.rows)


def _list_writes(snapshot: Snapshot) -> set[int]:
    tables = (to_numbers(tuple((first, last) for first, last in each)) for each in snapshot.reading.writes)
    return set[int]().union(*tables)
