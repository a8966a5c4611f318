"""Make other hosts ready to drill, look at them, and remove what is swarmdrill's there."""

import json
import shlex
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import TypeVar

from swarmdrill.base import trace
from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import UNSAID, Message, in_turn, quoted, said
from swarmdrill.base.settings import Settings
from swarmdrill.fleet.remote import package, shell
from swarmdrill.fleet.remote.images import NodeImages
from swarmdrill.fleet.remote.listed import RemoteHost
from swarmdrill.swarm.together import at_once

T = TypeVar("T")

INSTALL_SECONDS = 600
# System packages, and perhaps an engine of its own.
SETUP_SECONDS = 1800
CLEAN_SECONDS = 600
# Set-up creates this file in its own directory. The file later proves that the directory is swarmdrill's.
MARKER = ".made-by-swarmdrill"
# All that is ever in it.
CONTENTS = f"venv .swarmdrill reports constraints.txt swarmdrill-*.whl {MARKER}"
PYTHON = "venv/bin/python"
INSTALL = "pip install --quiet --disable-pip-version-check"
# Debian has it apart; what Python says of that begins with how it failed.
ABLE = (
    "{ python3 -c 'import ensurepip' 2> /dev/null || "
    '{ echo "no Python environment can be made there: apt-get install python3-venv" >&2; exit 1; }; }'
)
# Another controller may have another swarmdrill. The pattern does not match itself.
UNUSED = (
    f'{{ ! grep -qsa "$(pwd -P)/{PYTHON[:-1]}[{PYTHON[-1]}]" /proc/[0-9]*/cmdline || '
    '{ echo "another run is using this host: wait for it, or set another directory in a --hosts file" >&2; exit 1; }; }'
)
DIGEST = f"{PYTHON} -c 'from swarmdrill.fleet.remote import package; print(package.digest())'"


@dataclass(frozen=True)
class Condition:
    """What was found on a host: `lacking` is UNSAID where it can drill; `told` is what its `swarmdrill doctor` says."""

    lacking: Message
    told: str = ""


def on_each(hosts: Sequence[RemoteHost], action: Callable[[RemoteHost], T]) -> dict[str, T]:
    """Do it on all of them at the same time; the results by name. Raises LabBroken, which names each that failed."""
    futures = at_once(action, hosts)
    errors = [error for future in futures.values() if (error := future.exception())]
    for error in errors:
        if not isinstance(error, LabBroken) or len(errors) == 1:
            raise error
    if errors:
        raise LabBroken(in_turn(map(str, errors)))
    return {name: future.result() for name, future in futures.items()}


def set_up(hosts: Sequence[RemoteHost], settings: Settings) -> None:
    """Install this swarmdrill on each, with what drills need there. Changes nothing where it is there already.

    What was done before a cut-off is not done again. Raises LabBroken.
    """
    with TemporaryDirectory(prefix="swarmdrill-") as temporary:
        wanted = Path(temporary) / "constraints.txt"
        wanted.write_text(package.constraints(), encoding="utf-8")
        with trace.phase("package swarmdrill"):
            wheel = package.wheel(Path(temporary))
        images = NodeImages(settings, Path(temporary), partial(_ready_for_one_lab, settings))
        on_each(hosts, lambda host: _set_one_up(host, wheel, wanted, images, settings))


def _set_one_up(host: RemoteHost, wheel: Path, constraints: Path, images: NodeImages, settings: Settings) -> None:
    within = shell.within(host)
    shell.require_silence(host)
    directory = shlex.quote(host.directory)
    # One that is there and has no marker is somebody's.
    shell.call(
        host,
        f'test -e {directory}/{MARKER} || {{ mkdir -p "$(dirname {directory})" && mkdir {directory} && '
        f"touch {directory}/{MARKER}; }}",
    )
    if shell.run(host, f"{within} && {DIGEST}").stdout.strip() != package.digest():
        shell.call(host, f"{within} && {UNUSED}")
        with trace.phase("install swarmdrill on {host}", host=host.name):
            # One that was cut off has a Python and no pip.
            made = f"{PYTHON} -m pip --version > /dev/null 2>&1 || {{ {ABLE} && python3 -m venv --clear venv; }}"
            shell.call(host, f"{within} && {{ {made}; }}", timeout=INSTALL_SECONDS)
            for file in (constraints, wheel):
                shell.call(host, f"{within} && cat > {shlex.quote(file.name)}", timeout=INSTALL_SECONDS, stdin=file)
            install, packed = f"{PYTHON} -m {INSTALL}", shlex.quote(wheel.name)
            # The version can be the same where the sources are not.
            both = f"{install} --constraint constraints.txt {packed} && {install} --no-deps --force-reinstall {packed}"
            shell.call(host, f"{within} && {both} && rm -f ./*.whl", timeout=INSTALL_SECONDS)
    with trace.phase("set up {host}", host=host.name):
        command = f"{within} && venv/bin/swarmdrill setup {_settings(settings)}"
        ended = shell.run(host, command, timeout=SETUP_SECONDS)
        if not ended.ok:
            raise shell.HostFailed(host, quoted(ended.stdout.strip() or ended.stderr.strip()))
    if settings.provider == "docker":
        images.bring(host)
    # What else a first drill would have to do: build a box, try what containers may do, compile the scenarios.
    with trace.phase("prepare {hosts:,}", hosts=[host.name]):
        _ready_for_one_lab(settings, host)
        shell.call(host, f"{within} && venv/bin/swarmdrill drill {_settings(settings)} --collect-only -q")


def ready(host: RemoteHost, settings: Mapping[str, str], *more: str) -> str:
    """What `pytestplugin.xdist.ready` prints there, with `more` arguments. Raises HostFailed."""
    words = shlex.join(["-m", "swarmdrill.pytestplugin.xdist.ready", json.dumps(dict(settings)), *more])
    # By its whole path, by which UNUSED knows that somebody drills there.
    return shell.call(host, f'{shell.within(host)} && "$(pwd -P)"/{PYTHON} {words}', timeout=SETUP_SECONDS)


def _ready_for_one_lab(settings: Settings, host: RemoteHost) -> None:
    ready(host, {"provider": settings.provider, "engine": settings.engine}, "--clusters=1")


def examine(host: RemoteHost, settings: Settings) -> Condition:
    """Look whether the host can drill for this one; changes nothing. Raises LabBroken where it cannot be reached."""
    within = shell.within(host)
    shell.require_silence(host)
    if not shell.run(host, f"{within} && test -x {PYTHON}").ok:
        return Condition(said("swarmdrill is not installed"))
    if shell.run(host, f"{within} && {DIGEST}").stdout.strip() != package.digest():
        return Condition(said("it has a different version of swarmdrill"))
    doctor = f"{within} && venv/bin/swarmdrill doctor {_settings(settings)}"
    looked = shell.run(host, doctor, timeout=INSTALL_SECONDS)
    return Condition(UNSAID if looked.ok else said("some requirements are missing"), looked.stdout.strip())


def clean(host: RemoteHost) -> None:
    """Remove what swarmdrill made on the host, and its directory. Raises LabBroken where something had to stay."""
    within = shell.within(host)
    if not shell.run(host, f"{within} && test -e {MARKER}").ok:
        trace.observe(said("nothing to clean on {host}", host=host.name), UNSAID)
        return
    with trace.phase("clean {host}", host=host.name):
        shell.call(host, f"{within} && {UNUSED}")
        if shell.run(host, f"{within} && test -x venv/bin/swarmdrill").ok:
            shell.call(host, f"{within} && venv/bin/swarmdrill clean --state-dir=.swarmdrill", timeout=CLEAN_SECONDS)
        shell.call(host, f"{within} && rm -rf -- {CONTENTS}", timeout=CLEAN_SECONDS)
        # Where somebody has put something there, that stays, and the directory is still swarmdrill's.
        directory = shlex.quote(host.directory)
        shell.call(host, f"rmdir -- {directory} || {{ : > {directory}/{MARKER}; false; }}")


def _settings(settings: Settings) -> str:
    """The options of every remote command: the user may have other settings and another state directory there."""
    return f"--provider={shlex.quote(settings.provider)} --state-dir=.swarmdrill"
