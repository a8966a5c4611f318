"""The scripts of docs/recipes.md, against real servers. Labelled containers stand for tasks.

The cases in tools/nightly/databases/recipes.toml run the same scripts in a swarm.
"""

import gzip
import os
import re
import shutil
import struct
import subprocess
import uuid
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field, replace
from pathlib import Path

import pytest

from product.checkout import ROOT
from product.databases import CLIENTS, databases, differences, docker, wait_for
from swarmdrill._internal.execution.error_lines import find_error_lines, is_harmless

RECIPES = ROOT / "examples" / "recipes"
LABEL = "--label=com.docker.swarm.service.name="


def run(script, *words, **variables):
    return subprocess.run(
        [RECIPES / f"{script}.sh", *words],
        env=os.environ | {"LC_ALL": "C"} | variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        errors="replace",
        timeout=600,
    )


def succeed(*words, **variables):
    result = run(*words, **variables)
    assert result.returncode == 0, result.stdout
    assert [line for line in find_error_lines(result.stdout) if not is_harmless(line)] == []
    return result.stdout


def refuse(*words, **variables):
    result = run(*words, **variables)
    assert result.returncode, result.stdout
    return result.stdout


def doubt(*words):
    """Run a backup that must save everything and exit 1. Return the lines of its faults, and remove it."""
    result = run(*words)
    assert result.returncode == 1, result.stdout
    backup = Path(re.search("The backup is in (.*), but", result.stdout)[1])
    faults = (backup / "doubts").read_text()
    assert faults in result.stdout
    shutil.rmtree(backup)
    return faults.splitlines()


def swap(*words):
    """Swap, and return the directory that was kept."""
    return Path(re.search(r"\(backup: '(.*)'\)", succeed("swap", *words))[1])


def describe_files(directory):
    """Return the content and metadata of everything in the directory."""
    files = {}
    for path in (directory, *directory.rglob("*")):
        status = path.stat()
        attributes = {name: os.getxattr(path, name) for name in os.listxattr(path)}
        is_sparse = status.st_blocks * 512 < status.st_size
        content = (hash(path.read_bytes()), status.st_mtime_ns, status.st_nlink, is_sparse) if path.is_file() else None
        files[path.relative_to(directory)] = (status.st_uid, status.st_gid, status.st_mode, attributes, content)
    return files


@dataclass(frozen=True)
class Case:
    """A server, and its statements before and after the backup."""

    recipe: str
    image: str
    target: str
    client: str
    saved: str
    newer: str
    cut: Callable[[bytes], int] | None = None
    """The hardest place to notice that a dump broke off."""
    variables: dict[str, str] = field(default_factory=dict)
    command: tuple[str, ...] = ()
    options: tuple[str, ...] = ()
    arguments: tuple[str, ...] = ()
    build: tuple[str, ...] = ("build",)
    setup: str = ""
    check: str = ""
    dump_of_a_part: str = ""


POSTGRESQL = Case(
    "postgresql",
    "pg",
    "/var/lib/postgresql/data",
    CLIENTS["postgresql"],
    saved="""create role clerk login password 'y'; create database gis owner clerk is_template true;
        create table notes (line text); insert into notes values ('CREATE ROLE postgres;'), ('DROP ROLE clerk;');
        create table orders (id serial primary key); insert into orders select from generate_series(1, 100);
        alter table orders owner to clerk; grant select on notes to clerk;
        alter database postgres set timezone = 'UTC+9'; alter system set work_mem = '9MB';
        alter role all set lock_timeout = '7min';""",
    newer="create database reports owner clerk; insert into orders default values;",
    cut=lambda dump: dump.index(b"\n41\n") + 1,
    variables={"POSTGRES_PASSWORD": "x"},
    check="""psql -U "${POSTGRES_USER:-postgres}" -At -c 'show work_mem' -c 'show timezone' \
        -c 'show lock_timeout' postgres | xargs | grep -x '9MB UTC+9 7min'""",
    dump_of_a_part="pg_dumpall --globals-only",
)
MYSQL = Case(
    "mysql",
    "mysql",
    "/var/lib/mysql",
    CLIENTS["mysql"],
    saved="""alter database shop collate utf8mb4_bin;
        create table orders (id serial, note text, data blob, weight float, total double);
        insert into orders values (1, '🙂', 0x00ff, 1.1, 0.1e0 + 0.2e0);
        set sql_mode = 'ALLOW_INVALID_DATES';
        create table days (day date, state enum('open', 'paid'), name text charset cp932,
            code text charset utf16, j json);
        insert into days values ('2024-02-30', 'paid', '日本', '🙂', json_object('price', 1.25, 'at', now()));
        create procedure total() select count(*) from orders;
        create event tidy on schedule every 1 day disable do select 1;
        create user clerk identified by 'y'; grant select on shop.* to clerk;""",
    newer="insert into orders values ();",
    cut=lambda dump: dump.index(b"INSERT INTO `orders`"),
    variables={"MYSQL_DATABASE": "shop", "MYSQL_USER": "shop", "MYSQL_PASSWORD": "y"},
    command=("--lower-case-table-names=1",),
    check=f"{CLIENTS['mysql']} -e 'select day from days' | grep -x 2024-02-30",
    build=("build-newer",),
)
MARIADB = replace(
    MYSQL,
    image="maria",
    build=("build",),
    command=(),
    variables={**MYSQL.variables, "MARIADB_ROOT_PASSWORD": "a b"},
    saved=f"""{MYSQL.saved} create table prices (price int) with system versioning;
        insert into prices values (1); update prices set price = 2; update prices set price = 3;""",
    check=f"""healthcheck.sh --connect --innodb_initialized; {MYSQL.check}
        {CLIENTS["mysql"]} -e 'select count(*) from prices for system_time all' | grep -x 3""",
    dump_of_a_part="MYSQL_PWD=$MARIADB_ROOT_PASSWORD mariadb-dump -uroot -B shop",
)
REDIS = Case(
    "redis",
    "redis",
    "/data",
    CLIENTS["redis"],
    saved="config set repl-diskless-sync-delay 0\nset name shop\nrpush orders 1 2 3",
    newer="set newer 1",
    cut=lambda dump: -9,
    command=("--appendonly", "yes"),
)
NO_CHECKPOINT = ".dbconfig no_ckpt_on_close on\n"
SQLITE = Case(
    "sqlite",
    "tools",
    "/data",
    CLIENTS["sqlite"],
    saved=f"{NO_CHECKPOINT}pragma journal_mode=wal; create table orders as select 'paid' as state;",
    newer=f"{NO_CHECKPOINT}create table newer as select 1 as n;",
    command=("sh", "-c", "trap exit TERM; sleep 900 & wait"),
    arguments=("/data/app.db",),
    setup="echo x > /data/attachment; chown -R 123:45 /data; chmod 640 /data/app.db",
    check="test -s /data/attachment; stat -c %u:%g:%a /data/app.db | grep 123:45:640",
)
MONGO_LOGIN = "--quiet -u root -p x --authenticationDatabase admin"
CASES = {
    "postgresql": POSTGRESQL,
    "mariadb": MARIADB,
    "redis": REDIS,
    "sqlite": SQLITE,
    "mongodb": Case(
        "mongodb",
        "mongo",
        "/data/db",
        f"mongo {MONGO_LOGIN} shop",
        saved="""db.orders.insertMany([{n: NumberLong(1)}, {n: 2}]); db.orders.createIndex({n: 1}, {unique: true});
            db.runCommand({collMod: 'orders', validator: {n: {$gt: 1}}});
            db.createRole({role: 'reader', roles: ['read'], privileges: []});
            db.createUser({user: 'clerk', pwd: 'y', roles: ['reader']})""",
        newer="db.orders.insertOne({n: 3})",
        cut=lambda archive: archive.rindex(b"\xff" * 4, 0, -4) + 4,
        variables={"MONGO_INITDB_ROOT_USERNAME": "root", "MONGO_INITDB_ROOT_PASSWORD": "x"},
        build=("build-mongo", "mongo"),
        check="mongo --quiet -u clerk -p y shop --eval 'assert.eq(db.orders.getIndexes().length, 2)'",
        dump_of_a_part=f"mongodump {MONGO_LOGIN} --archive --db=shop",
    ),
}
VARIANTS = {
    "postgresql-subdirectory": replace(
        POSTGRESQL,
        variables={
            "POSTGRES_PASSWORD": "x",
            "POSTGRES_USER": "my-shop",
            "POSTGRES_DB": "shop",
            "POSTGRES_INITDB_ARGS": "--data-checksums",
            "PGDATA": "/var/lib/postgresql/data/my data",
        },
        setup='echo x > "$PGDATA/../report"',
        check=f"""{POSTGRESQL.check}; test -s "$PGDATA/../report"
            psql -U my-shop -Atc 'show data_checksums' shop | grep -x on""",
    ),
    "postgresql-18": replace(POSTGRESQL, image="pg18", target="/var/lib/postgresql", build=("build-newer",)),
    "mysql": MYSQL,
    "redis-8-snapshot": replace(REDIS, image="redis8", command=("--dbfilename", "cache.rdb")),
    "valkey": replace(REDIS, image="valkey", build=("build-newer",)),
}


@contextmanager
def volume_with(*options):
    name = docker("volume", "create", *(f"--opt={option}" for option in options), f"recipe_{uuid.uuid4().hex}").strip()
    try:
        yield name
    finally:
        docker("volume", "rm", name)


@contextmanager
def task_with(source, mode="rw"):
    """Run a task that mounts a volume or a directory, and yield the name of its service."""
    service = f"recipe_{uuid.uuid4().hex}"
    options = ("--detach", "--network=none", f"--name={service}", LABEL + service, f"--volume={source}:/data:{mode}")
    docker("run", *options, "cases/tools:1", "sleep", "900")
    try:
        yield service
    finally:
        docker("rm", "--force", service)


class Service:
    """A server that is labelled as a service's task, with a volume of the same name."""

    def __init__(self, case, name, start):
        self.case, self.name = case, name
        options = [LABEL + name, f"--mount=src={name},dst={case.target}", *case.options]
        self.server = start(
            case.recipe, *case.command, image=f"cases/{case.image}:1", options=options, **case.variables
        )
        self.execute(case.saved)
        self.server.shell(case.setup)
        self.data = self.server.volume

    def execute(self, statements):
        self.server.shell(self.case.client, statements + "\n")

    def backup_command(self, destination):
        return (self.case.recipe, "backup", self.name, self.name, destination, *self.case.arguments)

    def swap_and_start(self, *directory):
        docker("stop", "-t", "120", self.server.id)
        kept = swap(self.name, *directory)
        self.server.restart()
        return kept

    def list_bad_dumps(self, dump):
        """Return dumps that another tool may have left, each of which is a valid gzip file."""
        bad = {"empty": b"", "partial": dump[: self.case.cut(dump)]}
        if self.case.dump_of_a_part:
            bad["of a part"] = self.server.shell(self.case.dump_of_a_part).encode(errors="surrogateescape")
        if self.case.recipe in ("postgresql", "mysql"):
            bad["bad statement"] = b"SELECT no_such_column;\n" + dump
        return bad


@pytest.fixture
def serve(build_images):
    with ExitStack() as stack:

        def serve(case):
            build_images(*case.build)
            if case.recipe == "sqlite" and not shutil.which("sqlite3"):
                pytest.skip("needs sqlite3")
            volume = stack.enter_context(volume_with())
            return Service(case, volume, stack.enter_context(databases()))

        yield serve


@pytest.mark.parametrize("name", [*CASES, *(pytest.param(name, marks=pytest.mark.nightly) for name in VARIANTS)])
def test_restore_is_exact_and_can_be_undone(serve, tmp_path, name):
    case, backup = (CASES | VARIANTS)[name], tmp_path / "last night"
    service = serve(case)
    succeed(*service.backup_command(backup))
    saved = service.server.read("contents")
    service.execute(case.newer)
    newer = service.server.read("contents")
    assert differences(saved, newer)

    succeed(case.recipe, "prepare", service.name, backup)
    assert not differences(newer, service.server.read("contents"))
    kept = service.swap_and_start()
    service.server.shell(case.check)
    assert not differences(saved, service.server.read_healthy())

    service.swap_and_start(kept)
    assert not differences(newer, service.server.read("contents"))


@pytest.mark.nightly
@pytest.mark.parametrize("name", [name for name, case in CASES.items() if case.cut])
def test_bad_dump_leaves_nothing_to_swap(serve, tmp_path, name):
    service, backup = serve(CASES[name]), tmp_path / "backup"
    succeed(*service.backup_command(backup))
    succeed(service.case.recipe, "prepare", service.name, backup)
    dump = backup / "dump.gz"
    for damage, content in service.list_bad_dumps(gzip.decompress(dump.read_bytes())).items():
        dump.write_bytes(gzip.compress(content))
        output = refuse(service.case.recipe, "prepare", service.name, backup)
        assert ("no_such_column" in output) == (damage == "bad statement"), output
        assert [path for path in service.data.parent.iterdir() if path.is_dir()] == [service.data], damage
    refuse("swap", service.name)


@pytest.mark.nightly
@pytest.mark.parametrize("name", ["mariadb", "mysql"])
def test_values_that_a_dump_would_change_are_named(serve, tmp_path, name):
    statements = {
        "mariadb": "create table odd (n text default '🙂') charset utf8mb4;",
        "mysql": "create table odd as select json_object('price', 12345678901234567.89) as n;",
    }
    service = serve((CASES | VARIANTS)[name])
    service.execute(f"""{statements[name]} create table sys.mine (n int);
        create table votes (vote enum('👍', '👎') collate utf8mb4_bin, name text charset cp932, lat float);
        insert into votes values ('👍', _cp932 x'ED40', 35.681236);""")
    subjects = [line.partition(":")[0] for line in doubt(*service.backup_command(tmp_path / "backup"))[1:]]
    assert sorted(subjects) == ["shop.odd.n", "shop.votes.lat", "shop.votes.name", "shop.votes.vote", "sys.mine"]


def test_mariadb_backup_fails_if_its_dump_would_change_data(serve, tmp_path):
    service = serve(MARIADB)
    service.execute("""create table `my sites` (lat float, exact float);
        insert into `my sites` values (35.681236, 0.25);
        create table totals (total float) with system versioning;
        insert into totals values (12345.67); update totals set total = 1;
        create table visits (n int) engine = MyISAM;""")
    subjects = [line.partition(":")[0] for line in doubt(*service.backup_command(tmp_path / "backup"))[1:]]
    assert sorted(subjects) == ["shop.my sites.lat", "shop.totals.total", "shop.visits"]

    # The page's remedies.
    service.execute("alter table `my sites` modify lat double; drop table totals; alter table visits engine = InnoDB;")
    refuse(*service.backup_command(tmp_path / "backup"), MYSQL_PWD="wrong")
    assert not list(tmp_path.iterdir())
    succeed(*service.backup_command(tmp_path / "backup"))


@pytest.mark.nightly
def test_database_moves_out_of_its_anonymous_volume_and_tablespace(serve, tmp_path):
    old, new = serve(replace(POSTGRESQL, target="/var/lib/postgresql")), serve(POSTGRESQL)
    old.server.shell("mkdir /fast; chown postgres /fast")
    old.execute("create tablespace fast location '/fast'; create table quick tablespace fast as select 7 as n;")
    assert "PG_VERSION" in refuse(*old.backup_command(tmp_path / "backup"))
    (anonymous,) = re.findall(
        "[0-9a-f]{64}", docker("inspect", "--format={{range .Mounts}}{{.Name}} {{end}}", old.server.id)
    )
    succeed("postgresql", "backup", old.name, anonymous, tmp_path / "backup")
    succeed("postgresql", "prepare", new.name, tmp_path / "backup")
    new.swap_and_start()
    assert new.server.run("select n from quick") == "7"


@pytest.mark.nightly
def test_read_only_database_is_restored(serve, tmp_path):
    service = serve(POSTGRESQL)
    service.execute("alter database postgres set default_transaction_read_only = on;")
    succeed(*service.backup_command(tmp_path / "backup"))
    succeed("postgresql", "prepare", service.name, tmp_path / "backup")
    service.swap_and_start()
    assert service.server.run("select count(*) from orders; show transaction_read_only") == "100\non"


def run_block(containing, replacements):
    """Run the page's block that has this text, with other names."""
    page = (ROOT / "docs" / "recipes.md").read_text(encoding="utf-8")
    (block,) = (block for block in re.findall("(?s)```sh\n(.*?)```", page) if containing in block)
    for old, new in replacements.items():
        block = block.replace(old, str(new))
    subprocess.run(["bash", "-c", block], cwd=RECIPES, check=True, timeout=600)


@pytest.mark.nightly
def test_page_restores_another_tools_dump_on_a_newer_version(serve, tmp_path):
    old = serve(POSTGRESQL)
    new = serve(replace(VARIANTS["postgresql-18"], saved=""))
    (tmp_path / "all.sql").write_text(old.server.shell("pg_dumpall"))
    run_block("DUMP", {"DUMP": tmp_path / "all.sql", "/srv/backup": tmp_path, "app_db": new.name, "app_data": new.name})
    new.swap_and_start()
    assert new.server.run("set role clerk; select count(*) from orders") == "100"


def test_page_restores_another_tools_archive(tmp_path):
    data, archive = tmp_path / "data", tmp_path / "files.tar"
    data.mkdir()
    (data / ".hidden").touch()
    saved = describe_files(data)
    subprocess.run(["tar", "--format=posix", "-cf", archive, "-C", data, "."], check=True)
    (data / ".hidden").unlink()
    run_block("ARCHIVE", {"ARCHIVE": archive, "/var/lib/docker/volumes/app_data/_data": data})
    swap(data, f"{data}.unpacked")
    assert describe_files(data) == saved


def test_database_is_saved_as_files_only_when_stopped(serve, tmp_path):
    service = serve(POSTGRESQL)
    assert "./global/pg_control" in doubt("files", "backup", service.name, service.name, tmp_path / "backup")
    refuse("files", "backup", "--stopped", service.name, tmp_path / "backup")
    service.execute("alter database gis allow_connections false;")
    assert doubt(*service.backup_command(tmp_path / "backup"))[1:] == ["gis"]
    service.execute("alter database gis allow_connections true;")
    assert not list(tmp_path.iterdir())

    saved = service.server.read("contents")
    docker("stop", service.server.id)
    succeed("files", "backup", "--stopped", service.name, tmp_path / "backup")
    refuse("postgresql", "prepare", service.name, tmp_path / "backup")
    succeed("files", "prepare", service.name, tmp_path / "backup")
    service.swap_and_start()
    assert not differences(saved, service.server.read_healthy())


@pytest.mark.nightly
def test_passwords_are_read_from_a_secret_or_the_environment(serve, tmp_path):
    (tmp_path / "secret").write_text("a b\n")
    variables = {"MYSQL_DATABASE": "shop", "MARIADB_ROOT_PASSWORD_FILE": "/run/secrets/root"}
    options = (f"--volume={tmp_path}/secret:/run/secrets/root:ro",)
    maria = serve(replace(MARIADB, variables=variables, options=options, client="mariadb -uroot '-pa b' shop"))
    succeed(*maria.backup_command(tmp_path / "maria"))
    redis = serve(replace(REDIS, saved=f"{REDIS.saved}\nconfig set requirepass x"))
    refuse(*redis.backup_command(tmp_path / "redis"))
    succeed(*redis.backup_command(tmp_path / "redis"), REDISCLI_AUTH="x")


def test_redis_saves_other_files_and_names_a_second_server(serve, tmp_path):
    service, backup = serve(REDIS), tmp_path / "backup"
    service.server.shell("mkdir /data/queue; echo 1 | tee /data/temp-readings.csv > /data/queue/dump.rdb")
    assert doubt(*service.backup_command(backup))[-2] == "./queue/dump.rdb"
    service.server.shell("rm /data/queue/dump.rdb")
    succeed(*service.backup_command(backup))
    succeed("redis", "prepare", service.name, backup)
    prepared = Path(f"{service.data}.prepared")
    files = {str(path.relative_to(prepared)) for path in prepared.rglob("*") if path.is_file()}
    assert files == {"appendonly.aof", "dump.rdb", "temp-readings.csv"}


def test_an_odd_file_is_named_and_everything_is_saved(build_images, tmp_path):
    data, backup = tmp_path / "data", tmp_path / "backup"
    data.mkdir()
    (data / "photo").write_text("saved")
    (data / "map").write_bytes(b"SQLite format 3\0")
    saved = describe_files(data)
    with task_with(data) as service:
        assert "./map" in refuse("files", "backup", service, data, backup).splitlines()
    (data / "photo").unlink()
    assert "./map" in refuse("files", "prepare", data, backup).splitlines()
    swap(data)
    assert describe_files(data) == saved


def test_a_file_that_changes_is_named(build_images, tmp_path):
    data = tmp_path / "data"
    data.mkdir()
    (data / "log").write_bytes(os.urandom(20_000_000))
    with (
        task_with(data) as service,
        subprocess.Popen(["sh", "-c", "while sleep 0.01; do echo >> log; done"], cwd=data) as writer,
    ):
        try:
            (fault,) = doubt("files", "backup", service, data, tmp_path / "backup")
        finally:
            writer.kill()
    assert "./log: file changed" in fault


BUSY_MONGODB = replace(
    CASES["mongodb"],
    saved="""db.tokens.createIndex({user: 1}, {unique: true}); db.tokens.createIndex({at: -1}, {name: 'a }" b'});
        db.tokens.insertMany(Array.from({length: 50000}, (_, user) => ({user, token: 'x'.repeat(300)})));
        db.createCollection('my users', {collation: {locale: 'de'}});
        db['my users'].createIndex({name: 1}, {unique: true, partialFilterExpression: {n: {$gt: NumberLong(5)}}});
        db['my users'].createIndex({mail: 1}, {collation: {locale: 'simple'}});
        db.createCollection('readings', {timeseries: {timeField: 'at', metaField: 'm'}});
        db.readings.createIndex({m: 1, at: 1}); db.readings.insertOne({at: new Date(), m: 1});
        db.createView('recent', 'tokens', [])""".replace("\n", ""),
)
# A login replaces a token, either with a new _id or with the same.
LOGINS = """for (let user = 0; !db.stop.findOne(); user++) {
    let old = db.tokens.findOneAndDelete({user});
    db.tokens.insertOne(user % 2 ? old : {user});
    sleep(1);
}"""
LIST_INDEXES = """['tokens', 'my users', 'readings'].forEach(
    name => db[name].getIndexes().forEach(index => print(JSON.stringify(index, ['name', 'unique', 'collation']))))"""


def evaluate(service, script):
    return service.server.shell(f'{service.case.client} --eval "$(cat)"', script).splitlines()


def back_up_during_logins(service, backup):
    with ThreadPoolExecutor() as pool:
        logins = pool.submit(evaluate, service, LOGINS)
        wait_for(lambda: evaluate(service, "db.tokens.countDocuments({token: null})") != ["0"])
        try:
            return succeed(*service.backup_command(backup))
        finally:
            evaluate(service, "db.stop.insertOne({})")
            logins.result()


def test_busy_mongodb_loads_every_document_and_names_the_index_that_it_cannot_build(serve, tmp_path):
    service = serve(BUSY_MONGODB)
    indexes = set(evaluate(service, LIST_INDEXES))
    assert "written to" not in succeed(*service.backup_command(tmp_path / "quiet"))
    assert "The server was written to" in back_up_during_logins(service, tmp_path / "busy")

    result = run("mongodb", "prepare", service.name, tmp_path / "busy")
    assert result.returncode == 1
    assert re.findall(r'(?m)^(.*) has all its documents.*"name":"(\w+)"', result.stdout) == [("shop.tokens", "user_1")]
    service.swap_and_start()
    assert set(evaluate(service, LIST_INDEXES)) == indexes - {'{"name":"user_1","unique":true}'}
    # The dump can miss the token that was being replaced as it ended.
    assert int(*evaluate(service, "db.tokens.distinct('user').length")) >= 49999
    assert evaluate(service, "db.readings.find().toArray().length") == ["1"]


def test_busy_replica_set_restores_with_every_index(serve, tmp_path):
    initiate = 'rs.initiate({_id: "rs", members: [{_id: 0, host: "127.0.0.1"}]})'
    script = f"until mongo --eval '{initiate}'; do sleep 1; done & exec docker-entrypoint.sh --replSet rs"
    service = serve(replace(BUSY_MONGODB, variables={}, client="mongo --quiet shop", command=("sh", "-c", script)))
    indexes = set(evaluate(service, LIST_INDEXES))
    assert "written to" not in back_up_during_logins(service, tmp_path / "busy")
    # mongorestore reports each _id that the dump has twice, and the log then corrects that document.
    result = run("mongodb", "prepare", service.name, tmp_path / "busy")
    assert result.returncode == 0, result.stdout
    assert "Loading the documents again" not in result.stdout
    service.swap_and_start()
    assert set(evaluate(service, LIST_INDEXES)) == indexes
    assert evaluate(service, "db.tokens.countDocuments({})") in (["49999"], ["50000"])


def test_replica_set_with_a_login_is_dumped_with_its_log(build_images, tmp_path):
    """The role `backup` cannot read the set's settings, and without a shell only those tell."""
    build_images("build-mongo", "mongo")
    start = """(umask 077; echo onlyForTests > /tmp/key); chown mongodb /tmp/key
        exec docker-entrypoint.sh --replSet rs --keyFile /tmp/key"""
    setup = """rs.initiate({_id: "rs", members: [{_id: 0, host: "127.0.0.1"}]});
        db.createUser({user: "root", pwd: "x", roles: ["root"]}); db.auth("root", "x");
        db.createUser({user: "saver", pwd: "x", roles: ["backup"]})"""
    with volume_with() as name, ExitStack() as stack:
        options = ("--detach", "--network=none", f"--name={name}", LABEL + name, f"--volume={name}:/data/db")
        docker("run", *options, "cases/mongo:1", "sh", "-c", start)
        stack.callback(docker, "rm", "--force", "--volumes", name)
        docker("exec", name, "sh", "-c", f"until mongo admin --eval '{setup}'; do sleep 1; done")
        succeed("mongodb", "backup", name, name, tmp_path / "saver", MONGO_USER="saver", MONGO_PASSWORD="x")
        docker("exec", name, "rm", "/usr/local/bin/mongo")
        succeed("mongodb", "backup", name, name, tmp_path / "no shell", MONGO_USER="root", MONGO_PASSWORD="x")
        assert sorted(path.parent.name for path in tmp_path.glob("*/oplog")) == ["no shell", "saver"]
        result = run("mongodb", "prepare", name, tmp_path / "saver")
        assert result.returncode == 0, result.stdout


def test_mongodb_dump_that_prepare_would_refuse_is_not_called_saved(serve, tmp_path):
    service = serve(CASES["mongodb"])
    (fault,) = doubt(*service.backup_command(tmp_path / "backup"), "--gzip")
    assert "cannot load" in fault


@pytest.mark.nightly
def test_mongosh_tells_whether_the_server_was_written_to(serve, tmp_path):
    service = serve(replace(BUSY_MONGODB, image="mongosh", build=("build-mongo", "mongosh")))
    assert "written to" not in succeed(*service.backup_command(tmp_path / "quiet"))
    assert "The server was written to" in back_up_during_logins(service, tmp_path / "busy")


def test_temporary_server_gets_the_services_tunables(serve, tmp_path):
    """MongoDB 8 does not start without them on some kernels. A command that needs them stands for it here."""
    tunables, backup = "glibc.pthread.rseq=1", tmp_path / "backup"
    case = CASES["mongodb"]
    service = serve(replace(case, variables={**case.variables, "GLIBC_TUNABLES": tunables}))
    succeed(*service.backup_command(backup))
    prepare = ("mongodb", "prepare", service.name, backup, "sh", "-c", '[ "$GLIBC_TUNABLES" ] && exec mongod')
    succeed(*prepare)
    (backup / "environment").unlink()  # as in a backup of an earlier version
    assert "did not start" in refuse(*prepare)
    succeed(*prepare, GLIBC_TUNABLES=tunables)


def test_only_a_writable_parent_counts_as_a_user(build_images, tmp_path):
    data = tmp_path / "app/db"
    data.mkdir(parents=True)
    (data / "photo").touch()
    with task_with(data.parent):
        refuse("files", "backup", "--stopped", data, tmp_path / "backup")
    with task_with(data.parent, "ro"):
        succeed("files", "backup", "--stopped", data, tmp_path / "backup")


def test_sqlite_needs_every_database_of_the_volume(serve, tmp_path):
    service, backup = serve(SQLITE), tmp_path / "backup"
    service.server.shell("mkdir /data/more; sqlite3 /data/more/b.db", "create table orders as select 'paid';")
    service.server.shell("echo SQLite > /data/more/notes.db")
    assert doubt(*service.backup_command(backup))[1:-1] == ["./more/b.db"]
    refuse(*service.backup_command(backup), "/data/more/missing.db")
    succeed(*service.backup_command(backup), "/data/more/b.db")
    succeed("sqlite", "prepare", service.name, backup)
    service.swap_and_start()
    assert service.server.shell("sqlite3 /data/more/b.db 'select * from orders'") == "paid\n"


@pytest.mark.parametrize("kind", ["directory", "bound volume", "linked volume"])
def test_files_come_back_with_their_metadata(build_images, tmp_path, kind):
    data, backup = tmp_path / "my files", tmp_path / "backup"
    (data / "shared").mkdir(parents=True)
    program = data / "shared/.program"
    program.write_text("older than its directory's default ACL")
    os.chown(program, 123, 45)
    os.chown(data, 123, 45)
    os.link(program, data / "-link")
    subprocess.run(["truncate", "--size=10M", data / "sparse"], check=True)
    # The kernel's forms of `user:33:rw-` and of cap_net_bind_service.
    acl_entries = ((1, 7, -1), (2, 6, 33), (4, 5, -1), (16, 7, -1), (32, 0, -1))
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in acl_entries)
    os.setxattr(data / "sparse", "system.posix_acl_access", acl)
    os.setxattr(data / "shared", "system.posix_acl_default", acl)
    os.setxattr(program, "security.capability", struct.pack("<5I", 0x2000001, 1 << 10, 0, 0, 0))
    os.setxattr(program, "user.origin", b"upload")
    saved = describe_files(data)

    with volume_with(*(("type=none", "o=bind", f"device={data}") if kind == "bound volume" else ())) as name:
        if kind == "linked volume":
            link = Path(docker("volume", "inspect", "--format={{.Mountpoint}}", name).strip())
            link.rmdir()
            link.symlink_to(data)
        source = data if kind == "directory" else name
        with task_with(source) as service:
            succeed("files", "backup", service, source, backup)
        (data / "newer").touch()
        newer = describe_files(data)
        succeed("files", "prepare", source, backup)
        kept = swap(source)
        assert (describe_files(data), describe_files(kept)) == (saved, newer)
        refuse("swap", source)
        if kind == "linked volume":  # Docker would delete the link's target
            link.unlink()
            link.mkdir()


def test_backup_needs_a_task_with_files_and_a_new_name(build_images, tmp_path):
    data, other, backup = tmp_path / "data", tmp_path / "other", tmp_path / "backup"
    other.mkdir()
    (other / "stale").touch()
    with task_with(data) as service:
        refuse("files", "backup", service, data, backup)
        (data / "photo").touch()
        refuse("files", "backup", service[1:], data, backup)
        refuse("files", "backup", service, other, backup)
        refuse("files", "backup", service, data, data / "backup")
        assert sorted(tmp_path.iterdir()) == [data, other]
        succeed("files", "backup", service, data, backup)
        saved = describe_files(backup)
        refuse("files", "backup", service, data, backup)
    assert describe_files(backup) == saved
    assert backup.stat().st_mode & 0o077 == 0


def test_damaged_archive_discards_what_was_prepared_before(tmp_path):
    data, backup = tmp_path / "data", tmp_path / "backup"
    data.mkdir()
    (data / "photo").write_text("saved")
    succeed("files", "backup", "--stopped", data, backup)
    succeed("files", "prepare", data, backup)
    archive = backup / "files.tar.gz"
    archive.write_bytes(archive.read_bytes()[:-5])
    refuse("files", "prepare", data, backup)
    refuse("swap", data)
    refuse("swap", data, backup)
    assert sorted(path for path in tmp_path.iterdir() if path.is_dir()) == [backup, data]


def test_swap_waits_for_a_container_that_mounts_a_part(build_images, tmp_path):
    data, unpacked = tmp_path / "data", tmp_path / "data.unpacked"
    unpacked.mkdir()
    (unpacked / "photo").touch()
    with task_with(data / "part"):
        process = subprocess.Popen([RECIPES / "swap.sh", data, unpacked])
        with pytest.raises(subprocess.TimeoutExpired):
            process.wait(3)
        assert unpacked.exists()
    assert process.wait(60) == 0
    assert (data / "photo").exists()


def test_volume_on_another_device_is_refused(tmp_path):
    with volume_with("type=tmpfs", "device=tmpfs") as name:
        assert name in refuse("files", "prepare", name, tmp_path)
        assert "options" in refuse("swap", name)


@pytest.mark.parametrize("mount_point", ["my data", "my data/videos", "my data2"])
def test_directory_with_a_mount_point_is_not_swapped(tmp_path, mount_point):
    data, backup = tmp_path / "my data", tmp_path / "backup"
    (data / "videos").mkdir(parents=True)
    (data / "photo").touch()
    succeed("files", "backup", "--stopped", data, backup)
    succeed("files", "prepare", data, backup)
    subprocess.run(["mount", "--mkdir", "-t", "tmpfs", "tmpfs", tmp_path / mount_point], check=True)
    try:
        expect = succeed if mount_point == "my data2" else refuse
        expect("swap", data)
        expect("files", "prepare", data, backup)
    finally:
        subprocess.run(["umount", tmp_path / mount_point], check=True)
