"""An error names an option the way the user gave it: as the typed flag, the variable or the ini key.

`drill(directory, *arguments, **environment)` runs pytest with swarmdrill's plugin on sample scenarios.
"""

from pathlib import Path

import pytest

from fakes.pytest_runs import drill

pytestmark = pytest.mark.session

# Another plugin's `--even-managers` and `--scenario`.
OTHER_PLUGIN = """
def pytest_addoption(parser):
    parser.addoption("--even-managers")
    parser.addoption("--scenario")
"""


@pytest.mark.parametrize(
    ("arguments", "environment", "error"),
    [
        (["--managers=2"], {}, "--managers '2': an even number"),
        (["--swarmdrill-managers=2"], {}, "--swarmdrill-managers '2': an even number"),
        (["--swarmdrill-managers", "2"], {}, "--swarmdrill-managers '2': an even number"),
        (["--swarmdrill-scenario=absent"], {}, "--swarmdrill-scenario 'absent': no collected scenario"),
        (["--swarmdrill-scenario=absent", "-n1"], {}, "--swarmdrill-scenario 'absent': no collected scenario"),
        (["--scenario=absent"], {}, "--scenario 'absent': no collected scenario"),
        (["--swarmdrill-reuse", "-n1"], {}, "--swarmdrill-reuse uses a single lab"),
        (["-n1"], {"SWARMDRILL_REUSE": "yes"}, "SWARMDRILL_REUSE uses a single lab"),
        (["-o", "swarmdrill_managers=2"], {}, "swarmdrill_managers '2': an even number"),
        (["--swarmdrill-reports-dir=/dev/null/a"], {}, "--swarmdrill-reports-dir /dev/null/a: Not a directory"),
    ],
)
def test_error_names_the_option_as_it_was_given(
    tmp_path: Path, arguments: list[str], environment: dict[str, str], error: str
) -> None:
    session = drill(tmp_path, *arguments, **environment)
    assert session.status == pytest.ExitCode.USAGE_ERROR, session.text
    assert f"\nERROR: {error}" in f"\n{session.text}"


def test_error_suggests_the_prefixed_option_if_another_plugin_has_the_unprefixed_one(tmp_path: Path) -> None:
    (tmp_path / "foreign.py").write_text(OTHER_PLUGIN)
    assert "or set --even-managers\n" in drill(tmp_path, "--managers=2").text
    assert "or set --swarmdrill-even-managers\n" in drill(tmp_path, "-p", "foreign", "--managers=2").text
