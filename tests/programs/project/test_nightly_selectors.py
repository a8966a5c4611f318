"""Every step of `make nightly` that passes options to pytest still selects a test."""

import os
import shlex
import subprocess
import sys
from configparser import ConfigParser
from itertools import pairwise

import pytest

from fakes import ROOT, STARTUP
from nightly import profile

SELECTIONS = [
    pytest.param(step.command[1], word.removeprefix("ARGS="), id=name)
    for name, step in profile.steps().items()
    for word in step.command
    if word.startswith("ARGS=") and step.command[1] != "fresh"  # `make fresh` does not run pytest
]


def target_arguments(target):
    """Return the paths and the marker expression with which tox.ini runs a make target."""
    tox = ConfigParser(interpolation=None)
    tox.read(ROOT / "tox.ini")
    words = shlex.split(tox[f"testenv:{target}"]["commands"].replace("\\\n", " "))
    paths = [ROOT / word for word in words if (ROOT / word).is_dir()]
    if target == "unit":  # collecting all unit tests is slow, and a match in one file is enough
        files = sorted(paths[0].rglob("test_*.py"))
        paths = [next(file for file in files if "\n@pytest.mark.nightly" in file.read_text(encoding="utf-8"))]
    assert paths
    return [*paths, *(f"-m{value}" for option, value in pairwise(words) if option == "-m")]


def collect(target, options):
    command = [sys.executable, "-mpytest", "--collect-only", "-qq", *target_arguments(target), *shlex.split(options)]
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTEST_", "SWARMDRILL_"))}
    environment["PYTHONPATH"] = str(STARTUP)
    return subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=300)


@pytest.mark.parametrize(("target", "options"), SELECTIONS)
def test_step_selects_a_test(target, options):
    ignored = [word.removeprefix("--ignore=") for word in shlex.split(options) if word.startswith("--ignore=")]
    assert [path for path in ignored if not (ROOT / path).exists()] == []
    process = collect(target, options)
    assert process.returncode == pytest.ExitCode.OK, process.stdout + process.stderr


def test_selector_of_a_renamed_test_is_detected():
    assert collect("lab", "-k test_that_was_renamed").returncode == pytest.ExitCode.NO_TESTS_COLLECTED
