"""A result signs no digest from which a password could be guessed."""

import json
import subprocess

import pytest

from swarmdrill._internal.cli.certify.inputs import InputDigests
from swarmdrill._internal.request.drill_file import read_drill
from swarmdrill._internal.request.stacks.loading import load_stack

STACK = "services:\n  db:\n    image: postgres\n    environment: {POSTGRES_PASSWORD: %s}\n"
PRIVATE = {
    "secrets.env": "A=b\nC=d\n",
    "restic-repository": "hunter2\n",
    ".pgpass": "db:5432:*:shop:hunter2\ndb:5432:*:blog:hunter3\n",
    "my.cnf": "[client]\npassword = hunter2\n",
    "settings.json": '{"user": "a", "token":"hunter2"}\n',
    "assigns.sh": "#!/bin/sh\nA=1 PGPASSWORD='hunter 2' pg_dump\n",
    "default.sh": '#!/bin/sh\necho "${DB_PASS:-hunter2}"\n',
    "url.sh": "#!/bin/sh\npsql postgres://shop:hunter2@db/shop\n",
}
PUBLIC = {
    "rotate-keys.sh": '#!/bin/sh\nPGPASSWORD="$1" pg_dump --password=$(cat f) postgres://a:${B}@db\necho passed: all\n',
    "prompts.sh": '#!/bin/sh\n# password=a\nread -p "Password: " x\nRESTIC_PASSWORD_FILE=/etc/x\n: ${KEY:?unset}\n',
    "gpg.sh": "#!/bin/sh\ngpg --passphrase-fd=3 --password-file=local\n",
    "seed.sql": "insert into t values (1);\n",
}


def write(directory, files, password='"${PASSWORD:-}"', **keys):
    steps = [{"run": "true"}]
    drill = {"version": 2, "stack": "compose.yaml", "carry": [*files], "backup": steps, "restore": steps, **keys}
    for name, text in {**files, "compose.yaml": STACK % password, "drill.yaml": json.dumps(drill)}.items():
        (directory / name).write_text(text)


def digest(directory):
    drill = read_drill(directory / "drill.yaml")
    return InputDigests(drill, {"app": load_stack(drill, drill.spec.all_stacks[0], {})}, {})


def list_signed(directory):
    return {file.name for file in digest(directory).signed_digests}


def test_carried_files_with_masked_values_are_left_out(tmp_path):
    write(tmp_path, PRIVATE | PUBLIC)
    assert list_signed(tmp_path) == {"drill.yaml", "compose.yaml", *PUBLIC}


def test_drill_and_stack_that_spell_out_a_password_are_left_out(tmp_path):
    write(tmp_path, PUBLIC, password="hunter2", variables={"DB_PASS": "hunter2"})
    assert list_signed(tmp_path) == {*PUBLIC}


def test_files_that_git_ignores_are_left_out_unless_it_tracks_them(tmp_path):
    write(tmp_path, dict.fromkeys(["local [1].conf", "tracked.conf", "new.txt"], "login shop hunter2\n"))
    (tmp_path / ".gitignore").write_text("*.conf\n")
    subprocess.run(["git", "init", "--quiet"], cwd=tmp_path, check=True)
    subprocess.run(["git", "add", "--force", "tracked.conf"], cwd=tmp_path, check=True)
    assert list_signed(tmp_path) == {"drill.yaml", "compose.yaml", "tracked.conf", "new.txt"}
    (tmp_path / ".git" / "HEAD").unlink()  # git cannot tell
    assert list_signed(tmp_path) == set()


@pytest.mark.parametrize("name", ["secrets.env", "assigns.sh", "seed.sql"])
def test_change_during_the_run_is_noticed_without_a_signed_digest(tmp_path, name):
    write(tmp_path, PRIVATE | PUBLIC)
    inputs = digest(tmp_path)
    assert inputs.list_changed() == []
    (tmp_path / name).write_text("another text")
    assert inputs.list_changed() == [name]


def test_shards_compare_a_script_without_its_password(tmp_path):
    def compare(text):
        write(tmp_path, {"job.sh": text})
        return digest(tmp_path).list_comparable_digests()

    assert compare("PGPASSWORD=a\npg_dump") == compare("PGPASSWORD=b\npg_dump") != compare("PGPASSWORD=a\ntrue")


@pytest.mark.parametrize("keys", [{"carry": ["."], "stack": "compose.yaml"}, {"deploy": [{"run": "make"}]}])
def test_the_repository_is_an_input_but_the_reports_and_git_are_not(tmp_path, keys):
    steps = [{"run": "true"}]
    (tmp_path / "drill.yaml").write_text(json.dumps({"version": 2, "backup": steps, "restore": steps, **keys}))
    (tmp_path / "Makefile").write_text("all:\n\techo one\n")
    (tmp_path / ".gitignore").write_text("/reports/\n/other/\n")
    (tmp_path / "reports").mkdir()
    (tmp_path / "reports/transcript.txt").write_text("an earlier run")
    subprocess.run("git init -q && git add .", shell=True, cwd=tmp_path, check=True)
    digests = InputDigests(read_drill(tmp_path / "drill.yaml", check_files=False), {}, {})
    assert {file.name for file in digests.signed_digests} == {".gitignore", "Makefile", "drill.yaml"}
    (tmp_path / "reports/transcript.txt").write_text("this run")
    (tmp_path / "Makefile").write_text("all:\n\techo two\n")
    assert digests.list_changed() == ["Makefile"]
