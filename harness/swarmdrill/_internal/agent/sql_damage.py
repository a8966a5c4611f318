"""Delete, change and add rows of a table, in the SQL that all engines share."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass

from .errors import DatabaseError, Unavailable
from .protocol import DAMAGE_NAME

_COLUMNS_TO_TRY = 4


@dataclass(frozen=True)
class Column:
    source: str  # its name in SQL
    type: str
    is_key: bool

    @property
    def other_value(self) -> str:
        """SQL for another value, or an empty string. Numbers go down, which keeps a key clear of its sequence."""
        kind = self.type.lower()
        if kind.endswith(("int", "integer", "numeric", "decimal")) and "point" not in kind:
            return f"COALESCE({self.source}, 1) - 1"
        if kind == "uuid":
            return "'00000000-0000-4000-8000-000000000000'"
        return f"'{DAMAGE_NAME}'" if not kind or "char" in kind or "text" in kind else ""


def damage_table(source: str, columns: Sequence[Column], any_row: str, execute: Callable[[str], int]) -> bool:
    """Damage the first three rows, as far as the constraints allow. Return whether there is a row with a new key.

    `any_row` limits a statement to one row of a table without a key. `execute` returns the number of affected rows.
    """
    key = ", ".join(each.source for each in columns if each.is_key)

    def attempt(statement: str, row: int) -> bool:
        chosen = f"SELECT {key} FROM (SELECT {key} FROM {source} ORDER BY {key} LIMIT 1 OFFSET {row}) chosen"
        try:
            return execute(f"{statement} WHERE ({key}) IN ({chosen})" if key else f"{statement} {any_row}") > 0
        except Unavailable:
            raise
        except DatabaseError:
            return False

    def update(row: int, *, is_key: bool) -> bool:
        candidates = [each for each in columns if each.is_key == is_key and each.other_value][:_COLUMNS_TO_TRY]
        return any(attempt(f"UPDATE {source} SET {each.source} = {each.other_value}", row) for each in candidates)

    has_deleted = attempt(f"DELETE FROM {source}", row=2)
    update(row=1, is_key=False)
    # A row that gets a new key is a new row, and unlike a copy it satisfies the table's other unique indexes.
    has_added = update(row=0, is_key=True)
    if not has_deleted and not has_added:
        attempt(f"DELETE FROM {source}", row=0)
    return has_added
