"""`init` and `certify --check` name the programs, the terminal and the answers that a step seems to lack."""

import io
import sys
from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.request.drill_file import read_drill

PLACES = ["--backup-on=manager1", "--restore-on=manager1", "--disaster=volumes-lost"]
INIT = ["init", "--backup=backup.sh", "--restore=restore.sh", *PLACES]
ASKS = 'read -p "Sure? [y/N] " a'


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(sources, "has_apt", lambda: True)
    Path("pytest.toml").write_text("[pytest]\n")
    Path("compose.yaml").write_text("services: {web: {image: nginx, volumes: ['up:/up']}}\nvolumes: {up: {}}\n")
    Path("backup.sh").write_text("docker exec -it web tar c /up | rare-tool > backups/up\n")
    Path("restore.sh").write_text('read -p "Sure? " reply\n[ "$reply" = yes ] || exit 1\n')
    Path("Makefile").write_text("backup:\n\ttar cf /srv/backup/up .\nrestore:\n\ttar xf /srv/backup/up\n")


@pytest.fixture
def check(capsys):
    def list_warnings(**keys):
        drill = {"version": 2, "stack": "compose.yaml", "backup": [{"run": "true"}], "restore": [{"run": "true"}]}
        Path("drill.yaml").write_text(yaml.safe_dump(drill | {"disasters": ["stack-removed"]} | keys))
        assert main(["certify", "--check"]) == ExitStatus.GOOD
        return "\n".join(line for line in capsys.readouterr().err.splitlines() if "seems to" in line)

    return list_warnings


@pytest.mark.parametrize(
    ("keys", "line", "edit"),
    [
        ({"backup": [{"run": "make"}]}, "lab: {packages: [make]}", {"lab": {"packages": ["make"]}}),
        (
            {"prepare": [{"run": "aws s3 ls"}], "lab": {"packages": ["zip"]}},
            "lab: {packages: [zip, awscli]}",
            {"lab": {"packages": ["zip", "awscli"]}},
        ),
        (
            {"backup": [{"run": "make", "on": "client"}], "lab": {"packages": ["make"]}},
            "client: {packages: [make]}",
            {"client": {"packages": ["make"]}},
        ),
        (
            {"backup": [{"run": "homemade"}]},
            "provision: [{run: install -D homemade /usr/local/bin/homemade, on: all}]",
            {"provision": [{"run": "install -D homemade /usr/local/bin/homemade", "on": "all"}]},
        ),
        ({"restore": [{"run": ASKS}]}, r'stdin: "y\n"', {"restore": [{"run": ASKS, "stdin": "y\n"}]}),
        (
            {"restore": [{"run": "docker exec -it web ls"}]},
            "tty: true",
            {"restore": [{"run": "docker exec -it web ls", "tty": True}]},
        ),
    ],
)
def test_the_printed_line_ends_the_warning(check, keys, line, edit):
    assert f"`{line}`" in check(**keys)
    assert check(**keys | edit) == ""


def test_a_step_in_a_service_has_its_images_programs(check):
    assert check(backup=[{"service": "web", "run": "pg_dump"}]) == ""


def test_init_gives_make_its_package_and_its_makefile(capsys):
    assert main(["init", "--backup=make backup", "--restore=make restore", "--destination=/srv/backup", *PLACES]) == 0
    drill = read_drill(Path("drill.yaml"))
    assert (drill.spec.lab.packages, "Makefile" in drill.carried) == (["make"], True)
    assert main(["certify", "--check"]) == ExitStatus.GOOD
    assert "no problems found" in capsys.readouterr().out


@pytest.mark.parametrize("destination", [[], ["--destination=/srv/backup"]])
def test_init_prints_the_edits_and_guesses_none(destination, capsys):
    assert main([*INIT, *destination]) == ExitStatus.GOOD
    printed = capsys.readouterr().err
    assert all(edit in printed for edit in ("`tty: true`", r'`stdin: "yes\n"`', "seems to run rare-tool"))
    assert not any(key in Path("drill.yaml").read_text() for key in ("tty:", "stdin:"))


def test_init_asks_on_a_terminal(monkeypatch, capsys):
    keyboard = io.StringIO("perhaps\ny\nyes\nrare-tools\n")
    keyboard.isatty = lambda: True
    monkeypatch.setattr(sys, "stdin", keyboard)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert main([*INIT, "--destination=/srv/backup"]) == ExitStatus.GOOD
    drill = read_drill(Path("drill.yaml")).spec
    assert (drill.backup[0].tty, drill.restore[0].stdin, drill.lab.packages) == (True, "yes\n", ["rare-tools"])
    assert "seems to" not in capsys.readouterr().err


@pytest.mark.parametrize(
    ("destination", "kept"),
    [
        ("./backups", "/opt/procedure/backups/"),
        ("backups/up", "/opt/procedure/backups/up"),
        (".", "/opt/procedure/"),
        ("~/copies", "/root/copies/"),
    ],
)
def test_a_relative_destination_is_where_the_steps_run(destination, kept):
    assert main([*INIT, f"--destination={destination}"]) == ExitStatus.GOOD
    assert read_drill(Path("drill.yaml")).spec.keep == [kept]
