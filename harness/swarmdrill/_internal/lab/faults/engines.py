"""Kill, disable or reconfigure Docker engines, and simulate the permanent loss of managers."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.faults.interface import AlwaysAvailable
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine

DAEMON_FILE = "/etc/docker/daemon.json"


def kill_engines(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Kill Docker on `machines` and stop its socket, so that no client restarts it. State directories are kept."""
    with trace.phase("kill the engines of {machines:,}", machines=machines):
        cluster.on_each(_kill_engine, machines)


def _kill_engine(machine: Machine) -> None:
    machine.taken.add(InjectedFault.ENGINE)  # records the fault, so that health checks expect the outage
    machine.log_deliberate_stop()  # marks the kill as deliberate in the engine's log
    machine.run(
        "systemctl kill --signal=KILL docker.service containerd.service; systemctl stop docker.socket; "
        "pkill -KILL -f containerd-shim; while pgrep -x dockerd; do sleep 0.05; done",
        why=message("kill the engine"),
        check=False,
    )


def destroy_managers(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Kill Docker on `machines` and delete their state directories, so that they lose their identity for good."""
    kill_engines(cluster, machines)
    with trace.phase("their state directories are lost"):
        why = message("simulate a permanent loss")
        cluster.on_each(lambda machine: machine.run(f"rm -r {machine.swarm_dir()}", why=why), machines)


def mask_docker(machine: Machine) -> None:
    """Mask Docker's systemd units and sync the disk, so that not even a reboot starts Docker."""
    why = message("prevent Docker from starting at boot")
    machine.run("systemctl mask docker.service docker.socket && sync", why=why)


def unmask_docker(machine: Machine) -> None:
    machine.run("systemctl unmask docker.service docker.socket", why=message("allow Docker to start again"))


@contextmanager
def with_daemon_settings(machine: Machine, settings: Mapping[str, object]) -> Iterator[None]:
    """Temporarily add `settings` to `daemon.json`. Docker reads them at its next start."""
    original = machine.shell.quietly(f"[ ! -e {DAEMON_FILE} ] || cat {DAEMON_FILE}")
    why = message("write the daemon configuration")
    original_settings = json.loads(original or "{}")
    machine.run(f"cat > {DAEMON_FILE}", why=why, stdin=json.dumps({**original_settings, **settings}))
    try:
        yield
    finally:
        if original:
            machine.run(f"cat > {DAEMON_FILE}", why=why, stdin=original)
        else:
            machine.run(f"rm {DAEMON_FILE}", why=message("remove the daemon configuration"))


class EnginesKilled(AlwaysAvailable):
    """A fault that kills Docker with SIGKILL."""

    name = "engines-killed"

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        kill_engines(cluster, victims)


class ManagersLost(AlwaysAvailable):
    """A fault that kills Docker and deletes the state directory."""

    name = "managers-lost"

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        destroy_managers(cluster, victims)
