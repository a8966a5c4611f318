"""Each tool, destination and backup service for which `init` writes lines restores from its draft.

A case is a directory in `drafts`. Its draft gets a seed, and no other edit than those that `init` prints.
"""

import json
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
import yaml

from product.checkout import BIN, PROVIDER
from product.database_images import require
from product.running import Product
from swarmdrill._internal.base.documents.yaml_file import read_yaml
from swarmdrill._internal.commands.init.untested import TESTED_PACKAGES

pytestmark = [pytest.mark.nightly, pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines")]
DRAFTS = Path(__file__).with_name("drafts")
SCRIPTS = ("--backup=backup.sh", "--restore=restore.sh", "--backup-on=manager1", "--restore-on=manager1")
VOLUMES_LOST = (*SCRIPTS, "--disaster=volumes-lost")
ROWS = "create table items(id serial primary key, title text); insert into items(title) select generate_series(1, 500)"


def fill_volumes(names: str, size: int) -> dict[str, str]:
    return {
        "service": "web",
        "run": f"cd /data; for volume in {names}; do head -c {size} /dev/urandom > $volume/file; done",
    }


def fill_database(service: str, database: str) -> dict[str, str]:
    return {"service": service, "run": f'psql -U postgres {database} -c "{ROWS}"'}


@dataclass(frozen=True)
class Case:
    options: tuple[str, ...]  # of `init`; none for a backup service
    seed: tuple[dict[str, str], ...] = ()
    stores: int = 0  # how many must be restored


CASES = {
    "pg-dump-to-s3": Case(
        (*VOLUMES_LOST, "--destination=https://s3.amazonaws.com/site-backups"),
        (fill_database("postgres", "portfolio"),),
        stores=1,
    ),
    "state-with-restic": Case(
        (*SCRIPTS, "--destination=https://objects.example.com/swarm-backups", "--disaster=all-managers-lost")
    ),
    "tools": Case(
        (
            *VOLUMES_LOST,
            "--destination=https://s3.amazonaws.com/site-backups",
            "--destination=backup@vault.example.com:/srv/vault",
            "--destination=/srv/backups",
            "--destination=archives",
        ),
        # From this size on, aws, restic and s3cmd upload in parts.
        (fill_volumes("*", 100_000), fill_volumes("aws restic-s3 s3cmd", 17_000_000)),
        stores=16,
    ),
    "services": Case(
        (), (fill_volumes("*", 100_000), fill_database("orders", "app"), fill_database("users", "app")), stores=9
    ),
}


def draft(name: str, directory: Path) -> tuple[Path, Any]:
    """Run `init` on a copy of a case. Return the path and the content of its draft."""
    shutil.copytree(DRAFTS / name, directory)
    command = [BIN / "swarmdrill", "init", "stack.yml", "--stack-name=site", *CASES[name].options]
    subprocess.run(command, cwd=directory, stdin=subprocess.DEVNULL, check=True)
    path = directory / ("drill.yaml" if CASES[name].options else "drill-backup-service.yaml")
    return path, read_yaml(path).data


@pytest.mark.parametrize("name", CASES)
def test_the_draft_restores(product: Product, name: str) -> None:
    case, reports = CASES[name], product.tmp_path / "reports"
    require("build")
    if not case.options:
        subprocess.run([DRAFTS / "images/build"], check=True)
    path, drill = draft(name, product.tmp_path / "project")
    if case.seed:
        drill["data"]["seed"] = [*drill["data"].get("seed", ()), *case.seed]
    drill["lab"]["managers"] = 1  # for a backup of the state, `init` says to set production's number
    path.write_text(yaml.safe_dump(drill), encoding="utf-8")

    process = product.swarmdrill("certify", str(path), f"--reports-dir={reports}", seconds=1800)
    print(process.stdout, process.stderr)

    assert process.returncode == 0
    (result,) = json.loads((reports / "certificate.json").read_bytes())["disasters"]
    assert [row["status"] for row in result["coverage"]].count("restored") == case.stores


def test_the_cases_have_every_package_that_init_does_not_mark_as_untested(tmp_path: Path) -> None:
    packages = {"make"}  # test_own_deployment.py runs it
    for name in CASES:
        _, drill = draft(name, tmp_path / name)
        packages.update(drill["lab"].get("packages", ()), drill.get("client", {}).get("packages", ()))
    assert packages == TESTED_PACKAGES
