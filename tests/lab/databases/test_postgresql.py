"""The agent against a real PostgreSQL."""

import subprocess

import pytest

from product.databases import differences, docker
from swarmdrill._internal.pipeline.data.databases.agent.protocol import Account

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
    assert {table.name: table.rewrites for table in after.tables if table.rewrites} == {"table shop.orders": 1}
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
    script = 'echo "it\'s secret" > /tmp/password; exec start-pg -p 5544'
    variables = {"POSTGRES_USER": "shop", "POSTGRES_PASSWORD_FILE": "/tmp/password", "PGHOST": "/nowhere"}
    database = start("postgresql", "sh", "-c", script, **variables)
    choices = database.read_healthy().choices
    assert choices == {"admin": "shop", "application": "shop", "database": "shop", "route": "network"}
    database.shell("psql -h /run/postgresql -p 5544 -U shop", "ALTER ROLE shop PASSWORD 'other'")
    assert "password authentication failed" in database.read("try_login", choices=choices).unusable
    database.read_healthy(application=Account(password="other"))
    assert database.read(admin=Account("nobody")).problem == "denied"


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
        assert (reading.detail, reading.corrupt, reading.skipped) == ("", [], {})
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
