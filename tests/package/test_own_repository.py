"""A user's repository with the installed wheel: CONTRIBUTING.md's scenario, custom claims and a procedure plugin.

A claim is a statement that scenarios test. `Installed.working_directory` is the directory in which commands run; here
it is the user's repository.
"""

from pathlib import Path

import pytest

from builds import Installed, run
from product.repository import first_scenario

PYPROJECT = '[tool.pytest.ini_options]\nswarmdrill_claims = "drills/claims.toml"\n'
CLAIMS = """
[source.runbook]
title = "Our runbook"
url = "https://wiki.example/runbook"

[claim.OURS-1]
source = "runbook"
text = "After a restore, what came after the backup is gone."
"""
# A user's test, which checks that the `procedure` fixture has the class named by the ini option `wanted`.
PROCEDURE_FIXTURE_TEST = """
def test_what_is_given(procedure, stack, pytestconfig):
    assert type(procedure).__name__ == pytestconfig.getini("wanted")
    assert stack.compose_file.is_file()
"""
# A conftest.py that declares that option.
CONFTEST = "def pytest_addoption(parser):\n    parser.addini('wanted', '')\n"
# A user's plugin module, with the procedure that `--procedure=nightly` selects.
PLUGIN_MODULE = """
class Nightly:
    def backup(self, cluster): ...
    def restore(self, cluster, backup, *, only=None): ...
"""


@pytest.fixture
def user_repository(installed: Installed, tmp_path: Path) -> Installed:
    """The user's repository, with their plugin package installed next to the wheel."""
    drills = tmp_path / "drills"
    drills.mkdir()
    (tmp_path / "pyproject.toml").write_text(PYPROJECT, encoding="utf-8")
    (tmp_path / "conftest.py").write_text(CONFTEST, encoding="utf-8")
    (tmp_path / "test_given.py").write_text(PROCEDURE_FIXTURE_TEST, encoding="utf-8")
    (drills / "claims.toml").write_text(CLAIMS, encoding="utf-8")
    (drills / "test_later_config.py").write_text(first_scenario(), encoding="utf-8")
    # Install the plugin package by writing the files that pip would write.
    (site_packages,) = (installed.python.parents[1] / "lib").glob("python*/site-packages")
    dist_info = site_packages / "our_backups-1.0.dist-info"
    dist_info.mkdir(exist_ok=True)
    (dist_info / "METADATA").write_text("Metadata-Version: 2.1\nName: our-backups\nVersion: 1.0\n", encoding="utf-8")
    (dist_info / "entry_points.txt").write_text(
        "[swarmdrill.procedures]\nnightly = our_backups:Nightly\n", encoding="utf-8"
    )
    (site_packages / "our_backups.py").write_text(PLUGIN_MODULE, encoding="utf-8")
    return Installed(installed.python, tmp_path)


def run_pytest(user_repository: Installed, *arguments: str) -> tuple[int, str]:
    """Run pytest in the repository, and return its exit status and output."""
    done = run(
        user_repository.python,
        "-m",
        "pytest",
        "-p",
        "no:cacheprovider",
        *arguments,
        cwd=user_repository.working_directory,
    )
    return done.returncode, done.stdout + done.stderr


def test_contributing_scenario_is_collected_and_type_checks(user_repository: Installed) -> None:
    status, output = run_pytest(user_repository, "drills", "--collect-only", "-q")
    assert status == 0, output
    assert "drills/test_later_config.py::test_later_config_is_gone" in output, output
    mypy_result = user_repository.mypy(user_repository.working_directory / "drills" / "test_later_config.py")
    assert mypy_result.returncode == 0, mypy_result.stdout


@pytest.mark.parametrize(("options", "wanted"), [((), "DocumentProcedure"), (("--procedure=nightly",), "Nightly")])
def test_procedure_fixture_provides_the_selected_plugin(
    user_repository: Installed, options: tuple[str, ...], wanted: str
) -> None:
    status, output = run_pytest(user_repository, "test_given.py", "-o", f"wanted={wanted}", *options)
    assert status == 0, output
    assert "1 passed" in output, output


def test_unknown_procedure_is_a_usage_error(user_repository: Installed) -> None:
    status, output = run_pytest(user_repository, "test_given.py", "--procedure=nigthly")
    assert status == pytest.ExitCode.USAGE_ERROR
    assert "--procedure 'nigthly': choose one of document, from-one, hot, inspected, rolling, nightly" in output


def test_custom_claim_is_found_from_any_directory(user_repository: Installed) -> None:
    drills = user_repository.working_directory / "drills"
    text = (drills / "test_later_config.py").read_text(encoding="utf-8")
    (drills / "test_later_config.py").write_text(
        text.replace('claims=("D1",)', 'claims=("OURS-1", "D1")'), encoding="utf-8"
    )
    for working_directory in (user_repository, Installed(user_repository.python, drills)):
        status, output = run_pytest(working_directory, "--collect-only", "-q", "-k", "later")
        assert status == 0, output
        assert "test_later_config_is_gone" in output, output
    # A custom claim must not reuse the id of a built-in one, such as D1.
    (drills / "claims.toml").write_text(CLAIMS.replace("OURS-1", "D1"), encoding="utf-8")
    status, output = run_pytest(user_repository, "drills", "--collect-only")
    assert status == pytest.ExitCode.USAGE_ERROR, output
    assert "that name is built in" in output, output


def test_claims_command_shows_custom_and_built_in_claims(user_repository: Installed) -> None:
    done = user_repository.swarmdrill("claims")
    assert done.returncode == 0, done.stdout + done.stderr
    page = (user_repository.working_directory / "reports" / "claims" / "index.html").read_text(encoding="utf-8")
    assert "OURS-1" in page
    assert "D1" in page
