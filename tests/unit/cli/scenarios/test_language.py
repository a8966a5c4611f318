"""A drill in Japanese translates human-readable output, including workers', but not machine-readable files."""

from pathlib import Path

import pytest

from fakes.reporting.command import run_scenarios
from swarmdrill._internal.base.errors import ExitStatus
from swarmdrill._internal.base.languages import translated
from swarmdrill._internal.base.messages import message

pytestmark = [pytest.mark.session, pytest.mark.nightly]

SCENARIO = """
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.observe.assertions import expect
from swarmdrill._internal.pytestplugin.markers import scenario

@scenario(id="told", title=message("start all managers"), claims=("D1",))
def test_told():
    observed = message("Docker is not running on {machine}", machine="manager2")
    expect(("D1",), message("leader"), holds=False, observed=observed)
"""
OBSERVED = message("Docker is not running on {machine}", machine="manager2")


def test_output_is_japanese_but_stored_files_stay_english(project: Path) -> None:
    (project.parent / "scenarios" / "test_it.py").write_text(SCENARIO, encoding="utf-8")
    result = run_scenarios(project, "-n1", "-v", "--lang", "ja")
    assert result.returncode == ExitStatus.FAILED, result.stdout
    japanese = translated(OBSERVED, "ja")
    progress, _, summary = result.stdout.partition("\nswarmdrill\n")
    assert any("gw0" in line and japanese in line for line in progress.splitlines())
    assert f"D1 反証: {japanese}" in summary

    def report_text(pattern: str) -> str:
        """Return the joined text of the matching report files."""
        return "".join(path.read_text(encoding="utf-8") for path in (project / "reports").rglob(pattern))

    assert japanese in report_text("*-result.json"), "Allure's results are for people to read"
    for pattern in ("results/*.json", "*.xml", "*.jsonl"):
        assert "Docker is not running" in report_text(pattern)
        assert report_text(pattern).isascii()
