"""Judge a database's objects, and say what its comparison left out."""

import glob
from collections.abc import Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.judge.database_model import Contents, Database
from swarmdrill._internal.judge.database_object_model import Objects
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.results import NEVER_COMPARED, NotChecked

_MAX_LISTED = 6


def abridge(texts: Sequence[str]) -> list[str]:
    """Return the first few texts, and the number of the others."""
    if len(texts) <= _MAX_LISTED:
        return [*texts]
    return [*texts[: _MAX_LISTED - 1], message("and {number} more", number=len(texts) - _MAX_LISTED + 1)]


def to_ignore_pattern(table: str) -> str:
    """Return the pattern for a table's name. A wildcard stands for each character that a summary would alter."""
    name = glob.escape(table.partition(" ")[2]).replace("  ", "??")
    return "".join(each if each.isprintable() and each != "`" else "?" for each in name)


def describe_changed_objects(contents: Contents) -> Iterator[Message]:
    """Describe the damage to the objects that are back."""
    for name in contents.changed:
        yield _describe_properties(name, contents.objects.properties.get(name, ()))
    for name, kind in contents.objects.lowered:
        if kind == "position":
            yield message("{object} was set back, and will repeat its values", object=name)
        elif kind == "indexed-share":
            yield message("{object} lacks most of its rows in its full-text index", object=name)
        elif kind == "index-agrees":
            yield message("{object} indexes row ids that have changed. Rebuild it after the restore.", object=name)


def _describe_properties(name: str, properties: Sequence[str]) -> Message:
    if not properties:
        return message("{object} has another definition", object=name)
    return message("{object} differs in: {properties:,}", object=name, properties=abridge(properties))


def explain_doubt(contents: Contents) -> str:
    """Return why the comparison cannot prove the database; empty if it can."""
    objects = contents.objects
    if objects.is_all_ignored:
        return message(
            "Its ignore list leaves no row to compare. Narrow these patterns: {patterns:,}",
            patterns=[each.pattern for each in objects.left_out if each.tables]
            or [each.pattern for each in objects.left_out],
        )
    if unread := [*dict.fromkeys((*contents.unread, *objects.unread))]:
        return message(
            "These could not always be read, and were not compared: {names:,}. Let the `admin` account read them.",
            names=abridge(unread),
        )
    return ""


def find_lost_details(database: Database, objects: Objects, *, is_damaged: bool) -> Iterator[Reason]:
    """Report the details that dumps often omit, and that the restored database lacks."""
    details = []
    if objects.short_lived_keys:
        number = objects.short_lived_keys
        details.append(message("keys that expire much sooner than at the backup: {number}", number=number))
    for name, kind in objects.lowered:
        if kind == "history":
            details.append(message("{object} has lost earlier versions of its rows", object=name))
        elif kind == "float-digits" and not is_damaged:  # lost rows lower this as well
            details.append(message("{object} has its FLOAT values rounded to six digits", object=name))
    details += [_describe_properties(name, properties) for name, properties in objects.minor_properties.items()]
    if details:
        yield _summarize(Cause.DATABASE_DETAIL_LOST, database, details)


def find_warnings(database: Database, objects: Objects, *, is_damaged: bool) -> Iterator[Reason]:
    """Warn of patterns without effect, and of differences that have cost no data but may mislead the application."""
    risks = []
    if objects.lost_schema_version and not any(kind == "schema-version" for _, kind in objects.lowered):
        risks.append(message("its user_version was lost, and was set again after the application had started"))
    for name, kind in objects.lowered:
        if kind == "next-id" and not is_damaged:  # lost rows lower this as well
            risks.append(message("{object} may reuse the ids of deleted rows", object=name))
    if risks:
        yield replace(_summarize(Cause.DATABASE_DETAIL_LOST, database, risks), allowed=True)
    if unmatched := objects.unmatched_patterns:
        patterns = [message("the ignore pattern {pattern} matches nothing", pattern=pattern) for pattern in unmatched]
        yield _summarize(Cause.IGNORE_UNMATCHED, database, patterns)


def _summarize(cause: Cause, database: Database, texts: Sequence[Message]) -> Reason:
    text = message("{name}: {why}", name=str(database), why=join_messages(abridge(texts)))
    return Reason(cause, text, database.machine, evidence=tuple(texts), subject=str(database))


def list_not_compared(database: Database, objects: Objects) -> Iterator[NotChecked]:
    def note(names: Sequence[str], why: Message) -> NotChecked:
        return NotChecked(message("In {name}: {parts}", name=str(database), parts=join_messages(names)), why)

    if objects.reworded:
        old, new = objects.versions
        why = message("{old} and {new} print their definitions differently", old=old, new=new)
        yield note([message("the version-specific parts of {names:,}", names=objects.reworded)], why)
    if objects.unstable:
        yield note(objects.unstable, message("They were created, altered or dropped during the backup"))
    if objects.omitted:
        yield note(objects.omitted, NEVER_COMPARED)


def describe_ignored(database: Database) -> Iterator[Message]:
    """Say what each `ignore` pattern left out."""
    for each in database.left_out:
        parts = [message("objects: {number}", number=each.objects)] if each.objects or not each.tables else []
        if each.tables and each.is_counted:
            parts.append(message("rows: {number}, in {tables:,}", number=each.rows, tables=abridge(each.tables)))
        elif each.tables:
            parts.append(message("all rows of {tables:,}", tables=abridge(each.tables)))
        yield message(
            "ignores {pattern} in {name} ({parts})",
            pattern=each.pattern,
            name=str(database),
            parts=join_messages(parts),
        )
