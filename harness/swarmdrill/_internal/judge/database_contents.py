"""Decide which differences in a database's contents are damage, and which the application may have caused."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.database_model import Contents, TableDifference

_MAX_LISTED = 6


def list_damage(contents: Contents) -> list[Message]:
    """Describe the differences that the application cannot have caused."""
    return [
        *(message("{object} is missing", object=name) for name in contents.missing),
        *(text for table in contents.tables for text in _describe_damaged_rows(table)),
        *(message("{object} has another definition", object=name) for name in contents.changed),
        *(message("{object} was deleted before the backup, but is back", object=name) for name in contents.returned),
        *(message("{object} is behind its rows", object=name) for name in contents.counters_behind),
    ]


def list_undecided_tables(contents: Contents) -> list[str]:
    """Return the tables that differ, but only in ways that the application may have caused."""
    return [table.name for table in contents.tables if not any(_describe_damaged_rows(table))]


def _describe_damaged_rows(table: TableDifference) -> Iterator[Message]:
    missing, returned = (0, 0) if "deletes" in table.activity else (table.missing, table.returned)
    changed, outdated = (0, 0) if "updates" in table.activity else (table.changed, table.outdated)
    if missing + changed <= table.rewritten:
        missing = changed = 0
    duplicated = 0 if "inserts" in table.activity else table.duplicated
    name, total = table.name, table.expected
    if missing:
        yield message("{table} lacks {number} of {all} rows", table=name, number=missing, all=total)
    if changed:
        yield message("{table} has other values in {number} of {all} rows", table=name, number=changed, all=total)
    if outdated:
        yield message("{table} has outdated values in {number} of {all} rows", table=name, number=outdated, all=total)
    if returned:
        yield message("{table} has rows that were deleted before the backup: {number}", table=name, number=returned)
    if duplicated:
        yield message("{table} has duplicated rows: {number}", table=name, number=duplicated)


def abridge(texts: Sequence[str]) -> list[str]:
    """Return the first few texts, and the number of the others."""
    if len(texts) <= _MAX_LISTED:
        return [*texts]
    return [*texts[: _MAX_LISTED - 1], message("and {number} more", number=len(texts) - _MAX_LISTED + 1)]
