"""The agent against a real MongoDB, with each of its shells."""

from functools import partial

import pytest

from product.databases import changed_columns, differences, findings
from swarmdrill._internal.agent.protocol import Account

DOCUMENTS = """
db.orders.insertMany(Array.from({length: 1200}, (_, n) => ({n: n, note: 'é\\n' + n})));
db.orders.createIndex({n: 1, note: -1}, {name: 'by_n', unique: true, background: true});
db.longs.insertOne({_id: 1, n: NumberLong(1)}); db.ints.insertOne({_id: 1, n: NumberInt(1)});
db.blobs.insertOne({data: BinData(0, 'AP8='), pattern: /a/i, price: NumberDecimal('1.10')});
db.sessions.insertOne({at: new Date(4e12)}); db.sessions.createIndex({at: 1}, {expireAfterSeconds: 60});
db.createView('paid', 'orders', [{$match: {n: 1}}]); db.createCollection('checked', {validator: {n: {$gt: 0}}});
db.createRole({role: 'reader', roles: [], privileges: [{resource: {db: 'shop', collection: ''}, actions: ['find']}]});
db.createUser({user: 'clerk', pwd: 'x', roles: ['reader']});
"""
LOSSES = {
    "db.orders.dropIndex('by_n')": "index shop.orders.by_n",
    "db.longs.replaceOne({}, {n: 1})": "rows of collection shop.longs",
    "db.ints.replaceOne({}, {n: 1})": "rows of collection shop.ints",
    "db.blobs.updateOne({}, {$set: {data: BinData(0, 'AD8=')}})": "rows of collection shop.blobs",
    "db.paid.drop()": "view shop.paid",
    "db.runCommand({collMod: 'checked', validator: {}})": "collection shop.checked",
    "db.revokeRolesFromUser('clerk', ['reader'])": "grant of shop.reader to shop.clerk",
}


@pytest.fixture(params=["mongo", pytest.param("mongosh", marks=pytest.mark.nightly)], ids=["old", "new"])
def start_mongodb(request, build_images, start):
    build_images("build-mongo", request.param)
    return partial(start, "mongodb", image=f"cases/{request.param}:1")


def test_restored_dump_is_identical_and_each_loss_is_named(start_mongodb):
    original, restored = start_mongodb(), start_mongodb()
    assert original.detect() == ["mongodb"]
    original.run(DOCUMENTS)
    before = original.read_healthy()
    assert {(table.updates, table.deletes) for table in before.tables} == {(0, 0)}
    assert [expires for *_, expires in original.rows if expires] == [4_000_000_060]
    restored.shell("mongorestore --archive", original.shell("mongodump --archive"))
    assert differences(before, restored.read_healthy()) == set()
    restored.run(";".join(LOSSES))
    after = restored.read("contents")
    assert differences(before, after) == set(LOSSES.values())
    assert {f"rows of {table.name}" for table in after.tables if table.updates} == {
        name for name in LOSSES.values() if name.startswith("rows")
    }
    assert "collection shop.checked: validator" in findings(before, after)
    assert changed_columns(before, after, "collection shop.blobs") == ("data",)
    assert sum(table.rows for table in restored.read("contents", "counts_only").tables) == 1204


def test_partial_index_expires_only_the_documents_that_it_covers(start_mongodb):
    database = start_mongodb()
    database.run("""const unverified = {verified: false, created: {$gt: new Date(0)}};
        db.users.createIndex({created: 1}, {expireAfterSeconds: 60, partialFilterExpression: unverified});
        db.users.insertMany([{verified: true, created: new Date(1e12)}, {verified: false, created: new Date(4e12)}])""")
    before = database.read_healthy()
    assert sorted(expires for *_, expires in database.rows) == [0, 4_000_000_060]
    database.run("db.runCommand({collMod: 'users', index: {name: 'created_1', expireAfterSeconds: 9, hidden: true}})")
    assert findings(before, database.read("contents")) == {
        "index shop.users.created_1: expireAfterSeconds",
        "index shop.users.created_1: hidden",
    }
    assert database.read("contents", ignore=["shop"]).ignored["shop"].rows == {"collection shop.users": 2}


def test_writer_with_a_password_and_copies(start_mongodb):
    database = start_mongodb(MONGO_INITDB_ROOT_USERNAME="boss", MONGO_INITDB_ROOT_PASSWORD="a@b")
    shell, copy = "mongo -u boss -p a@b admin --eval", "cp /data/db/*.wt /tmp"
    with database.writing() as writer:
        assert database.copier(copy) == "cp"
        assert database.copier(f"{shell} 'db.fsyncLock()'; {copy}; {shell} 'db.fsyncUnlock()'") == ""
        database.restart()
        writer.wait()
    reading = database.read_healthy()
    assert (reading.tables, reading.transactions) == ([], False)
    assert set(writer.numbers) <= {n for low, high in reading.writes[1] for n in range(low, high + 1)}
    assert "refused" in database.read("try_login", application=Account("boss", "wrong")).unusable


def test_replica_set_is_written_in_transactions(start_mongodb):
    initiate = """rs.initiate({_id: "rs", members: [{_id: 0, host: "127.0.0.1"}]})"""
    script = f"until mongo --eval '{initiate}'; do sleep 1; done & exec docker-entrypoint.sh --replSet rs"
    database = start_mongodb("sh", "-c", script)
    with database.writing():
        reading = database.read_healthy()
    assert reading.transactions
    assert reading.writes[0] == reading.writes[1] != []


def test_missing_index_entry_is_corrupt(start_mongodb):
    database = start_mongodb("--setParameter=enableTestCommands=1")
    database.run("""db.t.createIndex({n: 1});
        db.adminCommand({configureFailPoint: 'skipIndexNewRecords', mode: 'alwaysOn'}); db.t.insertOne({n: 1})""")
    assert database.read("integrity").corrupt == ["collection shop.t"]


@pytest.mark.nightly
def test_bitnami_secondary_is_read_with_the_primarys_password(start_mongodb):
    database = start_mongodb("--auth", MONGODB_INITIAL_PRIMARY_ROOT_PASSWORD="primary")
    database.run("db.getSiblingDB('admin').createUser({user: 'root', pwd: 'primary', roles: ['root']})")
    assert database.read_healthy().choices["admin"] == "root"
