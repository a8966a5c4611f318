"""Find the privileges that containers get on this host by running test containers: capability lists can mislead."""

import hashlib
import json
from dataclasses import asdict, dataclass, replace
from pathlib import Path
from typing import Any

from swarmdrill._internal.base import locations
from swarmdrill._internal.base.directories import write_atomically
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.programs import CALL_TIMEOUT_SECONDS
from swarmdrill._internal.host import kernel
from swarmdrill._internal.host.host import Host

PROBE_LABEL_ARGS = ("--label", "swarmdrill.lab=probe")  # probe containers belong to no lab
_RUN_PROBE = ("run", "--rm", "--network=none", "--pull=never", *PROBE_LABEL_ARGS)
BOOT_ID_FILE = Path("/proc/sys/kernel/random/boot_id")
# The equivalent of --privileged without CAP_SYS_RESOURCE (a sandboxed host lacks it) or CAP_SYS_TIME, and with only the
# loop devices (numbers from the kernel's admin-guide/devices.txt).
_WITHHELD_CAPABILITIES = ("SYS_RESOURCE", "SYS_TIME")
UNPRIVILEGED_RUN_ARGS = (
    *("--cap-add", "ALL", "--cap-drop", "SYS_RESOURCE", "--cap-drop", "SYS_TIME"),
    *("--device-cgroup-rule", "b 7:* rmw", "--device-cgroup-rule", "c 10:237 rmw"),
    *("--security-opt", "seccomp=unconfined"),
    *("--security-opt", "apparmor=unconfined"),
    *("--security-opt", "systempaths=unconfined"),
)
DISK_MOUNT_POINT = "/var/lib/swarmdrill"  # the mount point of the volume that holds a node's disk
PROBE_DISK_BYTES = 64_000_000


@dataclass(frozen=True)
class ContainerPrivileges:
    """Whether `docker run --privileged` works, and whether a container can have a disk of its own (loop mounts)."""

    privileged: bool
    own_disk: bool
    absent_capabilities: tuple[str, ...] = ()  # an engine in a container refuses to drop those that it lacks itself

    def run_arguments(self) -> tuple[str, ...]:
        if self.privileged:
            return ("--privileged",)
        options = zip(UNPRIVILEGED_RUN_ARGS[::2], UNPRIVILEGED_RUN_ARGS[1::2], strict=True)
        return tuple(word for name, value in options if value not in self.absent_capabilities for word in (name, value))


def probe_privileges(image: str, host: Host) -> ContainerPrivileges:
    """Probe with containers of the node image, caching the result per host boot and engine. Raises ClientFailed."""
    engine_id = host.docker("info", "--format", "{{.ID}}")
    cache = _read_cache(host)
    if cache.get("engine") == engine_id:
        return _from_cache(cache)
    granted = _probe_run_arguments(image, host)
    create_disk = (f"--volume={DISK_MOUNT_POINT}", image, "node-disk", DISK_MOUNT_POINT, str(PROBE_DISK_BYTES))
    privileges = replace(granted, own_disk=_container_succeeds(host, *granted.run_arguments(), *create_disk))
    _cache_file(host).parent.mkdir(parents=True, exist_ok=True)
    write_atomically(_cache_file(host), json.dumps({"boot": _boot_id(), "engine": engine_id, **asdict(privileges)}))
    return privileges


def load_modules(image: str, host: Host) -> None:
    """Load missing kernel modules from a container, so that a lab needs neither sudo nor setup after a reboot.

    Raises UsageProblem without br_netfilter, and ClientFailed.
    """

    def try_load(module: str) -> bool:
        # Looking up a network interface of that name loads the module (`host.setup.requirements.load_kernel_module`).
        script = f"""python3 -ISc 'import socket; socket.if_nametoindex("{module}")'; ls {kernel.proc_file(module)}"""
        run = ("run", "--rm", "--network=none", "--pull=never", "--cap-add=SYS_MODULE", *PROBE_LABEL_ARGS)
        return bool(host.docker(*run, image, "sh", "-c", f"{script} || true"))

    if not kernel.is_loaded(kernel.BR_NETFILTER) and not try_load(kernel.BR_NETFILTER):
        raise UsageProblem(kernel.load_failure_message(kernel.BR_NETFILTER))
    if not kernel.is_loaded(kernel.IP_VS) and kernel.is_installed(kernel.IP_VS):
        try_load(kernel.IP_VS)


def node_run_arguments(image: str, host: Host) -> tuple[str, ...]:
    """Return the `docker run` arguments that give any container a node's privileges, probing with `image`."""
    return _probe_run_arguments(image, host).run_arguments()


def _probe_run_arguments(image: str, host: Host) -> ContainerPrivileges:
    if _container_succeeds(host, "--privileged", image, "true"):
        return ContainerPrivileges(privileged=True, own_disk=False)
    absent = tuple(name for name in _WITHHELD_CAPABILITIES if _engine_lacks(name, image, host))
    return ContainerPrivileges(privileged=False, own_disk=False, absent_capabilities=absent)


def _engine_lacks(capability: str, image: str, host: Host) -> bool:
    command = host.docker_command(*_RUN_PROBE, f"--cap-drop={capability}", image, "true")
    return "invalid CapDrop" in host.run(command, timeout=CALL_TIMEOUT_SECONDS).stderr


def cached_privileges(host: Host) -> ContainerPrivileges | None:
    """Return the cached probe result of this boot without contacting the engine, or None."""
    cache = _read_cache(host)
    return _from_cache(cache) if cache else None


def _from_cache(cache: dict[str, Any]) -> ContainerPrivileges:
    return ContainerPrivileges(cache["privileged"], cache["own_disk"], tuple(cache.get("absent_capabilities", ())))


def _read_cache(host: Host) -> dict[str, Any]:
    if not _cache_file(host).exists():
        return {}
    cache: dict[str, Any] = json.loads(_cache_file(host).read_text(encoding="utf-8"))
    return cache if cache["boot"] == _boot_id() else {}  # ignore a result from an earlier boot


def _cache_file(host: Host) -> Path:
    """Return the engine's cache file. It is keyed by address, so that it can be read while the engine is down."""
    return locations.state_directory() / f"containers-{hashlib.sha256(host.engine.encode()).hexdigest()[:8]}.json"


def _boot_id() -> str:
    return BOOT_ID_FILE.read_text(encoding="ascii").strip()


def _container_succeeds(host: Host, *arguments: str) -> bool:
    command = host.docker_command(*_RUN_PROBE, *arguments)
    return host.run(command, timeout=CALL_TIMEOUT_SECONDS).ok
