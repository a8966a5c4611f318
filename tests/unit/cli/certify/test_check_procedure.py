"""`certify --check` finds what a procedure lacks in the lab, and `init` drafts by the same rule."""

from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.cli.main import main
from swarmdrill._internal.preflight.needed_files import find_uncarried_files
from swarmdrill._internal.request.carried_files import list_entries
from swarmdrill._internal.request.drill_file import CREATE_REPOSITORY, Drill

STACK = """\
services:
  db: {image: nginx, volumes: ["rows:/var/lib/mysql"]}
  saver: {image: nginx, volumes: ["backups:/backups"]}
volumes: {rows: {}, backups: {}}
"""
DRILL = {
    "version": 2,
    "stack": "stack.yml",
    "lab": {"network": "isolated"},
    "backup": [{"run": "save"}],
    "restore": [{"run": "load"}],
    "data": {"exclude": ["rows", "backups"]},
}
DATA_LOST = {"disasters": ["volumes-lost"]}
EXCLUDED = {"databases": ["db"], "exclude": ["rows", "backups"]}
KEPT = {"keep": ["/srv/backup"], "disasters": ["all-managers-lost"]}
WORKER_LOST = KEPT | {
    "disasters": ["worker-lost"],
    "lab": {"workers": 1},
    "backup": [{"run": "save", "on": "worker1"}],
    "data": {"volumes": ["rows", "backups"]},
}
NEEDS_DIRECTORY = {"keep": ["/srv/dumps"], "backup": [{"run": "[ -d /srv/dumps ] && save"}]}
COPIED_OFF = {"keep": ["/srv/backup"], "copied_off": True}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("stack.yml").write_text(STACK)
    Path("lib").mkdir()
    for name in ("backup.sh", "common.sh", "lib/nested.sh", "lib/inner.sh", "page.html", "helpers.py"):
        Path(name).write_text("#!/bin/sh\n")
        Path(name).chmod(0o755)


@pytest.mark.parametrize(
    ("script", "needed"),
    [
        ("source ./common.sh", ["common.sh"]),
        (". common.sh", ["common.sh"]),
        ("bash /opt/procedure/common.sh", ["common.sh"]),
        ('. "$(dirname "$0")/common.sh"', ["common.sh"]),
        ('. "${BASH_SOURCE%/*}/common.sh"', ["common.sh"]),
        ('here=$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)\ncd /tmp\n. "$here/common.sh"', ["common.sh"]),
        ('cd "$(dirname "$0")"; . ./common.sh', ["common.sh"]),
        ("cd lib && ./nested.sh", ["lib/nested.sh", "lib/inner.sh"]),
        ("docker stack deploy -c web.yml app", ["web.yml", "page.html"]),
        ("cp web.yml /srv/backup", ["web.yml"]),
        ("python3 tool.py", ["tool.py", "helpers.py"]),
        ("restic --password-file=restic-password backup", ["restic-password"]),
        ("psql < seed.sql", ["seed.sql"]),
        ("# see common.sh", []),
        ("echo 'first run common.sh'", []),
        ('say "It failed on $host. Run common.sh --all again."', []),
        ('warn "cannot read ./common.sh"', []),
        ('ssh manager1 "bash common.sh now"', ["common.sh"]),
        ("sh -c './common.sh one two'", ["common.sh"]),
        ('sh -c "psql shop < seed.sql"', ["seed.sql"]),
        ('cd "$(mktemp -d)"; tar -xf /srv/b.tar; sh common.sh', []),
        ('sh "$unpacked/common.sh" /etc/common.sh', []),
        ("curl localhost > page.html; gzip page.html", ["page.html"]),
        ('. ./common.sh; echo "settings -> common.sh"', ["common.sh"]),
        (". ./common.sh; cat <<EOF\nservices: web\nEOF", ["common.sh"]),
        ("./not-in-the-project.sh " + "a." * 300, []),
    ],
)
def test_files_that_a_script_needs(script, needed):
    Path("backup.sh").write_text(script)
    Path("lib/nested.sh").write_text('. "$(dirname "$0")/inner.sh"; ./backup.sh')
    Path("web.yml").write_text("services: {}\nconfigs:\n  page: {file: ./page.html}\n")
    Path("restic-password").touch()
    Path("seed.sql").write_text("insert into pages values ('page.html');")
    Path("tool.py").write_text("import os\nfrom helpers import run\n")
    assert [
        each.entry for each in find_uncarried_files(["./backup.sh"], list_entries(["backup.sh"], Path()), Path())
    ] == needed
    assert find_uncarried_files(["./backup.sh"], list_entries(["backup.sh", *needed], Path()), Path()) == []


@pytest.mark.parametrize(
    ("flawed", "fix", "status", "text"),
    [
        ({"backup": [{"run": "./backup.sh --all"}]}, {"carry": ["backup.sh"]}, 2, "A step names backup.sh"),
        ({"backup": [{"run": "# nightly\n./backup.sh # see; wiki"}]}, {"carry": ["backup.sh"]}, 2, "names backup.sh"),
        ({"backup": [{"run": "./backup.sh || save"}]}, {"carry": ["backup.sh"]}, 0, "A step names backup.sh"),
        (
            {"prepare": [{"run": "unpack"}], "backup": [{"run": "./backup.sh"}]},
            {"carry": ["backup.sh"]},
            0,
            "A step names backup.sh",
        ),
        ({"restore": [{"run": "lib/nested.sh"}]}, {"carry": ["lib"]}, 0, "A step names lib/nested.sh"),
        ({"restore": [{"run": "./common.sh"}]}, {"restore": [{"run": "./common.sh", "service": "db"}]}, 0, "common.sh"),
        ({"disasters": ["all-managers-lost"]}, COPIED_OFF, 0, "will not outlast all-managers-lost"),
        (NEEDS_DIRECTORY, {"keep": ["/srv/dumps/"]}, 0, "/srv/dumps/"),
        (NEEDS_DIRECTORY, {"prepare": [{"run": "mkdir /srv/dumps"}]}, 0, "/srv/dumps/"),
        (KEPT, COPIED_OFF, 2, "add `copied_off: true`"),
        (KEPT, {"backup": [{"run": "save", "on": "client"}]}, 2, "The only backup"),
        (KEPT, {"disasters": ["one-manager-lost"]}, 2, "The only backup"),
        (KEPT | {"backup": [{"run": "save", "on": "all"}]}, {"lab": {"workers": 1}}, 2, "The only backup"),
        (
            KEPT | {"disasters": ["everything-lost"], "lab": {"workers": 1}, "backup": [{"run": "ssh worker1 save"}]},
            COPIED_OFF,
            2,
            "The only backup",
        ),
        (
            WORKER_LOST | {"backup": [{"run": "scp x manager1: # https://x", "on": "worker1"}]},
            COPIED_OFF,
            0,
            "on a disk",
        ),
        (WORKER_LOST, COPIED_OFF, 0, "on a disk that worker-lost destroys"),
        (WORKER_LOST, {"backup": [{"run": "save", "on": "manager1"}]}, 0, "shows no other copy"),
        (
            WORKER_LOST | {"lab": {"workers": 2}, "disasters": [{"name": "worker-lost", "on": "worker1"}]},
            {"disasters": [{"name": "worker-lost", "on": "worker2"}]},
            0,
            "shows no other copy",
        ),
        (
            DATA_LOST | {"data": {"databases": ["db"], "exclude": ["backups"]}, "keep": ["rows"]},
            {"keep": ["backups"]},
            2,
            "`keep` lists app_rows, which holds its data",
        ),
        (KEPT | COPIED_OFF | {"strict": True}, {"strict": False}, 0, "Strict mode does not return"),
        ({"disasters": ["everything-lost"]}, {"backup": [{"run": "save", "on": "client"}]}, 0, "will not outlast"),
        ({"disasters": ["new-machines"]}, {"lab": {"allow": ["backup.example.com:22"]}}, 0, "will not outlast"),
        (DATA_LOST | {"backup": [{"service": "saver", "run": "save"}]}, {"keep": ["backups"]}, 0, "will not outlast"),
        ({"faults": ["destination-full"]}, {"keep": ["/srv/backup"]}, 0, "cannot cause destination-full"),
        ({"faults": ["share-unmounted"]}, {"faults": ["killed"]}, 0, "cannot cause share-unmounted"),
        (DATA_LOST | {"data": EXCLUDED}, {"data": DRILL["data"]}, 2, "data.exclude lists app_rows"),
        (
            DATA_LOST | {"data": EXCLUDED, "version": 1},
            {"data": {"databases": ["db"], "exclude": ["backups"]}},
            2,
            "data.exclude lists",
        ),
        (
            DATA_LOST | {"data": EXCLUDED | {"accept_unproven": ["rows"]}},
            {"data": DRILL["data"]},
            0,
            "data.exclude lists",
        ),
    ],
)
def test_flaw_is_refused_only_if_it_is_certain(capsys, flawed, fix, status, text):
    def check(keys):
        Path("drill.yaml").write_text(yaml.safe_dump(DRILL | keys))
        return main(["certify", "--check", "--publish-as-host"]), text in capsys.readouterr().err

    assert [check(flawed), check(flawed | fix)] == [(status, True), (0, False)]


def test_init_carries_what_the_scripts_source(capsys):
    Path("backup.sh").write_text("#!/bin/bash\nsource ./common.sh\n")
    Path("common.sh").write_text("on_node() { ssh manager1 docker service ls; }\n")
    Path("stack.yml").write_text("services: {web: {image: nginx}}")
    assert main(["init", "stack.yml", "--backup=backup.sh", "--restore=backup.sh"]) == 0
    assert "The scripts need common.sh" in capsys.readouterr().out
    assert "\ncarry: [backup.sh, common.sh]\n" in Path("drill.yaml").read_text()


@pytest.mark.parametrize(("ending", "is_setup"), [("", False), ("  # once", False), ("; ./label-nodes.sh", True)])
def test_comment_does_not_make_the_repositorys_creation_a_setup_step(ending, is_setup):
    prepare = [{"run": CREATE_REPOSITORY + ending}]
    drill = Drill.model_validate({"version": 2, "stack": "c.yaml", "procedure": "p", "prepare": prepare})
    assert drill.has_setup_steps is is_setup
