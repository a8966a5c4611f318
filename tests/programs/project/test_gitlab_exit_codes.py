"""The GitLab jobs end with swarmdrill's exit code, however the runner wraps their scripts."""

import os
from pathlib import Path
from typing import Any

import pytest
import yaml

from fakes import ROOT
from fakes.ci_runner import GITLAB_WRAPPERS, CiRunner, run_gitlab_script
from fakes.programs import script

pytestmark = pytest.mark.parametrize("wrapper", GITLAB_WRAPPERS.values(), ids=GITLAB_WRAPPERS)


def load_example(name: str) -> Any:
    return yaml.safe_load((ROOT / "examples/ci/gitlab" / name).read_text(encoding="utf-8"))


@pytest.mark.parametrize(("drill_status", "job_status"), [(0, 4), (1, 1), (2, 2), (3, 3)])
def test_first_night_of_the_verify_job(tmp_path: Path, wrapper: str, drill_status: int, job_status: int) -> None:
    """The job allows 4, which is a good night without history."""
    runner = CiRunner(tmp_path)
    runner.gitlab_wrapper = wrapper
    run = runner.gitlab(str(drill_status), **load_example("verify.yml")["swarmdrill verify"]["variables"])
    assert run.status == job_status, run.log


@pytest.mark.parametrize("status", [0, 1, 2, 3])
def test_jobs_that_run_scenarios(tmp_path: Path, wrapper: str, status: int) -> None:
    pipeline = load_example(".gitlab-ci.yml")
    environment = {"PATH": os.defpath, "RUN": str(script(tmp_path / "run", f"exit {status}"))}
    statuses = set()
    for job in pipeline.values():
        if "script" in job:
            lines = [*job.get("before_script", pipeline["default"]["before_script"]), *job["script"]]
            statuses.add(run_gitlab_script(lines, tmp_path, environment, wrapper).status)
    assert statuses == {status}
