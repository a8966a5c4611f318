"""Find the TCP ports on which a container accepts connections, without running anything from its image."""

from swarmdrill._internal.lab.swarm.machine import Machine

_LISTEN_STATE = "0A"  # TCP_LISTEN in the kernel's include/net/tcp_states.h


def read_listening_ports(machine: Machine, pid: int) -> set[int]:
    """Return the ports that are open on every address of a process's network namespace. Raises LabBroken."""
    tables = machine.shell.quietly(f"cat /proc/{pid}/net/tcp /proc/{pid}/net/tcp6 2>/dev/null || true")
    sockets = (line.split() for line in tables.splitlines())
    listeners = (local.split(":") for _number, local, _remote, state, *_ in sockets if state == _LISTEN_STATE)
    return {int(port, 16) for address, port in listeners if int(address, 16) == 0}
