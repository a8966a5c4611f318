"""`init` lists the databases that it recognises, and `certify --check` validates `data.databases`."""

from pathlib import Path

import pytest

from swarmdrill._internal.cli.main import main
from swarmdrill._internal.request.drill_file import read_drill

CHECK = ["certify", "--check", "--stand-in"]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")


def write_stack(services):
    lines = [f"  {name}: {{{settings}}}" for name, settings in services.items()]
    volumes = ", ".join(f"{name}: {{}}" for name in services)
    Path("compose.yaml").write_text("\n".join(["services:", *lines, f"volumes: {{{volumes}}}"]), encoding="utf-8")


def test_init_lists_servers_with_data_but_not_their_clients():
    databases = {
        "pg": "image: 'postgres:18', volumes: ['pg:/var/lib/postgresql']",
        "moved": "image: postgis/postgis, environment: [PGDATA=/db/main], volumes: ['/srv/db:/db']",
        "own": "image: 'registry.example:5000/db', command: --port=1, volumes: ['own:/var/lib/mysql/']",
        "redis": "image: 'valkey/valkey:8', command: [sh, -c, 'exec valkey-server -'], volumes: ['redis:/data']",
        "mongo": "image: bitnami/mongodb, volumes: ['mongo:/bitnami/mongodb']",
        "notes": "image: notes, environment: ['URL=sqlite:////data/app.db?x=1'], volumes: ['notes:/data']",
    }
    others = {
        "cache": "image: redis",
        "dump": "image: postgres, command: 'pg_dump -U postgres', volumes: ['dump:/var/lib/postgresql/data']",
        "copy": "image: restic/restic, volumes: ['pg:/var/lib/postgresql']",
        "sentinel": "image: redis, command: redis-server --sentinel, volumes: ['sentinel:/data']",
        "files": "image: redis/redisinsight, environment: [DB=/tmp/a.sqlite], volumes: ['files:/data']",
        "stopped": "image: mysql, deploy: {replicas: 0}, volumes: ['stopped:/var/lib/mysql']",
    }
    write_stack(databases | others)
    assert main(["init"]) == 0
    listed = {each.service: each.sqlite for each in read_drill(Path("drill.yaml")).spec.data.databases}
    assert listed == {f"app_{name}": None for name in databases} | {"app_notes": "/data/app.db"}


@pytest.mark.parametrize(
    ("setting", "error"),
    [
        ("data: {databases: [db]}", ""),
        ("data: {databases: [{service: app_db, max_lag: 5m, admin: {user: root, password: 007}}]}", ""),
        ("data: {databases: [bd]}", "do not use bd"),
        ("data: {databases: [db, {service: db}]}", "duplicate entry: db"),
        ("data: {databases: [{service: db, sqlite: app.db}]}", "absolute path"),
        ("data: {databases: [{service: db, ignore: ['*.*']}]}", "must name something"),
        ("data: {databases: [{service: db, admin: {password: a, password_file: /b}}]}", "not both"),
        ("data: {databases: [{service: db, writter: false}]}", "writter"),
        ("data: {queries: [{service: db, exec: a, name: x}, {service: db, exec: b, name: x}]}", "duplicate entry: x"),
        ("rounds: 2\ndisasters: [new-machines]", "cannot be repeated"),
    ],
)
def test_check(capsys, setting, error):
    write_stack({"db": "image: postgres, volumes: ['db:/var/lib/postgresql/data']"})
    drill = f"version: 1\nstack: compose.yaml\nbackup: [{{run: ls}}]\nrestore: [{{run: ls}}]\n{setting}\n"
    Path("drill.yaml").write_text(drill, encoding="utf-8")
    assert main(CHECK) == (2 if error else 0)
    printed = capsys.readouterr().err
    assert error in printed
    assert error or "does not check these volumes" not in printed


def test_init_knows_other_images_and_built_in_sqlite(capsys):
    databases = {
        "spilo": "image: zalando/spilo-16, volumes: ['spilo:/home/postgres/pgdata']",
        "maria": "image: lscr.io/linuxserver/mariadb, volumes: ['maria:/config']",
        "percona": "image: percona/percona-distribution-postgresql, volumes: ['percona:/data/db']",
        "rebuilt": "image: ours/shop-mongo, volumes: ['rebuilt:/data/db']",
        "conf": "image: redis, command: /etc/redis.conf, volumes: ['conf:/data']",
        "run": "image: bitnami/redis, command: /opt/bitnami/scripts/redis/run.sh -x, volumes: ['run:/bitnami']",
        "warden": "image: vaultwarden/server, volumes: ['warden:/data']",
        "prisma": "image: ours/app, environment: ['DATABASE_URL=file:/data/x.db'], volumes: ['prisma:/data']",
    }
    others = {
        "settings": "image: mariadb, volumes: ['settings:/config']",
        "bolt": "image: ours/app, environment: [STORE=/data/db/x.db], volumes: ['bolt:/data/db']",
        "gitea": "image: gitea/gitea, environment: [GITEA__database__DB_TYPE=postgres], volumes: ['gitea:/data']",
        "kuma": "image: louislam/uptime-kuma, depends_on: [maria], volumes: ['kuma:/app/data']",
        "grafana": "image: grafana/grafana, volumes: ['grafana:/etc/grafana']",
        "couch": "image: couchdb, volumes: ['couch:/opt/couchdb/data']",
    }
    write_stack(databases | others)
    assert main(["init"]) == 0
    listed = {each.service: each.sqlite for each in read_drill(Path("drill.yaml")).spec.data.databases}
    assert listed == {f"app_{name}": None for name in databases} | {"app_prisma": "/data/x.db"}
    output = capsys.readouterr().out
    assert "built-in SQLite: app_warden." in output
    assert "app_couch runs CouchDB" in output


@pytest.mark.parametrize(("tag", "below", "is_refused"), [(18, "/data", True), (18, "", False), (17, "/data", False)])
def test_a_mount_that_postgres_refuses_is_named(tag, below, is_refused, capsys):
    write_stack({"db": f"image: 'postgres:{tag}', volumes: ['db:/var/lib/postgresql{below}']"})
    assert main(["init"]) == 0
    assert ("does not start" in capsys.readouterr().out) == is_refused


def test_init_drafts_a_change_and_a_query_for_known_servers(capsys):
    write_stack(
        {
            "metrics": "image: prom/prometheus, volumes: ['/srv/rules:/etc/prometheus', 'metrics:/prometheus']",
            "keys": "image: ours, command: 'etcd --data-dir /keys/db', volumes: ['keys:/keys']",
            "no-data": "image: prom/prometheus, volumes: ['no-data:/etc/prometheus']",
            "exporter": "image: kbudde/rabbitmq-exporter, volumes: ['exporter:/var/lib/rabbitmq']",
        }
    )
    assert main(["init"]) == 0
    data = read_drill(Path("drill.yaml")).spec.data
    queries = {each.service: (each.volume, each.shell) for each in data.queries}
    assert queries == {"app_metrics": ("/prometheus", True), "app_keys": ("/keys", False)}
    assert {each.service for each in data.change} == queries.keys()
    assert main(CHECK) == 0
    Path("drill.yaml").write_text(Path("drill.yaml").read_text().replace("$BACKUP written", "$BACKUP written; true"))
    assert main(CHECK) == 2
    assert "with shell: false" in capsys.readouterr().err


def test_init_probes_prometheus_on_a_page_without_a_redirect():
    metrics = "image: prom/prometheus, volumes: ['metrics:/prometheus'], ports: ['9090:9090']"
    write_stack({"metrics": metrics, "web": "image: nginx, ports: ['8080:80']"})
    assert main(["init"]) == 0
    urls = {each.http for each in read_drill(Path("drill.yaml")).spec.probes}
    assert urls == {"http://{node}:9090/-/ready", "http://{node}:8080/"}


def test_init_warns_of_a_broker_whose_name_changes(capsys):
    settings = {
        "unnamed": "user: rabbitmq",
        "task": "hostname: '{{.Task.ID}}'",
        "slot": "hostname: 'mq{{.Task.Slot}}'",
        "variable": "environment: [RABBITMQ_NODENAME=rabbit@localhost]",
    }
    write_stack(
        {key: f"image: rabbitmq, volumes: ['{key}:/var/lib/rabbitmq'], {each}" for key, each in settings.items()}
    )
    assert main(["init"]) == 0
    output = capsys.readouterr().out
    assert [each for each in settings if f"app_{each} has no fixed `hostname`" in output] == ["unnamed", "task"]
