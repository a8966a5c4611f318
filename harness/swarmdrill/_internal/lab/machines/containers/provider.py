"""Provide lab machines as containers on a host's Docker Engine (the `docker` provider)."""

import csv
import io
import json
import re
import shutil
from collections.abc import Sequence
from pathlib import Path
from typing import ClassVar

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.programs import CALL_TIMEOUT_SECONDS
from swarmdrill._internal.base.settings import Settings, suggest_command
from swarmdrill._internal.host import inotify, kernel, resources, support
from swarmdrill._internal.host.address import redact_address
from swarmdrill._internal.host.engine import query_engine
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines import capabilities, hosts, subnets
from swarmdrill._internal.lab.machines.build.releases import EngineRelease, known_releases
from swarmdrill._internal.lab.machines.capabilities import ProviderReport
from swarmdrill._internal.lab.machines.containers import built_images, firewall, image, limits, privilege_probe
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt, Destination
from swarmdrill._internal.lab.machines.plan import COMMON_DIRECTORY, Plan
from swarmdrill._internal.lab.machines.provider import Hypervisor, Label

LAB_LABEL = "swarmdrill.lab"
DIRECTORY_LABEL = "swarmdrill.directory"
IPVS_PROC_FILE = kernel.proc_file(kernel.IP_VS)
LOOP_CONTROL = Path("/dev/loop-control")
# Per machine: two copies of a raft directory (2 x 128 MB preallocated), the unpacked workload image, logs.
BYTES_PER_MACHINE = 600_000_000
# By default, a lab's machines and the host get equal shares of the free space. A share is at most `DISK_BYTES`, and the
# space is divided into at most `FREE_SPACE_DIVISOR` shares, so a lab of up to seven machines cannot fill the host.
DISK_BYTES = 64_000_000_000
FREE_SPACE_DIVISOR = 8

COMMON_RUN_ARGS = (
    *("--publish", "127.0.0.1::22"),
    # Makes systemd shut down cleanly (systemd(1), SIGRTMIN+3).
    *("--stop-signal", "SIGRTMIN+3"),
    # Caps the console log on the host. Not every log driver supports max-size.
    *("--log-driver", "json-file", "--log-opt", "max-size=1m"),
)
# Nests the node's cgroups under its container's, so that they are removed with it. Removing them later needs root.
CGROUP_RUN_ARGS = ("--cgroupns=private",)


class Containers:
    """Implements the `Provider` protocol with Docker containers that are labelled with their lab."""

    name: ClassVar = "docker"
    definition: ClassVar = Path(__file__).with_name("machines.rb")
    hypervisor: Hypervisor | None = None
    has_firewall: ClassVar = True

    def __init__(self, host: Host) -> None:
        self.host = host

    @property
    def service(self) -> str:
        """The address of the host's Docker Engine, which identifies the backend."""
        return self.host.engine

    def can(self, need: str) -> tuple[bool, str]:
        """Return whether containers have the capability `need`, and the reason."""
        if need == capabilities.OWN_DISK:
            return self._own_disk_capability()
        if need == capabilities.SERVICE_VIPS:
            return self._ipvs_capability()
        if need == capabilities.ENGINE_CHANGE:
            return True, message("the container is recreated from another image and keeps its volume")
        if need == capabilities.SNAPSHOTS:
            return False, message("Vagrant's docker provider does not support snapshots")
        if need == capabilities.OWN_CLOCK:
            return False, message("containers share the host's kernel and clock")
        return False, capabilities.UNSUPPORTED_REASON

    def _ipvs_capability(self) -> tuple[bool, str]:
        """Return whether IPVS is available. An installed module is assumed to work until a lab has tried to load it."""
        if IPVS_PROC_FILE.exists():
            return True, message("kernel has IPVS")
        # Privileges are cached when a lab is prepared, after it has tried to load the module.
        if kernel.is_installed(kernel.IP_VS) and not privilege_probe.cached_privileges(self.host):
            return True, message("the first lab will load the kernel module ip_vs")
        return False, message("the kernel has no IPVS ({ipvs} is missing)", ipvs=IPVS_PROC_FILE)

    def _own_disk_capability(self) -> tuple[bool, str]:
        """Return whether a node can have its own disk. Before the first probe, assume so if loop devices exist."""
        privileges = privilege_probe.cached_privileges(self.host)
        has_own_disk = privileges.own_disk if privileges else LOOP_CONTROL.exists()
        if has_own_disk:
            return True, message("a fixed-size file on the host")
        return False, message(
            "containers have no loop device on this host, so filling a node's disk would fill the host's disk"
        )

    def report(self) -> ProviderReport:
        missing = [program for program in (self.host.client, "vagrant") if shutil.which(program) is None]
        engine = query_engine(self.host)
        problem = f"missing: {', '.join(missing)}" if missing else engine.error
        location = "" if self.host.uses_default_socket else f" at {redact_address(self.host.engine)}"
        summary = (problem or f"Docker Engine {engine.version}") + location
        return ProviderReport(self.name, usable=not problem, reason=summary, capabilities=capabilities.abilities(self))

    def versions(self) -> dict[str, str]:
        """Return an empty mapping, because every result already records the engine's version."""
        return {}

    def answers(self) -> bool:
        """Return whether the Docker Engine is reachable."""
        return not query_engine(self.host).error

    def pace(self) -> float:
        """Return the timeout factor 1: containers run at the host's speed."""
        return 1.0

    def require(self) -> None:
        """Raise UsageProblem unless this provider is supported, and the docker client and engine are available."""
        support.require_supported_host(self.name)
        if shutil.which(self.host.client) is None:
            raise UsageProblem(message("the docker client is missing: run `{setup}`", setup=suggest_command("setup")))
        if error := query_engine(self.host).error:
            raise UsageProblem(self._unreachable_message(error))

    def _unreachable_message(self, error: str) -> Message:
        if not self.host.uses_default_socket:
            return message(
                "{host}'s Docker Engine at {engine} does not answer ({error}): start it",
                host=self.host.name,
                engine=self.host.engine,
                error=error,
            )
        return message(
            "{host}'s Docker Engine does not answer ({error}): run `{setup}`",
            host=self.host.name,
            error=error,
            setup=suggest_command("setup"),
        )

    def require_room(self, machines: int) -> None:
        """Raise UsageProblem unless a local engine's host has disk and inotify capacity for that many machines."""
        root = self._data_root()
        if not root.exists():
            return  # a remote engine reports a full disk itself
        inotify.require_capacity(machines)
        resources.require_disk(root, machines, BYTES_PER_MACHINE)

    def prepare(self, release: EngineRelease) -> str:
        """Build the node image if necessary, load kernel modules, probe privileges, and return the image's tag."""
        hosts.record_host(self.host)
        name = image.ensure_image(release, self.host)
        privilege_probe.load_modules(name, self.host)
        privilege_probe.probe_privileges(name, self.host)
        return name

    def digests(self) -> dict[str, str]:
        """Return the id of each node image that has been built, by engine version."""
        columns = "{{.Repository}}:{{.Tag}} {{.ID}}"
        options = ("--no-trunc", "--filter", f"label={image.LABEL}=node", "--format", columns)
        image_ids = dict(line.split() for line in self.host.docker("images", *options).splitlines())
        tags = {version: image.node_image_tag(release) for version, release in known_releases().items()}
        return {version: image_ids[tag] for version, tag in tags.items() if tag in image_ids}

    def claim_network(self, lab: str, directory: Path, subnet: str) -> tuple[str, str]:
        """Create the lab's network and return its name and subnet. The engine settles races by rejecting overlaps."""
        name = f"swarmdrill-{lab}"
        labels = ("--label", f"{LAB_LABEL}={lab}", "--label", f"{DIRECTORY_LABEL}={directory}")

        def create(candidate: str) -> None:
            self.host.docker("network", "create", "--subnet", candidate, *labels, name)

        return name, subnets.claim_subnet(subnet, create, self.host, in_use_error="overlap")

    def isolate(self, plan: Plan, directory: Path, allowed: Sequence[Destination]) -> None:
        """Confine the lab's bridge in the host's firewall. Raises LabBroken."""
        labels = (f"--label={LAB_LABEL}={plan.id}", f"--label={DIRECTORY_LABEL}={directory}")
        firewall.start(self.host, plan, labels, allowed)

    def blocked(self, plan: Plan) -> Sequence[BlockedAttempt]:
        """Return the outbound attempts that the lab's firewall has blocked. Raises LabBroken."""
        return firewall.read_blocked_attempts(self.host, plan)

    def machine_options(self, lab: str, directory: Path, made_from: str) -> dict[str, object]:
        """Return the `docker run` arguments, volume and disk size in bytes for machines with the image `made_from`."""
        privileges = privilege_probe.probe_privileges(made_from, self.host)
        machine_limits = limits.limits_for_lab(directory)
        disk_bytes = self._share_of_free_space(FREE_SPACE_DIVISOR)
        if machine_limits:
            disk_bytes = min(disk_bytes, limits.DISK_BYTES)
        return {
            "image": made_from,
            "run_arguments": [
                "--pull=never",  # the image is built here, and anyone could publish another under its name
                *COMMON_RUN_ARGS,
                *privileges.run_arguments(),
                *CGROUP_RUN_ARGS,
                *(machine_limits.run_arguments() if machine_limits else ()),
                *("--label", f"{LAB_LABEL}={lab}", "--label", f"{DIRECTORY_LABEL}={directory}"),
            ],
            "volume": self._volume_mount(lab, directory),  # the Vagrantfile names it, so that it outlives the container
            "common_volume": "" if machine_limits else self._volume_mount(lab, directory, COMMON_DIRECTORY),
            "disk": disk_bytes if privileges.own_disk else 0,
        }

    def choose_disk_bytes(self, settings: Settings) -> int:
        """Return the size of each machine's disk, or 0 for no limit. Raises UsageProblem if not even one disk fits.

        Disks are sparse, so a requested size may overcommit the host: often only one node holds the data.
        """
        if settings.node_disk is None:
            shares = min(settings.machines + 1, FREE_SPACE_DIVISOR)
            return self._share_of_free_space(shares) if settings.limit_disks else 0
        root, requested = self._data_root(), round(settings.node_disk * 1e9)
        if root.exists() and (free := shutil.disk_usage(root).free) < requested:
            problem = message(
                "{origin} asks for {size:g} GB, but {root} has only {free:.1f} GB free. Lower it, or free some space.",
                origin=settings.origin["node_disk"],
                size=settings.node_disk,
                root=root,
                free=free / 1e9,
            )
            raise UsageProblem(problem)
        return requested

    def _share_of_free_space(self, shares: int) -> int:
        root = self._data_root()
        free = shutil.disk_usage(root).free if root.exists() else DISK_BYTES  # a remote engine's is unknown
        return max(min(DISK_BYTES, free // shares), BYTES_PER_MACHINE)

    def storage_directories(self) -> list[Path]:
        """Return the directories that hold the nodes' files. Raises UsageProblem if the engine is on another host."""
        root = self._data_root()
        if not self.host.engine.startswith("unix://") or not root.exists():
            raise UsageProblem(message("A real backup needs a Docker Engine that runs directly on this host."))
        # With the containerd image store, a container's own files are outside Docker's data root.
        return [root, *filter(Path.exists, [Path("/var/lib/containerd")])]

    def _data_root(self) -> Path:
        """Return the engine's data root, which does not exist locally if the engine is remote."""
        return Path(self.host.docker("info", "--format", "{{.DockerRootDir}}"))

    def engine_run_arguments(self, image_name: str) -> tuple[str, ...]:
        """Return the `docker run` arguments that let a container of any image run a Docker Engine."""
        return (*privilege_probe.node_run_arguments(image_name, self.host), *CGROUP_RUN_ARGS)

    def _volume_mount(self, lab: str, directory: Path, destination: str = privilege_probe.DISK_MOUNT_POINT) -> str:
        """Return the value for `docker run --mount`, which Docker parses as CSV (RFC 4180)."""
        labels = (f"{LAB_LABEL}={lab}", f"{DIRECTORY_LABEL}={directory}")
        line = io.StringIO()
        fields = ["type=volume", f"destination={destination}"]
        fields += [f"volume-label={each}" for each in labels]
        csv.writer(line, lineterminator="").writerow(fields)
        return line.getvalue()

    def labels(self) -> list[Label]:
        """Return the lab labels of all containers, networks and volumes, read as JSON: a label can hold any text."""
        labels = []
        for kind, name_column, list_command in (
            ("container", "Names", ("ps", "--all")),
            ("network", "Name", ("network", "ls")),
            ("volume", "Name", ("volume", "ls")),
        ):
            values = (f".{name_column}", f'(.Label "{LAB_LABEL}")', f'(.Label "{DIRECTORY_LABEL}")')
            json_values = ",".join("{{json " + value + "}}" for value in values)
            row = f"[{json_values}]"  # a Go template that prints a JSON array
            output = self.host.docker(*list_command, "--format", row, "--filter", f"label={DIRECTORY_LABEL}")
            for line in output.splitlines():
                resource_name, lab, directory = json.loads(line)
                exclusion_reason = NO_MESSAGE
                if kind == "container" and not resource_name.startswith(_name_prefix(lab)):
                    exclusion_reason = message("it is not a lab node; it only inherited the labels from a node's image")
                labels.append(Label(lab, directory, f"{kind} {resource_name}", exclusion_reason=exclusion_reason))
        return labels

    def last_words(self, lab: str) -> dict[str, str]:
        """Return the last ten log lines of each of the lab's exited containers, by name."""
        filters = ("--filter", f"label={LAB_LABEL}={lab}", "--filter", "status=exited", "--format", "{{.Names}}")
        logs = {}
        for name in self.host.docker("ps", "--all", *filters).split():
            log = self.host.run(self.host.docker_command("logs", "--tail=10", name), timeout=CALL_TIMEOUT_SECONDS)
            logs[name] = f"{log.stdout}{log.stderr}".strip()
        return logs

    def restart_after_reboot(self, lab: str, machines: Sequence[str], *, enabled: bool) -> None:
        """Set the containers' restart policy. A reboot ends a container with a status other than 0 (reboot(2))."""
        policy = "on-failure" if enabled else "no"
        self.host.docker("update", f"--restart={policy}", *(_name_prefix(lab) + name for name in machines))

    def read_ssh_ports(self, lab: str) -> dict[str, int]:
        """Return the ssh port of each running machine. The engine chooses a new one at every start."""
        listing = self.host.docker("ps", "--filter", f"label={LAB_LABEL}={lab}", "--format", "{{.Names}} {{.Ports}}")
        published = re.findall(rf"(?m)^{re.escape(_name_prefix(lab))}(\S+) .*:(\d+)->22/tcp", listing)
        return {name: int(port) for name, port in published}

    def remove_lab(self, lab: str, directory: str | None) -> None:
        """Remove the lab's containers, networks and volumes, in dependency order."""
        filters = ["--filter", f"label={LAB_LABEL}={lab}"]
        if directory is not None:
            filters += ["--filter", f"label={DIRECTORY_LABEL}={directory}"]
        names = self.host.docker("ps", "--all", "--format", "{{.Names}}", *filters).split()
        is_isolated = firewall.container_name(lab) in names
        if is_isolated:
            names.remove(firewall.container_name(lab))  # the firewall is stopped below, once the lab's network is gone
        # Other containers made from a node's image inherit its labels. Remove those only if `directory` is None.
        containers = [name for name in names if directory is None or name.startswith(_name_prefix(lab))]
        if containers:
            self.host.docker("rm", "--force", "--volumes", *containers)
        if networks := self.host.docker("network", "ls", "--quiet", "--no-trunc", *filters).split():
            self.host.docker("network", "rm", *networks)
        if is_isolated:
            firewall.stop(self.host, lab)
        if volumes := self.host.docker("volume", "ls", "--quiet", *filters).split():
            self.host.docker("volume", "rm", "--force", *volumes)

    def remove_disks(self, lab: str, machines: Sequence[str]) -> None:
        self.host.docker("volume", "rm", "--force", *(_name_prefix(lab) + name for name in machines))

    def remove_built(self) -> list[Message]:
        return built_images.remove_built_images(self.host)


def _name_prefix(lab: str) -> str:
    return f"swarmdrill-{lab}-"
