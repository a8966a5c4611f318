"""Run the exact commands of the GitHub action and the GitLab template in a repository without swarmdrill's scripts.

`job(runner, verdict)` runs one CI job (`github` or `gitlab`) on a fake runner, with a drill that gives that verdict.
Certificates of earlier runs are kept in the CI's cache. `runner.home` has these files:

    ops.key   the operator's signing key
    package   the path of the swarmdrill package that the job told the fake pip to install
    docker    the calls of the fake docker

Only GitHub has job outputs (`run.outputs`) and a job summary (`run.summary`).
"""

import re
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest
import yaml

from fakes import ROOT, STARTUP
from fakes.ci_runner import ACTION, GITLAB_JOB, CiRunner
from fakes.drilled.certified import write_drill
from fakes.programs import python_script
from nightly.composite_action import ActionRun
from swarmdrill._internal.commands.certify.certificate import files
from swarmdrill._internal.reports import owned_files, signature
from swarmdrill._internal.reports.signed_results import HISTORY_DIRECTORY, VERIFICATIONS_DIRECTORY

# The real command, with only setup and the lab faked. The fake runner passes the job's verdict in $FINDS.
SWARMDRILL_SCRIPT = f"""
import os, runpy, sys
runpy.run_path({str(STARTUP / "sitecustomize.py")!r})
sys.path[:0] = {[str(ROOT / "harness"), str(ROOT / "tests")]!r}
if sys.argv[1] == "setup":
    sys.exit()
if sys.argv[1] == "certify":
    import pytest
    from fakes.drilled.certified import DrillVerdict, fake_pytest_main
    assert not [name for name, value in os.environ.items() if "PRIVATE KEY" in value]
    pytest.main = fake_pytest_main(DrillVerdict(os.environ["FINDS"]))
from swarmdrill._internal.cli.main import main
sys.exit(main())
"""
Job = Callable[..., ActionRun]
# The two values of `job`. They are unbound methods, so their first argument is the runner.
github = CiRunner.github
gitlab = CiRunner.gitlab


@pytest.fixture
def runner(tmp_path: Path) -> CiRunner:
    """A fake CI runner that has the real swarmdrill command."""
    runner = CiRunner(tmp_path)
    python_script(tmp_path / "bin" / "swarmdrill", SWARMDRILL_SCRIPT)
    return runner


def read_text(file: Path) -> str:
    return file.read_text(encoding="utf-8")


def files_with_private_key(runner: CiRunner) -> list[Path]:
    """Return the files in the repository and the temporary directory that contain a private key."""
    paths = [*runner.repository.rglob("*"), *(runner.home / "temp").rglob("*")]
    return [path for path in paths if path.is_file() and b"PRIVATE KEY" in path.read_bytes()]


def keep_only_cached_certificates(runner: CiRunner) -> Path:
    """Delete the reports except the cached certificates, as between CI runs, and return their directory."""
    reports = runner.repository / "reports"
    certificates = reports / HISTORY_DIRECTORY
    cache = runner.home / "cache"
    certificates.rename(cache)
    shutil.rmtree(reports)
    reports.mkdir()
    cache.rename(certificates)
    return certificates


@pytest.mark.parametrize("job", [github, gitlab])
@pytest.mark.parametrize(("verdict", "status"), [("restores", 0), ("does-not-restore", 1), ("unknown", 3)])
def test_job_signs_with_the_secret_and_exits_with_the_drills_status(
    runner: CiRunner, job: Job, verdict: str, status: int
) -> None:
    options = "--publish-as-host --trials=1"
    private_key = read_text(runner.home / "ops.key").strip()
    run = job(runner, verdict, key=private_key, options=options, package="dist/a b.whl")
    assert run.status == status, run.log

    # The envelope is the certificate with its signature.
    envelope = (runner.repository / "reports" / files.FILES.envelope_file).read_bytes()
    public_key = signature.read_public_key(runner.home / "ops.key.pub")
    certificate = signature.verify_envelope(envelope, public_key).certificate
    assert certificate["verdict"] == verdict
    assert "ports" in certificate["lab"]  # shows that --publish-as-host reached the drill
    assert read_text(runner.home / "package") == "dist/a b.whl\n"  # the package that the job installed
    assert files_with_private_key(runner) == []
    assert "PRIVATE KEY" not in run.log
    if job is github:
        assert (run.outputs["verdict"], run.outputs["unproven"]) == (verdict, "0")
        assert (r"**Fail** nobody leads \[no-leader\]" in run.summary) is (verdict == "does-not-restore")
        assert "No verdict" not in run.summary


def test_leftover_key_is_detected(runner: CiRunner) -> None:
    """This shows that the other tests' search for private keys can fail."""
    shutil.copy(runner.home / "ops.key", runner.repository)
    assert files_with_private_key(runner)


@pytest.mark.parametrize("job", [github, gitlab])
def test_job_warns_without_a_key(runner: CiRunner, job: Job) -> None:
    run = job(runner, "restores")
    assert run.status == 0
    assert "nobody can check" in run.log
    assert files_with_private_key(runner) == []


@pytest.mark.parametrize("job", [github, gitlab])
def test_job_fails_if_a_disaster_is_dropped(runner: CiRunner, job: Job) -> None:
    """The first run certifies two disasters, stack-removed and swarm-left. The second passes, but covers only one."""
    assert job(runner, "restores").status == 0
    keep_only_cached_certificates(runner)
    write_drill(runner.repository, "stack-removed")  # the drill no longer has the disaster swarm-left
    run = job(runner, "restores")
    assert run.status == 1
    assert "since its last passing certificate: swarm-left" in run.log
    if job is github:
        assert run.summary.startswith("## ✗ the drill covers less than before")


@pytest.mark.parametrize("job", [github, gitlab])
def test_job_fails_if_a_failed_certificate_is_removed_from_the_cache(runner: CiRunner, job: Job) -> None:
    """Three runs pass, fail and pass. The fourth must notice that the failed run's certificate has been deleted."""
    # GitHub passes the key itself. GitLab passes a path, because the key is in a CI variable of the type File.
    key = read_text(runner.home / "ops.key") if job is github else str(runner.home / "ops.key")
    assert job(runner, "restores", key=key).status == 0
    first_run_files = set(keep_only_cached_certificates(runner).iterdir())
    assert job(runner, "does-not-restore", key=key).status == 1
    files_of_both_runs = set(keep_only_cached_certificates(runner).iterdir())
    failed_run_files = files_of_both_runs - first_run_files
    assert job(runner, "restores", key=key).status == 0

    # Someone hides the failed run, which is between two passing ones.
    keep_only_cached_certificates(runner)
    for path in failed_run_files:
        path.unlink()
    run = job(runner, "restores", key=key)
    assert run.status == 1
    assert "was removed or replaced" in run.log
    if job is github:
        assert run.summary.startswith("## ✗ The earlier certificates did not pass")


def test_action_installs_itself_and_reports_a_missing_certificate(runner: CiRunner) -> None:
    """The drill file does not exist, so `certify` refuses to run and writes no certificate."""
    run = github(runner, "restores", drill="none.yaml")
    assert run.status == 2
    assert run.outputs["verdict"] == "unknown"
    assert "## ? no verdict\n\n- " in run.summary
    assert "none.yaml" in run.summary
    # Without a `package` input, the action builds its own directory, and installs nothing else.
    docker_calls = runner.read("docker")
    (image,) = re.findall(rf"^build --force-rm --tag (\S+) {runner.home}/action$", docker_calls, re.MULTILINE)
    assert re.search(rf"--env DRILLED_REPOSITORY --volume (\S+):\1:ro .* {image} sleep infinity", docker_calls)
    assert docker_calls.endswith(f"rmi {image}\n")
    assert runner.read("package") == ""


def test_template_delegates_cgroups_and_requires_a_package(runner: CiRunner) -> None:
    """Nested Docker needs the job's cgroup controllers, so the template enables them before it checks its inputs."""
    cgroup = runner.home / "cgroup"  # stands for /sys/fs/cgroup
    (cgroup / "cgroup.type").touch()
    (cgroup / "cgroup.procs").write_text("1\n", encoding="ascii")
    (cgroup / "cgroup.controllers").write_text("cpu pids\n", encoding="ascii")
    run_without_package = gitlab(runner, package="")
    assert "says which swarmdrill" in run_without_package.log  # the error about the missing $PACKAGE
    assert read_text(cgroup / "cgroup.subtree_control") == "+cpu +pids\n"


def test_template_uses_the_same_image_as_the_action() -> None:
    assert GITLAB_JOB["image"] in read_text(ROOT / "examples/ci/in-debian")
    assert f"ARG BASE_IMAGE={GITLAB_JOB['image']}\n" in read_text(ROOT / "Dockerfile")


def test_action_caches_certificates_and_uploads_reports_after_a_failure(tmp_path: Path) -> None:
    # A plain CiRunner has a stub for swarmdrill, which only exits with the status `drill_result`.
    failed_run = CiRunner(tmp_path).github(drill_result="1")
    inputs_of_called_actions = [inputs for _name, inputs in failed_run.used]
    cache_restore, _node_cache_restore, cache_save, upload = inputs_of_called_actions
    assert cache_restore["path"] == cache_save["path"] == f"reports/{HISTORY_DIRECTORY}"
    # The key is the prefix that finds earlier caches (`restore-keys`), then the run id (7) and the attempt (1).
    assert cache_restore["key"] == cache_save["key"] == f"{cache_restore['restore-keys']}7-1"
    assert upload["path"] == "reports/"


@pytest.mark.parametrize("job", [github, gitlab])
@pytest.mark.parametrize(("options", "has_chain"), [("--drill=drill.yaml backup", True), ("backup", False)])
def test_job_keeps_and_checks_the_chain_of_a_real_backups_results(
    tmp_path: Path, job: Job, options: str, has_chain: bool
) -> None:
    runner = CiRunner(tmp_path)
    command = {"command" if job is github else "DRILL_COMMAND": "verify"}
    run = job(runner, options=options, **command)
    assert run.status == 0, run.log
    assert ("certificates" in runner.read("commands")) is has_chain
    if job is github:
        paths = [inputs["path"] for _name, inputs in run.used]
        assert paths.count(f"reports/{VERIFICATIONS_DIRECTORY}") == (2 if has_chain else 0)  # restored, and saved


@pytest.mark.parametrize("job", [github, gitlab])
@pytest.mark.parametrize(("has_history", "drill_status"), [(True, 0), (False, 0), (False, 1)])
def test_nightly_job_says_when_its_history_has_expired(
    tmp_path: Path, job: Job, has_history: bool, drill_status: int
) -> None:
    runner = CiRunner(tmp_path)
    if has_history:
        (runner.repository / "reports" / VERIFICATIONS_DIRECTORY).mkdir(parents=True)
        (runner.repository / "reports" / VERIFICATIONS_DIRECTORY / "20270101T000000Z-0.dsse.json").touch()
    if job is github:
        steps = yaml.safe_load(read_text(ROOT / "examples/ci/github/verify.yml"))["jobs"]["verify"]["steps"]
        (inputs,) = (step["with"] for step in steps if step.get("uses") == "OWNER/swarmdrill@COMMIT")
        run = job(runner, str(drill_status), **{**inputs, "key": ""})
        assert ("history has expired" in run.summary) is not has_history
        assert run.status == drill_status
    else:
        template = yaml.safe_load(read_text(ROOT / "examples/ci/gitlab/verify.yml"))["swarmdrill verify"]
        run = job(runner, str(drill_status), **template["variables"])
        warning_status = template["allow_failure"]["exit_codes"]
        assert run.status == (drill_status or (0 if has_history else warning_status))
    assert ("history has expired" in run.log) is not has_history
    assert "--drill=drill.yaml --env=RESTIC_PASSWORD" in runner.read("commands")


def test_gitlab_template_always_caches_certificates_and_uploads_reports() -> None:
    cache = GITLAB_JOB["cache"][0]
    assert cache["when"] == "always"
    assert cache["paths"] == [f"reports/{HISTORY_DIRECTORY}/", f"reports/{VERIFICATIONS_DIRECTORY}/"]
    artifacts = GITLAB_JOB["artifacts"]
    assert artifacts["when"] == "always"
    assert artifacts["paths"] == ["reports/"]
    junit_file = owned_files.junit_file_path(Path("nowhere/reports"))  # where swarmdrill writes it
    junit_pattern = artifacts["reports"]["junit"]  # where GitLab looks for it
    assert junit_file.match(junit_pattern)


@pytest.mark.parametrize("name", ["certify", "upgrade", "verify"])
def test_workflow_passes_only_inputs_that_the_action_declares(name: str) -> None:
    job = yaml.safe_load(read_text(ROOT / f"examples/ci/github/{name}.yml"))["jobs"][name]
    (step,) = (each for each in job["steps"] if each.get("uses") == "OWNER/swarmdrill@COMMIT")
    assert "key" in step["with"]
    assert set(step["with"]) <= set(ACTION["inputs"])
    # The action must time out first, so that it can still report.
    assert int(step["with"].get("minutes", ACTION["inputs"]["minutes"]["default"])) < job["timeout-minutes"]
