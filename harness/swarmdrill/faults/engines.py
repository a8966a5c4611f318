"""Engines that end without a word or are configured badly, and managers that are lost for good."""

import json
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager

from swarmdrill.base import trace
from swarmdrill.base.messages import said
from swarmdrill.faults.interface import Anywhere
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine, Taken

DAEMON_FILE = "/etc/docker/daemon.json"


def kill_engines(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """End the engines of `machines` at once, and let nobody start them by asking; their state directories stay."""
    with trace.phase("kill the engines of {machines:,}", machines=machines):
        cluster.on_each(_kill_engine, machines)


def _kill_engine(machine: Machine) -> None:
    machine.taken.add(Taken.ENGINE)
    machine.tell_ended()
    machine.run(
        "systemctl kill --signal=KILL docker.service containerd.service; systemctl stop docker.socket; "
        "pkill -KILL -f containerd-shim; while pgrep -x dockerd; do sleep 0.05; done",
        why=said("kill the engine"),
        check=False,
    )


def lose_for_good(cluster: Cluster, machines: Sequence[Machine]) -> None:
    """Kill the engines of `machines` and delete their state directories: they can never come back as they were."""
    kill_engines(cluster, machines)
    with trace.phase("their state directories are lost"):
        cluster.on_each(
            lambda machine: machine.run(f"rm -r {machine.swarm_dir()}", why=said("simulate a permanent loss")), machines
        )


def forbid_start(machine: Machine) -> None:
    """Mask the docker service on a machine with systemd, on its disk as well: nothing starts it, not even a boot."""
    machine.run("systemctl mask docker.service docker.socket && sync", why=said("prevent Docker from starting at boot"))


def allow_start(machine: Machine) -> None:
    """Undo `forbid_start`."""
    machine.run("systemctl unmask docker.service docker.socket", why=said("allow Docker to start again"))


@contextmanager
def configured(machine: Machine, settings: Mapping[str, object]) -> Iterator[None]:
    """Inside, these settings are added to the engine's `daemon.json`, which it reads at its next start."""
    before = machine.shell.quietly(f"[ ! -e {DAEMON_FILE} ] || cat {DAEMON_FILE}")
    machine.run(
        f"cat > {DAEMON_FILE}",
        why=said("write the daemon configuration"),
        stdin=json.dumps({**json.loads(before or "{}"), **settings}),
    )
    try:
        yield
    finally:
        if before:
            machine.run(f"cat > {DAEMON_FILE}", why=said("write the daemon configuration"), stdin=before)
        else:
            machine.run(f"rm {DAEMON_FILE}", why=said("remove the daemon configuration"))


class EnginesKilled(Anywhere):
    """The engines end without a word."""

    name = "engines-killed"

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        kill_engines(cluster, victims)


class ManagersLost(Anywhere):
    """The engines end, and their state directories are gone."""

    name = "managers-lost"

    def inject(self, cluster: Cluster, victims: Sequence[Machine]) -> None:
        lose_for_good(cluster, victims)
