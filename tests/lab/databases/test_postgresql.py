"""The agent against a real PostgreSQL."""

import subprocess

import pytest

from product.databases import changed_columns, compare, differences, docker, findings
from swarmdrill._internal.agent.protocol import Account

SCHEMA = r"""
CREATE ROLE clerk LOGIN PASSWORD 'x'; CREATE ROLE reader; GRANT reader TO clerk; ALTER ROLE clerk SET work_mem = '8MB';
CREATE TYPE mood AS ENUM ('a', 'c'); ALTER TYPE mood ADD VALUE 'b' BEFORE 'c';
CREATE TABLE orders (id serial PRIMARY KEY, gap int, state varchar(9) CHECK (state IN ('new', 'paid')), note text,
  price float8 CHECK (price BETWEEN 0 AND 999 AND price <> 5.5), at timestamptz DEFAULT now(), data bytea, mood mood);
ALTER TABLE orders DROP gap;
CREATE TABLE child (extra int) INHERITS (orders); ALTER TABLE orders ADD late int; INSERT INTO child (extra) VALUES (1);
INSERT INTO orders (state, note, price, data)
  SELECT 'new', E'caf\u00e9\n' || n, n / 7.0, '\x00ff' FROM generate_series(1, 900) n;
CREATE INDEX by_note ON orders (note) WHERE state IN ('new', 'paid');
CREATE VIEW paid AS SELECT id, 'x' AS k FROM orders WHERE state IN ('paid', 'new') UNION SELECT 1, 'y';
CREATE MATERIALIZED VIEW stamp AS SELECT now();
CREATE UNLOGGED TABLE cache AS SELECT 1;
CREATE SCHEMA "Odd one"; CREATE TABLE "Odd one"."a'b" (); INSERT INTO "Odd one"."a'b" DEFAULT VALUES;
CREATE TABLE log (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY) PARTITION BY RANGE (id);
CREATE TABLE log1 PARTITION OF log DEFAULT; INSERT INTO log DEFAULT VALUES;
CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
CREATE TRIGGER keep BEFORE INSERT ON orders FOR EACH ROW EXECUTE FUNCTION keep();
CREATE POLICY mine ON orders TO reader USING (id > 0);
GRANT SELECT, UPDATE (note) ON orders TO reader; GRANT ALL ON log TO clerk; REVOKE ALL ON log FROM clerk;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON SEQUENCES TO reader; ALTER VIEW paid OWNER TO clerk;
SELECT lo_from_bytea(7000, 'picture'), lo_put(7000, 9000, 'after a hole');
"""
LOSSES = {
    "DROP INDEX by_note": "index shop.by_note",
    "ALTER TABLE orders DROP CONSTRAINT orders_state_check": "constraint shop.orders.orders_state_check",
    "DROP TRIGGER keep ON orders": "trigger shop.orders.keep",
    "DROP FUNCTION keep": "routine shop.keep()",
    "DROP POLICY mine ON orders": "policy shop.orders.mine",
    "GRANT DELETE ON orders TO reader": "grant on table shop.orders to reader",
    "REVOKE reader FROM clerk": "grant of reader to clerk",
    "ALTER ROLE clerk NOLOGIN": "role clerk",
    "ALTER VIEW paid OWNER TO postgres": "owner of view shop.paid",
    "SELECT lo_put(7000, 0, 'P')": "rows of table shop.pg_largeobject",
    "UPDATE orders SET data = '\\x003f' WHERE id = 5": "rows of table shop.orders",
}
MORE_SCHEMA = """
CREATE SEQUENCE own; CREATE SEQUENCE down INCREMENT -1; SELECT setval('own', 50), setval('down', -50);
CREATE TABLE t (id serial PRIMARY KEY, note text COLLATE "C", a int, b int GENERATED ALWAYS AS (a * 2) STORED)
  WITH (fillfactor = 50);
INSERT INTO t (a) VALUES (1), (2); DELETE FROM t WHERE a = 2; GRANT ALL ON t TO reader;
ALTER TABLE t ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY, REPLICA IDENTITY FULL;
COMMENT ON COLUMN t.a IS 'a'; CREATE STATISTICS pairs ON id, a FROM t;
CREATE VIEW mine WITH (security_invoker) AS SELECT id FROM t; CREATE VIEW few AS SELECT id FROM t WHERE a < 5;
CREATE PUBLICATION feed FOR TABLE t; CREATE COLLATION bytes (locale = 'C');
CREATE FOREIGN DATA WRAPPER w; CREATE SERVER far FOREIGN DATA WRAPPER w OPTIONS (a 'b');
CREATE USER MAPPING FOR clerk SERVER far; GRANT USAGE ON FOREIGN SERVER far TO clerk;
CREATE FOREIGN TABLE remote (n int) SERVER far OPTIONS (name 'a');
CREATE OPERATOR === (function = int4eq, leftarg = int, rightarg = int); CREATE CAST (mood AS int) WITH INOUT;
CREATE TEXT SEARCH CONFIGURATION words (COPY = simple); CREATE AGGREGATE total (int) (sfunc = int4pl, stype = int);
CREATE DOMAIN positive int NOT NULL DEFAULT 1 CHECK (VALUE > 0); CREATE TYPE pair AS (a int, b text);
CREATE TYPE span AS RANGE (subtype = float8); CREATE TABLE ranged (a int, b int) PARTITION BY RANGE (a);
CREATE TABLE notes (entry int REFERENCES log, f real); INSERT INTO notes VALUES (1, 'NaN'), (1, 0.1), (1, NULL);
CREATE DATABASE sorted TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de';
ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO clerk; GRANT SET ON PARAMETER jit TO clerk;
"""
# Each of these alters the output of pg_dumpall.
CHANGES = {
    "ALTER SEQUENCE own RESTART": "sequence shop.own: lower position",
    "ALTER SEQUENCE down RESTART": "sequence shop.down: lower position",
    "SELECT setval('t_id_seq', 1)": "sequence shop.t_id_seq: lower next-id",
    "ALTER SEQUENCE orders_id_seq OWNED BY NONE": "sequence shop.orders_id_seq: owning column (minor)",
    "ALTER TABLE t NO FORCE ROW LEVEL SECURITY": "table shop.t: row-level security",
    "ALTER TABLE t ALTER note TYPE text": "table shop.t: collation of column note",
    "ALTER TABLE t REPLICA IDENTITY DEFAULT": "table shop.t: replica identity",
    "ALTER TABLE notes SET (fillfactor = 50)": "table shop.notes: storage settings (minor)",
    "COMMENT ON TABLE notes IS 'a'": "table shop.notes: comment (minor)",
    "REVOKE DELETE ON t FROM reader": "grant on table shop.t to reader: DELETE",
    "GRANT SELECT ON child TO PUBLIC": "table shop.child: SELECT for PUBLIC",
    "ALTER VIEW mine RESET (security_invoker)": "view shop.mine: security and check options",
    "CREATE OR REPLACE VIEW few AS SELECT id FROM t WHERE a < 6": "view shop.few: query",
    "REFRESH MATERIALIZED VIEW stamp WITH NO DATA": "view shop.stamp: whether it is populated",
    "ALTER PUBLICATION feed DROP TABLE t": "publication-table shop.feed t is missing",
    "ALTER PUBLICATION feed SET (publish = 'insert')": "publication shop.feed: definition",
    "DROP STATISTICS pairs": "statistics shop.pairs is missing",
    "DROP COLLATION bytes": "collation shop.bytes is missing",
    "ALTER SERVER far OPTIONS (DROP a)": "server shop.far: definition",
    "DROP USER MAPPING FOR clerk SERVER far": "user-mapping shop.clerk SERVER far is missing",
    "REVOKE USAGE ON FOREIGN SERVER far FROM clerk": "grant on server shop.far to clerk is missing",
    "ALTER FOREIGN TABLE remote OPTIONS (SET name 'b')": "table shop.remote: definition",
    "DROP OPERATOR === (int, int)": "operator shop.=== is missing",
    "DROP CAST (mood AS int)": "cast shop.(public.mood AS integer) is missing",
    "ALTER TEXT SEARCH CONFIGURATION words DROP MAPPING FOR url": "text-search-configuration shop.words: definition",
    "CREATE OR REPLACE AGGREGATE total (int) (sfunc = int4mi, stype = int)": "routine shop.total(integer): definition",
    "ALTER DOMAIN positive DROP DEFAULT": "type shop.positive: definition",
    "ALTER TYPE pair DROP ATTRIBUTE b": "type shop.pair: column b",
    "DROP TABLE ranged; CREATE TABLE ranged (a int, b int) PARTITION BY RANGE (b)": "table shop.ranged: partitioning",
    "DROP DATABASE sorted; CREATE DATABASE sorted": "database sorted: locale",
    "REVOKE SET ON PARAMETER jit FROM clerk": "grant on parameter jit to clerk is missing",
}


@pytest.mark.parametrize("image", ["cases/pg:1", "cases/pg18:1"])
def test_whatever_alters_the_dump_is_noticed(build_images, start, image):
    if "18" in image:
        build_images("build-newer")
    original, restored = (start("postgresql", image=image, POSTGRES_DB="shop") for _ in range(2))
    original.run(SCHEMA + MORE_SCHEMA)
    before = original.read_healthy()
    restored.run("DROP SCHEMA public; CREATE SCHEMA public")
    restored.shell("psql -U postgres", original.shell("pg_dumpall -U postgres"))
    restored.run("SELECT nextval('own'), nextval('down')")
    assert findings(before, restored.read_healthy()) == set()
    quick = compare(before, restored.read("contents", "quick"))
    assert (quick.missing, quick.changed) == ((), ())
    assert "statistics shop.pairs" not in restored.read("contents", ignore=["shop.t"]).objects
    restored.run(";".join(CHANGES))
    assert findings(before, restored.read("contents")) == set(CHANGES.values())


def test_restore_into_another_major_version_needs_rows_objects_and_privileges(build_images, start):
    build_images("build-newer")
    old, new = (start("postgresql", image=f"cases/{name}:1", POSTGRES_DB="shop") for name in ("pg", "pg18"))
    old.run(SCHEMA + MORE_SCHEMA)
    new.shell("psql -U postgres", old.shell("pg_dumpall"))
    before, after = old.read_healthy(), new.read_healthy()
    assert findings(before, after) == set()
    assert sorted(old.rows) == sorted(new.rows)
    assert "view shop.few" in compare(before, after).objects.reworded
    new.run("REVOKE DELETE ON t FROM reader; DROP COLLATION bytes; ALTER TABLE t DISABLE ROW LEVEL SECURITY")
    assert findings(before, new.read("contents")) == {
        "grant on table shop.t to reader: DELETE",
        "collation shop.bytes is missing",
        "table shop.t: row-level security",
    }


def test_ignore_patterns_and_a_missing_pg_dump_are_accounted_for(start):
    database = start("postgresql", POSTGRES_DB="blog")
    database.run("CREATE TABLE posts AS SELECT generate_series(1, 7); CREATE TABLE hits AS SELECT 1")
    database.run("CREATE PUBLICATION feed")
    everything = database.read_healthy()
    for pattern, rows, is_all in (("*log*", 8, True), ("t*", 8, True), ("blog.hits", 1, False)):
        reading = database.read_healthy(ignore=[pattern, "posts"])
        objects = compare(reading, reading).objects
        assert [(each.pattern, each.rows) for each in objects.left_out] == [(pattern, rows)]
        assert (objects.is_all_ignored, objects.unmatched_patterns) == (is_all, ("posts",))
    assert objects.matched + objects.ignored == len(everything.objects)
    docker("exec", database.id, "sh", "-c", "rm $(which pg_dump)")
    reading = database.read("contents")
    assert list(reading.skipped) == ["definitions"]
    assert findings(everything, reading) == {"publication blog.feed was not compared"}


def test_restored_dump_is_identical_and_each_loss_is_named(start):
    original, restored = (start("postgresql", POSTGRES_DB="shop") for _ in range(2))
    assert original.detect() == ["postgresql"]
    original.run(SCHEMA)
    before = original.read_healthy()
    assert original.run("SELECT extname FROM pg_extension") == "plpgsql"
    restored.shell("psql", original.shell("pg_dumpall --no-unlogged-table-data"))
    assert differences(before, restored.read_healthy()) == set()
    assert sorted(original.rows) == sorted(restored.rows)

    restored.run(";".join([*LOSSES, "SELECT setval('orders_id_seq', 900)"]))
    after = restored.read("contents")
    assert differences(before, after) == set(LOSSES.values())
    assert after.counters_behind == ["sequence shop.orders_id_seq"]
    assert [(each.name, each.updates, each.deletes) for each in after.tables if each.updates] == [
        ("table shop.orders", 1, 0)
    ]
    assert changed_columns(before, after, "table shop.orders") == ("data",)
    assert {"rows of table shop.cache", "rows of view shop.stamp", "passwords"} <= set(before.omitted)
    counted = original.read("contents", "counts_only", ignore=["shop.orders"])
    assert [name for name in counted.objects if "orders" in name or "by_note" in name] == []
    assert {table.rows for table in counted.tables} == {1}


def test_stale_index_and_damaged_page_are_corrupt(start):
    database = start("postgresql")
    database.run("CREATE TABLE t (n int PRIMARY KEY); INSERT INTO t VALUES (1); CHECKPOINT")
    database.run("CREATE TABLE a AS SELECT generate_series(1, 9000)")
    index, heap = (database.volume / database.run(f"SELECT pg_relation_filepath('{name}')") for name in ("t_pkey", "a"))
    old = index.read_bytes()
    database.run("INSERT INTO t VALUES (2)")
    docker("stop", database.id)
    assert database.read().problem == "unavailable"
    index.write_bytes(old)
    heap.write_bytes(heap.read_bytes()[:-8192] + b"\xff" * 8192)
    database.restart()
    reading = database.read("contents", "integrity")
    assert sorted(reading.corrupt) == ["index postgres.t_pkey", "table postgres.a"]
    assert [(table.name, table.rows) for table in reading.tables] == [("table postgres.t", 2)]


def test_application_needs_its_password_and_client_settings_are_ignored(start):
    script = 'echo "it\'s secret" > /tmp/password; exec docker-entrypoint.sh -p 5544'
    variables = {"POSTGRES_USER": "shop", "POSTGRES_PASSWORD_FILE": "/tmp/password", "PGHOST": "/nowhere"}
    database = start("postgresql", "sh", "-c", script, **variables)
    choices = database.read_healthy().choices
    assert choices == {"admin": "shop", "application": "shop", "database": "shop", "route": "network"}
    database.shell("psql -h /run/postgresql -p 5544 -U shop", "ALTER ROLE shop PASSWORD 'other'")
    assert "password authentication failed" in database.read("try_login", choices=choices).unusable
    database.read_healthy(application=Account(password="other"))
    assert database.read(admin=Account("nobody")).problem == "denied"


def test_temporary_server_is_not_read_but_a_final_one_that_listens_locally_is(start):
    script = """echo 'SELECT pg_sleep(2); CREATE TABLE last ()' > /docker-entrypoint-initdb.d/1.sql
        docker-entrypoint.sh -c listen_addresses= & wait"""
    database = start("postgresql", "sh", "-c", script)
    assert database.run("SHOW fsync") == "on", "only the temporary server runs without it"
    assert [each.name for each in database.read_healthy().tables] == ["table postgres.last"]


def test_writer_makes_way_and_follows_the_task(start):
    labels = [f"--label=com.docker.swarm.{each}" for each in ("service.name=db", "task.name=db.1.a")]
    first = start("postgresql", options=[*labels, "--stop-signal=TERM"], POSTGRES_DB="shop")
    with first.writing("db", first.volume.parent.name) as writer:
        assert "psql" not in docker("top", first.id)
        first.shell("psql -c 'CREATE DATABASE copy TEMPLATE shop'")
        writer.wait()
        docker("stop", first.id)
        assert docker("inspect", "--format={{.State.ExitCode}}", first.id) == "0\n"
        second = start("postgresql", options=[*labels, f"--volumes-from={first.id}"], POSTGRES_DB="shop")
        writer.wait()
    assert "psql" not in second.shell("ps")
    reading = second.read_healthy()
    assert reading.tables == []
    assert reading.writes[0] == reading.writes[1]
    assert set(writer.numbers) <= {n for low, high in reading.writes[0] for n in range(low, high + 1)}


def test_only_copies_outside_the_backup_modes_are_reported(start, tmp_path):
    database = start("postgresql")
    copy = "cp $PGDATA/global/1262 /tmp"
    with database.writing() as writer:
        with database.watching() as report:
            database.shell(copy)
            writer.wait()
        assert (report.copied_by, report.written) == ("cp", True)
        own_means = (
            "pg_basebackup -c fast -ND /tmp/b; pg_dump > $PGDATA/1; cp $PGDATA/1 $PGDATA/pg_wal/0* /tmp; du $PGDATA"
        )
        assert database.copier(own_means) == ""
        begun = f'psql -c "SELECT pg_backup_start(\'x\', true)" -c "\\! {copy}"'
        assert database.copier(begun) == "cp"
        assert database.copier(f"{begun} -c 'SELECT pg_backup_stop()'") == ""
        for halt, resume in (("pause", "unpause"), ("stop", "start")):
            with database.watching() as report:
                for action in (halt, resume):
                    subprocess.run(["cp", "-ru", database.volume / "global", tmp_path / halt], check=True)
                    docker(action, database.id)
                writer.wait()
            assert report.copied_by == ""


@pytest.mark.nightly
def test_account_without_the_right_to_create_tables_gets_a_writer(start):
    database = start("postgresql")
    database.run("CREATE ROLE app LOGIN; CREATE TABLE t (n int NOT NULL)")
    database.target.application = Account("app")
    assert "permission denied" in database.read("try_write").unusable
    database.run("GRANT INSERT ON t TO app")
    database.read_healthy()
    with database.writing():
        assert len(database.read_healthy().writes) == 2


@pytest.mark.nightly
def test_tables_that_vanish_are_not_corrupt(start):
    database = start("postgresql")
    churn = "yes 'CREATE TABLE t (n serial PRIMARY KEY); SELECT pg_sleep(0.02); DROP TABLE t;' | psql"
    docker("exec", "--detach", database.id, "sh", "-c", churn)
    for _ in range(12):
        reading = database.read("contents", "integrity")
        assert (reading.detail, reading.corrupt) == ("", [])
        assert reading.skipped.keys() <= {"definitions"}  # pg_dump gives up when a table vanishes
        assert "database postgres" in reading.objects


@pytest.mark.nightly
def test_standby_is_a_replica_unless_it_was_the_primary(start):
    database = start("postgresql")
    database.shell("psql -c 'CREATE TABLE t ()'; touch $PGDATA/standby.signal")
    as_primary = database.read().choices
    database.restart()
    assert "read-only" in database.read("try_write", choices=as_primary).unusable
    reading = database.read("contents", "integrity", "try_write")
    assert (reading.replica, reading.unusable, list(reading.skipped)) == (True, "", ["integrity"])
