"""The commands of the CI examples run every shard (one CI job's share of the scenarios) once, and merge all results.

The examples call a shard a part. Each `run_*_example` imitates one CI system, and returns the output of the merge.
"""

import os
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
from ruamel.yaml import YAML

from fakes import ROOT
from fakes.programs import python_script, script

CI = ROOT / "examples" / "ci"
SHARD_COUNT = 4
# A swarmdrill whose `scenarios` only writes the requested shard's results. All other commands are real.
FAKE_SWARMDRILL = f"""
import sys, time
sys.path[:0] = {[str(ROOT / "harness"), str(ROOT / "tests")]!r}
from fakes.stored_runs import make_run, record, run_id
from swarmdrill._internal.base.settings import Settings
from swarmdrill._internal.cli import main
from swarmdrill._internal.reports.shards.partition import partition_digest
from swarmdrill._internal.reports.results.run_plan import ShardRecord
from swarmdrill._internal.reports.results.records import write_run

verb, *words = sys.argv[1:]
if verb != "scenarios":
    sys.exit(main.main([verb, *words]))
given = dict(word[2:].replace("-", "_", 1).split("=", 1) for word in words if "=" in word)
settings = Settings.read(given, lambda _: None)
planned = tuple((f"scenario-{{number}}",) for number in range(settings.shard.of))
shard = ShardRecord(settings.shard.number, partition_digest(planned), planned)
about = dict(id=run_id(shard.number), shard=shard, commit="c0ffee", clean=True)
about["started"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
write_run(make_run(record(name=planned[shard.number - 1][0]), **about), settings.reports_dir / "results")
"""


def load_example(name: str) -> Any:
    return YAML(typ="safe", pure=True).load(CI / name)


def merge_command_in(name: str) -> str:
    """Return the merge command from the example's comment."""
    (command,) = re.findall(r"swarmdrill merge [^`\n]+", (CI / name).read_text(encoding="utf-8"))
    return str(command)


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    """A repository with stub CI scripts that only run their arguments."""
    for name in ("in-debian", "prepare-debian"):
        path = tmp_path / "repository" / "ci" / "swarmdrill" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        script(path, 'exec "$@"')
    (tmp_path / "bin").mkdir()
    python_script(tmp_path / "bin" / "swarmdrill", FAKE_SWARMDRILL)
    return tmp_path / "repository"


def run(repository: Path, command: list[str], **variables: str) -> str:
    """Run a command that must succeed, with the fake swarmdrill on the PATH. Return its output."""
    inherited = {key: value for key, value in os.environ.items() if not key.startswith(("SWARMDRILL_", "GITHUB_"))}
    path = f"{repository.parent / 'bin'}{os.pathsep}{inherited['PATH']}"
    result = subprocess.run(
        command,
        cwd=repository,
        env={**inherited, "PATH": path, "SWARMDRILL_STATE_DIR": ".swarmdrill", **variables},
        capture_output=True,
        text=True,
        timeout=120,
    )
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout


def run_github_example(repository: Path) -> str:
    """Run the GitHub example's shards and merge. Each shard's reports/ artifact is moved below parts/."""
    jobs = load_example("github/shards.yml")["jobs"]
    assert jobs["drill"]["strategy"]["matrix"]["part"] == list(range(1, SHARD_COUNT + 1))
    drill = next(step["run"] for step in jobs["drill"]["steps"] if "run" in step)
    merge = next(step["run"] for step in jobs["merge"]["steps"] if "run" in step)
    for part in jobs["drill"]["strategy"]["matrix"]["part"]:
        shard = jobs["drill"]["env"]["SWARMDRILL_SHARD"].replace("${{ matrix.part }}", str(part))
        run(repository, ["bash", "-c", drill], SWARMDRILL_SHARD=shard)
        (repository / "parts").mkdir(exist_ok=True)
        (repository / "reports").rename(repository / "parts" / f"part-{part}")
    return run(repository, ["bash", "-c", merge], **jobs["merge"]["env"])


def run_gitlab_example(repository: Path) -> str:
    """Run the GitLab example's shards and merge in one directory, as GitLab puts all artifacts into one."""
    jobs = load_example("gitlab/.gitlab-ci.yml")
    assert jobs["drill in parts"]["parallel"] == SHARD_COUNT
    (drill,) = jobs["drill in parts"]["script"]
    (merge,) = jobs["put the parts together"]["script"]
    variables = {"RUN": jobs["variables"]["RUN"], "CI_NODE_TOTAL": str(SHARD_COUNT)}
    for part in range(1, SHARD_COUNT + 1):
        run(repository, ["bash", "-c", drill], CI_NODE_INDEX=str(part), **variables)
    return run(repository, ["bash", "-c", merge], **variables)


def run_kubernetes_example(repository: Path) -> str:
    """Run the Kubernetes example's shards and merge. The pods of an indexed job count from 0."""
    job = load_example("kubernetes/job.yaml")["spec"]
    (container,) = job["template"]["spec"]["containers"]
    assert job["completions"] == SHARD_COUNT
    assert job["completionMode"] == "Indexed"
    assert job.get("backoffLimit") is None, "a failed pod would end the others"
    assert job["backoffLimitPerIndex"] == 0
    for index in range(SHARD_COUNT):
        run(repository, container["command"], JOB_COMPLETION_INDEX=str(index))
    return run(repository, ["sh", "-c", merge_command_in("kubernetes/job.yaml")])


def run_slurm_example(repository: Path) -> str:
    """Run the Slurm example's shards, one per array task, and its merge."""
    ((first, last),) = re.findall(r"#SBATCH --array=(\d+)-(\d+)", (CI / "slurm" / "drill.sbatch").read_text())
    for task in range(int(first), int(last) + 1):
        array = {"SLURM_ARRAY_TASK_ID": str(task), "SLURM_ARRAY_TASK_COUNT": str(SHARD_COUNT), "SLURM_JOB_ID": "7"}
        run(repository, [str(CI / "slurm" / "drill.sbatch")], **array)
    return run(repository, ["sh", "-c", merge_command_in("slurm/drill.sbatch")])


@pytest.mark.parametrize(
    "run_example", [run_github_example, run_gitlab_example, run_kubernetes_example, run_slurm_example]
)
def test_example_commands_run_each_shard_once(repository: Path, run_example: Any) -> None:
    output = run_example(repository)
    assert f"  {SHARD_COUNT} passed; scenario times" in output
    assert len(list((repository / "reports" / "results").iterdir())) == SHARD_COUNT
