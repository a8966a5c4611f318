"""A team that installs the wheel can run its own scenarios next to its other tests, without configuration."""

import json
import subprocess
from pathlib import Path
from typing import Any

import pytest

from product import repository
from product.checkout import PROVIDER, ROOT
from product.repository import Repository

SCENARIOS = {"every-manager-names-a-leader", "later-config", "one-engine-restarts"}


@pytest.fixture(scope="module")
def team_repository(tmp_path_factory: pytest.TempPathFactory) -> Repository:
    return repository.create_repository(tmp_path_factory.mktemp("team"))


def read_results(reports: Path) -> dict[str, Any]:
    (path,) = reports.glob("results/*.json")
    results: dict[str, Any] = json.loads(path.read_text(encoding="utf-8"))
    return results


def checkout_status() -> str:
    """Return `git status` of the checkout, including ignored files but not caches."""
    listed = subprocess.check_output(["git", "status", "--porcelain", "--ignored"], cwd=ROOT, text=True)
    return "\n".join(line for line in listed.splitlines() if "cache" not in line)


def docker_objects_under(directory: Path) -> list[str]:
    """Return the labels of containers, volumes and networks that refer to `directory`."""
    kinds = (["ps", "--all"], ["volume", "ls"], ["network", "ls"])
    listed = [subprocess.check_output(["docker", *kind, "--format", "{{.Labels}}"], text=True) for kind in kinds]
    return [line for text in listed for line in text.splitlines() if str(directory) in line]


@pytest.mark.usefixtures("whole_checkout")
@pytest.mark.skipif(PROVIDER != "docker", reason="the boxes of virtual machines are kept per directory")
@pytest.mark.parametrize(
    ("arguments", "worker_count"),
    [((), 0), (("-n", "2"), 2)],
    ids=["serial", "two workers"],
)
@pytest.mark.nightly
def test_team_scenarios_run_and_leave_only_results(
    team_repository: Repository, arguments: tuple[str, ...], worker_count: int, tmp_path: Path
) -> None:
    status_before = checkout_status()
    assert not team_repository.installed().is_relative_to(ROOT), "the package must come from the wheel"
    reports = tmp_path / "reports"

    process = team_repository.pytest("drills", f"--reports-dir={reports}", "--managers=3", *arguments)

    assert process.returncode == 0, process.stdout
    results = read_results(reports)
    assert {each["name"]: each["status"] for each in results["scenarios"]} == dict.fromkeys(SCENARIOS, "passed")
    assert results["run"]["parallel"] == worker_count
    assert results["run"]["managers"] == 3
    assert len(list(reports.glob("allure-results/*-result.json"))) == len(SCENARIOS)
    assert len(list(reports.glob("events*.jsonl"))) == max(worker_count, 1)
    assert list((team_repository.root / ".swarmdrill").glob("labs/run-*")) == []
    assert (team_repository.root / ".swarmdrill" / ".gitignore").read_text().splitlines()[-1] == "*"
    assert docker_objects_under(team_repository.root) == []
    assert checkout_status() == status_before


@pytest.mark.xdist_group("whole checkout")  # the same worker as above, so that the wheel is built once
def test_teams_other_tests_do_not_start_a_drill(team_repository: Repository) -> None:
    process = team_repository.pytest("test_plain.py")
    assert process.returncode == 0, process.stdout
    assert "1 passed" in process.stdout
    assert not (team_repository.root / "reports").exists()
