"""`swarmdrill scenarios` in a user's project: selection, settings and exit status.

The ids that `-k` selects are those of the fake built-in scenarios in fakes/reporting/command.py: `all-well` passes,
`refuted` fails, and `no-lab` has a broken lab. `SCENARIOS` is their source code. `USER_TEST_FILE` is the source
of a user's file with the scenario `of-mine` (`test_mine`) and the ordinary test `test_plain`.
"""

import re
import signal
from pathlib import Path
from typing import Any

import pytest

from fakes.reporting.command import SCENARIOS, USER_TEST_FILE, run_scenarios
from swarmdrill._internal.base import locations
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.cli.host import state_removal
from swarmdrill._internal.cli.scenarios.scenarios import ExitStatusPlugin

pytestmark = pytest.mark.session


@pytest.mark.parametrize(
    ("arguments", "status"),
    [
        (["-k", "all-well"], ExitStatus.GOOD),
        (["-k", "refuted"], ExitStatus.FAILED),
        (["-k", "all-well or no-lab"], ExitStatus.LAB_BROKE),
        (["-k", "refuted or no-lab"], ExitStatus.FAILED),  # a failure outranks a broken lab
        (["-k", "no-lab", "-n2"], ExitStatus.LAB_BROKE),
        # A refuted claim fails even if the scenario catches the error, skips afterwards or is marked xfail.
        (["-k", "swallowed"], ExitStatus.FAILED),
        (["-k", "skipped-then"], ExitStatus.FAILED),
        (["-k", "marked"], ExitStatus.FAILED),
        (["-k", "missed"], ExitStatus.FAILED),  # pytest.raises saw no exception
        (["-k", "ended"], ExitStatus.LAB_BROKE),  # pytest.exit
        (["-k", "cancelled"], ExitStatus.INTERRUPTED),  # SIGTERM
        (["-k", "nothing is called so"], ExitStatus.BAD_REQUEST),
        (["-k", "all-well", "--no-such-option"], ExitStatus.BAD_REQUEST),
        (["--managers=2"], ExitStatus.BAD_REQUEST),  # an even number
        (["--collect-only"], ExitStatus.GOOD),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else value.name,
)
def test_status_distinguishes_failed_broken_and_bad_request(
    project: Path, arguments: list[str], status: ExitStatus
) -> None:
    result = run_scenarios(project, *arguments)
    assert result.returncode == status, result.stdout


def test_project_settings_apply_and_all_output_stays_in_the_project(
    project: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    # The built-in scenarios must not run with the project's `addopts`.
    with (project / "pytest.ini").open("a") as ini:
        ini.write("addopts = --no-such-option-where-these-scenarios-are\n")
    result = run_scenarios(project, "-k", "all-well", "--engine=28.5.2", "--state-dir", "my state", "-s")
    assert result.returncode == ExitStatus.GOOD, result.stdout
    assert f"engine 28.5.2 workers 2 state {project}/my state" in result.stdout
    assert "Warning" not in result.stdout
    assert sorted(path.name for path in project.iterdir()) == ["my state", "pytest.ini", "reports"]
    assert (project / "reports" / "junit" / "scenarios.xml").exists()
    beside_scenarios = {path.name for path in (project.parent / "scenarios").iterdir()}
    assert beside_scenarios - {"__pycache__"} == {"conftest.py", "test_it.py"}
    monkeypatch.setenv(locations.STATE_VARIABLE, str(project / "my state"))
    assert state_removal.remove_state_files() == [], "`swarmdrill clean` must recognize every file that a drill leaves"


def test_option_with_its_default_value_overrides_a_variable(project: Path) -> None:
    result = run_scenarios(
        project, "-k", "all-well", "--engine=26.1.5", "--workers=0", "-s", SWARMDRILL_ENGINE="28.5.2"
    )
    assert "engine 26.1.5 workers 0 " in result.stdout


@pytest.mark.parametrize(
    ("arguments", "expected"),
    [
        (["mine.py"], {"test_mine", "test_plain"}),
        (["mine.py::test_mine", "-n0"], {"test_mine"}),
        (["-k", "mine", "--tb", "short"], set()),  # no file is named: "short" is the value of --tb
        (["-k", "all-well", "-n", "0", "--maxfail", "3"], {"test_well"}),
        (["--scenario", "all-well"], {"test_well"}),
        (["--scenario=all-well", "--deselect", "mine.py"], {"test_well"}),  # here mine.py is only an option's value
        (["--swarmdrill-scenario=of-mine", "mine.py"], {"test_mine"}),
        ([], set(re.findall(r"def (test_\w+)", SCENARIOS))),
    ],
    ids=lambda value: " ".join(value) if isinstance(value, list) else "",
)
def test_builtin_scenarios_run_unless_a_file_is_named(project: Path, arguments: list[str], expected: set[str]) -> None:
    (project / "mine.py").write_text(USER_TEST_FILE, encoding="utf-8")
    result = run_scenarios(project, "--collect-only", "-q", *arguments)
    assert set(re.findall(r"::(test_\w+)", result.stdout)) == expected, result.stdout


@pytest.mark.parametrize("workers", [[], ["-n2"]], ids=["one process", "two workers"])
def test_syntax_error_in_a_named_file_is_a_bad_request(project: Path, workers: list[str]) -> None:
    (project / "mine.py").write_text(f"{USER_TEST_FILE}\ndef test_(:\n", encoding="utf-8")
    result = run_scenarios(project, "mine.py", *workers)
    assert result.returncode == ExitStatus.BAD_REQUEST, result.stdout
    assert "SyntaxError" in result.stdout, result.stdout


@pytest.mark.parametrize(
    ("arguments", "environment", "error"),
    [
        (["--reuse", "-n1"], {}, "--reuse uses a single lab"),
        (["-n1"], {"SWARMDRILL_REUSE": "yes"}, "SWARMDRILL_REUSE uses a single lab"),
        (["--scenario=absent"], {}, "--scenario 'absent': no collected scenario"),
        (["--scenario=absent", "-n1"], {}, "--scenario 'absent': no collected scenario"),
        (["--swarmdrill-managers=2"], {}, "--swarmdrill-managers '2': an even number"),
    ],
)
def test_error_names_the_option_as_the_user_gave_it(
    project: Path, arguments: list[str], environment: dict[str, str], error: str
) -> None:
    """The command passes --managers to pytest as --swarmdrill-managers, but errors must show what the user typed."""
    result = run_scenarios(project, *arguments, **environment)
    assert result.returncode == ExitStatus.BAD_REQUEST, result.stdout
    assert f"\nERROR: {error}" in f"\n{result.stdout}"


def test_missing_file_is_a_bad_request(project: Path) -> None:
    result = run_scenarios(project, "mine.py")
    assert result.returncode == ExitStatus.BAD_REQUEST
    assert "file or directory not found: mine.py" in result.stdout


@pytest.mark.parametrize("workers", [(), ("-n1",)], ids=["serial", "workers"])
def test_builtin_id_is_rejected_in_a_user_file(project: Path, workers: tuple[str, ...]) -> None:
    (project / "mine.py").write_text(USER_TEST_FILE.replace("of-mine", "all-well"), encoding="utf-8")
    result = run_scenarios(project, "mine.py", *workers)
    assert result.returncode == ExitStatus.BAD_REQUEST, result.stdout
    builtin_file = project.parent / "scenarios" / "test_it.py"
    (line,) = [line for line in result.stdout.splitlines() if "ERROR" in line]
    assert re.search(
        rf"mine\.py(:4)?: scenario id 'all-well' is taken by a built-in scenario in {builtin_file}: choose another",
        line,
    )


def test_import_error_in_scenarios_is_a_bad_request(project: Path) -> None:
    (project.parent / "scenarios" / "test_it.py").write_text("import nothing_that_exists\n")
    result = run_scenarios(project)
    assert result.returncode == ExitStatus.BAD_REQUEST
    assert "nothing_that_exists" in result.stdout


def test_status_falls_back_to_pytests_exit_code_without_records() -> None:
    """Only the reporting plugin's records can distinguish broken scenarios from failed ones."""

    class Config:
        class pluginmanager:
            @staticmethod
            def get_plugin(name: str) -> Any:
                return None

    plugin = ExitStatusPlugin()
    plugin.pytest_unconfigure(Config)  # type: ignore[arg-type]
    assert plugin.exit_status(pytest.ExitCode.TESTS_FAILED) == ExitStatus.FAILED
    assert plugin.exit_status(pytest.ExitCode.INTERNAL_ERROR) == ExitStatus.LAB_BROKE


def test_interrupted_status_follows_the_shell_convention() -> None:
    assert signal.SIGINT + 128 == ExitStatus.INTERRUPTED


def test_failed_scenario_sets_the_exit_status_despite_a_pytest_internal_error() -> None:
    plugin = ExitStatusPlugin()
    plugin._statuses = {"failed", "broken"}
    assert plugin.exit_status(pytest.ExitCode.INTERNAL_ERROR) == ExitStatus.FAILED
