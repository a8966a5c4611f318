"""Read and set the clocks of machines that have their own, such as virtual machines."""

import time
from datetime import UTC, datetime, timedelta

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import InjectedFault, Machine

_PRINT_UNIX_TIME = "date +%s.%N"


def read_time(machine: Machine) -> float:
    """Return the machine's Unix time, which its engine log also uses."""
    return float(machine.run(_PRINT_UNIX_TIME, why=message("read the clock")).stdout)


def sync_with_host(machine: Machine) -> None:
    """Set the machine's clock to this host's, accurate to the latency of one command.

    The first command only opens the connection. After a snapshot restore, reconnecting to an emulated machine can take
    7 s or more, which would leave its clock behind by that much.
    """
    machine.run(_PRINT_UNIX_TIME, why=message("read the clock before it is set"))
    machine.run(f"date --utc --set=@{time.time():.3f}", why=message("reset the clock"))
    machine.taken.discard(InjectedFault.CLOCK)


def shift_clocks(cluster: Cluster, *, days: int) -> None:
    target = datetime.now(UTC) + timedelta(days=days)
    with trace.step("move every machine's clock to {time} UTC", time=f"{target:%Y-%m-%d %H:%M}"):
        for machine in cluster.machines:
            machine.taken.add(InjectedFault.CLOCK)  # tells health checks that the wrong time is intended
        why = message("{days} days later", days=days)
        set_clock = f"date --utc --set=@{target.timestamp():.0f}"
        cluster.on_each(lambda machine: machine.run(set_clock, why=why), cluster.machines)
