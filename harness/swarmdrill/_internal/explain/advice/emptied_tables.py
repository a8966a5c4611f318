"""Advise on tables that are lost as a whole while the user's others match. Many applications' manuals ask for that."""

from collections.abc import Sequence

from swarmdrill._internal.base.documents.yaml_lines import format_value
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.explain.advice.rule_files import load_rules
from swarmdrill._internal.judge.database_contents import changes_of, count_matching_rows
from swarmdrill._internal.judge.database_model import Database, RowChange, TableDifference
from swarmdrill._internal.judge.database_objects import abridge, to_ignore_pattern
from swarmdrill._internal.judge.databases import DatabaseComparison
from swarmdrill._internal.judge.later_changes import Excess
from swarmdrill._internal.judge.moments import Fate
from swarmdrill._internal.judge.restored_part import FEW
from swarmdrill._internal.request.databases import DatabaseEntry

# A running application refills its cache, and a few of the new rows equal the saved ones.
_SHARE_GONE_FROM_REFILLED_TABLE = 0.8


def find_emptied_tables(comparison: DatabaseComparison, excesses: Sequence[Excess]) -> list[str]:
    """Return the tables that are missing, empty or refilled. Return none unless the user's other rows are back."""
    contents = comparison.required_contents
    if contents is None:
        return []
    if contents.seeded_rows:
        has_users_rows = bool(contents.seeded_rows_left)
    else:  # a new installation has matching rows too
        has_users_rows = comparison.has_all_writes and count_matching_rows(contents) > 0
    lost = {each.name for each in contents.tables if changes_of(each, Fate.LOST)}
    lost |= {each.change.area for each in excesses if each.fate is Fate.LOST}
    emptied = [each.name for each in contents.tables if _is_emptied(each)]
    if not has_users_rows or lost.difference(emptied):
        return []
    # These would fail the next drill. A few rows that no control has judged are more likely routine clean-up.
    doubtful = {each.name for each in contents.tables if changes_of(each, Fate.UNPROVEN) and each.expected > FEW}
    doubtful |= {each.change.area for each in excesses if each.change.total > FEW or not each.problem}
    missing = [name for name in contents.missing if name.startswith(("table ", "collection "))]
    return [*missing, *(name for name in emptied if name in lost | doubtful)]


def explain_emptied_tables(comparison: DatabaseComparison, names: Sequence[str]) -> list[Message]:
    """State the loss and how to prevent it, by whether the rows were seen to come back."""
    contents = comparison.required_contents
    tables = [each for each in contents.tables if each.name in names] if contents else []
    sentences = [
        message(
            "The rows of {tables} are lost, but your other tables are back. That may be intended: "
            "many applications' manuals leave out caches, sessions or one-time keys.",
            tables=abridge(names),
        )
    ]
    if any(change.users for each in tables for change in _list_changes(each)):
        sentences += [lead.text for lead in load_rules().leads if lead.id == "loaded-in-use"]
    if len(tables) == len(names) and all(any(map(_had_arrived, _list_changes(each))) for each in tables):
        sentences.append(
            message("They had come back. To keep them, find what deletes them later: a command, or the application.")
        )
    else:
        sentences.append(message("To save them, include them in the dump, and let no later command delete them."))
    if len(tables) < len(names):
        sentences.append(message("A table that is missing altogether must at least be created again."))
    return sentences


def offer_ignore(database: Database, tables: Sequence[str], entry: DatabaseEntry | None = None) -> Message:
    """Give the text for drill.yaml that accepts the loss of `tables`. It keeps what `entry` already ignores."""
    entry = entry or DatabaseEntry(
        service=database.service,
        sqlite=database.name.partition(":")[2] or None,
        ignore=[str(each.pattern) for each in database.left_out],
    )
    patterns = [*dict.fromkeys([*entry.ignore, *map(to_ignore_pattern, tables)])]
    if entry.model_fields_set - {"service", "sqlite", "ignore"}:  # its other keys may hold a password
        return message(
            "If you can lose these rows for good, keep your procedure, and set this in the entry for {service} in "
            "data.databases: `ignore: {patterns}`",
            service=entry.service,
            patterns=format_value(patterns),
        )
    file = {"sqlite": str(entry.sqlite)} if entry.sqlite else {}
    return message(
        "If you can lose these rows for good, keep your procedure, and replace the entry for {service} in "
        "data.databases with `{entry}`",
        service=entry.service,
        entry=format_value({"service": str(entry.service), **file, "ignore": patterns}),
    )


def _list_changes(table: TableDifference) -> list[RowChange]:
    return [each for fate in Fate for each in changes_of(table, fate)]


def _had_arrived(change: RowChange) -> bool:
    return change.had_arrived or change.moment == "application"


def _is_emptied(table: TableDifference) -> bool:
    """Return whether it has none of its rows, apart from those that were written again after a deletion."""
    changes = [each for each in _list_changes(table) if each.fault in ("missing", "changed", "outdated")]
    if not table.missing or len(table.columns) == 1:  # the rows are there, and `ignore` would hide their loss too
        return False
    may_be_refilled = any(each.moment != "restore" or each.had_arrived for each in changes)
    is_nearly_gone = sum(each.count for each in changes) >= _SHARE_GONE_FROM_REFILLED_TABLE * table.expected
    return table.missing == table.expected or (may_be_refilled and is_nearly_gone)
