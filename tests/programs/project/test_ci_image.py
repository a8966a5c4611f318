"""The GitHub action and the GitLab template take their software from the Dockerfile."""

import re
import subprocess
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.ci_runner import CiRunner, pull_request
from fakes.programs import script
from fresh import runtimes
from swarmdrill._internal.cli.ci_job import __main__ as ci_job

RUNTIMES_SCRIPT = "container/install-runtimes"
INSTALL_SCRIPTS = re.findall(r"^RUN (container/\S+)$", (ROOT / "Dockerfile").read_text(), re.MULTILINE)


@pytest.fixture
def runner(tmp_path: Path) -> CiRunner:
    return CiRunner(tmp_path)


def test_action_builds_on_the_given_debian_image(runner: CiRunner) -> None:
    assert runner.github(image="mirror/debian:13").status == 0
    assert " --build-arg=BASE_IMAGE=mirror/debian:13 " in runner.read("docker")


@pytest.mark.parametrize("job", ["github", "gitlab"])
def test_prebuilt_image_is_used_as_it_is(runner: CiRunner, job: str) -> None:
    runner.write("place/pyvenv.cfg", "")
    for installer in ("apt-get", "pip"):
        script(runner.home / "bin" / installer, "exit 1")
    run = runner.github(image="prebuilt:1") if job == "github" else runner.gitlab(package="")
    assert run.status == 0, run.log
    assert not re.search("^(build|rmi) ", runner.read("docker"), re.MULTILINE)


def test_failed_build_is_no_verdict(runner: CiRunner) -> None:
    run = runner.github(env={"BUILD_STATUS": "1"})
    assert (run.status, run.outputs["verdict"]) == (3, "unknown")


@pytest.mark.parametrize("scripts", [INSTALL_SCRIPTS, []], ids=["this commit", "an older commit"])
def test_template_runs_the_dockerfiles_scripts_in_order(runner: CiRunner, scripts: list[str]) -> None:
    source = runner.home / "source"
    (source / "container").mkdir(parents=True)
    for name in scripts:
        script(source / name, 'echo "$0" >> "$HOME/installed"')
    commit = "git init -q && git add . && git -c user.name=a -c user.email=a@b commit -qm a --allow-empty && git tag v1"
    subprocess.run(["sh", "-c", commit], cwd=source, check=True)
    run = runner.gitlab(package=f"swarmdrill @ git+{source.as_uri()}@v1")
    assert run.status == 0, run.log
    assert runner.read("installed").split() == [name for name in scripts if name != RUNTIMES_SCRIPT]


@pytest.mark.parametrize("file", ["examples/ci/prepare-debian", "examples/ci/gitlab/certify.yml"])
def test_jobs_install_the_same_python_and_nodejs_as_the_image(file: str) -> None:
    """They have a copy of these commands, because they may get only a wheel."""
    original = (ROOT / RUNTIMES_SCRIPT).read_text().replace("as_root ", "")
    original = re.sub(r'"\$runtimes([^"]*)"', r"/opt/swarmdrill-runtimes\1", original)
    commands = re.findall(r"-c 'from asyncio.*|^(?:ln|echo cafile)\b.*", original, re.MULTILINE)
    assert len(commands) == 3
    assert all(package in commands[0] for package in runtimes.PACKAGES)
    assert all(text in (ROOT / file).read_text() for text in (*commands, ci_job._CONDA_CLIENT))


@pytest.mark.parametrize("file", ["examples/ci/prepare-debian", "examples/ci/gitlab/certify.yml"])
def test_jobs_configure_apt_as_the_image_does(file: str) -> None:
    original = (ROOT / "container/install-packages").read_text()
    commands = re.findall(r"^ {4,}(\S.*)", original.partition("apt-get update")[0], re.MULTILINE)
    assert len(commands) == 5
    assert all(command in (ROOT / file).read_text() for command in commands)


def test_action_builds_and_runs_with_the_runners_mirrors_and_authorities(runner: CiRunner) -> None:
    certificate = "-----BEGIN CERTIFICATE-----\nY29tcGFueQ==\n-----END CERTIFICATE-----\n"
    runner.write("company.pem", certificate)
    runner.write(".npmrc", f"registry=https://mirror.invalid/npm\ncafile={runner.home}/company.pem\n")
    assert runner.github().status == 0
    assert " --build-arg=NPM_CONFIG_REGISTRY " in runner.read("docker")
    assert certificate in runner.read("action/container/host-authorities.crt")
    assert f" --volume {runner.home}/company.pem:/run/host-authorities/" in runner.read("docker")
    assert runner.drill_environment()["NPM_CONFIG_REGISTRY"] == "https://mirror.invalid/npm"


@pytest.mark.parametrize(("source", "gets_login"), [("me/app", True), ("stranger/app", False)])
def test_fork_gets_no_mirror_with_a_login(runner: CiRunner, source: str, gets_login: bool) -> None:
    runner.write(".condarc", "channel_alias: https://me:hunter2@mirror.invalid/conda\n")
    assert runner.github(context=pull_request(source)).status == 0
    assert ("CONDA_CHANNEL_ALIAS" in runner.read("docker")) is gets_login
    assert ("hunter2" in runner.read("environment")) is gets_login


@pytest.mark.parametrize("kind", ["github-hosted", "self-hosted"])
def test_mysql_profile_is_unloaded_only_on_hosted_runners(runner: CiRunner, kind: str) -> None:
    runner.write("usr.sbin.mysqld", "")
    script(runner.home / "bin" / "sudo", 'echo "$*" | tee "$HOME/sudo"')
    assert runner.github(env={"RUNNER_ENVIRONMENT": kind, "PROFILES": str(runner.home)}).status == 0
    is_unloaded = f"apparmor_parser --remove {runner.home}/usr.sbin.mysqld" in runner.read("sudo")
    assert is_unloaded is (kind == "github-hosted")


def test_image_has_the_conda_client_that_other_jobs_install() -> None:
    assert f"\n{ci_job._CONDA_CLIENT} " in (ROOT / "container/requirements-s3.lock").read_text()
