"""Provide lab machines as QEMU virtual machines (the `libvirt` provider).

They boot from a Vagrant box, whose disk, kernel and initrd are uploaded as volumes to a shared libvirt storage pool.
"""

import os
import re
import shutil
import xml.etree.ElementTree as ET
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

from swarmdrill._internal.base import locations, locks, trace
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.programs import ClientFailed
from swarmdrill._internal.base.settings import suggest_command
from swarmdrill._internal.host import libvirt, qemu, resources, support, tools
from swarmdrill._internal.host.acceleration import detect_acceleration
from swarmdrill._internal.host.host import Host
from swarmdrill._internal.lab.machines import subnets, vagrant_plugins
from swarmdrill._internal.lab.machines.build import box
from swarmdrill._internal.lab.machines.build.releases import EngineRelease, builtin_releases
from swarmdrill._internal.lab.machines.capabilities import ProviderReport, abilities, virtual_machine_capability
from swarmdrill._internal.lab.machines.isolation import BlockedAttempt, Destination
from swarmdrill._internal.lab.machines.libvirt import definitions
from swarmdrill._internal.lab.machines.libvirt.virsh import SLOW_COMMAND_SECONDS, URI, Virsh
from swarmdrill._internal.lab.machines.names import MACHINE_NAME_PATTERN, PREFIX, for_each_machine, full_name
from swarmdrill._internal.lab.machines.plan import Plan
from swarmdrill._internal.lab.machines.provider import Label

POOL = "swarmdrill"
POOL_DIRECTORY = Path("/var/lib/libvirt/swarmdrill")
VAGRANT_HOME = "vagrant-home"
MEMORY_MB = 1024
BYTES_PER_MACHINE = 2_000_000_000
# The timeout factor under emulation. The CPU is about ten times slower, but the guests' elections take no longer.
EMULATION_TIMEOUT_FACTOR = 4.0
# The name under which vagrant-libvirt looks for a box's disk, in any pool (0.11, handle_box_image).
BOX_DISK_VOLUME = f"{box.BOX_NAME.replace('/', '-VAGRANTSLASH-')}_vagrant_box_image_{{version}}_box.img"
PARTIAL_UPLOAD = re.compile(r"half-(?P<process>\d+)-")  # a partial upload's name prefix, with the uploader's PID
_VERSION = r"\d+\.\d+\.\d+\.\d+"
_BOX_DISK = re.escape(BOX_DISK_VOLUME).replace(re.escape("{version}"), _VERSION)
_BOX_FILE = rf"{_BOX_DISK}|(vmlinuz|initrd)-{_VERSION}"
_MACHINE_DISK = rf"{PREFIX}.+-[0-9a-f]{{8}}-{MACHINE_NAME_PATTERN}[.-].+"  # a lab's id ends in eight hex digits
# Matches the volumes that swarmdrill creates: complete or partial box files, and machine disks.
OWN_VOLUME_PATTERN = re.compile(rf"({PARTIAL_UPLOAD.pattern})?({_BOX_FILE})|{_MACHINE_DISK}")


@dataclass(frozen=True)
class LibvirtHypervisor:
    """The `Hypervisor` for libvirt. It pauses all machines, then takes internal QEMU snapshots with memory."""

    virsh: Virsh

    def snapshots(self, lab: str, machine: str) -> list[str]:
        return self.virsh("snapshot-list", full_name(lab, machine), "--name").split()

    def save(self, lab: str, name: str, machines: Sequence[str]) -> None:
        try:
            for_each_machine(lab, machines, lambda domain: self.virsh("suspend", domain))
            for_each_machine(lab, machines, lambda domain: self._run_slow_command("snapshot-create-as", domain, name))
        finally:
            paused_domains = self.virsh("list", "--state-paused", "--name").split()
            paused = [machine for machine in machines if full_name(lab, machine) in paused_domains]
            for_each_machine(lab, paused, lambda domain: self.virsh("resume", domain))

    def restore(self, lab: str, name: str, machines: Sequence[str]) -> None:
        for_each_machine(
            lab, machines, lambda domain: self._run_slow_command("snapshot-revert", domain, name, "--paused")
        )
        for_each_machine(lab, machines, lambda domain: self.virsh("resume", domain))

    def forget(self, lab: str, name: str, machines: Sequence[str]) -> None:
        """Delete the machines' snapshots called `name`."""
        for_each_machine(lab, machines, lambda domain: self._run_slow_command("snapshot-delete", domain, name))

    def cut_power(self, lab: str, machines: Sequence[str]) -> None:
        for_each_machine(lab, machines, lambda domain: self.virsh("destroy", domain))

    def power_on(self, lab: str, machines: Sequence[str]) -> None:
        for_each_machine(lab, machines, lambda domain: self.virsh("start", domain))

    def _run_slow_command(self, *arguments: str) -> str:
        return self.virsh(*arguments, timeout=SLOW_COMMAND_SECONDS)


class Libvirt:
    """The `Provider` whose machines are libvirt domains. Their names and their network identify their lab.

    The `Provider` protocol documents the methods that have no docstring here.
    """

    name: ClassVar = "libvirt"
    has_firewall: ClassVar = False
    definition: ClassVar = Path(__file__).with_name("machines.rb")

    def __init__(self, host: Host) -> None:
        self.host = host
        self._virsh = Virsh(host)

    @property
    def service(self) -> str:
        return URI

    @property
    def hypervisor(self) -> LibvirtHypervisor:
        return LibvirtHypervisor(self._virsh)

    def can(self, need: str) -> tuple[bool, str]:
        """Return whether virtual machines have the capability `need`, and the reason."""
        return virtual_machine_capability(need)

    def report(self) -> ProviderReport:
        programs = ("virsh", "qemu-system-x86_64", "vagrant")
        setup = suggest_command("setup", self.name)
        if missing := [program for program in programs if shutil.which(program) is None]:
            why = message("missing: {programs:,}: run `{setup}`", programs=missing, setup=setup)
            return ProviderReport(self.name, usable=False, reason=why)
        status = libvirt.query_libvirt()
        if status.error:
            why = message("libvirt does not answer ({error}): run `{setup}`", error=status.error, setup=setup)
            return ProviderReport(self.name, usable=False, reason=why)
        acceleration = detect_acceleration()
        speed_note = message(
            "{why}; expect {time:.0f} s for three machines to boot",
            why=acceleration.reason,
            time=acceleration.boot_seconds,
        )
        has_kvm = acceleration.driver == "kvm"
        supported = {message("acceleration"): (has_kvm, speed_note), **abilities(self)}
        return ProviderReport(self.name, usable=True, reason=f"libvirt {status.version}", capabilities=supported)

    def versions(self) -> dict[str, str]:
        return {"libvirt": libvirt.query_libvirt().version, "qemu": tools.check_program("qemu-system-x86_64").version}

    def vagrant_home(self) -> Path:
        """Return the Vagrant home that holds the box, which all libvirt labs share."""
        return locations.state_directory() / VAGRANT_HOME

    def answers(self) -> bool:
        """Return whether libvirt is reachable."""
        return not libvirt.query_libvirt().error

    def require(self) -> None:
        """Raise UsageProblem unless this provider is supported, and libvirt and QEMU are usable."""
        support.require_supported_host(self.name)
        libvirt.require_libvirt()
        self._require_qemu()

    def _require_qemu(self) -> None:
        if problem := qemu.check_qemu(detect_acceleration()).problem:
            setup = suggest_command("setup", self.name)
            raise UsageProblem(message("QEMU is unusable: {problem}; run `{setup}`", problem=problem, setup=setup))

    def require_room(self, machines: int) -> None:
        resources.require_memory(machines, MEMORY_MB)
        resources.require_disk(POOL_DIRECTORY, machines, BYTES_PER_MACHINE)

    def pace(self) -> float:
        """Return the factor for all timeouts. It is 1 unless QEMU has to emulate the CPU."""
        return EMULATION_TIMEOUT_FACTOR if detect_acceleration().driver == "qemu" else 1.0

    def prepare(self, release: EngineRelease) -> str:
        """Build the box if necessary, add it to Vagrant and to libvirt's pool, and return its version."""
        node_box = box.ensure_box(release)
        self._require_qemu()  # check again: booting the box's kernel may show that KVM does not work
        condition = message("other box imports finish")
        with locks.wait_for_lock(locations.boxes_directory(), condition, timeout=box.ADD_SECONDS):
            vagrant_plugins.share_plugin("vagrant-libvirt", self.vagrant_home(), self.host)
            self._add_to_vagrant(node_box)
            self._upload_box(node_box)
        return node_box.version

    def digests(self) -> dict[str, str]:
        """Return the SHA-256 of each built box's disk, by engine version. Only built-in releases are listed."""
        boxes = {version: box.box_for_release(release) for version, release in builtin_releases().items()}
        return {version: f"sha256:{each.checksum('box.img')}" for version, each in boxes.items() if each.is_complete()}

    def _add_to_vagrant(self, node_box: box.Box) -> None:
        if (self.vagrant_home() / "boxes" / box.BOX_NAME.replace("/", "-VAGRANTSLASH-") / node_box.version).exists():
            return
        with trace.phase("add the box to Vagrant"):
            box.add_to_vagrant(node_box.version, self.name, self.vagrant_home())

    def _upload_box(self, node_box: box.Box) -> None:
        self._ensure_pool()
        self._remove_abandoned_uploads()
        existing_volumes = self._pool_volumes()
        for name, source in self._box_volumes(node_box).items():
            if name not in existing_volumes:
                with trace.phase("upload {source} to libvirt", source=source.name):
                    node_box.require_intact(source.name)
                    self._upload(name, source)

    def _pool_volumes(self) -> list[str]:
        return [line.split()[0] for line in self._virsh("vol-list", POOL).splitlines()]

    def _remove_abandoned_uploads(self) -> None:
        """Remove partial uploads whose process has died. Other checkouts share the pool and may still be uploading."""
        for name in self._pool_volumes():
            if PARTIAL_UPLOAD.match(name) and not is_being_uploaded(name):
                self._virsh("vol-delete", name, "--pool", POOL)

    def _box_volumes(self, node_box: box.Box) -> dict[str, Path]:
        return {
            BOX_DISK_VOLUME.format(version=node_box.version): node_box.part_path("box.img"),
            f"vmlinuz-{node_box.version}": node_box.part_path("vmlinuz"),
            f"initrd-{node_box.version}": node_box.part_path("initrd"),
        }

    def _ensure_pool(self) -> None:
        if POOL not in self._virsh("pool-list", "--all", "--name").split():
            self._virsh.define("pool", definitions.pool_xml(POOL, POOL_DIRECTORY))
            self._virsh("pool-build", POOL)
        if POOL not in self._virsh("pool-list", "--name").split():
            self._virsh("pool-start", POOL)

    def _upload(self, name: str, source: Path) -> None:
        """Upload under a temporary name, so that a partial volume is never mistaken for a complete one."""
        temporary = f"half-{os.getpid()}-{name}"
        size = f"{source.stat().st_size}B"
        self._virsh("vol-create-as", POOL, temporary, size, "--format", "raw")
        try:
            self._virsh("vol-upload", temporary, str(source), "--pool", POOL, "--sparse", timeout=SLOW_COMMAND_SECONDS)
            self._virsh("vol-clone", temporary, name, "--pool", POOL, timeout=SLOW_COMMAND_SECONDS)
        except ClientFailed:
            if name not in self._pool_volumes():  # another checkout may have uploaded the same content first
                raise
        finally:
            self._virsh("vol-delete", temporary, "--pool", POOL)
        self._virsh("pool-refresh", POOL)

    def claim_network(self, lab: str, directory: Path, subnet: str) -> tuple[str, str]:
        """Create the lab's isolated network, and return its name and subnet.

        libvirt rejects a subnet that the host routes or another network has, which settles races between labs.
        """
        name = f"{PREFIX}{lab}"

        def create(candidate: str) -> None:
            self._virsh.define("net", definitions.network_xml(name, lab, directory, candidate))
            try:
                self._virsh("net-start", name)
            except ClientFailed:
                self._virsh("net-undefine", name)
                raise

        return name, subnets.claim_subnet(subnet, create, self.host, in_use_error="in use")

    def isolate(self, plan: Plan, directory: Path, allowed: Sequence[Destination]) -> None:
        """Do nothing: libvirt forwards no traffic from a network that is defined without `<forward>`."""

    def blocked(self, plan: Plan) -> Sequence[BlockedAttempt]:  # noqa: ARG002
        """Return no blocked outbound attempts, because libvirt does not record them."""
        return ()

    def machine_options(self, lab: str, directory: Path, made_from: str) -> dict[str, object]:  # noqa: ARG002
        acceleration = detect_acceleration()
        return {
            "uri": URI,
            "box": box.BOX_NAME,
            "box_version": made_from,  # the result of `prepare`
            "box_url": box.catalogue_path().as_uri(),
            "vagrant_home": str(self.vagrant_home()),
            "driver": acceleration.driver,
            "cpu": acceleration.cpu,
            "memory": MEMORY_MB,
            "pool": POOL,
            "kernel": self._virsh("vol-path", f"vmlinuz-{made_from}", "--pool", POOL),
            "initrd": self._virsh("vol-path", f"initrd-{made_from}", "--pool", POOL),
            "hardware_prefix": definitions.mac_prefix(lab),
        }

    def labels(self) -> list[Label]:
        """Return the lab label of each network. A lab's network is created first and removed last."""
        labels = []
        for name in self._virsh("net-list", "--all", "--name").splitlines():
            directory = self._read_lab_directory(name) if name.startswith(PREFIX) else None
            if directory is not None:
                labels.append(Label(name.removeprefix(PREFIX), directory, f"network {name}"))
        return labels

    def _read_lab_directory(self, network: str) -> str | None:
        element = ET.fromstring(self._virsh("net-dumpxml", network)).find(f"metadata/{{{definitions.NAMESPACE}}}lab")
        return None if element is None else element.attrib.get("directory", "")

    def last_words(self, lab: str) -> dict[str, str]:  # noqa: ARG002
        """Return no output of exited machines, because their consoles are not recorded."""
        return {}

    def remove_disks(self, lab: str, machines: Sequence[str]) -> None:
        """Do nothing: a machine's disk is removed with it."""

    def remove_lab(self, lab: str, directory: str | None) -> None:
        """Remove the lab's machines with their snapshots, then its disks, then its network.

        Machines and disks record no directory, so they are matched by their full names.
        """
        network = f"{PREFIX}{lab}"
        networks = self._virsh("net-list", "--all", "--name").splitlines()
        if network in networks and directory is not None and self._read_lab_directory(network) != directory:
            return  # the lab of this name belongs to another directory
        machine_or_disk = re.compile(rf"{re.escape(network)}-{MACHINE_NAME_PATTERN}(?P<disk_suffix>[.-].+)?")
        running = set(self._virsh("list", "--name").splitlines())
        for domain in self._virsh("list", "--all", "--name").splitlines():
            match = machine_or_disk.fullmatch(domain)
            if match and not match["disk_suffix"]:  # only a disk's name goes on after the machine's
                if domain in running:
                    self._virsh("destroy", domain)
                self._virsh("undefine", domain, "--managed-save", "--snapshots-metadata")
        if POOL in self._virsh("pool-list", "--name").split():
            self._virsh("pool-refresh", POOL)
            for name in filter(machine_or_disk.fullmatch, self._pool_volumes()):
                self._virsh("vol-delete", name, "--pool", POOL)
        if network in self._virsh("net-list", "--name").splitlines():  # without --all, only active networks
            self._virsh("net-destroy", network)
        if network in networks:
            self._virsh("net-undefine", network)

    def remove_built(self) -> list[Message]:
        """Remove all boxes and machine disks (no lab is left by now), then the pool if empty. Describe what remains."""
        kept_volumes = []
        if POOL in self._virsh("pool-list", "--all", "--name").split():
            with trace.phase("remove the boxes"):
                self._ensure_pool()  # starts it, so that its volumes can be listed
                for name in self._pool_volumes():
                    if OWN_VOLUME_PATTERN.fullmatch(name) and not is_being_uploaded(name):
                        self._virsh("vol-delete", name, "--pool", POOL)
                    else:
                        kept_volumes.append(name)
                if not kept_volumes:
                    self._virsh("pool-destroy", POOL)
                    self._virsh("pool-delete", POOL)
                    self._virsh("pool-undefine", POOL)
        return [_describe_kept_volume(name) for name in kept_volumes]


def _describe_kept_volume(name: str) -> Message:
    why = message("that is not a swarmdrill volume name")
    if is_being_uploaded(name):
        why = message("another checkout is uploading it")
    return message("not removed: volume {volume} in libvirt pool {pool}: {reason}", volume=name, pool=POOL, reason=why)


def is_being_uploaded(volume: str) -> bool:
    match = PARTIAL_UPLOAD.match(volume)
    return match is not None and Path("/proc", match["process"]).exists()  # the uploader is still running
