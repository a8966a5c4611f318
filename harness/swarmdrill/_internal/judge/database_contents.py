"""Describe the differences in a database's contents, by what `moments.fate_of` makes of them."""

from collections.abc import Iterator, Sequence
from typing import get_args

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.database_model import EXTRA_ROWS, Contents, RowChange, RowFault, TableDifference
from swarmdrill._internal.judge.database_objects import abridge, describe_changed_objects
from swarmdrill._internal.judge.moments import Fate


def list_damage(contents: Contents) -> list[Message]:
    """Describe the differences that the application cannot have caused."""
    return [
        *(message("{object} is missing", object=name) for name in contents.missing),
        *describe_rows(contents, Fate.LOST),
        *describe_changed_objects(contents),
        *(message("{object} was deleted before the backup, but is back", object=name) for name in contents.returned),
        *(message("{object} is behind its rows", object=name) for name in contents.counters_behind),
    ]


def advise_on_timing(contents: Contents) -> Message | None:
    """Return advice if nothing is wrong but rows that the restore had already brought back."""
    lost = [each for table in contents.tables for each in changes_of(table, Fate.LOST)]
    if not all(each.had_arrived for each in lost) or list_damage(contents) != describe_rows(contents, Fate.LOST):
        return None
    return message(
        "These rows came back, and were lost later in the restore. Start the application only when all data is back, "
        "and check the commands that follow the load."
    )


def describe_rows(contents: Contents, fate: Fate) -> list[Message]:
    return [text for table in contents.tables for text in describe_changes(table, changes_of(table, fate))]


def count_rows(contents: Contents, fate: Fate) -> int:
    """Return how many of the backup's rows differ with this fate."""
    changes = (each for table in contents.tables for each in changes_of(table, fate))
    return sum(each.count for each in changes if each.fault not in EXTRA_ROWS)


def count_deleted_rows(contents: Contents) -> int:
    """Return how many rows came back and then vanished. They are among those that changed later."""
    changes = (each for table in contents.tables for each in changes_of(table, Fate.CHANGED_LATER))
    return sum(each.count for each in changes if each.fault == "missing")


def count_matching_rows(contents: Contents) -> int:
    return contents.rows - sum(count_rows(contents, fate) for fate in Fate)


def changes_of(table: TableDifference, fate: Fate) -> list[RowChange]:
    # The recordings of early versions have only the totals.
    totals = (RowChange(fault, count, "restore") for fault in get_args(RowFault) if (count := getattr(table, fault)))
    return [each for each in table.changes or totals if each.fate is fate]


def describe_changes(table: TableDifference, changes: Sequence[RowChange]) -> Iterator[Message]:
    for fault in get_args(RowFault):
        if number := sum(each.count for each in changes if each.fault == fault):
            text = _describe_fault(table, fault, number)
            if table.columns and fault in ("changed", "outdated"):
                text = message("{difference} (columns: {columns:,})", difference=text, columns=abridge(table.columns))
            yield text


def _describe_fault(table: TableDifference, fault: RowFault, number: int) -> Message:
    name, total = table.name, table.expected
    match fault:
        case "missing":
            return message("{table} lacks {number} of {all} rows", table=name, number=number, all=total)
        case "changed":
            return message("{table} has other values in {number} of {all} rows", table=name, number=number, all=total)
        case "outdated":
            return message(
                "{table} has outdated values in {number} of {all} rows", table=name, number=number, all=total
            )
        case "returned":
            return message("{table} has rows that were deleted before the backup: {number}", table=name, number=number)
        case "duplicated":
            return message("{table} has duplicated rows: {number}", table=name, number=number)
