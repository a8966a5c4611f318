"""The agent against a real Redis."""

import time

import pytest

from product.databases import differences

KEYS = r"""
SET "odd \"key\"\xff\n" "a,b\x00"
SET session ERROR EX 5000
HSET hash b 1 a 2 c 3 d 4 e 5
SADD set a b c d e f
ZADD scores 0.1 a inf b
RPUSH list a "" b
XADD stream 1-1 a b
XGROUP CREATE stream group 0
PFADD visitors a b
FUNCTION LOAD "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
SELECT 3
SET other 1
"""


def test_reloaded_snapshot_is_identical_and_each_loss_shows(start):
    database = start("redis")
    assert database.detect() == ["redis"]
    database.run(f"CONFIG SET hash-max-listpack-entries 0 zset-max-listpack-entries 0\n{KEYS}")
    before = database.read_healthy()
    assert [(table.name, table.rows, table.rewrites) for table in before.tables] == [
        ("database db0", 8, None),
        ("database db3", 1, None),
    ]
    assert [expires for *_, expires in database.rows if expires] == [pytest.approx(time.time() + 5000, abs=60)]
    assert before.lag == 3600
    database.run("PFCOUNT visitors\nEXPIRE session 4000")
    database.restart()
    after = database.read_healthy()
    assert differences(before, after) == set()
    assert {table.rewrites for table in after.tables} == {0}
    for loss, name in {
        "PERSIST session": "rows of database db0",
        "HSET hash a 1 b 2": "rows of database db0",
        "XGROUP DESTROY stream group": "rows of database db0",
        "FUNCTION FLUSH": "routine lib",
        "ACL SETUSER clerk": "account clerk",
    }.items():
        database.run(loss)
        before, after = after, database.read("contents")
        assert differences(before, after) == {name}
    assert [table.rows for table in database.read("contents", "counts_only", ignore=["s*", "db3"]).tables] == [4]
    database.run("CONFIG SET maxmemory 1")
    assert "maxmemory" in database.read("try_write").unusable


def test_writer_with_a_password_and_copies_of_the_log(start):
    script = 'echo "a b" > /tmp/p; exec redis-server --port 7000 --appendonly yes --requirepass "$(cat /tmp/p)"'
    database = start("redis", "sh", "-c", script)
    client = "redis-cli -p 7000 -a 'a b'"
    with database.writing() as writer:
        assert database.copier(f"{client} SAVE; cp dump.rdb /tmp") == ""
        assert database.copier("cp -r /data /tmp") == "cp"
        assert database.copier(f"{client} CONFIG SET auto-aof-rewrite-percentage 0; cp -r /data /tmp") == ""
        database.restart()
        writer.wait()
    reading = database.read_healthy()
    assert (reading.lag, reading.tables[0].rows, reading.writes[0]) == (2, 0, reading.writes[1])
    assert set(writer.numbers) <= {n for low, high in reading.writes[0] for n in range(low, high + 1)}
    database.shell(f"{client} CONFIG SET requirepass unknown")
    assert database.read().problem == "denied"


def test_sentinel_and_client_are_no_database(start):
    # Started as SQLite, for which no server is awaited.
    database = start("sqlite", "sh", "-c", "touch s.conf; redis-server s.conf --sentinel", image="cases/redis:1")
    database.shell(
        "until redis-cli -p 26379 PING; do sleep 0.1; done; redis-cli -p 26379 SUBSCRIBE a > /tmp/out 2>&1 &"
    )
    assert database.detect("/data") == []
