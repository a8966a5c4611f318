"""The parts of the database agent that need no server. tests/lab/databases covers the rest."""

import ast
import io
import shlex
import sqlite3
import sys
from contextlib import closing
from pathlib import Path
from types import SimpleNamespace

import pytest

from product.databases import changed_columns, findings
from swarmdrill._internal.agent import (
    contents,
    first_start,
    mysql,
    mysql_catalog,
    postgresql,
    redis,
    redis_patterns,
    sql_text,
    sqlite,
)
from swarmdrill._internal.agent.errors import (
    Corrupt,
    DatabaseError,
    Forbidden,
    Missing,
    Unavailable,
)
from swarmdrill._internal.agent.protocol import ROW, ReadRequest, Target
from swarmdrill._internal.agent.redis_settings import find_settings


def collector(records, *ignore):
    return contents.Collector(ReadRequest(Target("id", "engine", ignore=[*ignore]), contents=True), records)


def test_agent_needs_only_python_3_9():
    for path in Path(contents.__file__).parent.glob("*.py"):
        nodes = list(ast.walk(ast.parse(path.read_bytes(), feature_version=(3, 9))))
        modules = [alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names]
        modules += [node.module for node in nodes if isinstance(node, ast.ImportFrom) and node.level != 1]
        assert {module.partition(".")[0] for module in modules} <= sys.stdlib_module_names


def test_numbers_become_ranges():
    assert contents.as_ranges([5, 1, 2, 2, 3]) == [[1, 3], [5, 5]]


def test_digest_ignores_order_and_expiry_but_not_duplicates():
    a, b, b_later = ROW.pack(1, 2**63 + 1, 0), ROW.pack(2, 2**63 + 7, 10), ROW.pack(2, 2**63 + 7, 11)
    tables = [collector(io.BytesIO()).add_table("t", blocks, int) for blocks in ([a, b], [b_later + a], [a, b, b, b])]
    assert tables[0].digest == tables[1].digest != tables[2].digest


@pytest.mark.parametrize(
    ("error", "corrupt", "skipped"), [(Corrupt, ["table t"], {}), (Missing, [], {}), (Forbidden, [], {"table t": "no"})]
)
def test_half_read_table_leaves_no_rows(error, corrupt, skipped):
    def blocks():
        yield ROW.pack(1, 2, 0)
        raise error("no")

    collected = collector(records := io.BytesIO())
    with collected.examining("table t"):
        collected.add_table("table t", blocks(), int)
    assert (records.getvalue(), collected.reading.tables) == (b"", [])
    assert (collected.reading.corrupt, collected.reading.skipped) == (corrupt, skipped)


def test_ignored_table_takes_only_its_own_objects_along():
    collected = collector(io.BytesIO(), "shop.log")
    for table in ("log", "logins", "a_swarmdrill_writes"):
        collected.add_object(f"index of {table}", f"table shop.{table}")
    assert list(collected.reading.objects) == ["index of logins"]


@pytest.mark.parametrize(
    ("first", "second", "same"),
    [
        ("ANY ((ARRAY['a'::character varying])::text[])", "ANY (ARRAY[('a'::character varying)::text])", True),
        ("SELECT 'y'::text", "SELECT 'y'::text AS text;", True),
        ("a = 'x y'", "a = 'xy'", False),
        ("a = '--' AND b > 1", "a = '--' AND b > 2", False),
    ],
)
def test_only_formatting_is_ignored(first, second, same):
    assert (sql_text.without_formatting(first) == sql_text.without_formatting(second)) == same


@pytest.mark.parametrize(
    ("engine", "output", "kind"),
    [
        (postgresql, "ERROR:  XX002: item order violated\nDETAIL: secret", Corrupt),
        (postgresql, 'ERROR:  58P01: could not open file "base/5/16384": No such file or directory', Corrupt),
        (postgresql, 'ERROR:  58P01: could not access file "$libdir/amcheck": No such file', DatabaseError),
        (postgresql, "ERROR:  XX000: could not open relation with OID 16384", Missing),
        (postgresql, 'ERROR:  22P02: invalid input syntax: "secret"', DatabaseError),
        (postgresql, "psql: error: connection failed: FATAL:  the database system is starting up", Unavailable),
        (mysql, "ERROR 1062 (23000) at line 1: Duplicate entry 'secret'", DatabaseError),
        (mysql, "ERROR 1932 (42S02) at line 1: Table 'a.t' doesn't exist in engine", Corrupt),
        (mysql, "ERROR 1146 (42S02) at line 1: Table 'a.t' doesn't exist", Missing),
        (mysql, "ERROR 1030 (HY000) at line 1: Got error 28 from storage engine", DatabaseError),
    ],
)
def test_errors_are_classified_without_their_rows(engine, output, kind):
    error = engine.explain(output)
    assert type(error) is kind
    assert "secret" not in str(error)


def test_sqlite_schema_with_stray_bytes_is_corrupt():
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.execute("CREATE TABLE t (n)")
        sqlite.read_database(connection, collector(io.BytesIO()), "database")
        damaged = connection.serialize().replace(b"TABLE", b"TA\xffLE")
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.deserialize(damaged)
        with pytest.raises(Corrupt):
            sqlite.read_database(connection, collector(io.BytesIO()), "database")


def test_redis_error_names_no_key():
    assert redis.parse_reply(r'"ERROR","a,\"b",5') == ['"ERROR"', r'"a,\"b"', "5"]
    with pytest.raises(Forbidden) as raised:
        redis.parse_reply('ERROR,"NOPERM no permissions to access the secret key"')
    assert "secret" not in str(raised.value)


def test_grant_has_no_password_hash():
    line = "GRANT SELECT ON `my\\_shop`.* TO `a`@`%` IDENTIFIED BY PASSWORD '*AB' WITH GRANT OPTION"
    assert mysql_catalog.parse_grant(line) == ("on my_shop.*", ["SELECT", "WITH GRANT OPTION"])


@pytest.mark.parametrize(
    "command",
    [
        ["redis-server", "--requirepass", "a b", "--save", ""],
        ["redis-server", "--requirepass 'a b'"],
        ["redis-server", "/redis.conf"],
        ["sh", "-c", 'redis-server --requirepass "${PASSWORD:?unset}"'],
        ["sh", "-c", 'redis-server --requirepass "$(cat $FILE)"'],
        ["/start.sh"],
        ["docker-entrypoint.sh", "redis-server", "/more"],
        ["redis-server", "--include", "/more"],
        ["sh", "-c", "exec redis-server /more"],
        ["sh", "/plain"],
        ["tini", "--", "start"],
    ],
)
def test_redis_password_is_found(command):
    files = {
        "/secret": "a b\n",
        "/redis.conf": "# requirepass foobared\ninclude /more",
        "/more": 'include /redis.conf\nrequirepass "a b"',
        "/plain": "# redis-server --requirepass old\nexec /start.sh",
        "/bin/start": "#!/bin/sh\n. /plain",
        "/start.sh": '#!/bin/sh\nP="`cat /secret`"\nexec redis-server \\\n --requirepass "$P"',
    }
    environment = {"PASSWORD": "a b", "FILE": "/secret", "PATH": "/sbin:/bin"}
    settings = find_settings(command, environment, lambda path: files.get(path, ""))
    assert {words[1] for words in settings if words[0] == "requirepass"} == {"a b"}


def test_redis_arguments_count_if_the_server_has_kept_them():
    arguments = ["redis-server", "--aclfile", "/run/secrets/users"]
    files = {"/run/secrets/users": "user shop on >secret"}
    assert ["user", "shop", "on", ">secret"] in find_settings(["init"], {}, lambda path: files.get(path, ""), arguments)


HANDS_OVER = 'if root; then exec gosu postgres "$0" "$@"; fi\n\tprepare\n\texec "$@"\n'


def is_temporary(shell, script, server="postgres -c listen_addresses=", *, is_local=True, is_older=True):
    def process(arguments):
        return SimpleNamespace(arguments=shlex.split(arguments), link=lambda _: "/")

    files = {"/enter": script, "/official": HANDS_OVER, "/scripts/setup.sh": script}
    processes = [process(shell), server := process(server)]
    container = SimpleNamespace(processes=processes[:: 1 if is_older else -1], read_text=lambda at: files.get(at, ""))
    return first_start.is_temporary(container, server, ("postgres",), is_local=is_local)


@pytest.mark.parametrize(
    ("shell", "script"),
    [
        ("bash /enter postgres", HANDS_OVER),
        ("/bin/bash -e -o pipefail enter -c max_connections=9", HANDS_OVER),
        ("bash /enter postgres", 'source /official\n_main "$@"'),
        ("sh /enter", "pg_ctl start; load; pg_ctl stop\nexec gosu postgres /usr/bin/postgres -D /data"),
        ("sh -ec 'pg_ctl start && load && pg_ctl stop && exec postgres'", ""),
    ],
)
def test_local_server_is_temporary_until_its_script_has_handed_over(shell, script):
    assert is_temporary(shell, script)
    assert not is_temporary(shell, script, is_local=False)
    assert not is_temporary(shell, script, is_older=False), "a subshell may outlive the script"


@pytest.mark.parametrize(
    ("shell", "script"),
    [
        ("bash /enter", "echo init process complete; pg_ctl start; application"),
        ("bash /enter serve", f"{HANDS_OVER}pg_ctl start; application"),
        ("bash /enter postgres", 'if root; then exec gosu postgres "$0" "$@"; fi; pg_ctl start; application'),
        ("bash /enter postgres -c listen_addresses=", '[ "$1" = postgres ] || exec "$@"; "$@" & wait'),
        ("bash /scripts/setup.sh", "pg_ctl start; application"),
    ],
)
def test_local_server_beside_a_script_that_stays_is_final(shell, script):
    assert not is_temporary(shell, script)


def test_any_server_of_bitnamis_setup_is_temporary():
    assert is_temporary("/bin/bash /scripts/setup.sh", ". /opt/bitnami/scripts/libos.sh", is_local=False)


@pytest.mark.parametrize("name", ["redis", "valkey"])
def test_bitnamis_configuration_counts_only_behind_its_script(name):
    def read(path):
        return {f"/opt/bitnami/{name}/etc/{name}.conf": "requirepass secret"}.get(path, "")

    assert find_settings([f"/opt/bitnami/scripts/{name}/run.sh"], {}, read) == [["requirepass", "secret"]]
    assert find_settings([f"{name}-server"], {}, read) == []


SQLITE_SCHEMA = """
CREATE TABLE notes (id INTEGER PRIMARY KEY AUTOINCREMENT, body TEXT, "a, b" DEFAULT ')');
INSERT INTO notes (body) VALUES ('a'), ('b'), ('c'); DELETE FROM notes WHERE id = 3;
CREATE VIRTUAL TABLE search USING fts5(body, content=notes); INSERT INTO search (search) VALUES ('rebuild');
CREATE VIRTUAL TABLE bare USING fts5(body, content=''); INSERT INTO bare VALUES ('a');
CREATE VIRTUAL TABLE places USING rtree(id, low, high); INSERT INTO places VALUES (1, 2, 3);
PRAGMA user_version = 7;
"""


def read_sqlite(statements=""):
    with closing(sqlite3.connect(":memory:")) as connection:
        connection.executescript(SQLITE_SCHEMA + statements)
        sqlite.read_database(connection, collected := collector(io.BytesIO()), "database app.db")
    assert not collected.reading.skipped
    return collected.reading


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ("INSERT INTO search (search) VALUES ('rebuild'), ('optimize'); VACUUM", set()),
        ("DELETE FROM places", {"table places"}),
        ("INSERT INTO bare (bare) VALUES ('delete-all')", {"table bare_docsize"}),
        ("INSERT INTO search (search) VALUES ('delete-all')", {"table search: lower indexed-share"}),
        ("DELETE FROM sqlite_sequence", {"table notes: lower next-id"}),
        ("PRAGMA user_version = 0", {"database app.db: user_version (minor)", "database app.db: lower schema-version"}),
        ("UPDATE notes SET id = id - 1", {"table notes", "table search: lower index-agrees"}),
        ('ALTER TABLE notes DROP "a, b"', {"table notes", "table notes: column a, b"}),
    ],
)
def test_whatever_alters_sqlites_dump_is_noticed(change, expected):
    before, after = read_sqlite(), read_sqlite(change)
    digests = {each.name: each.digest for each in after.tables}
    with_other_rows = {each.name for each in before.tables if each.digest != digests.get(each.name)}
    assert findings(before, after) | with_other_rows == expected
    assert "search terms of table search" in before.omitted


def test_changed_columns_are_named_despite_new_rows():
    after = read_sqlite("UPDATE notes SET body = '?' WHERE id = 2; INSERT INTO notes VALUES (9, 'x', 'y')")
    assert changed_columns(read_sqlite(), after, "table notes") == ("body",)


@pytest.mark.parametrize(
    ("key", "pattern"),
    [
        ("session:8f3a", "session:*"),
        ("app:cart:17:items", "app:cart:*"),
        ("sess_8f3a9c", "sess_*"),
        ("user:ann@example.org:cart", "user:*"),
        ("page_views", "page_views"),
        ("8f3a9c01d2", "*"),
        ("kQzRtWxYpLmN", "*"),
    ],
)
def test_key_patterns_leave_out_ids(key, pattern):
    assert redis_patterns.pattern_of(key) == pattern
