"""`swarmdrill init --deploy` drafts a drill that runs the user's deploy command, and describes no stack."""

import io
import subprocess
import sys
from pathlib import Path

import pytest

from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.main import main
from swarmdrill._internal.request.drill_file import Disaster, read_drill

SCRIPTS = ["--backup=make backup", "--restore=make restore", "--backup-on=client", "--restore-on=client"]
INIT = ["init", *SCRIPTS, "--destination=/srv/backups"]
FILES = {
    "Makefile": "deploy backup restore:\n\tscripts/$@.sh\n",
    "scripts/deploy.sh": "#!/bin/sh\n. env/secrets.env\nenvsubst < stack.yml.in | docker stack deploy -c - app\n",
    "scripts/backup.sh": "#!/bin/sh\nssh manager1 tar -c /var/lib/docker/volumes > /srv/backups/all.tar\n",
    "scripts/restore.sh": "#!/bin/sh\nssh manager1 tar -x -C / < /srv/backups/all.tar\n",
    "stack.yml.in": "services: {web: {image: $IMAGE}}\n",
    "env/secrets.env": "PASSWORD=production\n",
    ".gitignore": "secrets.env\n",
}


@pytest.fixture(autouse=True)
def repository(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in (FILES | {"pytest.toml": "[pytest]\n"}).items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
        Path(name).chmod(0o755)
    subprocess.run("git init -q && git add .", shell=True, check=True)


def draft(*options):
    assert main([*INIT, *options]) == ExitStatus.GOOD
    return read_drill(Path("drill.yaml")).spec


def test_the_draft_has_the_command_and_its_packages_but_no_stack():
    drill = draft("--deploy=make deploy", "--disaster=volumes-lost")
    assert [(step.run, step.on) for step in drill.deploy] == [("make deploy", "client")]
    assert not drill.stacks
    assert {"make", "gettext-base"} <= set(drill.client.packages)


def test_the_check_says_what_waits_for_a_lab_and_which_ignored_file_is_not_carried(capsys):
    assert draft("--deploy=make deploy", "--disaster=volumes-lost").carry == []
    capsys.readouterr()
    assert main(["certify", "--check"]) == ExitStatus.GOOD
    output = " ".join("".join(capsys.readouterr()).split())
    assert "known only once the deploy steps have run" in output
    assert "env/secrets.env" in output


def test_a_rebuild_gets_a_restore_of_its_own_and_accepts_new_ids():
    assert draft("--deploy=make deploy", "--disaster=volumes-lost", "--disaster=everything-lost").judge.ids == "any"
    drill = read_drill(Path("drill.yaml"))
    assert [step.name for step in drill.for_disaster(Disaster.EVERYTHING_LOST).spec.restore] == ["rebuild"]
    assert [step.name for step in drill.for_disaster(Disaster.VOLUMES_LOST).spec.restore] == ["restore"]


def test_without_a_stack_file_it_asks_on_a_terminal_and_otherwise_names_the_option(monkeypatch, capsys):
    assert main([*INIT, "--disaster=volumes-lost"]) == ExitStatus.BAD_REQUEST
    assert "--deploy=COMMAND" in capsys.readouterr().err
    keyboard = io.StringIO("make deploy\n")
    keyboard.isatty = lambda: True
    monkeypatch.setattr(sys, "stdin", keyboard)
    monkeypatch.setattr(sys.stdout, "isatty", lambda: True)
    assert [step.run for step in draft("--disaster=volumes-lost").deploy] == ["make deploy"]


def test_a_stack_file_beside_the_command_is_refused():
    assert main([*INIT, "--deploy=make deploy", "stack.yml.in"]) == ExitStatus.BAD_REQUEST
    assert not Path("drill.yaml").exists()


@pytest.mark.parametrize("mode", [0o755, 0o644])
def test_the_check_takes_no_namesake_for_the_script_that_a_step_runs(capsys, mode):
    Path("old").mkdir()
    Path("old/deploy.sh").write_text("#!/bin/sh\n")
    Path("scripts/deploy.sh").chmod(mode)
    subprocess.run(["git", "add", "old"], check=True)
    draft("--deploy=cd scripts && ./deploy.sh", "--disaster=volumes-lost")
    assert main(["certify", "--check"]) == ExitStatus.GOOD
    assert ("chmod +x" in capsys.readouterr().err) is (mode == 0o644)
