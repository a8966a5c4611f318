"""A user's project for the tests of `swarmdrill scenarios`."""

from pathlib import Path

import pytest

from fakes.reporting.command import make_project


@pytest.fixture
def project(tmp_path: Path) -> Path:
    """A directory with a space in its name and its own pytest configuration."""
    return make_project(tmp_path)
