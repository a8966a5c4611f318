"""Selecting built-in and third-party procedures with `--procedure`, and faults with the `faults` fixture.

The default procedure is called "document" (`DocumentProcedure`). The third-party package adds "nightly", "half" (which
lacks `restore`) and "kept" (another `DocumentProcedure`). The misspellings "nigthly" and "metoer" are deliberate.
"""

import os
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.distribution import install
from fakes.pytest_runs import Session, drill
from swarmdrill._internal.base import plugins, settings

pytestmark = pytest.mark.session

PROCEDURES_SOURCE = """
class Nightly:
    def backup(self, cluster): ...
    def restore(self, cluster, backup, *, only=None): ...

class Half:
    def backup(self, cluster): ...

def kept():
    from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
    return DocumentProcedure()
"""
SCENARIOS = """
import pytest
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.procedures.interface import Procedure
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(id="any", title="Any procedure")
def test_any(procedure: Procedure):
    print("drilled:", type(procedure).__name__)


@scenario(id="steps", title="The document's steps")
def test_steps(procedure: DocumentProcedure):
    print("steps:", type(procedure).__name__)


@scenario(id="none", title="No procedure")
def test_none():
    pass
"""
SCENARIO_WITH_OWN_FIXTURE = """
import pytest
from swarmdrill._internal.pytestplugin.markers import scenario

@pytest.fixture
def procedure():
    return "ours"

@scenario(id="own", title="One of its own")
def test_own(procedure):
    assert procedure == "ours"
"""
FAULTS_SOURCE = """
from swarmdrill._internal.base.messages import message

class Clock:
    name = "clock-stopped"
    def available(self, cluster):
        return None
    def inject(self, cluster, victims):
        print("stopped on", cluster, victims)

class Meteor(Clock):
    name = "meteor"
    def available(self, cluster):
        return message("these machines have a roof")
"""
SCENARIO_USING_FAULTS = """
import pytest
from swarmdrill._internal.pytestplugin.markers import scenario

@pytest.fixture
def cluster():
    return "a cluster"

@scenario(id="breaks", title="It breaks")
@pytest.mark.parametrize("name", ["clock-stopped", "meteor", "metoer"])
def test_breaks(cluster, faults, name):
    faults(name).inject(cluster, ["manager1"])
"""


@pytest.fixture
def site(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A directory with the third-party packages installed."""
    entry_points = "nightly = theirs:Nightly\nhalf = theirs:Half\nkept = theirs:kept"
    site = tmp_path / "site"
    install(site, monkeypatch, group=plugins.PROCEDURES, entry_points=entry_points, code=PROCEDURES_SOURCE)
    entry_points = "clock-stopped = broken:Clock\nmeteor = broken:Meteor"
    install(site, monkeypatch, group=plugins.FAULTS, entry_points=entry_points, code=FAULTS_SOURCE, package="broken")
    return site


def run_drill_with_plugins(site: Path, text: str, *arguments: str) -> Session:
    """Run only the scenarios in the source `text`, with the packages in `site` installed."""
    work = site.parent / "work"
    work.mkdir()
    (work / "test_theirs.py").write_text(text, encoding="utf-8")
    path = os.pathsep.join((str(ROOT / "harness"), str(site)))
    # `drill` always adds its own sample scenarios, as test_it.py.
    return drill(work, "test_theirs.py", "--deselect=test_it.py", "-s", *arguments, PYTHONPATH=path)


def stored_outcomes(session: Session) -> dict[str, tuple[str, str]]:
    """Return each scenario's stored status and procedure."""
    return {name: (each["status"], each["procedure"]) for (name, _), each in session.scenarios().items()}


def read_allure_environment(session: Session) -> str:
    return (session.reports / "allure-results" / "environment.properties").read_text(encoding="utf-8")


def allure_procedure_parameters(session: Session) -> list[str]:
    """Return the value of every `procedure` parameter in the session's Allure results."""
    parameters = [parameter for result in session.allure_results() for parameter in result["parameters"]]
    return [parameter["value"] for parameter in parameters if parameter["name"] == "procedure"]


def test_default_procedure_is_document(site: Path) -> None:
    session = run_drill_with_plugins(site, SCENARIOS)
    assert "drilled: DocumentProcedure" in session.text
    assert stored_outcomes(session) == {
        "any": ("passed", "document"),
        "steps": ("passed", "document"),
        "none": ("passed", ""),
    }
    assert "procedure=document" in read_allure_environment(session).replace(" ", "")
    assert allure_procedure_parameters(session) == []  # the default procedure is not shown as a parameter


@pytest.mark.parametrize("workers", [(), ("-n1",)], ids=["serial", "workers"])
def test_third_party_procedure_is_used_and_recorded(site: Path, workers: tuple[str, ...]) -> None:
    session = run_drill_with_plugins(site, SCENARIOS, "--procedure=nightly", *workers)
    assert session.status == 0, session.text
    if not workers:  # xdist does not show what its workers print
        assert "drilled: Nightly" in session.text
    assert stored_outcomes(session) == {
        "any": ("passed", "nightly"),
        "steps": ("skipped", "nightly"),  # its parameter is annotated as `DocumentProcedure`, which Nightly is not
        "none": ("passed", ""),
    }
    reason = "needs the steps of the cold backup, which the procedure nightly lacks"
    steps_record = session.scenarios()["steps", None]  # by name and trial number
    assert steps_record["reason"].endswith(reason)
    assert "procedure=nightly" in read_allure_environment(session).replace(" ", "")
    values = allure_procedure_parameters(session)
    assert "'nightly'" in values or "nightly" in values  # Allure may store the value's repr


def test_third_party_document_procedure_skips_no_scenario(site: Path) -> None:
    session = run_drill_with_plugins(site, SCENARIOS, "--procedure=kept")
    assert stored_outcomes(session) == {"any": ("passed", "kept"), "steps": ("passed", "kept"), "none": ("passed", "")}


def test_users_fixture_overrides_the_option_and_is_recorded_by_location(site: Path) -> None:
    session = run_drill_with_plugins(site, SCENARIO_WITH_OWN_FIXTURE, "--procedure=nightly")
    assert stored_outcomes(session) == {"own": ("passed", "test_theirs:procedure")}
    assert "procedure=test_theirs:procedure" in read_allure_environment(session)


@pytest.mark.parametrize("workers", [(), ("-n1",)], ids=["serial", "workers"])
@pytest.mark.parametrize(
    ("name", "error"),
    [
        ("nigthly", f"--procedure 'nigthly': choose one of {', '.join(settings.PROCEDURES)}, half, kept, nightly"),
        ("half", "half is not a procedure: it needs backup(cluster) and restore(cluster, backup, only=None)"),
    ],
    ids=["unknown", "incomplete"],
)
def test_unknown_or_incomplete_procedure_is_a_usage_error(
    site: Path, name: str, error: str, workers: tuple[str, ...]
) -> None:
    session = run_drill_with_plugins(site, SCENARIOS, f"--procedure={name}", *workers)
    assert session.status == pytest.ExitCode.USAGE_ERROR, session.text
    assert error in session.text
    assert "Traceback" not in session.text


def test_faults_fixture_looks_up_faults_by_name(site: Path) -> None:
    session = run_drill_with_plugins(site, SCENARIO_USING_FAULTS)
    records = {name: record for (name, _trial), record in session.scenarios().items()}

    supported = records["breaks[clock-stopped]"]
    assert supported["status"] == "passed"
    assert supported["reason"] == ""
    assert "stopped on a cluster ['manager1']" in session.text

    unsupported = records["breaks[meteor]"]
    assert unsupported["status"] == "skipped"
    assert unsupported["reason"].endswith("fault meteor: these machines have a roof")

    misspelled = records["breaks[metoer]"]
    assert misspelled["status"] == "broken"
    assert "metoer not found; available: clock-stopped, disk-full, engines-killed" in misspelled["reason"]
