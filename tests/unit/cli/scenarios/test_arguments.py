"""The pytest session that a command starts gets exactly the command's settings, and finds a user's files as usual."""

import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import pytest
from _pytest.config import _prepareconfig

from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli.scenarios.arguments import pytest_arguments
from swarmdrill._internal.pytestplugin.collecting import precollection
from swarmdrill._internal.pytestplugin.session import settings_of

NON_DEFAULTS = {
    "provider": "libvirt",
    "engine": "28.5.2",
    "managers": "5",
    "client": "yes",
    "registry": "yes",
    "keep": "always",
    "pause": "failed",
    "reuse": "yes",
    "procedure": "hot",
    "shard": "1/2",
}


def settings_from_environment() -> Settings:
    """Read the settings without command-line options or an ini file."""
    return Settings.read({}, lambda _: None)


def test_settings_reset_by_a_command_override_the_environment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`swarmdrill verify` relies on this: an untrusted backup must not end up in a kept or reused lab."""
    monkeypatch.chdir(tmp_path)
    defaults = settings_from_environment()
    for name, value in NON_DEFAULTS.items():
        monkeypatch.setenv(f"SWARMDRILL_{name.upper()}", value)
    default_values = {name: getattr(defaults, name) for name in NON_DEFAULTS}
    reset_settings = replace(settings_from_environment(), **default_values)
    argv = ["--capture=no", "--assert=plain"]
    config = _prepareconfig(pytest_arguments(argv, selection={}, settings=reset_settings, scenarios=tmp_path))
    try:
        assert settings_of(config) == defaults
    finally:
        config._ensure_unconfigure()


SCENARIO = """
from swarmdrill._internal.pytestplugin.markers import scenario

@scenario(id="mine", title="Mine")
def test_mine(cluster):
    pass
"""


@pytest.fixture
def drills(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """An empty directory for scenarios in a user's project, which is the working directory."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / ".git").mkdir()
    (tmp_path / "pytest.ini").touch()
    (tmp_path / "drills").mkdir()
    return tmp_path / "drills"


@pytest.mark.session
def test_user_scenario_can_import_a_sibling_module(drills: Path) -> None:
    (drills / "beside.py").touch()
    (drills / "test_mine.py").write_text(f"import beside{SCENARIO}")
    argv = ["drills/test_mine.py", "--collect-only"]
    arguments = pytest_arguments(
        argv, selection={}, settings=settings_from_environment(), scenarios=drills.with_name("bundled")
    )
    result = subprocess.run([sys.executable, "-m", "pytest", *arguments], capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr


def test_precollection_supports_a_pattern_with_a_directory(drills: Path) -> None:
    """Precollection predicts, before pytest collects anything, whether the session will run scenarios."""
    (drills / "mine.py").write_text(SCENARIO)
    argv = ["drills", "--capture=no", "--assert=plain", "-o", "python_files=drills/*.py"]
    config = _prepareconfig(
        pytest_arguments(
            argv, selection={}, settings=settings_from_environment(), scenarios=drills.with_name("bundled")
        )
    )
    try:
        assert precollection.will_run_scenarios(config)
    finally:
        config._ensure_unconfigure()
