"""The commands in docs/recipes.md, exactly as printed, against real servers."""

import gzip
import os
import re
import subprocess

import pytest

from product.checkout import ROOT
from product.databases import differences, docker, wait_for
from swarmdrill._internal.commands.certify.advice.mistakes import MISTAKES, Evidence
from swarmdrill._internal.pipeline.execution.error_lines import find_error_lines, is_harmless

PAGE = (ROOT / "docs" / "recipes.md").read_text(encoding="utf-8")


class Recipe:
    def __init__(self, title, directory):
        section = PAGE.partition(f"\n## {title}\n")[2].partition("\n## ")[0]
        self.backup, self.restore, *self.additions = re.findall("(?s)```bash\n(.*?)```", section)
        self.directory = directory

    def attempt(self, script, server):
        variables = {**os.environ, "db": server.id, "volume": str(server.volume)}
        command = ["bash", "-euo", "pipefail", "-c", script]
        return subprocess.run(command, cwd=self.directory, env=variables, capture_output=True, text=True, timeout=180)

    def run(self, script, server):
        result = self.attempt(script, server)
        assert result.returncode == 0, result.stderr
        assert [line for line in find_error_lines(result.stderr) if not is_harmless(line)] == []

    def restore_stopped(self, server, *additions):
        docker("kill", server.id)
        self.run("".join([self.restore, *additions]), server)
        server.restart()

    @property
    def archive(self):
        (file,) = self.directory.glob("*.gz")
        return file

    def assert_failures_do_no_harm(self, original, restored):
        """A dump of a dead server keeps the last one, and a truncated dump is refused before anything changes."""
        good, before = self.archive.read_bytes(), restored.read("contents")
        docker("kill", original.id)
        assert self.attempt(self.backup, original).returncode
        assert self.archive.read_bytes() == good
        self.archive.write_bytes(good[: len(good) // 2])
        assert self.attempt(self.restore, restored).returncode
        assert differences(before, restored.read("contents")) == set()
        self.archive.write_bytes(good)

    def assert_stops_at_a_bad_statement(self, restored):
        statements = b"SELECT no_such_column;\n" + gzip.decompress(self.archive.read_bytes())
        self.archive.write_bytes(gzip.compress(statements))
        result = self.attempt(self.restore, restored)
        assert result.returncode
        assert "no_such_column" in result.stderr


@pytest.mark.parametrize("variables", [{}, {"POSTGRES_USER": "my-shop", "POSTGRES_DB": "shop"}], ids=["plain", "named"])
def test_postgresql(start, tmp_path, variables):
    original, restored = (start("postgresql", POSTGRES_PASSWORD="x", **variables) for _ in range(2))
    original.run("""create role clerk login password 'y'; create database other owner clerk;
        create table notes (line text); insert into notes values ('CREATE ROLE postgres;');
        create table orders (id serial primary key); insert into orders default values;
        alter table orders owner to clerk; grant select on notes to clerk""")
    recipe = Recipe("PostgreSQL", tmp_path)
    recipe.run(recipe.backup, original)
    recipe.run(recipe.restore, restored)
    assert differences(original.read_healthy(), restored.read_healthy()) == set()
    recipe.assert_failures_do_no_harm(original, restored)
    recipe.assert_stops_at_a_bad_statement(restored)


@pytest.mark.parametrize("image", ["maria", pytest.param("mysql", marks=pytest.mark.nightly)])
def test_mysql(build_images, start, tmp_path, image):
    build_images("build-newer" if image == "mysql" else "build")
    variables = {"MYSQL_DATABASE": "shop", "MYSQL_USER": "shop", "MYSQL_PASSWORD": "y"}
    if image == "maria":  # in the other image, root has no password
        variables["MARIADB_ROOT_PASSWORD"] = "a b"
    original, restored = (start("mysql", image=f"cases/{image}:1", **variables) for _ in range(2))
    original.run("""alter database shop collate utf8mb4_bin;
        create table orders (id serial, note text, data blob); insert into orders values (1, '🙂', 0x00ff);
        create procedure total() select count(*) from orders;
        create event tidy on schedule every 1 day disable do select 1;
        create user clerk identified by 'y'; grant select on shop.* to clerk""")
    recipe = Recipe("MySQL and MariaDB", tmp_path)
    recipe.run(recipe.backup, original)
    recipe.run(recipe.restore, restored)
    assert differences(original.read_healthy(), restored.read_healthy()) == set()
    assert restored.run("select @@collation_database") == "utf8mb4_bin"
    recipe.assert_failures_do_no_harm(original, restored)
    recipe.assert_stops_at_a_bad_statement(restored)


@pytest.mark.parametrize(("server", "has_log"), [("redis", False), ("redis", True), ("valkey", True)])
def test_redis(build_images, start, tmp_path, server, has_log):
    build_images("build-newer" if server == "valkey" else "build")
    command = [f"{server}-server", "--repl-diskless-sync-delay", "0", "--appendonly", "yes" if has_log else "no"]
    original, restored = (start("redis", *command, image=f"cases/{server}:1") for _ in range(2))
    original.run("set name shop\nrpush orders 1 2 3")
    restored.run("set newer 1")
    recipe = Recipe("Redis and Valkey", tmp_path)
    recipe.run(recipe.backup, original)
    recipe.restore_stopped(restored, *(recipe.additions if has_log else ()))
    assert differences(original.read_healthy(), restored.read_healthy()) == set()
    recipe.assert_failures_do_no_harm(original, restored)


def test_mongodb(build_images, start, tmp_path):
    build_images("build-mongo", "mongo")
    root = {"MONGO_INITDB_ROOT_USERNAME": "root", "MONGO_INITDB_ROOT_PASSWORD": "x"}
    original, restored = servers = [start("mongodb", **root) for _ in range(2)]
    wait_for(lambda: all("init process complete" in docker("logs", each.id) for each in servers))
    wait_for(lambda: not any(each.read().problem for each in servers))
    statements = """db.orders.insertMany([{n: NumberLong(1)}, {n: 2}]); db.orders.createIndex({n: 1}, {unique: true});
        db.createRole({role: 'reader', roles: ['read'], privileges: []});
        db.createUser({user: 'clerk', pwd: 'y', roles: ['reader']})"""
    original.shell('mongo --quiet -u root -p x --authenticationDatabase admin shop --eval "$(cat)"', statements)
    recipe = Recipe("MongoDB", tmp_path)
    recipe.run(recipe.backup, original)
    recipe.run(recipe.restore, restored)
    assert differences(original.read_healthy(), restored.read_healthy()) == set()
    recipe.assert_failures_do_no_harm(original, restored)


def test_sqlite(start, tmp_path):
    original, restored = (start("sqlite", "sleep", "600") for _ in range(2))
    for server, table in ((original, "orders"), (restored, "newer")):
        server.run(f".dbconfig no_ckpt_on_close on\npragma journal_mode=wal; create table {table} as select 1 as n;")
        assert (server.volume / "app.db-wal").stat().st_size
    recipe = Recipe("SQLite", tmp_path)
    recipe.run(recipe.backup, original)
    recipe.restore_stopped(restored)
    assert differences(original.read_healthy(), restored.read_healthy()) == set()
    recipe.assert_failures_do_no_harm(original, restored)


def test_files(start, tmp_path):
    original, restored = (start("sqlite", "sleep", "600") for _ in range(2))
    original.shell("cd /data; echo kept > .hidden; chown 123:45 .hidden; chmod 640 .hidden")
    restored.shell("touch /data/newer")
    recipe = Recipe("Files", tmp_path)
    recipe.run(recipe.backup, original)
    recipe.restore_stopped(restored)
    recipe.archive.write_bytes(recipe.archive.read_bytes()[:50])
    assert recipe.attempt(recipe.restore, restored).returncode
    listing = restored.shell("cd /data; ls -A; stat -c %u:%g:%a .hidden; cat .hidden")
    assert listing.split() == [".hidden", "123:45:640", "kept"]


def test_advice_repairs_a_load_that_stops_at_its_own_role(start):
    original, restored = (start("postgresql", POSTGRES_DB="shop") for _ in range(2))
    original.run("create role clerk; create table orders as select 1 as n")
    load = "psql --quiet -v ON_ERROR_STOP=1"
    error = restored.shell(f"! {load} 2>&1", original.shell("pg_dumpall")).splitlines()[-1]
    evidence = Evidence(frozenset({"postgresql"}), "step-failed", f"stopped at: {error}")
    (advice,) = filter(None, (each.advise(evidence) for each in MISTAKES))
    command, options = re.findall("`(.*?)`", advice)
    restored.shell(f"{command} | {load}", original.shell(f"pg_dumpall {options}"))
    assert differences(original.read_healthy(), restored.read_healthy()) == set()


def advised_command(engine, symptom, commands):
    evidence = Evidence(frozenset({engine}), symptom, commands=commands)
    (advice,) = filter(None, (each.advise(evidence) for each in MISTAKES))
    return max(re.findall("`(.*?)`", advice), key=len)


def test_advice_repairs_a_dump_whose_account_cannot_see_triggers(start):
    server = start("mysql", MYSQL_DATABASE="shop")
    server.run("""create table orders (n int); create trigger audit before insert on orders for each row set new.n = 1;
        create user saver@localhost; grant select, lock tables on shop.* to saver@localhost""")
    dump = "mariadb-dump -usaver shop"
    assert "audit" not in server.shell(dump)
    grant = advised_command("mysql", "missing trigger shop.orders.audit", dump)
    server.run(grant.replace("db.", "shop.").replace("account", "saver@localhost"))
    assert "audit" in server.shell(dump)


def test_advice_restores_the_settings_of_a_database(start):
    server = start("postgresql")
    server.run("create database crm; alter database crm set work_mem = '9MB'")
    flawed = """pg_dump -Fc crm > /tmp/dump
        psql --quiet -c 'drop database crm' -c 'create database crm'
        pg_restore -d crm /tmp/dump"""
    show = "psql -Atc 'show work_mem' crm"
    assert server.shell(f"{flawed}; {show}").strip() == "4MB"
    restore = advised_command("postgresql", "missing settings of database crm", flawed)
    assert server.shell(f"{restore} /tmp/dump; {show}").strip() == "9MB"
