"""Find the three cases in which the application's own changes after the handover are a loss.

It may discard data because another store is not back, as when it purges the rows whose files are gone. It may
replace a store as a whole, as a new installation does. Or it may repeat its migrations if their version is lost.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.data_model import FileGroup
from swarmdrill._internal.judge.database_contents import changes_of, count_matching_rows, describe_changes
from swarmdrill._internal.judge.database_model import Contents
from swarmdrill._internal.judge.database_objects import abridge
from swarmdrill._internal.judge.file_conditions import Condition, condition_of
from swarmdrill._internal.judge.moments import Fate
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.services import SETTLE_SECONDS


@dataclass(frozen=True)
class LaterChanges:
    """Changes by the application to a database or store that exceed its rate before the disaster."""

    deleted: Sequence[Message] = ()
    replaced: Sequence[Message] = ()
    is_total: bool = False  # nothing is left that a new installation lacks
    has_usual_deletions: bool = False
    was_complete: bool = False  # whatever else is wrong, its rows or files were there at the handover
    lost_schema_version: bool = False


@dataclass(frozen=True)
class RestoredPart:
    """A database, or the other files of a store."""

    name: str
    machine: str
    stores: tuple[str, ...]
    is_listed: bool
    is_back: bool
    later: LaterChanges
    services: frozenset[str] = frozenset()  # those that mount it; empty for a server, which any may use
    is_embedded: bool = False  # a database inside its application, which is not presumed to use a server too

    def may_have_misled(self, other: "RestoredPart") -> bool:
        """Return whether the application of `other` can have missed this part's data."""
        are_users_known = other.is_embedded or bool(self.services and other.services)
        are_apart = are_users_known and self.services.isdisjoint(other.services)
        return not are_apart and not self.later.was_complete


def summarize_rows(contents: Contents) -> LaterChanges:
    deleted: list[Message] = []
    replaced: list[Message] = []
    replaced_count, has_usual_deletions = 0, False
    for table in contents.tables:
        changes = changes_of(table, Fate.CHANGED_LATER)
        unusual = [each for each in changes if not each.is_usual]
        updates = [each for each in unusual if each.fault in ("changed", "outdated")]
        deleted += describe_changes(table, [each for each in unusual if each.fault == "missing"])
        replaced += describe_changes(table, updates)
        replaced_count += sum(each.count for each in updates)
        has_usual_deletions |= any(each.is_usual and each.fault == "missing" for each in changes)
    matching = count_matching_rows(contents)
    has_lost_all_seeded = bool(contents.seeded_rows) and not contents.seeded_rows_left
    is_total = (has_lost_all_seeded or not matching) and (bool(deleted) or replaced_count > matching)
    losses = {each.moment for table in contents.tables for each in changes_of(table, Fate.LOST)}
    was_complete = losses <= {"later-step"} and not contents.rows_of_lost_tables
    return LaterChanges(
        deleted, replaced, is_total, has_usual_deletions, was_complete, contents.objects.lost_schema_version
    )


def summarize_files(groups: Sequence[FileGroup]) -> LaterChanges:
    files = [each for each in groups if each.kind == "file" and not each.busy]
    changed = [each for each in files if condition_of(each) is Condition.CHANGED_LATER and each.content != "same"]
    unusual = [each for each in changed if not each.is_usual]
    deleted = sum(each.count for each in unusual if each.content == "absent" and not each.replaced)
    replaced = sum(each.count for each in unusual if each.content != "absent")
    same = [each for each in files if each.content == "same"]
    # A queue that is drained leaves no file either, but nothing takes their place.
    is_total = bool(unusual) and bool(replaced or same) and all(each.recreated for each in same)
    return LaterChanges(
        deleted=[message("deleted files: {number}", number=deleted)] if deleted else [],
        replaced=[message("replaced files: {number}", number=replaced)] if replaced else [],
        is_total=is_total,
        has_usual_deletions=any(each.is_usual and each.content == "absent" for each in changed),
        was_complete={each.moment for each in files} - {None, "application"} == {"later-step"},
    )


def find_discarded_data(part: RestoredPart, parts: Sequence[RestoredPart]) -> Iterator[Reason]:
    """Report a part that came back, and that the application then discarded."""
    if not part.is_back:
        return
    absent = [each for each in parts if not each.is_back]
    discarded = changes = [*part.later.deleted, *part.later.replaced]
    # If the drill fails anyway, unrelated data and the updates that any restart causes would only distract.
    if any(each.is_listed for each in absent):
        absent, discarded = [each for each in absent if each.may_have_misled(part)], [*part.later.deleted]
    if absent and discarded:
        text = message(
            "{name} came back, but {absent:,} did not, and the application then discarded data: {changes:;}",
            name=part.name,
            absent=sorted({each.name for each in absent}),
            changes=abridge(discarded),
        )
        advice = message(
            "Restore that data too, before the application starts. If it needs no backup, add it to data.exclude."
        )
    elif part.later.lost_schema_version and changes:
        text = message(
            "{name} came back without its user_version, and the application then changed it, "
            "as a repeated migration does: {changes:;}",
            name=part.name,
            changes=abridge(changes),
        )
        advice = message("Back up with .backup or VACUUM INTO. Unlike .dump, they keep user_version.")
    elif part.later.is_total:
        text = message(
            "{name} came back, but the application then replaced it, as a new installation does: {changes:;}",
            name=part.name,
            changes=abridge(changes),
        )
        advice = None
    else:
        return
    yield Reason(
        Cause.DATA_DISCARDED,
        text,
        part.machine,
        allowed=not part.is_listed,
        evidence=(text,),
        subject=part.name,
        final_after=SETTLE_SECONDS,
        specific_advice=advice,
    )


def explain_doubt(part: RestoredPart, parts: Sequence[RestoredPart]) -> str:
    """Return why the application's usual deletions may hide a loss that no other finding reports; empty if not."""
    absent = [each for each in parts if not each.is_back]
    if not absent or any(each.is_listed for each in absent) or not part.later.has_usual_deletions:
        return ""
    return message(
        "The application deleted data while {absent:,} was not back. Restore that too, or add it to data.exclude.",
        absent=sorted({each.name for each in absent}),
    )
