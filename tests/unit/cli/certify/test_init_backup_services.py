"""`swarmdrill init` finds the backup that a stack already has, and drafts a drill for it."""

import re
from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.request.backup_services import recognition
from swarmdrill._internal.request.backup_services.tool_files import Tool
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.stacks.loading import load_stack

DRAFT = Path("drill-backup-service.yaml")
CHECK = ["certify", "--check", "--publish-as-host"]
WEB = {"image": "nginx", "volumes": ["uploads:/uploads"]}
DB = {"image": "postgres:17", "volumes": ["rows:/var/lib/postgresql/data"]}
OFFEN = {"image": "offen/docker-volume-backup:v2", "volumes": ["uploads:/backup/uploads:ro", "vault:/archive"]}
RESTIC = {"image": "mazzolino/restic", "volumes": ["uploads:/data:ro", "vault:/mnt/restic"]}
DUMPER = {
    "image": "prodrigestivill/postgres-backup-local:17",
    "environment": ["POSTGRES_HOST=tasks.shop_db"],
    "volumes": ["vault:/backups"],
}
BORGMATIC = {"image": "b3vis/borgmatic", "volumes": ["uploads:/mnt/source:ro", "./conf:/etc/borgmatic.d"]}
CRON_LABELS = ["swarm.cronjob.enable=true", "swarm.cronjob.schedule=@daily"]
CRON_JOB = {"replicas": 0, "labels": CRON_LABELS, "restart_policy": {"condition": "none"}}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")


@pytest.fixture
def init(capsys):
    """Return a function that runs `init` on a stack of the given services, and returns its output."""

    def run(*options, vault=None, **services):
        volumes = {"uploads": {}, "rows": {}, "vault": vault or {}}
        Path("compose.yaml").write_text(yaml.safe_dump({"services": services, "volumes": volumes}))
        assert main(["init", *options]) == ExitStatus.GOOD
        return capsys.readouterr().out

    return run


def drill():
    return read_drill(DRAFT).spec


def unfinished_draft():
    return yaml.safe_load(DRAFT.read_text())


def check_draft():
    """Run `certify --check`, with the built-in image in place of those that this host lacks."""
    stack = Path("compose.yaml")
    stack.write_text(re.sub("image: .*", "image: nginx", stack.read_text()))
    return main([*CHECK, str(DRAFT)])


def lab_service(key):
    return load_stack(read_drill(DRAFT), drill().all_stacks[0], {}).services[key]


def placed(service, *constraints, **deploy):
    return service | {"deploy": {"placement": {"constraints": list(constraints)}, **deploy}}


def write_borgmatic_config(text):
    Path("conf").mkdir()
    Path("conf/config.yaml").write_text(text)


@pytest.mark.parametrize(
    ("service", "tool", "left_out"),
    [
        (OFFEN, "offen/docker-volume-backup", "app_rows"),
        (RESTIC | {"image": "mirror.example.com:5000/mazzolino/restic:1"}, "resticker", "app_rows"),
        (DUMPER, "postgres-backup-local", "app_uploads"),
        (
            {
                "image": "ours/backup",
                "environment": {"DB01_TYPE": "pgsql", "DB01_HOST": "db"},
                "volumes": ["vault:/backup"],
            },
            "tiredofit/db-backup",
            "app_uploads",
        ),
    ],
)
def test_a_known_tool_gets_a_complete_drill_beside_the_ordinary_one(init, service, tool, left_out):
    output = init(web=WEB, db=DB, nightly=service)
    assert output.startswith(f"Found a backup: app_nightly runs {tool}.")
    assert f"- {left_out}: neither" in output
    assert "- the swarm state" in output
    assert drill().lab.is_isolated
    assert drill().keep == ["app_vault"]
    assert left_out in drill().data.volumes  # so that its loss fails the drill
    assert "app_vault" not in drill().data.volumes
    assert drill().data.databases[0].service == "app_db"
    assert check_draft() == ExitStatus.GOOD
    assert "swarm-backup" in read_drill(Path("drill.yaml")).spec.backup[0].run


@pytest.mark.parametrize(("service", "patterns"), [(RESTIC, {"app_uploads": ["snapshots/*"]}), (OFFEN, {})])
def test_what_a_tool_with_a_fixed_layout_saves_gets_its_pattern(init, service, patterns):
    init(web=WEB, db=DB, nightly=service)
    assert drill().data.backup_files == patterns


def test_a_new_tool_needs_only_its_file(init, monkeypatch):
    settings = {"sources": {"default": "/data"}, "directory": {"default": "/mnt/restic"}}
    commands = {"backup": "save", "extract": "unpack @destination@ @staging@"}
    tool = Tool.model_validate({"name": "saver", "manual": "", "images": "saver", "commands": commands, **settings})
    monkeypatch.setattr(recognition, "load_tools", lambda: [tool])
    init(web=WEB, nightly=RESTIC | {"image": "ours/saver"})
    assert drill().backup[0].run == "save"
    assert "unpack /mnt/restic /tmp/restore" in drill().restore[0].run


@pytest.mark.parametrize(
    ("service", "variables", "server"),
    [
        (RESTIC, "RESTIC_REPOSITORY=b2:real:/x B2_ACCOUNT_KEY=real", "s3"),
        (RESTIC, "RESTIC_REPOSITORY=rest:https://db:real@192.0.2.1/db", "s3"),
        (RESTIC, "RESTIC_REPOSITORY_FILE=/run/secrets/real AWS_SECRET_ACCESS_KEY=real", "s3"),
        (RESTIC, "RESTIC_REPOSITORY=sftp:real@192.0.2.1:/x", "sftp"),
        (OFFEN, "AWS_S3_BUCKET_NAME=real AWS_SECRET_ACCESS_KEY_FILE=/run/secrets/real WEBDAV_URL=real", "s3"),
        (OFFEN, "SSH_HOST_NAME=real SSH_PASSWORD=real", "sftp"),
    ],
)
def test_a_remote_destination_and_its_credentials_are_replaced(init, service, variables, server):
    Path("backup.env").write_text("\n".join(["TZ=UTC", *variables.split()]))
    service = service | {"env_file": "backup.env", "volumes": service["volumes"][:1]}
    init(web=WEB, db=DB, nightly=service, prune=service)
    assert list(drill().servers.endpoints) == [server]
    assert [each.service for each in drill().backup] == ["app_nightly"]
    assert "real" not in drill().model_dump_json()
    for model in map(lab_service, ("nightly", "prune")):
        assert "env_file" not in model
        assert "real" not in str(model["environment"])
        assert model["environment"]["TZ"] == "UTC"


def test_a_destination_in_the_stack_is_kept(init):
    nightly = RESTIC | {"environment": ["RESTIC_REPOSITORY=s3:http://minio:9000/x"], "volumes": ["uploads:/data"]}
    init(web=WEB, minio={"image": "minio/minio", "volumes": ["vault:/data"]}, nightly=nightly)
    assert (drill().keep, drill().data.volumes, drill().redirect) == (["app_vault"], ["app_uploads"], {})


@pytest.mark.parametrize("source", ["vault", "./dumps", "${ROOT}/dumps"])
def test_a_destination_on_a_plugin_or_with_a_path_of_this_host_becomes_a_lab_directory(
    init, source, monkeypatch, capsys
):
    monkeypatch.setenv("ROOT", "/srv/private")
    init(db=DB, nightly=DUMPER | {"volumes": [f"{source}:/backups"]}, vault={"driver": "rexray/ebs"})
    assert drill().keep == [lab_service("nightly")["volumes"][0]["source"]] == ["/srv/lab-backups-1"]
    assert not drill().data.binds
    assert check_draft() == ExitStatus.GOOD
    assert "does not check" not in capsys.readouterr().err


def test_a_destination_on_nfs_stays_on_the_labs_share(init, capsys):
    nfs = {"driver_opts": {"type": "nfs", "o": "addr=192.0.2.1", "device": ":/x"}}
    init(db=DB, nightly=DUMPER | {"volumes": ["vault:/backups"]}, vault=nfs)
    assert (drill().keep, drill().redirect) == (["app_vault"], {})
    assert check_draft() == ExitStatus.GOOD
    assert "names the share" not in capsys.readouterr().err


@pytest.mark.parametrize(("tool", "is_marked"), [(OFFEN, True), (RESTIC, False)])
def test_the_draft_for_a_tool_that_has_not_run_on_a_lab_is_marked(init, tool, is_marked):
    init(web={"image": "nginx", "volumes": ["uploads:/uploads"]}, nightly=tool)
    assert ("# UNTESTED: the lines for app_nightly" in DRAFT.read_text()) is is_marked


@pytest.mark.parametrize(("mounts", "note"), [([], "mounts nothing"), (["rows:/backups"], "lost together")])
def test_an_unsafe_destination_is_named_and_not_spared(init, mounts, note):
    assert note in init(db=DB, nightly=DUMPER | {"volumes": mounts})
    assert not drill().keep


@pytest.mark.parametrize(
    "config",
    [
        "source_directories: [/mnt/source]\nrepositories: [{path: 'ssh://u@192.0.2.1:23/./shop'}]\n"
        "postgresql_databases: [{name: all, hostname: db}]",
        "constants: {top: /mnt}\nlocation: {source_directories: ['{top}'], repositories: ['u@vault.test:shop']}\n"
        "hooks: {postgresql_databases: [{name: all, hostname: db}]}",
    ],
)
def test_borgmatic_is_read_from_its_configuration(init, config):
    write_borgmatic_config(config)
    assert "It saves app_uploads, app_db." in init(web=WEB, db=DB, nightly=BORGMATIC)
    assert drill().servers.sftp.directories == ["shop"]
    assert drill().data.volumes == ["app_uploads"]  # a loaded dump has other files
    assert "/usr/local/bin/ssh" in [each["target"] for each in lab_service("nightly")["volumes"]]
    assert [each.name.split()[0] for each in drill().restore[:2]] == ["extract", "stop"]


def test_a_broken_configuration_leaves_the_restore_blank(init):
    write_borgmatic_config("{")
    output = init(web=WEB, nightly=BORGMATIC)
    assert re.search(r"(?s)cannot be read: conf/config.yaml:1.*fill in the command that restores", output)
    assert "It saves" not in output


@pytest.mark.parametrize(
    ("web", "nightly", "has_gap"),
    [
        (WEB, RESTIC, True),
        (placed(WEB, "node.role==manager"), placed(RESTIC, "node.role==manager"), True),
        (placed(WEB, "node.hostname==a"), placed(RESTIC, "node.hostname == a"), False),
        (WEB, placed(RESTIC, "node.role==manager", mode="global"), True),
        (WEB, placed(RESTIC | {"volumes": ["/var/lib/docker/volumes:/data:ro"]}, mode="global"), False),
    ],
)
def test_data_on_nodes_without_the_backup_is_named(init, web, nightly, has_gap):
    output = init(web=web, nightly=nightly)
    assert "It saves app_uploads." in output
    assert ("app_uploads on nodes where app_nightly does not run" in output) == has_gap


@pytest.mark.parametrize(
    "service",
    [
        {"image": "ours/pg-backup-s3"},
        {"image": "jareware/docker-volume-backup"},
        {"image": "postgres", "command": "sh -c 'while sleep 1d; do pg_dump -h db > /dump/x; done'"},
    ],
)
def test_an_unknown_backup_has_two_lines_to_fill_in(init, service, capsys):
    output = init(db=DB, nightly=service | {"volumes": ["vault:/dump"]})
    assert output.startswith("app_nightly looks like a backup")
    places = re.findall(rf"({DRAFT}:\d+): fill in", output)
    assert len(places) == 2
    assert check_draft() == ExitStatus.BAD_REQUEST
    assert re.search(f"{places[0]}.*is still blank.*the command", capsys.readouterr().err)
    DRAFT.write_text(DRAFT.read_text().replace("# FILL IN", "command"))
    assert check_draft() == ExitStatus.GOOD
    assert drill().keep == ["app_vault"]


@pytest.mark.parametrize(
    ("web", "nightly", "is_apart"),
    [
        ("node.hostname==a", "node.hostname==b", True),
        ("node.role!=manager", "node.role==manager", True),
        ("node.hostname!=a", "node.hostname!=b", False),
        ("node.hostname==A", "node.hostname==a", False),
    ],
)
def test_a_volume_that_is_always_on_another_node_is_not_saved(init, web, nightly, is_apart):
    output = init(web=placed(WEB, web), nightly=placed(RESTIC, nightly))
    assert ("app_uploads: constraints keep app_nightly off" in output) == is_apart
    assert ("It saves app_uploads." in output) != is_apart


@pytest.mark.parametrize(
    ("variables", "is_left_out"),
    [
        ("POSTGRES_DB=postgres", True),
        ("POSTGRES_DB=postgres,orders", False),
        ("POSTGRES_DB=postgres POSTGRES_CLUSTER=TRUE", False),
        ("POSTGRES_DB_FILE=/run/secrets/name", False),
        ("POSTGRES_DB=${DUMPED_NAME:?}", False),
    ],
)
def test_a_database_that_no_dump_names_is_left_out(init, variables, is_left_out):
    nightly = DUMPER | {"environment": ["POSTGRES_HOST=db", *variables.split()]}
    output = init(db=DB | {"environment": ["POSTGRES_DB=orders"]}, nightly=nightly)
    assert ("the database orders in app_db" in output) == is_left_out
    assert ("It saves app_db." in output) != is_left_out


@pytest.mark.parametrize(("volume", "is_unused"), [("rows", True), ("uploads", False)])
def test_a_source_that_no_application_mounts_is_named(init, volume, is_unused):
    output = init(web=WEB | {"volumes": [f"{volume}:/uploads"]}, nightly=OFFEN)
    assert ("reads app_uploads, which no application" in output) == is_unused


@pytest.mark.parametrize(("prefix", "is_pruned"), [("", True), ("week", True), ("daily-", False)])
def test_pruning_of_a_shared_directory_is_named(init, prefix, is_pruned):
    daily = OFFEN | {"environment": ["BACKUP_RETENTION_DAYS=7", f"BACKUP_PRUNING_PREFIX={prefix}"]}
    weekly = OFFEN | {"environment": ["BACKUP_RETENTION_DAYS=90", "BACKUP_FILENAME=weekly-%F.tgz"]}
    output = init(web=WEB, daily=daily, weekly=weekly)
    assert ("app_daily also prunes the backups of app_weekly" in output) == is_pruned
    assert "app_weekly also prunes" not in output


@pytest.mark.parametrize(("path", "buckets"), [("files/", 1), ("rows", 2)])
def test_services_share_a_lab_bucket_only_if_they_share_a_path(init, path, buckets):
    def uploader(volume, *variables):
        return OFFEN | {"volumes": [f"{volume}:/backup:ro"], "environment": ["AWS_S3_BUCKET_NAME=real", *variables]}

    one = uploader("uploads", "AWS_S3_PATH=files", "BACKUP_RETENTION_DAYS=7")
    output = init(web=WEB, db=DB, one=one, two=uploader("rows", f"AWS_S3_PATH={path}"))
    assert len(unfinished_draft()["servers"]["s3"]["buckets"]) == buckets
    assert ("also prunes" in output) == (buckets == 1)


@pytest.mark.parametrize("vault", [{"driver": "rexray/ebs"}, {}])
def test_a_replaced_file_server_is_named(init, vault):
    assert ("a local directory replaces app_vault" in init(db=DB, nightly=DUMPER, vault=vault)) == bool(vault)


@pytest.mark.parametrize(("command", "is_backup"), [("shop backup", True), ("shop send-mail", False)])
def test_a_backup_job_in_a_label_is_named(init, command, is_backup):
    output = init(web=WEB | {"labels": {"ofelia.job-exec.nightly.command": command}})
    assert ("app_web schedules a backup in its label ofelia.job-exec.nightly.command" in output) == is_backup


def test_a_scheduled_job_is_started_and_needs_only_its_restore(init):
    job = {"image": "postgres", "command": "pg_dump -h db -f /out/x", "volumes": ["vault:/out"], "deploy": CRON_JOB}
    assert init(db=DB, nightly=job).startswith("Found a backup: swarm-cronjob starts app_nightly.")
    assert DRAFT.read_text().count("FILL IN") == 1
    assert yaml.safe_load(DRAFT.read_text())["keep"] == ["app_vault"]


@pytest.mark.parametrize(("delay", "blanks"), [("24h", 1), ("2m", 2)])
def test_a_long_restart_delay_is_a_schedule(init, delay, blanks):
    init(db=DB, nightly={"image": "ours/db-backup", "deploy": {"restart_policy": {"delay": delay}}})
    assert DRAFT.read_text().count("FILL IN") == blanks


def test_look_alikes_are_no_backup(init):
    services = {
        "scheduler": {"image": "crazymax/swarm-cronjob"},
        "tidy": {"image": "docker", "command": "docker system prune -f", "deploy": CRON_JOB},
        "db-backup": DB,
        "standby": {"image": "postgres", "command": "sh -c 'pg_basebackup -R -D /x; postgres'"},
        "web-backup": WEB,
        "stats": {"image": "ours/restic-exporter"},
        "store": {"image": "restic/rest-server"},
        "capture": {"image": "ours/tcpdump"},
        "radar": {"image": "ours/dump1090"},
        "app": {"image": "ours/app", "environment": ["BACKUP_CRON=x", "RESTIC_BACKUP_SOURCES=/x"]},
    }
    assert init(**services).startswith("Wrote drill.yaml")
    assert not DRAFT.exists()


def test_labels_for_a_backup_in_another_stack_are_named(init):
    assert init(web=WEB | {"labels": {"backupbot.backup": "true"}}).startswith("The labels of app_web ask")


def test_an_existing_draft_is_not_changed(init):
    DRAFT.write_text("mine")
    assert "already exists" in init(web=WEB, nightly=OFFEN)
    assert DRAFT.read_text() == "mine"


@pytest.mark.parametrize(("entry", "error"), [("gone: {}", "Name one of"), ("web: {sftp: true}", "needs servers.sftp")])
def test_a_redirect_that_cannot_work_is_rejected(init, entry, error, capsys):
    init(web=WEB, nightly=OFFEN)
    DRAFT.write_text(f"{DRAFT.read_text()}redirect: {{{entry}}}\n")
    assert check_draft() == ExitStatus.BAD_REQUEST
    assert error in capsys.readouterr().err


def test_the_stack_gets_its_production_name(init):
    init("--stack-name=shop", web=WEB, nightly=OFFEN)
    assert (drill().stacks[0].name, drill().keep) == ("shop", ["shop_vault"])


@pytest.mark.parametrize("names", [["a b"], [""], ["a", "b"]])
def test_bad_stack_names_write_nothing(names):
    Path("compose.yaml").write_text("services: {web: {image: nginx}}")
    assert main(["init", *(f"--stack-name={each}" for each in names)]) == ExitStatus.BAD_REQUEST
    assert not Path("drill.yaml").exists()


@pytest.mark.parametrize(
    ("given", "step", "carried"),
    [
        (
            'job.sh save "$NODE" --config=job.conf',
            'bash ./job.sh save "$NODE" --config=job.conf',
            ["job.sh", "job.conf"],
        ),
        ("sh job.sh", "sh job.sh", ["job.sh"]),
        ("tar cf /srv/x.tar /etc/passwd", "tar cf /srv/x.tar /etc/passwd", []),
    ],
)
def test_backup_and_restore_take_a_command_line(init, given, step, carried):
    Path("job.sh").touch()
    Path("job.conf").touch()
    init(f"--backup={given}", f"--restore={given}", web=WEB)
    written = read_yaml(Path("drill.yaml")).data
    assert (written["backup"][0]["run"], written.get("carry", [])) == (step, carried)


@pytest.mark.parametrize(("role", "nodes"), [("worker", {"worker1": "manager2"}), ("manager", {})])
def test_a_host_may_have_the_name_of_a_lab_node_of_the_other_role(init, role, nodes):
    init(a=placed(WEB, "node.hostname==manager2", f"node.role=={role}"), b=placed(WEB, "node.hostname==manager2"))
    assert {name: each.hostname for name, each in read_drill(Path("drill.yaml")).spec.lab.nodes.items()} == nodes
    assert main(CHECK) == ExitStatus.GOOD


def test_the_sources_of_an_unknown_tool_are_data_and_every_mount_is_named(init):
    mounts = ["uploads:/source/config", "rows:/config", "vault:/backups", "/etc/localtime:/etc/localtime", "/scratch"]
    output = init(nightly={"image": "linuxserver/duplicati", "volumes": mounts})
    assert unfinished_draft()["data"]["volumes"] == ["app_uploads"]
    places = ["data: app_uploads", "own files: app_rows", "destination: app_vault", "system: /etc/localtime"]
    assert [each for each in (*places, "new task: app_nightly:/scratch") if each not in output] == []
    assert "checks no data" not in output


def test_a_draft_without_data_says_so_first(init):
    assert init(nightly=DUMPER).startswith("This draft checks no data.")


@pytest.mark.parametrize(
    "services",
    [
        {"nightly": {"image": "kopia/kopia", "volumes": ["vault:/mnt/disk"]}},
        {"nightly": DUMPER, "sync": {"image": "ours/sync", "volumes": ["vault:/data"]}},
    ],
)
def test_a_mount_that_may_be_the_destination_is_a_blank(init, services, capsys):
    assert "fill in those of app_vault that hold the backups" in init(db=DB, **services)
    assert "app_vault" not in str(unfinished_draft()["data"])
    assert check_draft() == ExitStatus.BAD_REQUEST
    assert "keep.0 is still blank" in capsys.readouterr().err
    DRAFT.write_text(DRAFT.read_text().replace("# FILL IN the destination", "vault").replace("# FILL IN", "run"))
    assert check_draft() == ExitStatus.GOOD


@pytest.mark.parametrize("shared", ["/srv/backups/pg", "/srv/backups"])
@pytest.mark.parametrize("nightly", [DUMPER, {"image": "postgres", "command": "pg_dump -h db -f /backups/x"}])
def test_a_destination_that_another_service_mounts_is_not_data(init, nightly, shared):
    other = {"image": "ours/tidy", "volumes": [f"{shared}:/data"]}
    output = init(db=DB, nightly=nightly | {"volumes": ["/srv/backups/pg:/backups"]}, other=other)
    assert unfinished_draft()["keep"] == ["/srv/backups/pg"]
    assert "binds" not in unfinished_draft()["data"]
    assert "neither mounted" not in output


@pytest.mark.parametrize(
    ("nightly", "saved", "left_out"),
    [
        ({"image": "redis", "command": "redis-cli -h elsewhere --rdb /x"}, "app_cache", "app_rows"),
        ({"image": "ours/pg-backup", "environment": ["REDIS_HOST=cache"]}, "app_db", "app_uploads"),
        (DUMPER | {"environment": ["POSTGRES_HOST_FILE=/run/secrets/host"]}, "app_db", "app_uploads"),
    ],
)
def test_a_dump_counts_only_for_its_engine(init, nightly, saved, left_out):
    output = init(db=DB, cache={"image": "redis", "volumes": ["uploads:/data"]}, nightly=nightly)
    assert f"assumes that it saves {saved}." in output
    assert f"- {left_out}: neither" in output


@pytest.mark.parametrize(
    ("settings", "has_scheduler", "warning"),
    [
        ({"deploy": CRON_JOB}, True, ""),
        ({"deploy": CRON_JOB}, False, "do not run"),
        ({"deploy": {"replicas": 0}, "labels": CRON_LABELS}, True, "never starts"),
        ({"deploy": CRON_JOB | {"labels": CRON_LABELS[:1]}}, True, "never starts"),
        ({"deploy": {"replicas": 0}}, True, "no schedule"),
        (OFFEN | {"environment": ["BACKUP_CRON_EXPRESSION=0 0 5 31 2 ?"]}, False, "no schedule"),
        (OFFEN | {"environment": ["BACKUP_CRON_EXPRESSION=30 2 * * *"]}, False, ""),
        (RESTIC | {"environment": []}, False, "no schedule"),
        (RESTIC | {"environment": ["BACKUP_CRON="]}, False, "no schedule"),
        (RESTIC | {"environment": ["BACKUP_CRON=@daily"]}, False, ""),
        (RESTIC | {"environment": ["PRUNE_CRON=@daily"]}, False, ""),
        (RESTIC | {"environment": [], "deploy": CRON_JOB}, True, ""),
    ],
)
def test_a_schedule_that_never_runs_is_named(init, settings, has_scheduler, warning):
    cron = {"image": "crazymax/swarm-cronjob" if has_scheduler else "nginx"}
    output = init(db=DB, nightly=DUMPER | settings, cron=cron)
    assert "".join(re.findall("do not run|never starts|no schedule", output)) == warning


@pytest.mark.parametrize(
    ("image", "variable", "reason"),
    [
        ("tiredofit/db-backup:4.1", "DB01_USER=shop", ""),
        ("tiredofit/db-backup", "DEFAULT_COMPRESSION=GZ", ""),
        ("tiredofit/db-backup", "DB01_SPLIT_DB=FALSE", "uses DB01_SPLIT_DB"),
        ("tiredofit/db-backup", "DEFAULT_BACKUP_GLOBALS=TRUE", "uses DEFAULT_BACKUP_GLOBALS"),
        ("tiredofit/db-backup", "DB01_NOVELTY=1", "uses DB01_NOVELTY"),
        ("nfrastack/db-backup:5", "DB01_USER=shop", "this version"),
        (DUMPER["image"], "POSTGRES_USER=shop", ""),
        (DUMPER["image"], "POSTGRES_USER=reader", "only be able to read"),
    ],
)
def test_a_restore_is_drafted_only_for_known_settings(init, image, variable, reason):
    variables = ["POSTGRES_HOST=db", "DEFAULT_TYPE=pgsql", "DB01_HOST=db", variable]
    output = init(db=DB | {"environment": ["POSTGRES_USER=shop"]}, nightly={"image": image, "environment": variables})
    assert reason in output
    assert ("FILL IN" in DRAFT.read_text()) == bool(reason)


@pytest.mark.parametrize(("variables", "blanks"), [([], 2), (["BACKUP_FILENAME=backup-db-%F.tar.gz"], 0)])
def test_archives_that_cannot_be_told_apart_leave_the_restore_blank(init, variables, blanks):
    other = OFFEN | {"volumes": ["rows:/backup/rows:ro", "vault:/archive"], "environment": variables}
    assert init(web=WEB, db=DB, one=OFFEN, two=other).count("similarly named archives") == blanks
    assert DRAFT.read_text().count("FILL IN") == blanks


def test_the_lab_has_no_notifications_and_no_jitter(init):
    init(web=WEB, nightly=OFFEN | {"environment": ["NOTIFICATION_URLS=ntfy://x", "BACKUP_JITTER=2h", "TZ=UTC"]})
    assert lab_service("nightly")["environment"] == {"TZ": "UTC"}


@pytest.mark.parametrize("suffix", ["", "_PATH"])
def test_unexported_mount_sources_stay_apart(init, suffix):
    web = WEB | {"volumes": ["uploads:/uploads", f"${{FILES{suffix}}}:/files", "./vault/x.conf:/x.conf"]}
    nightly = DUMPER | {"volumes": [f"${{DUMPS{suffix}}}:/backups", "./vault/y.conf:/y.conf"]}
    init(web=web, db=DB, nightly=nightly)
    values = drill().external.variables.values()
    assert len({*values}) == 2
    assert ("vault" in values) == (not suffix)
    assert {"./vault/x.conf", "./vault/y.conf"} <= {*drill().external.binds}


@pytest.mark.parametrize(("target", "is_data"), [("/disk1", True), ("/root/.cache", False), ("/mnt/restore", False)])
def test_a_mount_that_the_sources_omit_is_left_out(init, target, is_data):
    output = init(web=WEB, nightly=RESTIC | {"volumes": [*RESTIC["volumes"], f"rows:{target}"]})
    assert ("app_rows: neither" in output) == ("app_rows" in drill().data.volumes) == is_data


def test_a_blank_restore_still_downloads_and_asks_for_the_hooks_dump(init):
    db = DB | {"labels": {"docker-volume-backup.archive-pre": "pg_dump -f /dumps/x"}}
    variables = ["GPG_PASSPHRASE=x", "AWS_S3_BUCKET_NAME=x"]
    init(web=WEB, db=db, nightly=OFFEN | {"volumes": ["uploads:/backup:ro"], "environment": variables})
    steps = unfinished_draft()["restore"]
    assert steps[0]["name"] == "download the backups"
    assert [each["service"] for each in steps if not each["run"]] == ["app_nightly", "app_db"]


@pytest.mark.parametrize(
    ("mount", "excluded"),
    [
        ("./conf/config.yaml:/etc/site.yaml:ro", ["./conf/config.yaml"]),
        ("./conf/config.yaml:/etc/site.yaml", []),
        ("./conf:/etc/site", []),
        ("/etc/ssl:/keys", []),
    ],
)
def test_a_mount_in_which_an_application_may_keep_data_is_left_to_the_user(init, mount, excluded):
    write_borgmatic_config("debug: false")
    init(web=WEB | {"volumes": [*WEB["volumes"], mount]}, backup=OFFEN)
    assert drill().data.exclude == excluded
    assert check_draft() == (ExitStatus.GOOD if excluded else ExitStatus.BAD_REQUEST)
