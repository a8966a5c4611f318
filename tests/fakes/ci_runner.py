"""Run the GitHub action and the GitLab template against a fake Docker, which records its calls in $HOME."""

import os
import shlex
import shutil
import subprocess
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

import yaml

from fakes import ROOT
from fakes.drilled.certified import write_drill
from fakes.programs import script
from nightly.composite_action import BASH, ActionRun, run_action
from swarmdrill._internal.reports import signature

ACTION = yaml.safe_load((ROOT / "action.yml").read_text(encoding="utf-8"))
GITLAB_JOB = yaml.safe_load((ROOT / "examples/ci/gitlab/certify.yml").read_text(encoding="utf-8"))["swarmdrill certify"]
# How each version of GitLab Runner wraps a script. In the older one, bash reports a command that fails as exit code 1.
GITLAB_WRAPPERS = {"19.0": ": | eval {}", "19.1": "(eval {}) < /dev/null"}
REPOSITORY = "a repository"
# The file `images` lists the engine's images. A pull of private/* needs a login. Like a container, `exec` passes on
# only the variables that `run` or `exec` names.
_DOCKER = """
echo "$*" >> "$HOME/docker"
config=${DOCKER_CONFIG:-$HOME/.docker}
case $1 in --config=*) config=${1#*=}; shift ;; esac
image=${*: -1}
case $1 in
run)
    echo > "$HOME/container"
    while (($#)); do [[ $1 != --env || $2 == *=* ]] || declare -p "$2" >> "$HOME/container"; shift; done
    echo the-container ;;
exec)
    kept=" HOME PATH TMPDIR PLACE CGROUPS FINDS "
    until [[ $1 == the-container ]]; do
        if [[ $1 == --env ]]; then export "$2"; kept+="${2%%=*} "; fi
        shift
    done
    for name in $(compgen -e); do [[ $kept == *" $name "* ]] || unset "$name"; done
    source "$HOME/container"
    exec "${@:2}" ;;
build) touch "$PLACE/pyvenv.cfg"; exit "${BUILD_STATUS:-0}" ;;
context) echo unix:///nowhere ;;
login) cat >> "$config/config.json" ;;
image)
    [[ $* != *Labels*prebuilt* ]] || echo 'map[swarmdrill.installed:true]'
    grep -qxF "$image" "$HOME/images" && echo sha256:1234 ;;
pull)
    [[ $image != private/* ]] || grep -qs password "$config/config.json" || { echo "pull access denied" >&2; exit 1; }
    echo "$image" >> "$HOME/images" ;;
save) echo "$image" ;;
load)
    if [[ $image == --input=* ]]; then tee -a "$HOME/images" < "${image#*=}"; else cat; fi |
        sed 's/^/Loaded image: /' ;;
rmi) sed -i "\\,^$image\\$,d" "$HOME/images" ;;
stack) exec "$REAL_DOCKER" "$@" ;;
esac
"""
_PIP = 'for package; do :; done; echo "$package" > "$HOME/package"'
# Each step of swarmdrill.ci_job prints the file that has its name.
_JOB_STEPS = 'shift 3; echo "$*" >> "$HOME/steps"; cat "$HOME/$1" 2> /dev/null || true'
# A swarmdrill that records its arguments, variables and key, and exits with the number in FINDS.
_SWARMDRILL = """
case $1 in
keygen) openssl genpkey -algorithm ed25519 -out "$2" ;;
setup) echo "$1" >> "$HOME/commands" ;;
certificates)
    echo "$1" >> "$HOME/commands"
    for word; do case $word in --metrics=*) echo "swarmdrill_certificate_problems 0.0" > "${word#*=}" ;; esac; done ;;
*)
    echo "$*" >> "$HOME/commands"; env > "$HOME/environment"
    for word; do case $word in --key=*) cp "${word#*=}" "$HOME/used.key" ;; esac; done
    exit "$FINDS" ;;
esac
"""


def pull_request(source: str | None, event: str = "pull_request") -> dict[str, Any]:
    """Return the `github` context for a pull request to me/app. `source` is None if the fork was deleted."""
    head = {"repo": {"full_name": source}} if source else {}
    return {"event_name": event, "event": {"pull_request": {"head": head}}}


def run_gitlab_script(lines: Sequence[str], directory: Path, environment: Mapping[str, str], wrapper: str) -> ActionRun:
    """Run a job's `before_script` and `script` lines in one shell, as GitLab Runner does."""
    job = wrapper.format(shlex.quote("\n".join(lines)))
    done = subprocess.run([*BASH, f"{job}\nexit 0"], cwd=directory, env=environment, capture_output=True, text=True)
    return ActionRun(done.returncode, done.stdout + done.stderr)


class CiRunner:
    """A runner's home: a repository with a drill, the action's files, the key ops.key and fake programs."""

    def __init__(self, home: Path) -> None:
        self.home, self.repository = home, home / REPOSITORY
        self.gitlab_wrapper = GITLAB_WRAPPERS["19.0"]
        for name in (REPOSITORY, "bin", "temp", "place", "cgroup", ".docker"):
            (home / name).mkdir()
        write_drill(self.repository)
        shutil.copytree(ROOT / "examples" / "ci", home / "action" / "examples" / "ci")
        (home / "action" / "container").mkdir()
        shutil.copy(ROOT / "action.yml", home / "action")
        programs = {"pip": _PIP, "python": _JOB_STEPS, "swarmdrill": _SWARMDRILL}
        for name, body in (programs | dict.fromkeys(("apt-get", "python3.15", "find"), "")).items():
            script(home / "bin" / name, body)
        docker = _DOCKER.replace("$REAL_DOCKER", str(shutil.which("docker")))
        script(home / "bin" / "docker", "").write_text(f"#!/bin/bash{docker}", encoding="utf-8")
        (home / "images").touch()
        (home / "place" / "bin").symlink_to(home / "bin")
        signature.generate_key_pair(home / "ops.key")

    def read(self, name: str) -> str:
        return (self.home / name).read_text(encoding="utf-8") if (self.home / name).exists() else ""

    def write(self, name: str, text: str) -> None:
        (self.home / name).write_text(text, encoding="utf-8")

    def drill_environment(self) -> dict[str, str]:
        return dict(line.split("=", 1) for line in self.read("environment").splitlines() if "=" in line)

    def github(
        self,
        drill_result: str = "0",
        context: Mapping[str, Any] | None = None,
        env: Mapping[str, str] | None = None,
        **inputs: str,
    ) -> ActionRun:
        """Run the action with these inputs, by default on a schedule."""
        github = {"repository": "me/app", "run_id": 7, "run_attempt": 1, "event_name": "schedule", **(context or {})}
        environment = self._environment(drill_result) | {"RUNNER_TEMP": str(self.home / "temp"), **(env or {})}
        return run_action(self.home / "action", self.repository, environment, inputs, github, self.home / "log")

    def gitlab(
        self, drill_result: str = "0", key: str = "", options: str = "", package: str = "a.whl", **variables: str
    ) -> ActionRun:
        """Run the template's script with these variables."""
        given = {"CERTIFICATE_KEY": key, "CERTIFY_OPTIONS": options, "PACKAGE": package, **variables}
        environment = self._environment(drill_result) | GITLAB_JOB["variables"] | {k: v for k, v in given.items() if v}
        return run_gitlab_script(GITLAB_JOB["script"], self.repository, environment, self.gitlab_wrapper)

    def _environment(self, finds: str) -> dict[str, str]:
        places = {"HOME": "", "TMPDIR": "temp", "PLACE": "place", "CGROUPS": "cgroup"}
        path = f"{self.home / 'bin'}{os.pathsep}{os.environ['PATH']}"
        return {name: str(self.home / place) for name, place in places.items()} | {"PATH": path, "FINDS": finds}
