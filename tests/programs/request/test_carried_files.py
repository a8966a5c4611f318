"""The lab gets a repository's tracked files, and an ignored one only by name."""

import subprocess
from pathlib import Path

import pytest
import yaml

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.request import carried_files
from swarmdrill._internal.request.carried_scripts import list_carried_files
from swarmdrill._internal.request.drill_file import read_drill

PROCEDURE = {"version": 2, "backup": [{"run": "make backup"}], "restore": [{"run": "make restore"}]}
DEPLOY = {"deploy": [{"run": "make deploy"}]}
TRACKED = {".gitignore", "Makefile", "env/common.env"}


def git(*arguments, directory="."):
    identity = ("-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "protocol.file.allow=always")
    subprocess.run(["git", *identity, "-C", directory, *arguments], check=True, capture_output=True)


def write(name, text="text\n"):
    Path(name).parent.mkdir(parents=True, exist_ok=True)
    Path(name).write_text(text)


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")
    write(".gitignore", "secrets.env\ndrill.yaml\n")
    for name in ("Makefile", "env/common.env", "env/secrets.env"):
        write(name)


@pytest.fixture
def repository():
    git("init")
    git("add", ".")


def load(directory=".", **keys):
    file = Path(directory, "drill.yaml")
    file.write_text(yaml.safe_dump(PROCEDURE | keys))
    return read_drill(file, check_files=False)


def list_names(directory=".", **keys):
    return {name for name, carried in load(directory, **keys).carried.items() if not carried.path.is_dir()}


def test_deploy_carries_tracked_files_as_they_are_in_the_work_tree(repository):
    write("untracked.txt")
    write("with a späce.txt")
    git("add", "with a späce.txt")
    Path("Makefile").unlink()
    assert list_names(**DEPLOY) == TRACKED - {"Makefile"} | {"with a späce.txt"}


@pytest.mark.parametrize("entry", ["env/secrets.env", "env"])
def test_carry_adds_an_ignored_file(repository, entry):
    assert list_names(**DEPLOY, carry=[entry]) == TRACKED | {"env/secrets.env"}


@pytest.mark.parametrize("has_git", [True, False])
@pytest.mark.parametrize("keys", [DEPLOY, {"stack": "Makefile"}])
def test_whole_directory_has_no_ignored_file_reports_or_keys(has_git, keys):
    if has_git:
        git("init")
    write("out/transcript.txt", "Times are UTC. Began 2027-01-01 00:00:00.\n")
    write("out/html/index.html")
    write("reports/sales.sql")  # the application's own
    write(".swarmdrill/keys/certificate.key")
    assert list_names(**keys, carry=["."]) == TRACKED | {"reports/sales.sql"}


def test_tracked_link_does_not_bring_its_ignored_target(repository):
    Path(".env").symlink_to("env/secrets.env")
    Path("dangling").symlink_to("nowhere")
    git("add", ".env", "dangling")
    drill = load(**DEPLOY)
    assert [drill.carried[name].source for name in (".env", "dangling")] == [Path(".env"), Path("dangling")]
    assert {str(file) for file in list_carried_files(drill)} == TRACKED


def test_named_directory_survives_dangling_and_looping_links():
    Path("env/dangling").symlink_to("nowhere")
    Path("env/loop").symlink_to(".")
    assert list_names(stack="Makefile", carry=["env"]) == {"env/common.env", "env/secrets.env"}


def test_scripts_that_steps_name_come_along_without_git():
    write("bin/deploy", "#!/bin/sh\n")
    write("site.yml")
    write("backup.tgz")  # left by a run on this host
    steps = [{"run": "./bin/deploy && ansible-playbook site.yml; tar -xf backup.tgz"}]
    assert list_names(deploy=steps) == {"bin/deploy", "site.yml"}


def test_drill_below_the_root_gets_its_own_directory(repository):
    assert list_names("env", **DEPLOY) == {"common.env"}


def test_submodule_comes_along(repository, tmp_path):
    write(tmp_path / "roles" / "main.yml")
    for arguments in (("init",), ("add", "."), ("commit", "--message=roles")):
        git(*arguments, directory=tmp_path / "roles")
    git("submodule", "add", str(tmp_path / "roles"), "roles")
    assert list_names(**DEPLOY) == TRACKED | {".gitmodules", "roles/main.yml"}


def test_large_repository_is_refused(repository):
    with Path("Makefile").open("ab") as file:
        file.truncate(carried_files.MAX_REPOSITORY_MEGABYTES * 1_000_000 + 1)
    with pytest.raises(UsageProblem, match="too much to copy"):
        load(**DEPLOY)
