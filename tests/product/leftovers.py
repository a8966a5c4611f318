"""Find the resources that this checkout's labs leave on the host."""

import re
import subprocess
import time
from pathlib import Path

from product.checkout import LABS, PROVIDER
from swarmdrill._internal.base import locks
from swarmdrill._internal.lab.machines.lab import Lab

CGROUPS = Path("/sys/fs/cgroup")


def _docker(*arguments: str) -> list[str]:
    return subprocess.check_output(["docker", *arguments], text=True).split()


def _prefix(lab: str, labs: Path) -> str:
    """Return the prefix of a lab's resource names. Every checkout has a "default" lab; other names contain a PID."""
    return f"swarmdrill-{Lab(labs / lab).id}" if lab == "default" else f"swarmdrill-{lab}-"


def machines(lab: str, labs: Path = LABS) -> list[str]:
    """Return the names of the lab's machines."""
    prefix = _prefix(lab, labs)
    if PROVIDER == "docker":
        containers = _docker("ps", "--all", "--format", "{{.Names}}", "--filter", f"name={prefix}")
        return [name for name in containers if not name.endswith("-firewall")]
    return [name for name in _virsh("list", "--all", "--name") if name.startswith(prefix)]


def _virsh(*arguments: str) -> list[str]:
    return subprocess.check_output(["virsh", "--connect", "qemu:///system", *arguments], text=True).split()


def leftovers(lab: str, labs: Path = LABS) -> dict[str, list[str]]:
    """Return the lab's remaining resources by kind, leaving out empty kinds.

    A run's lab is named after its process, such as `run-27`, plus a random suffix. `labs` is the directory of labs, for
    a test with its own state directory.
    """
    directories = [labs / lab, *labs.glob(f"{lab}-*")]
    prefix = _prefix(lab, labs)
    resources = {
        "machines": machines(lab, labs),
        **(_docker_resources(prefix) if PROVIDER == "docker" else _libvirt_resources(prefix)),
        "processes": [
            path.parent.name for path in Path("/proc").glob("[0-9]*/environ") if _belongs_to_lab(path, labs / lab)
        ],
        "mounts": [line for line in Path("/proc/mounts").read_text().splitlines() if f"{labs / lab}" in line],
        "directories": [str(path) for path in (*directories, *_abandoned(labs / f"{lab}.lock")) if path.exists()],
        "sockets": [str(path) for path in Path("/tmp").glob(f"{prefix}*")],
    }
    return {kind: names for kind, names in resources.items() if names}


def _abandoned(lock: Path) -> list[Path]:
    """Return the lock file unless a process holds it, as another test's cleanup may do briefly."""
    return [] if locks.is_lock_held(lock) else [lock]


def _docker_resources(prefix: str) -> dict[str, list[str]]:
    labels = _docker("volume", "ls", "--format", '{{.Label "swarmdrill.lab"}}')
    return {
        "firewalls": _docker("ps", "--all", "--format", "{{.Names}}", "--filter", f"name={prefix}.*-firewall"),
        "networks": _docker("network", "ls", "--format", "{{.Name}}", "--filter", f"name={prefix}"),
        "volumes": [label for label in labels if f"swarmdrill-{label}".startswith(prefix)],
        "control groups": [
            str(path) for id_ in _removed_containers(prefix) for path in CGROUPS.glob(f"*/docker/{id_}")
        ],
    }


def _removed_containers(prefix: str) -> list[str]:
    """Return the ids of the lab's recently removed containers, from the engine's event buffer."""
    events = _docker(
        *("events", "--since=1", f"--until={time.time():.6f}", "--filter=type=container", "--filter=event=destroy"),
        "--format={{.Actor.Attributes.name}}={{.Actor.ID}}",
    )
    return [event.partition("=")[2] for event in events if event.startswith(prefix)]


def _libvirt_resources(prefix: str) -> dict[str, list[str]]:
    commands = [read(path).decode(errors="replace") for path in Path("/proc").glob("[0-9]*/cmdline")]
    volumes = _virsh("vol-list", "swarmdrill") if "swarmdrill" in _virsh("pool-list", "--name") else []
    return {
        "networks": [name for name in _virsh("net-list", "--all", "--name") if name.startswith(prefix)],
        "volumes": [word for word in volumes if word.startswith(prefix)],
        "processes of QEMU and dnsmasq": [command.replace("\0", " ") for command in commands if prefix in command],
    }


def _belongs_to_lab(environ: Path, directory: Path) -> bool:
    """Whether the process's SWARMDRILL_LAB is that lab, with or without a random suffix."""
    pattern = re.compile(rb"SWARMDRILL_LAB=" + re.escape(bytes(directory)) + rb"(-.*)?")
    return any(pattern.fullmatch(entry) for entry in read(environ).split(b"\0"))


def read(path: Path) -> bytes:
    """Return the content of a /proc file, or nothing if the process has exited."""
    try:
        return path.read_bytes()
    except OSError:
        return b""
