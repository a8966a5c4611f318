"""Damage the tables of an open SQLite database."""

from __future__ import annotations

import sqlite3
from collections.abc import Iterator

from .contents import Collector
from .protocol import DAMAGE_NAME
from .sql_damage import Column, damage_table
from .sqlite_contents import translated_errors

# The tables that have no trigger, and are neither virtual nor a part of a virtual table.
_TABLES = """
SELECT name, printf('"%w"', name) FROM sqlite_master t WHERE type = 'table' AND rootpage AND NOT EXISTS (
  SELECT 1 FROM sqlite_master other WHERE type = 'trigger' AND tbl_name = t.name COLLATE NOCASE
    OR type = 'table' AND NOT rootpage AND instr(t.name, other.name || '_') = 1)
"""
_COLUMNS = """SELECT printf('"%w"', name), type, pk > 0 FROM pragma_table_info(?)"""


def damage_database(connection: sqlite3.Connection, tables: set[str], collector: Collector) -> Iterator[str]:
    def execute(statement: str) -> int:
        with translated_errors():
            return connection.execute(statement).rowcount

    execute("PRAGMA foreign_keys = OFF")
    for name, source in connection.execute(_TABLES).fetchall():
        columns = [Column(*each) for each in connection.execute(_COLUMNS, (name,))]
        any_row = f"WHERE rowid = (SELECT min(rowid) FROM {source})"
        if f"table {name}" in tables and damage_table(source, columns, any_row, execute):
            yield f"table {name}"
    if tables and not collector.ignores(f"table {DAMAGE_NAME}"):
        execute(f"CREATE TABLE IF NOT EXISTS {DAMAGE_NAME} (n INTEGER)")
