"""Let machines reboot as servers do, and stay connected to them. A reboot that fails is always the lab's fault."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from functools import partial

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.background import repeating
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message, summarize_error
from swarmdrill._internal.base.waiting import Answer, NotYet
from swarmdrill._internal.lab.faults.power import BOOT_SECONDS, poll_booted
from swarmdrill._internal.lab.machines import registry
from swarmdrill._internal.lab.machines.provider import RestartingProvider
from swarmdrill._internal.lab.machines.ssh import MachineUnreachable
from swarmdrill._internal.lab.swarm import clock
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine

SHUTDOWN_SECONDS = 120  # longer than Docker's unit may take to stop
_POLL_SECONDS = 0.5
_LAB_MARKER = "/run/swarmdrill-before-reboot"  # in memory, so a reboot removes it
_FIRST_BOOT_MARKER = "/run/swarmdrill-first-boot"
_NAMES_DIRECTORY = "/var/lib/swarmdrill-names"
# Adds what a container lacks:
# - It gets new name files whenever it starts, so one unit carries the node's own over the reboot.
# - It has the host's boot ID, but Ansible waits for that to change.
# - `poweroff` would end it as a reboot does, and so start it again.
_ADAPT_CONTAINER = f"""set -e; cd /etc/systemd/system
mkdir -p {_NAMES_DIRECTORY} sysinit.target.wants systemd-poweroff.service.d
cp /etc/hosts /etc/resolv.conf {_NAMES_DIRECTORY}
cat > swarmdrill-names.service <<'END'
[Unit]
Description=Keep the node's host names and name servers
DefaultDependencies=no
Before=sysinit.target shutdown.target
Conflicts=shutdown.target

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/cp {_NAMES_DIRECTORY}/hosts {_NAMES_DIRECTORY}/resolv.conf /etc/
ExecStop=/bin/cp /etc/hosts /etc/resolv.conf {_NAMES_DIRECTORY}
END
cat > swarmdrill-boot-id.service <<'END'
[Unit]
Description=Give the node a boot ID of its own
DefaultDependencies=no
Before=sysinit.target systemd-journald.service
ConditionPathExists=!{_FIRST_BOOT_MARKER}

[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/sh -c 'cat /proc/sys/kernel/random/uuid > /run/swarmdrill-boot-id'
ExecStart=/bin/mount --bind /run/swarmdrill-boot-id /proc/sys/kernel/random/boot_id
END
printf '[Unit]\\nSuccessAction=exit-force\\nSuccessActionExitStatus=0\\n' > systemd-poweroff.service.d/lab.conf
ln -sf ../swarmdrill-names.service ../swarmdrill-boot-id.service sysinit.target.wants/
systemctl daemon-reload
systemctl start swarmdrill-names"""


def allow_reboots(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Prepare the machines to reboot within `following_reboots`. Raises LabBroken."""
    cluster.on_each(lambda machine: machine.shell.quietly(f"touch {_FIRST_BOOT_MARKER}"), machines)
    provider = registry.provider_of_lab(cluster.lab)
    if isinstance(provider, RestartingProvider):
        cluster.on_each(lambda machine: machine.shell.quietly(_ADAPT_CONTAINER), machines)
        provider.restart_after_reboot(cluster.lab.id, [machine.name for machine in machines], enabled=True)


def list_rebooted(cluster: Cluster) -> list[str]:
    """Return the machines that have rebooted since `allow_reboots`. Raises LabBroken."""
    return [machine.name for machine in cluster.machines if not _has_file(machine, _FIRST_BOOT_MARKER)]


@contextmanager
def following_reboots(cluster: Cluster) -> Iterator[None]:
    """Keep the machines reachable while they reboot during the block, and wait for them at its end.

    Raises LabBroken if one does not come back.
    """
    follower = _Follower(cluster)
    try:
        with repeating(follower.poll, _POLL_SECONDS):
            yield
            cluster.on_each(partial(_wait_booted, cluster), cluster.machines)
    finally:
        for machine in follower.absent:  # so that the health check reads it
            machine.taken.discard(InjectedFault.POWER)
    provider = registry.provider_of_lab(cluster.lab)
    if isinstance(provider, RestartingProvider):
        provider.restart_after_reboot(cluster.lab.id, [machine.name for machine in cluster.machines], enabled=False)


@dataclass
class _Follower:
    """Marks the machines without a connection as powered off, and looks up their new ssh ports."""

    cluster: Cluster
    absent: set[Machine] = field(default_factory=set)

    def poll(self) -> None:
        absent = {machine for machine in self.cluster.machines if not machine.remote.is_connected}
        for machine in absent:
            machine.taken.add(InjectedFault.POWER)
        for machine in self.absent - absent:
            machine.taken.discard(InjectedFault.POWER)
        self.absent = absent
        if not absent:
            return
        provider = registry.provider_of_lab(self.cluster.lab)
        if isinstance(provider, RestartingProvider):
            with suppress(LabBroken, OSError):  # the next poll tries again; a machine's files vanish as it is replaced
                ports = provider.read_ssh_ports(self.cluster.lab.id)
                self.cluster.lab.set_ssh_ports(
                    {machine.name: ports[machine.name] for machine in absent if machine.name in ports}
                )


def reboot_machines(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Reboot the machines within `following_reboots`, and wait until they have booted. Raises LabBroken."""

    def reboot(machine: Machine) -> None:
        machine.shell.quietly(f"touch {_LAB_MARKER}")
        with suppress(MachineUnreachable):  # the shutdown may end the connection first
            machine.run("systemctl reboot", why=message("reboot the node"), check=False)
        _wait_booted(cluster, machine, marker=_LAB_MARKER)
        if cluster.hypervisor.is_available:
            clock.sync_with_host(machine)
        machine.taken.discard(InjectedFault.ENGINE)

    with trace.phase("reboot {machines:,}", machines=machines):
        try:
            cluster.on_each(reboot, machines)
        except LabBroken as problem:
            text = message(
                "The lab could not reboot {machines:,}: {why}", machines=machines, why=summarize_error(problem)
            )
            raise LabBroken(text) from None


def _wait_booted(cluster: Cluster, machine: Machine, marker: str = "") -> None:
    """Wait until a machine neither shuts down nor boots, and has lost the file `marker`. Raises LabBroken."""

    def poll() -> Answer[None]:
        try:
            is_stopping = machine.shell.quietly("systemctl is-system-running || true").strip() == "stopping"
            if is_stopping or (marker and _has_file(machine, marker)):
                return NotYet(message("{machine} has not shut down", machine=machine))
        except LabBroken as problem:
            return NotYet(summarize_error(problem))
        return poll_booted(machine)

    try:
        cluster.wait(message("{machine} has booted", machine=machine), poll, seconds=SHUTDOWN_SECONDS + BOOT_SECONDS)
    except ConditionNotMet as problem:
        raise LabBroken(summarize_error(problem)) from None


def _has_file(machine: Machine, path: str) -> bool:
    return bool(machine.shell.quietly(f"[ ! -e {path} ] || echo old"))
