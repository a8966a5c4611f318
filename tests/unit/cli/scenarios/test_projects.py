"""`swarmdrill drill` uses a user's pytest configuration, conftest.py and procedure fixture."""

import json
import shutil
from pathlib import Path

import pytest

from fakes.pytest_runs import HERE
from fakes.reporting.command import OWN, drill
from swarmdrill._internal.base.errors import ExitStatus

pytestmark = pytest.mark.session


def test_named_files_use_their_projects_configuration(project: Path) -> None:
    """The project's `pythonpath` and markers apply, as in plain pytest."""
    (project / "src").mkdir()
    (project / "src" / "ourhelp.py").write_text("HELP = 1\n")
    marked = OWN.replace(
        "def test_plain", "import pytest\nfrom ourhelp import HELP\n\n@pytest.mark.slow\ndef test_plain"
    )
    (project / "mine.py").write_text(marked, encoding="utf-8")
    shutil.copy(HERE / "hooks.py", project / "conftest.py")
    result = drill(project, "mine.py", "--strict-markers")
    assert result.returncode == ExitStatus.GOOD, result.stdout


PROCEDURE = """
import pytest
from beside import NAME

@pytest.fixture
def procedure():
    return NAME
"""
USES_PROCEDURE = """
from swarmdrill._internal.pytestplugin.markers import scenario

@scenario(id="of-a-procedure", title="It drills a procedure")
def test_it(procedure):
    assert procedure == "our own"
"""


@pytest.mark.parametrize("workers", [[], ["-n1"]], ids=["one process", "a worker"])
def test_procedure_from_the_projects_conftest_is_used_and_recorded(project: Path, workers: list[str]) -> None:
    """Otherwise the default procedure would run, and its results would be taken for the project's."""
    (project.parent / "scenarios" / "test_it.py").write_text(USES_PROCEDURE, encoding="utf-8")
    (project / "beside.py").write_text("NAME = 'our own'\n", encoding="utf-8")
    (project / "conftest.py").write_text(PROCEDURE, encoding="utf-8")
    result = drill(project, *workers)
    assert result.returncode == ExitStatus.GOOD, result.stdout
    (stored,) = (project / "reports" / "results").glob("*.json")
    (record,) = json.loads(stored.read_text())["scenarios"]
    assert record["procedure"] == "conftest:procedure", "the result must not count for the default procedure"


def test_conftest_without_overrides_is_not_loaded(project: Path) -> None:
    (project / "conftest.py").write_text("import something_that_only_its_own_tests_have\n", encoding="utf-8")
    result = drill(project, "-k", "all-well")
    assert result.returncode == ExitStatus.GOOD, result.stdout


MINE = """
import pytest

@pytest.fixture
def mine():
    return "{mine}"
"""
# Two ways to alias the decorator: from the API, and from its released path.
RENAMED = {
    "good": "from swarmdrill import api\ndrill = api.scenario",
    "bad": "from swarmdrill.pytestplugin.markers import scenario as drill",
}
GOOD_OR_BAD = """
{renamed}

@drill(id="{name}", title="One of two")
def test_it(mine):
    assert mine == "{name}"
"""


@pytest.mark.parametrize("workers", [[], ["-n2"]], ids=["one process", "two workers"])
def test_same_named_files_in_two_directories_stay_distinct(project: Path, workers: list[str]) -> None:
    """Both define `test_it`, and each must get the fixture of its own conftest.py. Only one passes."""
    # Each test expects its own name from the fixture `mine`, so "good" passes and "bad" fails.
    elsewhere = project.parent / "elsewhere"
    for directory, mine in ((elsewhere, "of another"), (project, "good")):
        (directory / "drills").mkdir(parents=True)
        (directory / "conftest.py").write_text(
            f"{(HERE / 'hooks.py').read_text(encoding='utf-8')}{MINE.format(mine=mine)}", encoding="utf-8"
        )
    for directory, name in ((elsewhere, "bad"), (project, "good")):
        (directory / "drills" / "test_it.py").write_text(
            GOOD_OR_BAD.format(name=name, renamed=RENAMED[name]), encoding="utf-8"
        )
    # Imitate a swarmdrill that is installed in the project's own virtual environment.
    installed = project / "venv" / "scenarios"
    shutil.copytree(project.parent / "scenarios", installed)
    files = ["drills/test_it.py", str(elsewhere / "drills" / "test_it.py")]
    result = drill(project, *workers, *files, catalogue=installed)
    assert result.returncode == ExitStatus.FAILED, result.stdout
    (stored,) = (project / "reports" / "results").glob("*.json")
    statuses = {each["name"]: each["status"] for each in json.loads(stored.read_text())["scenarios"]}
    assert statuses == {"good": "passed", "bad": "failed"}
