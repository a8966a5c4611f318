"""What labs of this checkout leave on this host, of every kind."""

import re
import subprocess
import time
from pathlib import Path

from product.checkout import LABS, PROVIDER
from swarmdrill.base import locks
from swarmdrill.machines.lab import Lab

CGROUPS = Path("/sys/fs/cgroup")


def _docker(*arguments: str) -> list[str]:
    return subprocess.check_output(["docker", *arguments], text=True).split()


def _prefix(lab: str, labs: Path) -> str:
    """Start of the names of a lab's resources. Every checkout has a "default" lab; other names hold a process id."""
    return f"swarmdrill-{Lab(labs / lab).id}" if lab == "default" else f"swarmdrill-{lab}-"


def machines(lab: str, labs: Path = LABS) -> list[str]:
    """Names of the lab's machines."""
    ours = _prefix(lab, labs)
    if PROVIDER == "docker":
        return _docker("ps", "--all", "--format", "{{.Names}}", "--filter", f"name={ours}")
    return [name for name in _virsh("list", "--all", "--name") if name.startswith(ours)]


def _virsh(*arguments: str) -> list[str]:
    return subprocess.check_output(["virsh", "--connect", "qemu:///system", *arguments], text=True).split()


def leftovers(lab: str, labs: Path = LABS) -> dict[str, list[str]]:
    """Everything on this host that belongs to labs of this checkout of that name; empty lists are left out.

    A run's lab is called for its process, `run-27`, and has something random after that.
    `labs` is the directory of labs, for a test with a state directory of its own.
    """
    directories = [labs / lab, *labs.glob(f"{lab}-*")]
    ours = _prefix(lab, labs)
    found = {
        "machines": machines(lab, labs),
        **(_held_by_docker(ours) if PROVIDER == "docker" else _held_by_libvirt(ours)),
        "processes": [path.parent.name for path in Path("/proc").glob("[0-9]*/environ") if _is_of(path, labs / lab)],
        "mounts": [line for line in Path("/proc/mounts").read_text().splitlines() if f"{labs / lab}" in line],
        "directories": [str(path) for path in (*directories, *_abandoned(labs / f"{lab}.lock")) if path.exists()],
        "sockets": [str(path) for path in Path("/tmp").glob(f"{ours}*")],
    }
    return {kind: names for kind, names in found.items() if names}


def _abandoned(lock: Path) -> list[Path]:
    """A lock file, unless a living process has it: that of another test may look just now what it has to remove."""
    return [] if locks.is_held(lock) else [lock]


def _held_by_docker(ours: str) -> dict[str, list[str]]:
    labels = _docker("volume", "ls", "--format", '{{.Label "swarmdrill.lab"}}')
    return {
        "networks": _docker("network", "ls", "--format", "{{.Name}}", "--filter", f"name={ours}"),
        "volumes": [label for label in labels if f"swarmdrill-{label}".startswith(ours)],
        "control groups": [str(path) for id_ in _removed_containers(ours) for path in CGROUPS.glob(f"*/docker/{id_}")],
    }


def _removed_containers(ours: str) -> list[str]:
    """Ids of the lab's containers that were just removed, from the engine's buffer of recent events."""
    events = _docker(
        *("events", "--since=1", f"--until={time.time():.6f}", "--filter=type=container", "--filter=event=destroy"),
        "--format={{.Actor.Attributes.name}}={{.Actor.ID}}",
    )
    return [event.partition("=")[2] for event in events if event.startswith(ours)]


def _held_by_libvirt(ours: str) -> dict[str, list[str]]:
    commands = [read(path).decode(errors="replace") for path in Path("/proc").glob("[0-9]*/cmdline")]
    volumes = _virsh("vol-list", "swarmdrill") if "swarmdrill" in _virsh("pool-list", "--name") else []
    return {
        "networks": [name for name in _virsh("net-list", "--all", "--name") if name.startswith(ours)],
        "volumes": [word for word in volumes if word.startswith(ours)],
        "processes of QEMU and dnsmasq": [command.replace("\0", " ") for command in commands if ours in command],
    }


def _is_of(environ: Path, directory: Path) -> bool:
    """Whether the process says that it is of that lab, or of one whose name goes on with something random."""
    pattern = re.compile(rb"SWARMDRILL_LAB=" + re.escape(bytes(directory)) + rb"(-.*)?")
    return any(pattern.fullmatch(entry) for entry in read(environ).split(b"\0"))


def read(path: Path) -> bytes:
    """Content of a file of a process, empty when it ended meanwhile."""
    try:
        return path.read_bytes()
    except OSError:
        return b""
