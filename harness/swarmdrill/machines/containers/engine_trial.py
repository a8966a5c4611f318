"""What an engine says of itself, and of a configuration: asked in a container of its node image, without any lab."""

import hashlib
import json
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from swarmdrill.base.errors import LabBroken
from swarmdrill.base.messages import said
from swarmdrill.host.host import Host
from swarmdrill.machines.build import releases
from swarmdrill.machines.containers import abilities

TRIAL_SECONDS = 120
# It needs neither networks nor layers to say what it is.
_ASK = """dockerd --bridge=none --iptables=false --storage-driver=vfs --data-root=/tmp/data > /tmp/log 2>&1 &
until docker version --format '{{json .Server}}' > /tmp/told 2> /dev/null; do
    kill -0 $! 2> /dev/null || { tail -n 3 /tmp/log >&2; exit 1; }
    sleep 0.1
done
cat /tmp/told"""
# Every engine reads its configuration before it sees that it is not root; `--validate` is there from 23 on only.
_CONFIGURE = 'printf %s "$1" > /tmp/daemon.json; dockerd --config-file=/tmp/daemon.json 2>&1'
_WAS_READ = "needs to be started with root"
_NOBODY = "65534"


@dataclass(frozen=True)
class EngineParts:
    """The versions of what an engine runs containers with, and of the oldest and the newest API that it speaks."""

    containerd: str
    runc: str
    oldest_api: str
    newest_api: str


def parts(image: str, host: Host) -> EngineParts:
    """Start the engine of a node image and ask it, once for each image. Raises LabBroken where it does not start."""
    file = _remembered(image)
    if not file.exists():
        rights = (*abilities.rights(image, host), "--cgroupns=private")
        told = host.docker(*_in_a_container(*rights, image, "sh", "-c", _ASK), timeout=TRIAL_SECONDS)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(told, encoding="utf-8")
    server = json.loads(file.read_bytes())
    versions: Mapping[str, str] = {each["Name"]: each["Version"] for each in server["Components"]}
    return EngineParts(
        versions.get("containerd", "?"), versions.get("runc", "?"), server["MinAPIVersion"], server["ApiVersion"]
    )


def refusal(image: str, host: Host, daemon_json: str) -> str:
    """The words with which the engine of a node image refuses that configuration; empty where it takes it.

    Raises LabBroken where it says nothing either way.
    """
    command = host.docker_command(
        *_in_a_container(f"--user={_NOBODY}", image, "sh", "-c", _CONFIGURE, "sh", daemon_json)
    )
    ended = host.run(command, timeout=TRIAL_SECONDS)
    if _WAS_READ in ended.stdout:
        return ""
    if not ended.stdout.strip():
        raise LabBroken(said("the configuration check in {image} produced no output", image=image), ended.stderr)
    return ended.stdout.strip().splitlines()[-1].replace("/tmp/daemon.json", "daemon.json")


def _in_a_container(*words: str) -> tuple[str, ...]:
    return ("run", "--rm", "--network=none", *abilities.LABELS, *words)


def _remembered(image: str) -> Path:
    return releases.adopted() / f"parts-{hashlib.sha256(image.encode()).hexdigest()[:12]}.json"
