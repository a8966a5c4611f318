"""The example scenarios work in a project of the user's own. `make nightly` runs them on a lab."""

import shutil
import subprocess
import sys

import pytest

from fakes import ROOT

EXAMPLES = ROOT / "examples" / "scenarios"


@pytest.mark.session
def test_a_copy_of_the_examples_is_collected(tmp_path):
    shutil.copytree(EXAMPLES, tmp_path / "drills")
    command = [sys.executable, "-m", "pytest", "--collect-only", "-q", "drills"]
    result = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, timeout=120)
    assert result.returncode == 0, result.stdout + result.stderr
    assert "3 tests collected" in result.stdout


def test_the_manual_shows_the_current_example():
    page = (ROOT / "docs" / "scenarios.md").read_text(encoding="utf-8")
    assert (EXAMPLES / "test_own_stack.py").read_text(encoding="utf-8") in page
