"""`swarmdrill scenarios` uses a user's pytest configuration, conftest.py and procedure fixture.

`USER_TEST_FILE` is the source of a user's file with one scenario and one ordinary test, `test_plain`. The built-in
scenarios are fakes, in the directory `scenarios` beside the project.
"""

import json
import shutil
from pathlib import Path

import pytest

from fakes.pytest_runs import HERE
from fakes.reporting.command import USER_TEST_FILE, run_scenarios
from swarmdrill._internal.base.errors import ExitStatus

pytestmark = pytest.mark.session


def test_named_files_use_their_projects_configuration(project: Path) -> None:
    """The project's `pythonpath` and markers apply, as in plain pytest."""
    (project / "src").mkdir()
    (project / "src" / "ourhelp.py").write_text("HELP = 1\n")
    source_with_marker = USER_TEST_FILE.replace(
        "def test_plain", "import pytest\nfrom ourhelp import HELP\n\n@pytest.mark.slow\ndef test_plain"
    )
    (project / "mine.py").write_text(source_with_marker, encoding="utf-8")
    shutil.copy(HERE / "hooks.py", project / "conftest.py")
    result = run_scenarios(project, "mine.py", "--strict-markers")
    assert result.returncode == ExitStatus.GOOD, result.stdout


CONFTEST_WITH_PROCEDURE = """
import pytest
from beside import NAME

@pytest.fixture
def procedure():
    return NAME
"""
SCENARIO_USING_PROCEDURE = """
from swarmdrill._internal.pytestplugin.markers import scenario

@scenario(id="of-a-procedure", title="It drills a procedure")
def test_it(procedure):
    assert procedure == "our own"
"""


@pytest.mark.parametrize("worker_options", [[], ["-n1"]], ids=["one process", "a worker"])
def test_procedure_from_the_projects_conftest_is_used_and_recorded(project: Path, worker_options: list[str]) -> None:
    """Otherwise the default procedure would run, and its results would be taken for the project's."""
    (project.parent / "scenarios" / "test_it.py").write_text(SCENARIO_USING_PROCEDURE, encoding="utf-8")
    (project / "beside.py").write_text("NAME = 'our own'\n", encoding="utf-8")
    (project / "conftest.py").write_text(CONFTEST_WITH_PROCEDURE, encoding="utf-8")
    result = run_scenarios(project, *worker_options)
    assert result.returncode == ExitStatus.GOOD, result.stdout
    (stored,) = (project / "reports" / "results").glob("*.json")
    (record,) = json.loads(stored.read_text())["scenarios"]
    assert record["procedure"] == "conftest:procedure", "the result must not count for the default procedure"


def test_conftest_without_overrides_is_not_loaded(project: Path) -> None:
    (project / "conftest.py").write_text("import something_that_only_its_own_tests_have\n", encoding="utf-8")
    result = run_scenarios(project, "-k", "all-well")
    assert result.returncode == ExitStatus.GOOD, result.stdout


FIXTURE_TEMPLATE = """
import pytest

@pytest.fixture
def mine():
    return "{mine}"
"""
# By scenario name: two ways to import `scenario` as `drill`.
DECORATOR_ALIASES = {
    "good": "from swarmdrill import api\ndrill = api.scenario",
    "bad": "from swarmdrill.api import scenario as drill",
}
SCENARIO_TEMPLATE = """
{import_decorator}

@drill(id="{name}", title="One of two")
def test_it(mine):
    assert mine == "{name}"
"""


@pytest.mark.parametrize("worker_options", [[], ["-n2"]], ids=["one process", "two workers"])
def test_same_named_files_in_two_directories_stay_distinct(project: Path, worker_options: list[str]) -> None:
    """Both define `test_it`, and each must get the fixture of its own conftest.py. Only one passes."""
    # Each test expects its own name from the fixture `mine`, so "good" passes and "bad" fails.
    elsewhere = project.parent / "elsewhere"
    hooks = (HERE / "hooks.py").read_text(encoding="utf-8")
    for directory, name, fixture_value in ((elsewhere, "bad", "of another"), (project, "good", "good")):
        conftest = hooks + FIXTURE_TEMPLATE.format(mine=fixture_value)
        scenario = SCENARIO_TEMPLATE.format(name=name, import_decorator=DECORATOR_ALIASES[name])
        (directory / "drills").mkdir(parents=True)
        (directory / "conftest.py").write_text(conftest, encoding="utf-8")
        (directory / "drills" / "test_it.py").write_text(scenario, encoding="utf-8")
    # Imitate a swarmdrill that is installed in the project's own virtual environment.
    installed = project / "venv" / "scenarios"
    shutil.copytree(project.parent / "scenarios", installed)
    files = ["drills/test_it.py", str(elsewhere / "drills" / "test_it.py")]
    result = run_scenarios(project, *worker_options, *files, catalogue=installed)
    assert result.returncode == ExitStatus.FAILED, result.stdout
    (stored,) = (project / "reports" / "results").glob("*.json")
    statuses = {each["name"]: each["status"] for each in json.loads(stored.read_text())["scenarios"]}
    assert statuses == {"good": "passed", "bad": "failed"}
