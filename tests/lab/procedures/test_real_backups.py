"""`verify --drill` tells good backups from broken ones, changes none, and puts no planted data into a report."""

import shutil
import sys
from functools import cache

import pytest

from nightly.processes import run_logged
from nightly.real_backups.cases import read_cases
from nightly.real_backups.running import run_case
from product.checkout import PROVIDER
from product.verify_replays import find_runs

pytestmark = [
    pytest.mark.nightly,
    pytest.mark.skipif(PROVIDER != "docker", reason="too slow on virtual machines"),
    pytest.mark.xdist_group("real backups"),
]
# It patches the command that it runs, so it needs a process of its own.
MAKE_BACKUP = """
import pathlib, sys
from nightly.real_backups.backups import make_backup
make_backup(sys.argv[1], pathlib.Path(sys.argv[2]))
"""


@pytest.fixture(scope="session")
def source_of(tmp_path_factory):
    """Return the directory with a project and its backup, which a lab makes once."""
    assert shutil.which("restic"), "these tests need restic on the host"

    @cache
    def make(project):
        directory = tmp_path_factory.mktemp(project)
        source, log = directory / "source", directory / "output"
        assert run_logged([sys.executable, "-c", MAKE_BACKUP, project, source], log, 1800) == 0, log.read_text()
        return source

    return make


@pytest.mark.parametrize("name", read_cases())
def test_backup_gets_its_findings_and_leaks_nothing(name, source_of, tmp_path, product):
    case = read_cases()[name]
    assert [*run_case(case, source_of(case.project), tmp_path / name)] == []
    product.verifications += find_runs(tmp_path / name / "reports")
