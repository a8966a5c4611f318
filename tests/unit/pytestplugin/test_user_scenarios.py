"""A user's own scenarios can use or override the plugin's fixtures, and add their own claims.

A claim is a statement that a scenario tests. D5 is a built-in one, and swarmkit#2959 is a known Docker issue.
"""

import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from fakes.pytest_runs import Session, drill

pytestmark = pytest.mark.session

USES_FIXTURES = """
from swarmdrill._internal.procedures.cold_backup import DocumentProcedure
from swarmdrill._internal.pytestplugin.markers import scenario
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.lab.workload.example_stack import COMPOSE_YAML, INDEX_HTML


@scenario(id="has-both", title="It has both")
def test_has_both(procedure, stack):
    assert type(procedure) is DocumentProcedure
    assert (stack.name, stack.compose_file.read_text()) == ("test", COMPOSE_YAML)
    assert (stack.compose_file.parent / "index.html").read_text() == INDEX_HTML
"""
OVERRIDES_FIXTURES = """
import pytest
from swarmdrill._internal.pytestplugin.markers import scenario

@pytest.fixture
def procedure():
    return "ours"

@pytest.fixture
def stack():
    return "our stack"

@pytest.fixture
def cluster():
    return "our cluster"

@scenario(id="has-its-own", title="It has its own")
def test_has_its_own(cluster, procedure, stack):
    assert (cluster, procedure, stack) == ("our cluster", "ours", "our stack")
"""


def run_scenarios(directory: Path, text: str, *arguments: str, **environment: str) -> Session:
    """Run a drill of the scenarios in the source `text`, without those that `drill` itself writes to test_it.py."""
    (directory / "test_ours.py").write_text(text, encoding="utf-8")
    return drill(directory, "test_ours.py", "--deselect=test_it.py", *arguments, **environment)


@pytest.mark.parametrize("text", [USES_FIXTURES, OVERRIDES_FIXTURES], ids=["used", "overridden"])
def test_fixtures_are_available_and_can_be_overridden(tmp_path: Path, text: str) -> None:
    session = run_scenarios(tmp_path, text)
    assert session.status == 0, session.text
    assert [each["status"] for each in session.scenarios().values()] == ["passed"]


CLAIMS_TOML = """
[source.runbook]
title = "Our runbook"
url = "https://runbook.example/backup"

[claim.OURS-1]
source = "runbook"
text = "A restore takes less than ten minutes."
"""
CHECKS_CLAIMS = """
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.pytestplugin.markers import scenario


@scenario(id="checks-both", title="It checks both", claims=("OURS-1", "D5"))
def test_checks_both():
    expect(("OURS-1", "D5"), message("in time"), holds=True, observed=message("in time"))
"""


@pytest.fixture
def claims_file(tmp_path: Path) -> Path:
    """A claims file outside the working directory, to show that an ini file's path is relative to that file."""
    file = tmp_path / "claims.toml"
    file.write_text(CLAIMS_TOML, encoding="utf-8")
    return file


def claims_setting(claims_file: Path, source: str) -> tuple[tuple[str, ...], dict[str, str]]:
    """Return the arguments and variables that pass the claims file to a session from the given source."""
    (claims_file.parent / "ours.ini").write_text("[pytest]\nswarmdrill_claims = claims.toml\n", encoding="utf-8")
    sources: dict[str, tuple[tuple[str, ...], dict[str, str]]] = {
        "option": ((f"--claims={claims_file}",), {}),
        "variable": ((), {"SWARMDRILL_CLAIMS": str(claims_file)}),
        "ini file": (("-c", str(claims_file.parent / "ours.ini")), {}),
        "workers": (("-c", str(claims_file.parent / "ours.ini"), "-n1"), {}),
    }
    return sources[source]


@pytest.mark.parametrize("source", ["option", "variable", "ini file", "workers"])
def test_user_claims_are_checked_along_with_builtin_ones(tmp_path: Path, claims_file: Path, source: str) -> None:
    (tmp_path / "work").mkdir()
    arguments, variables = claims_setting(claims_file, source)
    session = run_scenarios(tmp_path / "work", CHECKS_CLAIMS, *arguments, **variables)
    assert session.status == 0, session.text
    (record,) = session.scenarios().values()
    assert {each["claim"]: each["outcome"] for each in record["verdicts"]} == {"OURS-1": "held", "D5": "held"}
    (result,) = session.allure_results()
    assert [link["name"] for link in result["links"]] == ["OURS-1: Our runbook"]  # no page states D5
    assert "Claims under test" not in result["description"]


ONLY_ASSERTS = '''
from swarmdrill.api import expect, message, scenario
from swarmdrill._internal.procedures.copy_checks import RESTORE_CHECKS

@scenario(id="good", title="Good")
def test_good():
    """A deleted secret is back."""
    expect((), RESTORE_CHECKS[-1], holds=True, observed=message("3 objects"))

@scenario(id="bad", title="Bad", claims=("D5",))
def test_bad():
    assert False
'''


@pytest.mark.parametrize("workers", ["-n0", "-n1"])
def test_own_tests_conclude_with_their_subject_and_keep_the_failed_line(tmp_path: Path, workers: str) -> None:
    session = run_scenarios(tmp_path, ONLY_ASSERTS, workers)
    assert "Confirmed: A deleted secret is back." in session.text
    assert "\nFAILED test_ours.py::test_bad" in session.text
    (failed,) = (each for each in session.allure_results() if each["status"] == "failed")
    assert "**D5** " in failed["description"]


INTERRUPTED = """
import os, pytest
from swarmdrill.api import phase, scenario

def reach(moment):
    with phase("work"):
        if os.environ["MOMENT"] == moment:
            raise KeyboardInterrupt

@pytest.fixture
def machines():
    reach("setup")
    yield
    reach("teardown")

@scenario(id="stopped", title="Stopped")
def test_stopped(machines):
    reach("call")
"""
INTERRUPTS_CONTROLLER = """
def pytest_runtest_logreport(report):
    if hasattr(report, "node"):
        raise KeyboardInterrupt
"""


@pytest.mark.parametrize(("moment", "workers"), [("setup", 0), ("call", 0), ("teardown", 0), ("in the controller", 1)])
def test_interrupted_run_leaves_an_error_and_nothing_of_the_run_before(tmp_path, moment, workers):
    (tmp_path / "reports/html").mkdir(parents=True)
    earlier = {
        "events.jsonl": '{"event": "',
        "events-gw3.jsonl": '{"event": "',
        "html/index.html": "<title>swarmdrill</title>",
    }
    for name, start in earlier.items():
        (tmp_path / "reports" / name).write_text(f"{start} of yesterday")
    (tmp_path / "stop.py").write_text(INTERRUPTS_CONTROLLER)
    session = run_scenarios(tmp_path, INTERRUPTED, "-pstop", f"-n{workers}", "--junitxml=out.xml", MOMENT=moment)
    (suite,) = ET.parse(tmp_path / "out.xml").getroot()
    (case,) = suite
    assert (suite.get("tests"), suite.get("errors")) == ("1", "1")
    assert (case.get("name"), case.find("error").get("message")) == ("test_stopped", "interrupted")
    assert workers or " s interrupted\n" in session.text
    assert [each for each in session.reports.rglob("*.*") if b"of yesterday" in each.read_bytes()] == []


@pytest.mark.parametrize("source", ["option", "ini file", "workers"])
@pytest.mark.parametrize(
    ("valid_text", "broken_text", "error"),
    [
        ("text", "test", "claim 'OURS-1' in {file}: text: Field required"),
        ("title = ", "title ", "{file}: invalid TOML: Expected '=' after a key in a key/value pair (at line 3,"),
        ("OURS-1", "D5", "claim D5 in {file}: that name is built in; choose another"),
    ],
    ids=["missing field", "invalid TOML", "built-in name"],
)
def test_a_bad_file_of_claims_is_a_usage_error(
    tmp_path: Path, claims_file: Path, source: str, valid_text: str, broken_text: str, error: str
) -> None:
    (tmp_path / "work").mkdir()
    claims_file.write_text(CLAIMS_TOML.replace(valid_text, broken_text, 1), encoding="utf-8")
    arguments, variables = claims_setting(claims_file, source)
    session = run_scenarios(tmp_path / "work", CHECKS_CLAIMS, *arguments, **variables)
    assert session.status == pytest.ExitCode.USAGE_ERROR, session.text
    assert f"ERROR: {error.format(file=claims_file)}" in session.text
    assert "Traceback" not in session.text


def test_missing_claims_file_is_a_usage_error(tmp_path: Path) -> None:
    session = run_scenarios(tmp_path, CHECKS_CLAIMS, "--claims=gone.toml")
    assert session.status == pytest.ExitCode.USAGE_ERROR, session.text
    assert session.text.strip() == "ERROR: --claims 'gone.toml': there is no such file"


def test_undefined_claim_is_rejected(tmp_path: Path, claims_file: Path) -> None:
    session = run_scenarios(tmp_path, CHECKS_CLAIMS.replace("OURS-1", "OURS-9"), f"--claims={claims_file}")
    assert session.status == pytest.ExitCode.INTERRUPTED, session.text  # pytest's status for a collection error
    assert f"claim OURS-9 is neither in reports/results/claims.toml nor in {claims_file}" in session.text


HITS_KNOWN_ISSUE = """
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.pytestplugin.markers import scenario

@scenario(id="meets-it", title="It meets a trouble", claims=("swarmkit#2959",))
def test_meets_it():
    expect(("swarmkit#2959",), message("a WAL error"), holds=True, observed=message("one"))
"""


def test_unexpected_known_issue_fails_as_reproduced(tmp_path: Path) -> None:
    """The issue is not expected on Docker 20.10.24, so reproducing it there fails the scenario."""
    session = run_scenarios(tmp_path, HITS_KNOWN_ISSUE, "--engine=20.10.24")
    assert session.status == pytest.ExitCode.TESTS_FAILED, session.text
    (trial,) = session.scenarios().values()
    assert trial["reason"].startswith("swarmkit#2959 reproduced. Expected: a WAL error.")
    assert "ClaimUnexpectedlyHeld: swarmkit#2959 reproduced." in session.text
