"""Find containers, read their files and start their programs, without asking dockerd.

A request to a stopped dockerd would start it through docker.socket, in the middle of a cold backup. And a client from
`docker exec` would show in `docker top`, count towards the task's memory limit, and outlive a signal.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager, suppress
from functools import cache, cached_property
from pathlib import Path

from . import linux
from .errors import DatabaseError, Unavailable
from .processes import Process, all_processes, option

NODE = "node"  # in place of a container's id, to read a SQLite file by its path on the node
_DEFAULT_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_MAX_TEXT_BYTES = 1 << 20


@cache
def _data_root() -> Path:
    arguments: list[str] = []
    configured = ""
    with suppress(OSError, ValueError):
        arguments = Process(int(Path("/var/run/docker.pid").read_bytes())).arguments
    with suppress(OSError, ValueError):
        settings = Path(option(arguments, "--config-file") or "/etc/docker/daemon.json")
        configured = json.loads(settings.read_bytes()).get("data-root", "")
    return Path(option(arguments, "--data-root") or configured or "/var/lib/docker")


def container_records(prefix: str = "") -> Iterator[Path]:
    """Yield dockerd's record of each container whose id starts with `prefix`."""
    for directory in ("containers", "[0-9]*.[0-9]*/containers"):  # the second is for userns-remap
        yield from _data_root().glob(f"{directory}/{prefix}*/config.v2.json")


def running_containers(prefix: str = "") -> Iterator[Container]:
    """Yield the running and paused containers whose id starts with `prefix`."""
    for path in container_records(prefix):
        try:
            container = Container(path)
        except (OSError, ValueError):
            continue  # it is being created or removed
        if container.running:
            yield container


def find_container(identifier: str) -> Container:
    if identifier == NODE:
        return _Node()
    for container in running_containers(identifier):
        return container
    raise Unavailable("the container is not running")


def _as_variables(entries: list[str]) -> dict[str, str]:
    return dict(entry.split("=", 1) for entry in entries if "=" in entry)


class Container:
    """One run of a container, as dockerd recorded it."""

    def __init__(self, record: Path) -> None:
        self._record = record
        stored = json.loads(record.read_bytes())
        labels = stored["Config"].get("Labels") or {}
        self.id: str = stored["ID"]
        self.init = Process(stored["State"]["Pid"])
        self.started_at: str = stored["State"].get("StartedAt", "")
        self.command: list[str] = [stored["Path"], *(stored["Args"] or [])]
        self.working_directory: str = stored["Config"].get("WorkingDir") or "/"
        self.service: str = labels.get("com.docker.swarm.service.name", "")
        self.task: str = labels.get("com.docker.swarm.task.name", "")
        self._configured = _as_variables(stored["Config"].get("Env") or [])
        # Each volume's name or bind mount's path, by its place in the container.
        self.mounts: dict[str, str] = {
            place: mount.get("Name") or mount["Source"] for place, mount in (stored["MountPoints"] or {}).items()
        }
        self._network = stored.get("NetworkSettings") or {}

    @property
    def on_host(self) -> bool:
        """Whether it uses the node's network."""
        return "host" in (self._network.get("Networks") or {})

    @property
    def addresses(self) -> set[str]:
        """Its own IP addresses, and its service's virtual ones."""
        virtual = (self._network.get("Service") or {}).get("VirtualAddresses") or {}
        entries = [*(self._network.get("Networks") or {}).values(), *virtual.values()]
        keys = ("IPAddress", "GlobalIPv6Address", "IPv4", "IPv6")
        return {each[key] for each in entries for key in keys if each.get(key)}

    @property
    def published_ports(self) -> set[int]:
        ingress = (self._network.get("Service") or {}).get("ExposedPorts") or ()
        on_node = (each for bindings in (self._network.get("Ports") or {}).values() for each in bindings or ())
        return {each["PublishedPort"] for each in ingress} | {int(each["HostPort"]) for each in on_node}

    @property
    def running(self) -> bool:
        return self.id in self.init.read("cgroup") and bool(self.init.link("root"))

    @property
    def active(self) -> bool:
        """Whether it runs and is not paused. dockerd records a pause before `docker pause` returns."""
        try:
            return self.running and not json.loads(self._record.read_bytes())["State"]["Paused"]
        except OSError:
            return False

    @cached_property
    def processes(self) -> list[Process]:
        """Oldest first, so that its own server precedes one started later. PIDs wrap around, and give no order."""
        namespace = self.init.link("ns/mnt")
        members = (each for each in all_processes() if namespace and each.link("ns/mnt") == namespace)
        return sorted(members, key=lambda each: each.started)

    @cached_property
    def environment(self) -> dict[str, str]:
        """Its configured variables, and those that its entry point has added."""
        return _as_variables(self.init.read("environ").split("\0")) | self._configured

    def setting(self, *names: str, only_configured: bool = False) -> str:
        """Return the first of these variables that is set, directly or through NAME_FILE."""
        variables = self._configured if only_configured else self.environment
        for name in names:
            path = variables.get(f"{name}_FILE")
            if value := (path and self.read_text(path).rstrip("\n")) or variables.get(name):
                return value
        return ""

    @contextmanager
    def entered(self) -> Iterator[None]:
        """Resolve all paths and symbolic links inside the container for a while."""
        with linux.descriptor("/") as node_root:
            os.chroot(f"/proc/{self.init.pid}/root")
            try:
                os.chdir("/")
                yield
            finally:
                os.fchdir(node_root)
                os.chroot(".")

    def exists(self, path: str) -> bool:
        with self.entered():
            return Path(path).exists()

    def read_text(self, path: str) -> str:
        """Return the text of a script or of settings; empty if there is no such file, or it is too large for that."""
        with suppress(OSError, ValueError), self.entered():
            file = Path(self.working_directory, path)
            if file.is_file() and 0 < file.stat().st_size <= _MAX_TEXT_BYTES:
                return os.fsdecode(file.read_bytes())
        return ""

    def find_program(self, names: tuple[str, ...], beside: Process) -> str:
        search = f"{Path(beside.link('exe')).parent}:{self.environment.get('PATH', _DEFAULT_PATH)}"
        with self.entered():
            for name in names:
                if found := shutil.which(name, path=search):
                    return found
        raise DatabaseError(f"the container has no {' or '.join(names)}")

    def start(self, command: list[str], variables: dict[str, str], user: tuple[int, int]) -> subprocess.Popen[bytes]:
        """Start a program in the container's namespaces, without its variables. It ends with the container."""
        environment = {
            "PATH": self.environment.get("PATH", _DEFAULT_PATH),
            "LD_LIBRARY_PATH": self.environment.get("LD_LIBRARY_PATH", ""),
            "HOME": "/dev/null",
            **variables,
        }
        with ExitStack() as stack:
            own_pids = stack.enter_context(linux.descriptor("/proc/self/ns/pid"))
            root, pids, *others = (
                stack.enter_context(linux.descriptor(f"/proc/{self.init.pid}/{name}"))
                for name in ("root", "ns/pid", "ns/net", "ns/ipc", "ns/uts", "ns/mnt")
            )

            def enter() -> None:
                for namespace in others:
                    linux.join_namespace(namespace)
                os.fchdir(root)
                os.chroot(".")
                linux.drop_privileges(*user)

            linux.join_namespace(pids)  # this applies only to children
            stack.callback(linux.join_namespace, own_pids)
            try:
                return subprocess.Popen(
                    command,
                    env=environment,
                    bufsize=0,
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    stderr=subprocess.PIPE,
                    start_new_session=True,
                    preexec_fn=enter,  # noqa: PLW1509 (the agent has no threads)
                )
            except subprocess.SubprocessError:
                raise DatabaseError("the client could not enter the container") from None


class _Node(Container):
    """The node itself, for reading files that no running container mounts."""

    def __init__(self) -> None:
        self.id = NODE
        self.init = Process(os.getpid())
        self.working_directory = "/"

    @property
    def active(self) -> bool:
        return True
