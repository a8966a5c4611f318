"""Limit a machine's bandwidth, to simulate a slower network than the host's internal one."""

from collections.abc import Iterator
from contextlib import contextmanager

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.lab.swarm.machine import Machine


@contextmanager
def limit_bandwidth(machine: Machine, *, megabits_per_second: int) -> Iterator[None]:
    """Temporarily limit outgoing traffic to `megabits_per_second`. Raises CommandFailed without tc-tbf(8) support."""
    interface = f"$(ip -oneline -4 address show to {machine.address} | awk '{{ print $2; exit }}')"
    why = message("limit outgoing traffic to {megabits} Mbit/s", megabits=megabits_per_second)
    token_bucket = f"tbf rate {megabits_per_second}mbit burst 256kb latency 50ms"
    machine.run(f"tc qdisc replace dev {interface} root {token_bucket}", why=why)
    try:
        yield
    finally:
        machine.run(f"tc qdisc delete dev {interface} root", why=message("remove the bandwidth limit"))
