"""The launcher's calls to a fake Docker. The lab test test_docker_only.py runs it on a real one."""

import csv
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from fakes import ROOT
from fakes.guide_cron_job import GUIDE, install_cron_job
from fakes.programs import script

# It fails for calls that match $FAIL, and writes the arguments of the user's command to `command`, one on each line.
DOCKER = """
echo "$*${DOCKER_DEFAULT_PLATFORM:+ for $DOCKER_DEFAULT_PLATFORM}" >> "$HOME/calls"
case $* in
${FAIL:-nothing}) exit 1 ;;
context*) echo "${ENDPOINT:-unix:///fake}" ;;
info*) echo "$SECURITY" ;;
build*) for word; do case $word in swarmdrill.inputs=*) echo "${word#*=}" > "$HOME/inputs" ;; esac; done ;;
*swarmdrill.inputs*) cat "$HOME/inputs" ;;
*list-images*) printf '%s\\n' 'mine:1 mine:1' 'other:1 other:1' ;;
image*mine:1) echo sha256:abc ;;
'image inspect'*) exit 1 ;;
ps*) echo engine ;;
'run --interactive'*) printf '%s\\n' "$@" > "$HOME/command"; exit "${STATUS:-0}" ;;
esac
"""
GENERATOR = "harness/swarmdrill/_internal/reports/allure/generator"


@pytest.fixture
def home(tmp_path: Path) -> Path:
    """A home with a clone, a link to its launcher, and a project."""
    for name in ("container", "examples/ci", GENERATOR):
        shutil.copytree(ROOT / name, tmp_path / "a clone" / name)
    for name in ("Dockerfile", "pyproject.toml", "setup.py", "requirements-pip.lock", "requirements.lock"):
        shutil.copy(ROOT / name, tmp_path / "a clone")
    for name in ("bin", "my app"):
        (tmp_path / name).mkdir()
    script(tmp_path / "bin" / "docker", DOCKER)
    (tmp_path / "bin" / "swarmdrill").symlink_to("../a clone/container/swarmdrill")
    return tmp_path


def launch(home: Path, *arguments: str, **variables: str) -> subprocess.CompletedProcess[str]:
    env = {"HOME": str(home), "PATH": f"{home / 'bin'}:{os.defpath}", **variables}
    return subprocess.run(["swarmdrill", *arguments], cwd=home / "my app", env=env, capture_output=True, text=True)


def command(home: Path) -> list[str]:
    return (home / "command").read_text().splitlines()


def extra_mounts(home: Path) -> set[Path]:
    rows = csv.reader(word for word in command(home) if word.startswith("--mount="))
    return {Path(source.removeprefix("source=")) for _, source, _ in rows} - {home / "a clone", home / "my app"}


@pytest.mark.parametrize("status", [0, 1, 2, 3])
def test_arguments_and_exit_code_are_passed_unchanged(home: Path, status: int) -> None:
    result = launch(home, "certify", "a b", "", "*", STATUS=str(status))
    assert (result.returncode, result.stdout) == (status, "")
    assert command(home)[-5:] == ["swarmdrill", "certify", "a b", "", "*"]
    assert "--tty" not in command(home)
    assert extra_mounts(home) == set()


@pytest.mark.parametrize("failing_call", ["build*", "*list-images*", "exec* tag *"])
def test_failure_of_the_launcher_is_no_verdict(home: Path, failing_call: str) -> None:
    assert launch(home, "certify", FAIL=failing_call).returncode == 3


@pytest.mark.parametrize(
    "variables",
    [
        {"ENDPOINT": "ssh://production.invalid"},
        {"DOCKER_HOST": "tcp://production.invalid:2376"},
        {"SWARMDRILL_DOCKER_HOST": "ssh://production.invalid"},
        {"SECURITY": "[name=rootless]"},
        {"FAIL": "version"},
    ],
)
def test_nothing_starts_on_an_unsuitable_engine(home: Path, variables: dict[str, str]) -> None:
    assert launch(home, "doctor", **variables).returncode == 2
    assert {line.split()[0] for line in (home / "calls").read_text().splitlines()} <= {"context", "version", "info"}


@pytest.mark.parametrize("endpoint", ["npipe:////./pipe/dockerDesktopLinuxEngine", "ssh://production.invalid"])
def test_only_windows_is_sent_to_wsl(home: Path, endpoint: str) -> None:
    result = launch(home, "doctor", ENDPOINT=endpoint)
    assert result.returncode == 2
    assert ("WSL 2" in result.stderr) == endpoint.startswith("npipe")


@pytest.mark.parametrize("form", ["../{}/file", "--out=~/{}/new/deeper", "--backup=manager1=../{}", "link"])
def test_directory_of_a_path_outside_the_project_is_mounted(home: Path, form: str) -> None:
    outside = home / 'a, "b": c'
    outside.mkdir()
    (outside / "file").touch()
    (home / "my app" / "link").symlink_to(outside / "file")
    launch(home, "inspect", form.format(outside.name))
    assert extra_mounts(home) == {outside}


def test_system_directories_and_paths_on_nodes_are_not_mounted(home: Path) -> None:
    for arguments in (("inspect", "/usr/bin", "/no/such/file", "/dev/stdin"), ("ssh", "manager1", "--", str(home))):
        launch(home, *arguments)
        assert extra_mounts(home) == set()


def test_variables_are_passed_by_name_unless_they_describe_the_host(home: Path) -> None:
    passed = ("TAG", "DOCKER_REGISTRY", "PYTHON_VERSION", "NODE_ENV", "SWARMDRILL_ENGINE")
    withheld = ("PYTHONPATH", "DOCKER_CONFIG", "TMPDIR")
    launch(home, "certify", **dict.fromkeys(passed + withheld, "hunter2"))
    assert tuple(name for name in passed + withheld if f"--env={name}" in command(home)) == passed
    assert "hunter2" not in (home / "calls").read_text()


def test_cron_job_of_the_guide_runs_through_the_launcher(home: Path) -> None:
    root = home / "host"
    job = install_cron_job(root)
    (root / "usr/local/bin/swarmdrill").symlink_to(home / "a clone/container/swarmdrill")
    (root / "var/backups/copy").mkdir()
    env = {"HOME": str(home), "PATH": f"{home / 'bin'}:{os.defpath}", "STATUS": "3"}
    assert subprocess.run([job, "--accept-size=db"], env=env, capture_output=True).returncode == 3
    assert command(home)[-1] == "--accept-size=db"
    assert {"--env=SWARMDRILL_COMMAND", "--env=RESTIC_PASSWORD"} <= set(command(home))
    mounted = ("srv/drill", "var/backups/copy", "var/lib/prometheus/node-exporter")
    assert extra_mounts(home) == {root / name for name in mounted}


def test_container_can_mount_the_directories_of_the_guide() -> None:
    """The test above moves them below a temporary directory, which the launcher never refuses."""
    launcher = (ROOT / "container/swarmdrill").read_text()
    (function,) = re.findall(r"(?ms)^is_system_directory\(\).*?^}", launcher)

    def is_refused(directory: str) -> bool:
        return subprocess.run(["sh", "-c", f'{function}; is_system_directory "$0"', directory]).returncode == 0

    directories = set(re.findall(r"[ `=](/(?:opt|srv|var)/[\w/-]+)", GUIDE))
    assert {"/srv/swarmdrill", "/srv/drill", "/var/backups/copy"} <= directories
    assert [*filter(is_refused, directories)] == []
    assert is_refused("/opt/swarmdrill")


def test_only_images_that_the_host_has_are_declared_as_supplied(home: Path) -> None:
    launch(home, "--lang", "en", "certify")
    assert "--env=SWARMDRILL_JOB_IMAGES= mine:1" in command(home)
    assert "tag from-host:abc mine:1" in (home / "calls").read_text()


def test_own_image_is_built_and_run_for_the_engines_platform(home: Path) -> None:
    assert "building" in launch(home, "doctor", DOCKER_DEFAULT_PLATFORM="linux/other").stderr
    assert "linux/other" not in (home / "calls").read_text()


def test_image_that_cannot_be_copied_is_to_be_pulled_for_this_platform(home: Path) -> None:
    result = launch(home, "certify", FAIL="exec*flock*")
    assert result.returncode == 3
    assert "docker pull --platform=" in result.stderr


def test_image_is_rebuilt_for_a_new_lock_file_but_not_for_new_source(home: Path) -> None:
    assert "building" in launch(home, "doctor").stderr
    (home / "a clone/harness/swarmdrill/new.py").touch()
    assert launch(home, "doctor").stderr == ""
    (home / "a clone/requirements.lock").write_text("new==1\n")
    assert "building" in launch(home, "doctor").stderr


@pytest.mark.parametrize(
    ("proxy", "is_local"),
    [("http://me:hunter2@127.0.0.1:3128", True), ("localhost:3128", True), ("http://localhost.invalid:3128", False)],
)
def test_build_warns_about_a_proxy_on_localhost(home: Path, proxy: str, is_local: bool) -> None:
    result = launch(home, "doctor", HTTPS_PROXY=proxy, no_proxy="localhost")
    assert (result.returncode, "proxy on localhost" in result.stderr) == (0, is_local)
    assert "hunter2" not in result.stderr


@pytest.mark.parametrize(("line", "has_terminal"), [("swarmdrill doctor", True), ("swarmdrill doctor & wait", False)])
@pytest.mark.parametrize("has_ps", [True, False])
def test_only_a_foreground_job_gets_the_terminal(home: Path, line: str, has_terminal: bool, has_ps: bool) -> None:
    if not has_ps:
        (home / "bin" / "ps").symlink_to("/bin/false")
    env = {"HOME": str(home), "PATH": f"{home / 'bin'}:{os.defpath}"}
    on_terminal = ["script", "--quiet", "--command", f"set -m; {line}", os.devnull]
    subprocess.run(on_terminal, cwd=home / "my app", env=env, input=b"", check=True, timeout=60)
    assert ("--tty" in command(home)) == has_terminal


def test_image_is_built_with_the_hosts_mirrors_and_authorities(home: Path) -> None:
    certificate = "-----BEGIN CERTIFICATE-----\nY29tcGFueQ==\n-----END CERTIFICATE-----\n"
    (home / "company.pem").write_text(certificate)
    (home / ".condarc").write_text("channel_alias: https://me:hunter2@mirror.invalid/conda\n")
    assert launch(home, "doctor", SSL_CERT_FILE=str(home / "company.pem")).returncode == 0
    calls = (home / "calls").read_text()
    assert " --build-arg=CONDA_CHANNEL_ALIAS " in calls
    assert "hunter2" not in calls
    assert "--env=CONDA_CHANNEL_ALIAS" in command(home)
    assert certificate in (home / "a clone/container/host-authorities.crt").read_text()


def test_clean_spares_an_engine_that_is_in_use(home: Path) -> None:
    assert "kept the container" in launch(home, "clean", FAIL="*retire").stderr
    assert "volume rm" not in (home / "calls").read_text()


def test_archive_that_does_not_load_is_checked(home: Path) -> None:
    assert launch(home, "certify", FAIL="exec* --host=* [tl][ao]*").returncode == 3  # `tag` and `load`
    assert command(home)[-2:] == ["check-saved-image", "mine:1"]


@pytest.mark.parametrize(("mode", "is_passed"), [("enforce", True), ("complain", False)])
def test_enforced_profiles_of_the_host_are_passed(home: Path, mode: str, is_passed: bool) -> None:
    profile = home / "policy/profiles/mosquitto.3"
    profile.mkdir(parents=True)
    for name, text in {"name": "mosquitto", "attach": "<unknown>", "mode": mode}.items():
        (profile / name).write_text(f"{text}\n")
    assert launch(home, "doctor", SECURITY="[name=apparmor]", _APPARMOR_DIRECTORY=str(home)).returncode == 0
    assert ("--env=_APPARMOR_PROFILES=mosquitto <unknown> " in command(home)) is is_passed
