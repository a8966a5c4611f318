"""The agent against a real MariaDB and a real MySQL."""

from fnmatch import fnmatchcase
from pathlib import Path

import pytest

from product.databases import changed_columns, differences, docker, findings
from swarmdrill._internal.agent.protocol import Account

SHOP = {"MARIADB_DATABASE": "shop", "MARIADB_USER": "shop", "MARIADB_PASSWORD": "it's \\secret"}
SCHEMA = r"""
CREATE TABLE orders (id INT AUTO_INCREMENT PRIMARY KEY, note VARCHAR(40) CHARSET utf8mb4, old TEXT CHARSET latin1,
  price FLOAT, exact DOUBLE, at TIMESTAMP DEFAULT NOW(), flags BIT(3), doc JSON, KEY by_note (note),
  CONSTRAINT cheap CHECK (price BETWEEN 0 AND 99 AND note <> 'x'));
INSERT INTO orders (note, old, price, exact, flags, doc) VALUES ('🙂\n', 'é', 1.2345678, 1e0 / 3, 5, '{"a": 1}'),
  (NULL, '', NULL, NULL, NULL, NULL);
CREATE TABLE `odd ``name` (id INT, data LONGBLOB, CONSTRAINT parent FOREIGN KEY (id) REFERENCES orders (id));
INSERT INTO `odd ``name` VALUES (1, 0x00ff), (1, 0x00ff);
CREATE VIEW paid AS SELECT id, price * 2, 'a' FROM orders WHERE note IN ('a', 'b');
CREATE TRIGGER keep BEFORE INSERT ON orders FOR EACH ROW SET NEW.price = 1;
CREATE PROCEDURE total() SELECT 1 # it's one
  + /* and */ 2;
CREATE EVENT nightly ON SCHEDULE EVERY 1 DAY DO SET @a = 1;
CREATE USER clerk IDENTIFIED BY 'x'; CREATE USER idle; GRANT SELECT, UPDATE (note, price) ON orders TO clerk;
CREATE ROLE reader; GRANT reader TO clerk;
"""
LOSSES = {
    "DROP INDEX by_note ON orders": "index shop.orders.by_note",
    "ALTER TABLE orders DROP CONSTRAINT cheap": "constraint shop.orders.cheap",
    "ALTER TABLE `odd ``name` DROP FOREIGN KEY parent": "constraint shop.odd `name.parent",
    "DROP TRIGGER keep": "trigger shop.orders.keep",
    "DROP PROCEDURE total": "routine shop.total",
    "DROP EVENT nightly": "event shop.nightly",
    "DROP VIEW paid": "view shop.paid",
    "DROP USER idle": "account idle@%",
    "REVOKE SELECT ON orders FROM clerk": "grant on shop.orders to clerk@%",
    "UPDATE orders SET note = '?\\n' WHERE id = 1": "rows of table shop.orders",
    "UPDATE `odd ``name` SET data = 0x003f": "rows of table shop.odd `name",
}
MORE_SCHEMA = r"""
ALTER DATABASE shop CHARACTER SET utf8mb4 COLLATE utf8mb4_unicode_ci;
CREATE TABLE parts (id INT PRIMARY KEY) PARTITION BY HASH (id) PARTITIONS 2;
CREATE TABLE t (id INT AUTO_INCREMENT PRIMARY KEY, a VARCHAR(9) DEFAULT 'it''s \\,)' COMMENT 'a, b', n INT,
  kind ENUM ('a', 'b'), KEY down (n DESC), FULLTEXT words (a)) AUTO_INCREMENT = 50;
CREATE TABLE doubled (n INT, twice INT AS (n * 2), label TEXT AS (CONCAT('n', n)));
CREATE TABLE plain (n INT) COMMENT 'a';
CREATE FUNCTION half(n INT) RETURNS TEXT DETERMINISTIC RETURN n / 2;
CREATE SQL SECURITY INVOKER VIEW mine AS SELECT id FROM t;
CREATE USER brief IDENTIFIED BY 'x' REQUIRE SSL PASSWORD EXPIRE INTERVAL 9 DAY ACCOUNT LOCK;
CREATE USER renewed IDENTIFIED BY 'x';
"""
# Each of these alters the output of the dump program.
CHANGES = {
    "ALTER DATABASE shop COLLATE utf8mb4_bin": "database shop: default collation",
    "ALTER TABLE parts COALESCE PARTITION 1": "table shop.parts: partitioning",
    "ALTER TABLE t COLLATE utf8mb4_bin": "table shop.t: default collation",
    "ALTER TABLE t ALTER a SET DEFAULT 'b'": "table shop.t: default of column a",
    "DROP INDEX down ON t; CREATE INDEX down ON t (n)": "index shop.t.down: definition",
    "ALTER TABLE doubled MODIFY twice INT AS (n * 3)": "table shop.doubled: definition",
    "ALTER TABLE plain COMMENT ''": "table shop.plain: comment (minor)",
    "DROP FUNCTION half; CREATE FUNCTION half(n BIGINT) RETURNS TEXT DETERMINISTIC RETURN n / 2": (
        "routine shop.half: parameters"
    ),
    "ALTER SQL SECURITY DEFINER VIEW mine AS SELECT id FROM t": "view shop.mine: security",
    "ALTER USER brief PASSWORD EXPIRE NEVER": "account brief@%: password expiry",
    "ALTER USER brief ACCOUNT UNLOCK": "account brief@%: whether it is locked",
    "ALTER USER brief REQUIRE NONE": "account brief@%: TLS requirement",
    "REVOKE UPDATE (note) ON orders FROM clerk": "grant on shop.orders to clerk@%: UPDATE (note)",
}
ROUNDED = "table shop.orders: lower float-digits"
RELOAD = "{dump} -uroot -RE --skip-add-locks --add-drop-database --databases shop"


def test_whatever_alters_mariadbs_dump_is_noticed(start):
    database = start("mysql", **SHOP)
    database.run(SCHEMA + MORE_SCHEMA)
    database.run("""SET DEFAULT ROLE reader FOR clerk; CREATE SEQUENCE own; SELECT NEXTVAL(own);
        CREATE TABLE prices (n INT) WITH SYSTEM VERSIONING; INSERT INTO prices VALUES (1); UPDATE prices SET n = 2""")
    before = database.read_healthy()
    database.run("ALTER USER renewed IDENTIFIED BY 'y'")
    database.restart()
    assert "AUTO_INCREMENT values above the rows" in before.omitted
    assert findings(before, database.read_healthy()) == set()
    database.run(database.shell(RELOAD.format(dump="mariadb-dump")))
    reloaded = database.read_healthy()
    assert findings(before, reloaded) == {ROUNDED, "table shop.prices: lower history"}
    changes = CHANGES | {
        "SET DEFAULT ROLE NONE FOR clerk": "account clerk@%: default roles",
        "ALTER SEQUENCE own RESTART": "sequence shop.own: lower position",
    }
    database.run(";".join(changes))
    assert findings(reloaded, database.read("contents")) == set(changes.values())


def test_mysql_is_read_written_and_watched(build_images, start):
    """This is one test, because MySQL is slow to initialise."""
    build_images("build-newer")
    variables = {name.replace("MARIADB", "MYSQL"): value for name, value in SHOP.items()}
    database = start("mysql", image="cases/mysql:1", **variables)
    assert database.detect() == ["mysql"]
    database.run(SCHEMA + MORE_SCHEMA + "SET DEFAULT ROLE reader TO clerk")
    before = database.read_healthy()
    database.run("ALTER USER renewed IDENTIFIED BY 'y'")
    database.run(database.shell(RELOAD.format(dump="mysqldump --set-gtid-purged=OFF")))
    reloaded = database.read_healthy()
    assert findings(before, reloaded) == {ROUNDED}
    assert differences(before, reloaded) == set()

    changes = CHANGES | {
        "SET DEFAULT ROLE NONE TO clerk": "account clerk@%: default roles",
        "ALTER TABLE orders ALTER CHECK cheap NOT ENFORCED": "constraint shop.orders.cheap: whether it is enforced",
    }
    database.run(";".join(changes))
    changed = database.read("contents")
    assert findings(reloaded, changed) == set(changes.values())
    database.run(";".join(LOSSES))
    after = database.read("contents")
    assert differences(changed, after) == set(LOSSES.values())
    assert [(each.updates, each.deletes) for each in after.tables if each.name == "table shop.orders"] == [(1, 0)]

    copy = "cp /var/lib/mysql/shop/t.ibd /tmp"
    with database.writing() as writer:
        assert database.copier(copy) == "cp"
        locked = f"mysql -uroot --commands --system-command -e 'FLUSH TABLES WITH READ LOCK;\nsystem {copy}'"
        assert database.copier(locked) == ""
        writer.wait()
    first, last = database.read_healthy().writes
    assert first == last
    assert set(writer.numbers) <= {n for low, high in first for n in range(low, high + 1)}
    database.run("SET GLOBAL read_only = 1")
    assert "read-only" in database.read("try_write", choices=before.choices).unusable


def test_restored_dump_is_identical_and_each_loss_is_named(start):
    original, restored = (start("mysql", **SHOP) for _ in range(2))
    assert original.detect() == ["mysql"]
    original.run(SCHEMA)
    original.run("CREATE SEQUENCE s; CREATE TABLE numbered (n INT DEFAULT NEXTVAL(s)); INSERT INTO numbered VALUES ()")
    before = original.read_healthy()
    original.shell("mkdir /var/lib/mysql/dumps")
    assert differences(before, original.read_healthy()) == set()
    restored.shell("mariadb -uroot", original.shell("mariadb-dump -uroot -RE --skip-add-locks --databases mysql shop"))
    assert "account clerk@%" in differences(before, restored.read("contents"))
    restored.run("FLUSH PRIVILEGES")
    assert differences(before, restored.read_healthy()) == set()

    restored.run(";".join([*LOSSES, "ALTER SEQUENCE s RESTART", "ALTER USER shop IDENTIFIED BY 'other'"]))
    after = restored.read("contents", "try_login", choices=before.choices)
    assert differences(before, after) == set(LOSSES.values())
    assert after.counters_behind == ["sequence shop.s"]
    assert after.unusable == "user shop: the login was refused (error 1045)"
    assert all(table.shares_counters and table.updates >= 3 for table in after.tables)
    assert changed_columns(before, after, "table shop.orders") == ("note",)


def test_writer_survives_dumps_and_only_unlocked_copies_are_reported(start):
    database = start("mysql", **SHOP)
    database.run("CREATE TABLE middle (n INT)")
    copy = "cp /var/lib/mysql/shop/middle.ibd /tmp"
    with database.writing() as writer:
        assert database.copier("for n in $(seq 30); do mariadb-dump -uroot shop > /var/lib/mysql/dump.sql; done") == ""
        assert database.copier(f"mariadb -uroot -e 'FLUSH TABLES WITH READ LOCK'; {copy}") == "cp"
        for lock in (
            "FLUSH TABLES WITH READ LOCK",
            "BACKUP STAGE START; BACKUP STAGE BLOCK_COMMIT",
            "FLUSH TABLES shop.middle FOR EXPORT",
        ):
            assert database.copier(f"mariadb -uroot -e '{lock};\nsystem {copy}'") == "", lock
        database.restart()
        writer.wait()
    reading = database.read_healthy()
    assert reading.writes[0] == reading.writes[1]
    assert set(writer.numbers) <= {n for low, high in reading.writes[0] for n in range(low, high + 1)}
    assert [(table.name, table.updates, table.deletes) for table in reading.tables] == [("table shop.middle", 0, 0)]
    names = ("ddl.log", "db1-slow.log", "shop/#sql-1.ibd", "my.cnf", "keyfile.enc", "dump.sql")
    own = [name for name in names if any(fnmatchcase(f"/var/lib/mysql/{name}", each) for each in reading.files)]
    assert own == ["ddl.log", "db1-slow.log", "shop/#sql-1.ibd"]


def test_damaged_and_missing_files_are_corrupt(start):
    database = start("mysql", MARIADB_ROOT_PASSWORD="root's", **SHOP)
    database.run(";".join(f"CREATE TABLE {name} SELECT seq FROM seq_1_to_5000" for name in ("corrupt", "torn", "gone")))
    docker("stop", database.id)
    (database.volume / "shop/gone.ibd").unlink()
    torn, value = database.volume / "shop/torn.ibd", (2500).to_bytes(8)
    assert value in torn.read_bytes()
    torn.write_bytes(torn.read_bytes().replace(value, b"\xff" * 8))
    database.restart()
    for flag in ("integrity", "contents"):
        reading = database.read(flag)
        assert (reading.corrupt, reading.skipped) == (["table shop.gone", "table shop.torn"], {})


@pytest.mark.nightly
def test_random_root_password_leaves_the_applications_view(start):
    command = ("--port=3399", "--socket=/tmp/other.sock")
    database = start("mysql", *command, MARIADB_RANDOM_ROOT_PASSWORD="1", MYSQL_UNIX_PORT="/nowhere", **SHOP)
    reading = database.read("contents", "integrity", "try_write")
    assert (list(reading.objects), list(reading.skipped), reading.unusable) == (["database shop"], ["accounts"], "")
    assert database.read(admin=Account("root", "wrong")).problem == "denied"
    assert database.copier("cp /var/lib/mysql/ibdata1 /tmp") == "cp"


@pytest.mark.nightly
def test_password_that_only_the_first_start_knew_is_no_login(build_images, start):
    build_images("build-newer")
    database = start(
        "mysql",
        image="cases/mysql:1",
        MYSQL_RANDOM_ROOT_PASSWORD="1",
        **{name.replace("MARIADB", "MYSQL"): value for name, value in SHOP.items()},
    )
    pid = docker("inspect", "--format={{.State.Pid}}", database.id).strip()
    assert b"MYSQL_ROOT_PASSWORD=" in Path(f"/proc/{pid}/environ").read_bytes()
    choices = database.read().choices
    database.restart()
    assert (choices["admin"], database.read(choices=choices).problem) == ("shop", "")


@pytest.mark.nightly
def test_server_without_variables_is_written_as_root(start):
    database = start("mysql")
    database.run("CREATE DATABASE a; CREATE DATABASE b; CREATE TABLE b.t (n INT, required INT NOT NULL)")
    assert database.read_healthy().choices == {
        "admin": "root",
        "application": "root",
        "database": "b",
        "route": "local",
    }
    with database.writing():
        database.read_healthy()


@pytest.mark.nightly
def test_bitnami_replica_is_read_with_the_primarys_password(start):
    database = start("mysql", MARIADB_MASTER_ROOT_PASSWORD="primary", MARIADB_DATABASE="shop")
    database.read_healthy()
    database.run(
        "DELETE FROM mysql.global_priv WHERE user = 'root' AND host <> 'localhost'; FLUSH PRIVILEGES;"
        "ALTER USER root@localhost IDENTIFIED BY 'primary'"
    )
    assert database.read("contents").problem == ""
