"""Make this host stand in for a CI runner: the action's image, a private registry, and a `docker` that can nest."""

import json
import shlex
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from fresh import package_sources
from fresh.base_image import NO_SERVICES
from fresh.machine import BOOT
from swarmdrill._internal.host.host import this_host
from swarmdrill._internal.lab.machines.build import sources
from swarmdrill._internal.lab.machines.containers.provider import Containers

REGISTRY_USER, REGISTRY_PASSWORD = "deploy", "registry-password-of-this-job"
_DEBIAN_IMAGE = "swarmdrill-ci-job/debian:trixie"
_START_REGISTRY = f"""
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq && apt-get install -qq --no-install-recommends docker-registry apache2-utils > /dev/null
htpasswd -Bbc /htpasswd {REGISTRY_USER} {REGISTRY_PASSWORD}
REGISTRY_AUTH_HTPASSWD_PATH=/htpasswd setsid docker-registry serve /etc/docker/registry/config.yml &> /log &
timeout 60 bash -c 'until : < /dev/tcp/127.0.0.1/5000; do sleep 0.2; done' 2> /dev/null
"""


def run(*command: str | Path, **options: object) -> str:
    """Run a command and return its output. Raises CalledProcessError."""
    output: str = subprocess.check_output(command, text=True, **options)  # type: ignore[call-overload]
    return output.strip()


def build_debian_image(scratch: Path) -> str:
    """Return a bare Debian 13 that reaches this host's package sources. It replaces the one on Docker Hub."""
    if run("docker", "images", "--quiet", _DEBIAN_IMAGE):
        return _DEBIAN_IMAGE
    configuration, files = package_sources.collect_configuration(package_sources.this_host()), scratch / "files"
    for path, content in configuration.files.items():
        if not path.startswith("/etc/apt/sources"):  # those are for this host's release
            (file := files / path.lstrip("/")).parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content)
    files.mkdir(exist_ok=True)
    hooks = (f"--customize-hook={NO_SERVICES}", f"--customize-hook=sync-in {shlex.quote(str(files))} /")
    options = ("--quiet", "--variant=minbase", f"--keyring={sources.debian_keyring()}", *hooks)
    run("mmdebstrap", *options, "trixie", scratch / "debian.tar", *sources.configured_debian_mirror())
    changes = (f"--change=ENV {name}={json.dumps(value)}" for name, value in configuration.environment.items())
    run("docker", "import", *changes, scratch / "debian.tar", _DEBIAN_IMAGE)
    (scratch / "debian.tar").unlink()
    return _DEBIAN_IMAGE


def write_docker_wrapper(directory: Path, image: str) -> None:
    """Write a `docker` that starts the action's container as a fresh machine if this host refuses `--privileged`."""
    rights, real = Containers(this_host()).engine_run_arguments(image), shlex.quote(str(shutil.which("docker")))
    # The last two arguments are `sleep infinity`. BOOT first makes /sys and the cgroups writable, as --privileged does.
    adapt = f"""
if [[ " $* " == " run "*" --privileged "* ]]; then
    set -- "${{@:1:$#-2}}" sh -c {shlex.quote(BOOT)}
    for word; do
        shift
        if [[ $word == --privileged ]]; then set -- "$@" {shlex.join(rights)}; else set -- "$@" "$word"; fi
    done
fi"""
    directory.mkdir(exist_ok=True)
    script = f'#!/bin/bash{"" if "--privileged" in rights else adapt}\nexec {real} "$@"\n'
    (directory / "docker").write_text(script, encoding="utf-8")
    (directory / "docker").chmod(0o755)


@contextmanager
def private_registry(image: str) -> Iterator[str]:
    """Run a registry that requires a password, and yield its address on loopback."""
    container = run("docker", "run", "--detach", "--init", "--publish=127.0.0.1::5000", image, "sleep", "infinity")
    try:
        run("docker", "exec", container, "bash", "-ec", _START_REGISTRY)
        yield run("docker", "port", container, "5000")
    finally:
        run("docker", "rm", "--force", "--volumes", container)
