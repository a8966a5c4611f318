"""The machines' clocks, where they have their own."""

import time
from datetime import UTC, datetime, timedelta

from swarmdrill.base import trace
from swarmdrill.base.messages import said
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine, Taken

_NOW = "date +%s.%N"


def read(machine: Machine) -> float:
    """What time it is on the machine, in seconds since 1970: its engine's log goes by that."""
    return float(machine.run(_NOW, why=said("read the clock")).stdout)


def set_right(machine: Machine) -> None:
    """Set the machine's clock to this host's, which is as exact as a command takes to arrive.

    So the connection is there before: one that was lost, as where a machine went back to a snapshot, took emulated
    machines 7 s and more to open again (2026-12-20), by which their clocks were late.
    """
    machine.run(_NOW, why=said("read the clock before it is set"))
    machine.run(f"date --utc --set=@{time.time():.3f}", why=said("reset the clock"))
    machine.taken.discard(Taken.CLOCK)


def move(cluster: Cluster, *, days: int) -> None:
    """Set the clocks of all machines to `days` from now."""
    there = datetime.now(UTC) + timedelta(days=days)
    with trace.step("move every machine's clock to {time} UTC", time=f"{there:%Y-%m-%d %H:%M}"):
        for machine in cluster.machines:
            machine.taken.add(Taken.CLOCK)
        cluster.on_each(
            lambda machine: machine.run(
                f"date --utc --set=@{there.timestamp():.0f}", why=said("{days} days later", days=days)
            ),
            cluster.machines,
        )
