"""A session has the settings that its command decided, whatever the variables say."""

from dataclasses import replace
from pathlib import Path

import pytest
from _pytest.config import _prepareconfig

from swarmdrill.base.settings import Settings
from swarmdrill.cli.drills.arguments import pytest_arguments
from swarmdrill.pytestplugin.session import settings_of

CONTRARY = {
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


def test_what_a_command_sets_back_stays_so(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """`swarmdrill verify` does that: a stranger's backup must not get into a lab that is kept or reused."""
    monkeypatch.chdir(tmp_path)
    defaults = Settings.read({}, lambda _: None)
    for name, value in CONTRARY.items():
        monkeypatch.setenv(f"SWARMDRILL_{name.upper()}", value)
    decided = replace(Settings.read({}, lambda _: None), **{name: getattr(defaults, name) for name in CONTRARY})
    config = _prepareconfig(pytest_arguments(["--capture=no", "--assert=plain"], {}, decided, tmp_path))
    try:
        assert settings_of(config) == defaults
    finally:
        config._ensure_unconfigure()
