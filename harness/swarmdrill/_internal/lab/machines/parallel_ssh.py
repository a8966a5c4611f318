"""Run a user's command on several of a lab's machines at once, and label each line of output with its machine."""

import os
import socket
import sys
from collections.abc import Iterable, Sequence
from contextlib import suppress
from threading import Event, Lock, Thread
from typing import BinaryIO

from swarmdrill._internal.base import programs
from swarmdrill._internal.lab.machines.lab import Lab

# The roles of the machines that each group name stands for.
GROUP_ROLES = {"managers": ("manager",), "workers": ("worker",), "all": ("manager", "worker")}
_CHUNK_BYTES = 32768
_STDIN_FD = 0
_OUTPUT_LOCK = Lock()


def machines_in_group(lab: Lab, group: str) -> list[str]:
    """Return the names of the lab's machines in one of `GROUP_ROLES`; empty for any other name."""
    return [node.name for node in lab.plan().nodes if node.role in GROUP_ROLES.get(group, ())]


def run_on_machines(lab: Lab, machines: Sequence[str], command: Sequence[str]) -> dict[str, int]:
    """Run the command on all machines in parallel, and return each one's exit status.

    Each gets a copy of standard input, unless that is a terminal. Output is passed on as soon as a line is complete.
    Raises BrokenPipeError if the output's reader, such as `head`, stops early.
    """
    label_width = max(map(len, machines))
    is_output_closed = Event()
    processes: dict[str, programs.Process] = {}
    connections, readers = [], []
    for machine in machines:
        # The socket is both standard input and standard output of `ssh`.
        our_socket, ssh_socket = socket.socketpair()
        with ssh_socket:
            ssh = ["ssh", "-F", str(lab.ssh_config), "-T", "--", machine, *command]
            process = programs.start_on_socket(ssh, ssh_socket.fileno())
        processes[machine] = process
        connections.append(our_socket)
        label = f"{machine:<{label_width}} | ".encode()
        ssh_stdout = our_socket.makefile("rb")
        for source, target in ((ssh_stdout, sys.stdout.buffer), (process.stderr, sys.stderr.buffer)):
            arguments = (source, label, target, process, is_output_closed)
            readers.append(Thread(target=_copy_lines, args=arguments, daemon=True))
    for thread in (*readers, Thread(target=_broadcast_stdin, args=(connections,), daemon=True)):
        thread.start()
    try:
        for reader in readers:
            reader.join()
        if is_output_closed.is_set():
            raise BrokenPipeError
        statuses = {machine: process.wait() for machine, process in processes.items()}
        # Python reports death by signal n as -n. Return 128 + n, as a shell does.
        return {machine: status if status >= 0 else 128 + abs(status) for machine, status in statuses.items()}
    finally:
        for process in processes.values():
            process.terminate()
        for connection in connections:
            connection.close()


def _copy_lines(source: BinaryIO, label: bytes, target: BinaryIO, process: programs.Process, is_closed: Event) -> None:
    """Copy lines with the prefix `label`. If `target` is a broken pipe, set `is_closed` and end the `process`."""
    # The connection is reset if the command ends without reading all of its input.
    with source, suppress(ConnectionResetError):
        for line in source:
            try:
                with _OUTPUT_LOCK:
                    target.write(label + line.removesuffix(b"\n") + b"\n")
                    target.flush()
            except BrokenPipeError:
                is_closed.set()
                process.terminate()
                return


def _broadcast_stdin(connections: Iterable[socket.socket]) -> None:
    with suppress(OSError):
        while not os.isatty(_STDIN_FD) and (data := os.read(_STDIN_FD, _CHUNK_BYTES)):
            for connection in connections:
                with suppress(OSError):
                    connection.sendall(data)
    for connection in connections:
        with suppress(OSError):
            connection.shutdown(socket.SHUT_WR)
