"""A good procedure passes from a new draft, with a seed and only the edits that `init` and `--check` print."""

import shutil
import subprocess
from pathlib import Path
from typing import Any

import pytest
import yaml

from product import database_images
from product.checkout import BIN, PROVIDER
from product.running import Product
from swarmdrill._internal.base.documents.yaml_file import read_yaml

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
UPLOAD = {"service": "web", "run": "echo hello > /uploads/hello.txt"}
MARIADB = 'mariadb -u root -p"$(cat /run/secrets/db_root_password)"'
ADD_ANSWER = r'`stdin: "y\n"`'


class Draft:
    """A new draft for one of the projects in first-drafts. `printed` is what `init` has said about it."""

    def __init__(self, product: Product, project: str, *options: str, file: str = "drill.yaml") -> None:
        database_images.require("build")
        directory = shutil.copytree(Path(__file__).with_name("first-drafts") / project, product.tmp_path / project)
        command = [str(BIN / "swarmdrill"), "init", "stack.yml", "--stack-name=site", *options]
        init = subprocess.run(command, cwd=directory, capture_output=True, text=True, check=True)
        self.printed = init.stdout + init.stderr
        self._product, self._file = product, directory / file
        self.drill: Any = read_yaml(self._file).data

    def certify(self, *options: str, exit_code: int = 0) -> str:
        self._file.write_text(yaml.safe_dump(self.drill), encoding="utf-8")
        reports = f"--reports-dir={self._product.tmp_path / 'reports'}"
        process = self._product.swarmdrill("certify", str(self._file), reports, *options, seconds=1500)
        output = process.stdout + process.stderr
        print(output)
        assert process.returncode == exit_code, output
        return " ".join(output.split())


def for_scripts(place: str, destination: str, disaster: str = "volumes-lost") -> list[str]:
    scripts = ["--backup=backup.sh", "--restore=restore.sh", f"--backup-on={place}", f"--restore-on={place}"]
    return [*scripts, f"--destination={destination}", f"--disaster={disaster}"]


def test_restore_that_asks_first(product: Product) -> None:
    draft = Draft(product, "asks-first", *for_scripts("manager1", "/srv/backup"))
    assert ADD_ANSWER in draft.printed
    assert ADD_ANSWER in draft.certify("--check")
    draft.drill["restore"][0]["stdin"] = "y\n"
    draft.drill["data"]["seed"] = [UPLOAD]
    assert "no problems found" in draft.certify("--check")
    assert "Back volume site_uploads" in draft.certify()


def test_backup_in_the_working_directory(product: Product) -> None:
    draft = Draft(product, "working-directory", *for_scripts("manager1", "./backups"))
    draft.drill["data"]["seed"] = [UPLOAD]
    assert "Back volume site_uploads" in draft.certify()


def test_state_of_three_managers_with_a_prompt(product: Product) -> None:
    draft = Draft(product, "state-with-prompt", *for_scripts("manager2", "/srv/swarm-backups", "all-managers-lost"))
    check = draft.certify("--check", exit_code=2)
    assert ADD_ANSWER in check
    assert "`copied_off: true`" in check
    draft.drill["restore"][0]["stdin"] = "y\n"
    draft.drill["copied_off"] = True
    draft.certify()


def test_dump_service_on_nfs(product: Product) -> None:
    draft = Draft(product, "dump-service-on-nfs", file="drill-backup-service.yaml")
    dump = f"{MARIADB.replace('mariadb', 'mariadb-dump')} -h db --single-transaction --all-databases"
    draft.drill["backup"][-1]["run"] = f'out=/backups/dump-$(date +%F_%H%M%S).sql; {dump} > "$out" && gzip "$out"'
    draft.drill["restore"][-1]["run"] = (
        f'{MARIADB} -h db -e "create database if not exists app" && '
        f'zcat "$(ls -1t /backups/dump-*.sql.gz | head -1)" | {MARIADB} -h db --one-database app'
    )
    rows = "create table visits(id int primary key); insert into visits select seq from seq_1_to_500"
    draft.drill["data"]["seed"] = [{"service": "db", "run": f'{MARIADB} app -e "{rows}"'}]
    assert "site_backup:/var/lib/mysql" in draft.certify("--check")
    draft.drill["data"]["exclude"] = ["site_backup:/var/lib/mysql"]
    assert "no problems found" in draft.certify("--check")
    summary = draft.certify()
    assert "500 of 500 rows match" in summary
    assert "lab-backups" not in summary


def test_dump_from_a_laptop_with_a_terminal(product: Product) -> None:
    draft = Draft(product, "dump-from-laptop", *for_scripts("client", "."))
    assert draft.printed.count("`tty: true`") == draft.certify("--check").count("`tty: true`") == 2
    draft.drill["backup"][0]["tty"] = draft.drill["restore"][0]["tty"] = True
    rows = "create table jobs(id serial primary key); insert into jobs select generate_series(1, 500)"
    draft.drill["data"]["seed"] = [{"service": "db", "run": f'psql -U postgres jobs -c "{rows}"'}]
    assert "500 of 500 rows match" in draft.certify()
