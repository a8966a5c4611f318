"""Read the objects and rows of an open SQLite database."""

from __future__ import annotations

import re
import sqlite3
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from .contents import Collector, as_ranges, hash_of, sample_of
from .errors import Corrupt, DatabaseError, Unavailable
from .protocol import ROW, WRITER_TABLES, Level
from .sql_text import FORMATTING, first_name, split_table, without_formatting

# The inner tables of spatial and full-text indexes, whose layout depends on the order of writes.
_SPATIAL_TABLES = ("node", "parent", "rowid")
_TEXT_TABLES = ("data", "idx", "docsize", "segments", "segdir", "stat")
_MODULE = re.compile(r"CREATE VIRTUAL TABLE .*?\bUSING\W+(\w+)", re.IGNORECASE | re.DOTALL)
_WITHOUT_CONTENT = re.compile(r"""\bcontent\s*=\s*(''|"")""", re.IGNORECASE)


@contextmanager
def translated_errors() -> Iterator[None]:
    try:
        yield
    except UnicodeError as error:
        # Python cannot pass on a name that is not UTF-8, or an error that quotes one.
        if isinstance(error, UnicodeDecodeError) and error.object.startswith(b"malformed"):
            raise Corrupt("the schema is damaged") from None
        raise DatabaseError("the schema has a name that is not UTF-8") from None
    except sqlite3.Error as error:
        text = str(error)
        if re.search("syntax error|unknown table option|unsupported file format", text):
            raise DatabaseError(f"the node's SQLite {sqlite3.sqlite_version} cannot read this schema") from None
        if re.search("malformed|not a database", text):
            raise Corrupt("the file is damaged, or is not a database") from None
        raise (Unavailable if "locked" in text else DatabaseError)(text) from None


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'


def read_database(connection: sqlite3.Connection, collector: Collector, name: str) -> None:
    """Read what the collector's request asks for. Raise Corrupt if not even the schema is readable."""
    with translated_errors():
        schema = connection.execute("SELECT type, name, tbl_name, sql FROM sqlite_master ORDER BY name").fetchall()
        (collector.reading.schema_changes,) = connection.execute("PRAGMA schema_version").fetchone()
    with collector.examining(name), translated_errors():
        collector.reading.writes = [
            as_ranges(number for (number,) in connection.execute(f"SELECT n FROM {table} WHERE typeof(n) = 'integer'"))
            for _, table, _, _ in schema
            if table in WRITER_TABLES
        ]
    if collector.request.contents:
        _read_contents(connection, collector, schema)
        with collector.dumping(name), translated_errors():
            _read_settings(connection, collector, name, {table for _, table, _, _ in schema})
    if collector.request.integrity:
        with collector.examining(name, skip_as="integrity"), translated_errors():
            connection.execute("PRAGMA ignore_check_constraints = ON")  # a row that violates one is no damage
            for (finding,) in connection.execute("PRAGMA integrity_check"):
                if finding != "ok":
                    index = re.search(r"(?:from|in) (index .+)", finding)
                    collector.add_corrupt(index[1] if index else name)


def _read_contents(connection: sqlite3.Connection, collector: Collector, schema: list[tuple[str, ...]]) -> None:
    modules = {name: found[1].lower() for _, name, _, sql in schema if (found := _MODULE.match(str(sql)))}
    inner = {f"{name}_{suffix}" for name in modules for suffix in (*_SPATIAL_TABLES, *_TEXT_TABLES)}
    for kind, own_name, table, sql in schema:
        if own_name.startswith(("sqlite_", "_litestream_")):
            continue
        name = f"{kind} {own_name}"
        collector.add_object(name, f"table {table}", exact=_properties(sql))
        if kind != "table" or own_name in inner or collector.leaves_out_rows(name, partial(_count, connection, table)):
            continue
        with collector.examining(name), translated_errors():
            if table in modules:
                _read_virtual_table(connection, collector, table, modules[table], sql)
            else:
                _read_rows(connection, collector, table)


def _properties(sql: str) -> dict[str, str]:
    properties = {"definition": without_formatting(sql)}
    for part in split_table(sql)[0] if sql.startswith("CREATE TABLE") else ():
        text = re.sub(r"(?s)^(\s|--[^\n]*|/\*.*?\*/)*", "", part)
        is_constraint = re.match(r"(?i)(CONSTRAINT|PRIMARY|UNIQUE|CHECK|FOREIGN)\b", text)
        label = "constraints" if is_constraint else f"column {first_name(text)}"
        properties[label] = properties.get(label, "") + without_formatting(text)
    return properties


def _read_settings(connection: sqlite3.Connection, collector: Collector, name: str, tables: set[str]) -> None:
    header = {each: connection.execute(f"PRAGMA {each}").fetchone()[0] for each in ("user_version", "application_id")}
    collector.add_object(name, minor=header)
    collector.add_level(Level(name, "schema-version", header["user_version"]))
    collector.omit(FORMATTING)
    if "sqlite_stat1" in tables:
        collector.omit("statistics of ANALYZE")
    if "sqlite_sequence" in tables:
        highest = dict(connection.execute("SELECT name, max(CAST(seq AS INTEGER)) FROM sqlite_sequence GROUP BY name"))
        for table in sorted(tables):
            collector.add_level(Level(f"table {table}", "next-id", highest.get(table) or 0))


def _read_virtual_table(
    connection: sqlite3.Connection, collector: Collector, table: str, module: str, sql: str
) -> None:
    name, documents = f"table {table}", f"{table}_docsize"
    try:
        if module in ("rtree", "rtree_i32", "geopoly"):
            _read_rows(connection, collector, table)
        elif module not in ("fts3", "fts4", "fts5"):
            collector.omit("rows", name)
        else:
            collector.omit("search terms", name)
            if _WITHOUT_CONTENT.search(sql):
                if not collector.ignores(f"table {documents}") and _count(connection, documents):
                    _read_rows(connection, collector, documents)
            elif rows := _count(connection, table):  # these come from its content table
                percent = min(100 * _count(connection, documents) // rows, 100)
                collector.add_level(Level(name, "indexed-share", percent))
                # A dump renumbers implicit row ids, but not the index's references to them.
                strays = f"SELECT rowid FROM {_quoted(documents)} EXCEPT SELECT rowid FROM {_quoted(table)}"
                collector.add_level(Level(name, "index-agrees", int(not connection.execute(strays).fetchone())))
    except Corrupt:
        raise
    except (
        DatabaseError,
        sqlite3.OperationalError,
    ):  # the node lacks its module or tokenizer, or it lists no documents
        collector.omit("rows", name)


def _count(connection: sqlite3.Connection, table: str) -> int:
    with translated_errors():
        return int(connection.execute(f"SELECT count(*) FROM {_quoted(table)}").fetchone()[0])


def _read_rows(connection: sqlite3.Connection, collector: Collector, name: str) -> None:
    columns = dict(connection.execute("SELECT name, pk FROM pragma_table_info(?)", (name,)))
    key = [index for index, in_key in enumerate(columns.values()) if in_key]
    query = f"SELECT {', '.join(map(_quoted, columns))} FROM {_quoted(name)}"

    def as_text(value: float) -> str:
        # SQLite's conversions between text and floating point keep only 15 digits.
        collector.omit("floating-point digits after the 13th")
        return f"{value + 0:.12e}"

    def rows(limit: int = -1) -> Iterator[tuple[int, list[str]]]:
        for row in connection.execute(f"{query} LIMIT {limit}"):
            values = [as_text(value) if isinstance(value, float) else ascii(value) for value in row]
            yield hash_of(",".join([values[index] for index in key] or values).encode()), values

    records = (ROW.pack(key_hash, hash_of(",".join(values).encode()), 0) for key_hash, values in rows())
    table = collector.add_table(f"table {name}", records, partial(_count, connection, name))
    if key:
        table.columns = list(columns)
        for key_hash, values in rows(collector.rows_to_sample(table.rows, len(columns))):
            table.samples[f"{key_hash:016x}"] = "".join(map(sample_of, values))
