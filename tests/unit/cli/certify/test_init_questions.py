"""`swarmdrill init` never guesses where the user's scripts run, where they write, or which disaster they are for."""

import io
import sys
from pathlib import Path

import pytest

from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.explain.script_images import find_helper_images
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.request.drill_file import read_drill

UNPINNED = """\
services:
  db:
    image: nginx
    volumes: ["rows:/rows"]
volumes: {rows: {}, dumps: {}}
"""
PINNED = UNPINNED.replace(
    "    volumes", "    deploy: {placement: {constraints: [node.hostname == db-01, node.role == worker]}}\n    volumes"
)
INIT = ["init", "--backup=job.sh", "--restore=job.sh"]
ANSWERS = ["--backup-on=manager1", "--restore-on=client", "--destination=/srv/backup", "--disaster=volumes-lost"]
CHECK = ["certify", "--check", "--stand-in", "--publish-as-host"]


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("compose.yaml").write_text(PINNED)
    Path("job.sh").write_text("docker exec app_db dump\n")


@pytest.fixture
def type_lines(monkeypatch, capsys):
    def on_terminal(*lines):
        keyboard = io.StringIO("".join(f"{line}\n" for line in lines))
        keyboard.isatty = lambda: True
        monkeypatch.setattr(sys, "stdin", keyboard)
        monkeypatch.setattr(sys.stdout, "isatty", lambda: True)

    return on_terminal


def draft(*options):
    assert main([*INIT, *options]) == ExitStatus.GOOD
    return read_drill(Path("drill.yaml")).spec


def test_missing_answers_are_blanks_that_the_check_refuses_until_they_are_filled(capsys):
    assert main(INIT) == ExitStatus.GOOD
    lines = Path("drill.yaml").read_text().splitlines()
    blanks = [number for number, line in enumerate(lines, 1) if "# FILL IN" in line]
    listed = [line.strip() for line in capsys.readouterr().out.splitlines() if line.startswith("  drill.yaml:")]
    options = ["--backup-on", "--destination", "--restore-on", "--disaster"]
    assert [(int(line.split(":")[1]), line.rpartition("(")[2][:-1]) for line in listed] == [
        *zip(blanks, options, strict=True)
    ]
    for number, answer in zip(blanks, ["worker1", "/srv/backup", "worker1", "volumes-lost"], strict=True):
        assert main(CHECK) == ExitStatus.BAD_REQUEST
        assert f"drill.yaml:{number}:" in capsys.readouterr().err
        lines[number - 1] = lines[number - 1].partition("# FILL IN")[0] + answer
        Path("drill.yaml").write_text("\n".join(lines))
    assert main(CHECK) == ExitStatus.GOOD


def test_the_steps_are_the_users_commands_at_the_places_given():
    drill = draft(*ANSWERS)
    steps = [(step.run, step.on) for step in (*drill.backup, *drill.restore)]
    assert steps == [("bash ./job.sh", "manager1"), ("bash ./job.sh", "client")]
    assert (drill.keep, drill.disasters) == (["/srv/backup/"], ["volumes-lost"])
    assert main(CHECK) == ExitStatus.GOOD


@pytest.mark.parametrize(
    ("script", "disaster", "start"),
    [
        ("docker swarm init", "volumes-lost", "bare-nodes"),
        ("docker swarm init", "everything-lost", None),
        ("load  # after docker swarm init", "volumes-lost", None),
    ],
)
def test_start_of_a_real_restore_is_drafted_only_if_the_disasters_do_not_give_it(script, disaster, start):
    Path("job.sh").write_text(script)
    assert draft(*ANSWERS[:-1], f"--disaster={disaster}").verify_starts_on == start


@pytest.mark.parametrize(("script", "on"), [("docker exec app_db dump", "manager1"), ("ssh one docker ps", None)])
def test_a_lone_node_is_the_only_place_for_scripts_without_remote_access(script, on):
    Path("compose.yaml").write_text(UNPINNED)
    Path("job.sh").write_text(script)
    assert main(INIT) == ExitStatus.GOOD
    assert read_yaml(Path("drill.yaml")).data["backup"][0]["on"] == on


def test_a_terminal_is_asked_only_what_is_missing_and_again_after_a_wrong_answer(type_lines, capsys):
    type_lines("db-02", "db-01", "backup", "/srv/a, '/srv/b c'", "volume-lost", "volumes-lost data-damaged")
    drill = draft("--restore-on=client")
    assert (drill.backup[0].on, drill.restore[0].on) == ("worker1", "client")
    assert (drill.keep, drill.disasters) == (["/srv/a/", "/srv/b c/"], ["volumes-lost", "data-damaged"])
    output = capsys.readouterr().out
    assert "no machine db-02" in output
    assert "Did you mean volumes-lost?" in output
    assert "restore run?" not in output


def test_a_terminal_is_asked_for_productions_packages(type_lines, capsys):
    type_lines("docker", "docker-ce")
    assert draft(*ANSWERS).upgrade.packages == "docker-ce"
    assert "Answer docker-ce for Docker's own packages" in capsys.readouterr().out


def test_an_empty_answer_or_the_end_of_the_input_leaves_a_blank(type_lines):
    type_lines("", "worker1")
    assert main(INIT) == ExitStatus.GOOD
    assert Path("drill.yaml").read_text().count("# FILL IN") == 3


@pytest.mark.parametrize(
    ("destination", "section"),
    [
        ("ops@vault.test:/srv/b", {"sftp": {"host": "vault.test", "user": "ops", "directories": ["/srv/b"]}}),
        ("s3:https://s3.example.com/night/db", {"s3": {"endpoint": "https://s3.example.com", "buckets": ["night"]}}),
    ],
)
def test_a_remote_destination_becomes_a_server_in_the_lab(destination, section):
    drill = draft(*ANSWERS[:2], f"--destination={destination}", "--disaster=worker-lost")
    assert (drill.servers.model_dump(exclude_none=True), drill.keep) == (section, [])


@pytest.mark.parametrize(
    ("destination", "keep", "listed"), [("dumps", "app_dumps", set()), ("/srv/b", "/srv/b/", {"app_dumps"})]
)
def test_a_volume_is_the_destination_only_if_the_user_says_so(destination, keep, listed):
    Path("compose.yaml").write_text(UNPINNED.replace('"rows:/rows"', '"rows:/rows", "dumps:/backup"'))
    drill = draft(f"--destination={destination}", "--disaster=volumes-lost")
    assert (drill.keep, {*drill.data.volumes}, drill.data.exclude) == ([keep], {"app_rows", *listed}, [])
    assert main(CHECK) == ExitStatus.GOOD


@pytest.mark.parametrize(
    ("destination", "script", "keep"),
    [
        ("/srv/b", '[ -d "$1" ] || exit 11', "/srv/b/"),
        ("/srv/b", "cp dump.sql /srv/b", "/srv/b/"),
        ("/srv/b", "cp -r /data/* /srv/b", "/srv/b/"),
        ("/srv/b", "cp -r /data/files /srv/b; cp -r /srv/b/files /data", "/srv/b/"),
        ("/srv/b", 'out=/srv/b\ncp -r /data/files "$out"', "/srv/b"),
        ("/srv/b", "scp -q -r vault:files /srv/b && ls", "/srv/b"),
        ("/srv/b/", "cp -r /data/files /srv/b", "/srv/b/"),
        ("/srv/b", "dump > /srv/b", "/srv/b"),
        ("/srv/b", "[ -d /srv/b ] || restic -r /srv/b init", "/srv/b"),
        ("/srv/b.tar", "save", "/srv/b.tar"),
        ("/srv/shop.example", "dump > /srv/shop.example/dump", "/srv/shop.example/"),
    ],
)
def test_the_destination_exists_unless_that_changes_what_the_scripts_do(destination, script, keep):
    Path("job.sh").write_text(script)
    assert draft(f"--destination={destination}", *ANSWERS[:2], ANSWERS[3]).keep == [keep]


@pytest.mark.parametrize("entry", ["./dumps", "${ROOT}/dumps"])
def test_a_bind_mount_that_depends_on_the_host_is_kept(entry):
    Path(".env").write_text("ROOT=/srv/shop\n")
    Path("compose.yaml").write_text(UNPINNED.replace('"rows:/rows"', f'"rows:/rows", "{entry}:/out"'))
    drill = draft(f"--destination={entry}", "--disaster=volumes-lost")
    assert (drill.keep, drill.data.binds, drill.data.exclude) == ([entry], [], [])
    assert main(CHECK) == ExitStatus.GOOD


@pytest.mark.parametrize(("script", "binds"), [("dump > /srv/backup/rows", []), ("tar -c /srv", ["/srv/pages"])])
def test_a_read_only_bind_mount_is_data_only_if_the_scripts_name_it(script, binds):
    Path("compose.yaml").write_text(UNPINNED.replace('"rows:/rows"', '"rows:/rows", "/srv/pages:/pages:ro"'))
    Path("job.sh").write_text(script)
    data = draft(*ANSWERS).data
    assert (data.binds, data.exclude) == (binds, [])
    assert main(CHECK) == ExitStatus.GOOD


@pytest.mark.parametrize(
    ("mount", "excluded", "status"),
    [
        ("./site.conf:/etc/site.conf:ro", ["./site.conf"], ExitStatus.GOOD),
        ("./site.conf:/etc/site.conf", [], ExitStatus.BAD_REQUEST),
        ("./site:/docker-entrypoint-initdb.d", [], ExitStatus.BAD_REQUEST),
        ("./site/settings:/app/users", [], ExitStatus.BAD_REQUEST),
        ("./site:/etc/site", [], ExitStatus.BAD_REQUEST),
        ("/srv/backup/db:/backup", [], ExitStatus.GOOD),
        ("/srv:/backup", [], ExitStatus.BAD_REQUEST),
    ],
)
def test_a_mount_that_may_hold_data_is_never_excluded(mount, excluded, status):
    Path("site").mkdir()
    for name in ("site.conf", "site/settings"):
        Path(name).write_text("debug = off")
    Path("compose.yaml").write_text(UNPINNED.replace('"rows:/rows"', f'"rows:/rows", "{mount}"'))
    data = draft(*ANSWERS).data
    assert (data.binds, data.exclude, main(CHECK)) == ([], excluded, status)


@pytest.mark.parametrize("key", ["binds", "exclude"])
def test_the_check_prints_both_lines_for_writable_files_of_the_project(key, capsys):
    Path("acme.json").write_text('{"certificates": [1]}')
    Path("wg0.conf").write_text("[Peer]")
    mounts = '"rows:/rows", "./acme.json:/etc/traefik/acme.json", "./wg0.conf:/config/wg0.conf"'
    Path("compose.yaml").write_text(UNPINNED.replace('"rows:/rows"', mounts))
    assert draft(*ANSWERS).data.exclude == []
    assert main(CHECK) == ExitStatus.BAD_REQUEST
    line = f"{key}: [./acme.json, ./wg0.conf]"
    assert f"`data: {{{line}}}`" in " ".join(capsys.readouterr().err.split())
    Path("drill.yaml").write_text(Path("drill.yaml").read_text().replace("\ndata:\n", f"\ndata:\n  {line}\n"))
    assert main(CHECK) == ExitStatus.GOOD


def test_the_bind_mounts_of_jobs_have_a_place():
    job = '  job: {image: nginx, volumes: ["/mnt/data:/all", "/srv/reports:/out"], deploy: {replicas: 0}}\nvolumes:'
    stack = UNPINNED.replace('"rows:/rows"', '"/mnt/data/rows:/rows"').replace("\nvolumes:", f"\n{job}")
    Path("compose.yaml").write_text(stack)
    data = draft(*ANSWERS).data
    assert (data.binds, data.exclude) == (["/mnt/data/rows", "/srv/reports"], [])
    assert main(CHECK) == ExitStatus.GOOD


@pytest.mark.parametrize(
    ("saved", "disaster", "volumes"),
    [
        ("-C /var/lib/docker swarm", "swarm-left", []),
        ("-C /var/lib/docker swarm", "everything-lost", ["app_rows"]),
        ("-C /var/lib/docker swarm volumes", "swarm-left", ["app_rows"]),
        ("/var/lib/docker", "swarm-left", ["app_rows"]),
    ],
)
def test_data_is_unlisted_only_if_neither_the_backup_nor_a_disaster_touches_it(saved, disaster, volumes):
    Path("job.sh").write_text(f"systemctl stop docker\ntar -cf /srv/backup/all.tar {saved}")
    data = draft(*ANSWERS[:3], f"--disaster={disaster}").data
    assert (data.volumes, data.exclude) == (volumes, [])


@pytest.mark.parametrize(
    ("script", "is_locked", "is_suggested"),
    [
        ("docker swarm unlock-key -q > key; docker swarm unlock < key", True, True),
        ("docker swarm unlock < /root/key", False, True),
        ("docker swarm unlock-key -q > key || true", False, False),
    ],
)
def test_scripts_that_unlock_the_swarm(script, is_locked, is_suggested, capsys):
    Path("job.sh").write_text(script)
    assert draft(*ANSWERS).lab.autolock == is_locked
    assert ("lab.autolock" in capsys.readouterr().out) == is_suggested


def test_the_tools_that_a_script_runs_itself_are_installed_where_it_runs(monkeypatch):
    monkeypatch.setattr(sources, "has_apt", lambda: True)
    Path("job.sh").write_text('docker exec db sqlite3 x .dump | TMPDIR=/tmp restic backup --stdin\necho "use borg now"')
    drill = draft(*ANSWERS)
    assert (drill.lab.packages, drill.client.packages) == (["restic"], ["restic"])


@pytest.mark.parametrize(
    ("option", "size"),
    [
        ("--backup-on=manager1", (1, None)),
        ("--backup-on=manager2", (3, None)),
        ("--backup-on=worker2", (1, 2)),
        ("--disaster=quorum-lost", (3, None)),
        ("--disaster=worker-lost", (1, 1)),
    ],
)
def test_the_lab_has_the_nodes_that_the_answers_need(option, size):
    Path("compose.yaml").write_text(UNPINNED)
    lab = draft(*ANSWERS, option).lab
    assert (lab.managers, lab.workers) == size


@pytest.mark.parametrize(
    ("options", "error"),
    [
        ([*INIT, "--backup-on=db-02"], "no machine db-02. Choose one of manager1, worker1, db-01"),
        ([*INIT, "--disaster=fire"], "no disaster fire"),
        ([*INIT, "--destination=/"], "an absolute directory"),
        ([*INIT, "--destination=ops:planted@vault.test:/srv"], "an absolute directory"),
        ([*INIT, "--destination=https://key:planted@s3.test/night"], "endpoint is not valid"),
        ([*INIT, "--destination=ops@192.0.2.1:/srv"], "no IP address"),
        ([*INIT, "--destination=a@one.test:/srv", "--destination=a@two.test:/srv"], "one sftp server"),
        (["init", "--disaster=volumes-lost"], "need --backup"),
    ],
)
def test_a_wrong_answer_writes_nothing(options, error, capsys):
    assert main(options) == ExitStatus.BAD_REQUEST
    printed = capsys.readouterr().err
    assert error in printed
    assert "planted" not in printed
    assert not Path("drill.yaml").exists()


def test_the_draft_has_what_the_scripts_plainly_show():
    Path("job.sh").write_text(
        "docker run --rm alpine:3.20 true; docker run nginx\ndocker stack deploy -c compose.yaml app"
    )
    drill = draft(*ANSWERS)
    assert (drill.images, drill.carry, drill.judge.ids) == (["alpine:3.20"], ["job.sh", "compose.yaml"], "any")


@pytest.mark.parametrize(
    ("script", "images"),
    [
        ('docker run --rm -it -v "$(pwd)/a b":/b \\\n  --network host busybox tar -c .', ["busybox"]),
        ("docker run --volumes-from $(docker ps -q -f name=db) -eA=b --user=1 debian:12 ls", ["debian:12"]),
        ('TOOLS=${TOOLS:-restic/restic:0.17}\nsize=$(docker container run -i "$TOOLS" stats)', ["restic/restic:0.17"]),
        ('docker run --rm "$(image_of db)" pg_dump shop', []),
        ('docker run --rm "${options[@]}" "$1" tar', []),
        ("docker exec db run alpine", []),
        ("docker ps -qf name=db -f name=web\nfor name in a b; do docker run -v app_$name:/s tar:1; done", ["tar:1"]),
        ("N=first\nN=second\ndocker run --name $N alpine", ["alpine"]),
        ('IMAGE=alpine\ncase $1 in -i) IMAGE="$2";; esac\ndocker run $IMAGE', ["alpine"]),
    ],
)
def test_helper_images(script, images):
    assert find_helper_images(script) == images
