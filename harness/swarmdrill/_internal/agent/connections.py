"""Record where the TCP connections of one network namespace lead, however short they are.

The kernel queues the headers of each answer to a connection attempt (SYN-ACK) on a packet socket. That changes no
traffic, and copies no payload. The client's side is recorded, because a service's virtual IP hides it from the server.
"""

from __future__ import annotations

import socket
import struct
from array import array
from contextlib import suppress

from . import linux
from .processes import Endpoint, Process

_SO_ATTACH_FILTER, _SO_RCVBUFFORCE, _SOL_PACKET, _PACKET_STATISTICS = 26, 33, 263, 6
_ALL_PROTOCOLS, _IPV4, _IPV6 = 0x3, 0x800, 0x86DD
_HEADER_BYTES, _QUEUE_BYTES = 64, 1 << 23
# Classic BPF: the operation, the instructions to skip if true and if false, and the operand. See filter.h of Linux.
_LOAD_WORD, _LOAD_BYTE, _LOAD_TCP_BYTE, _FIND_TCP, _SET_TCP = 0x20, 0x30, 0x50, 0xB1, 0x01
_EQUALS, _AND, _RETURN = 0x15, 0x54, 0x06
_PROTOCOL, _DIRECTION, _INCOMING, _SYN_ACK = 0xFFFFF000, 0xFFFFF004, 0, 0x12
_FILTER = (
    (_LOAD_WORD, 0, 0, _DIRECTION),
    (_EQUALS, 0, 13, _INCOMING),
    (_LOAD_WORD, 0, 0, _PROTOCOL),
    (_EQUALS, 0, 3, _IPV4),
    (_FIND_TCP, 0, 0, 0),
    (_LOAD_BYTE, 0, 0, 9),
    (_EQUALS, 4, 8, socket.IPPROTO_TCP),
    (_EQUALS, 0, 7, _IPV6),
    (_SET_TCP, 0, 0, 40),
    (_LOAD_BYTE, 0, 0, 6),
    (_EQUALS, 0, 4, socket.IPPROTO_TCP),
    (_LOAD_TCP_BYTE, 0, 0, 13),
    (_AND, 0, 0, _SYN_ACK),
    (_EQUALS, 0, 1, _SYN_ACK),
    (_RETURN, 0, 0, _HEADER_BYTES),
    (_RETURN, 0, 0, 0),
)


class ConnectionLog:
    """The connections in a process's network namespace: those that are open now, and all later ones."""

    def __init__(self, process: Process) -> None:
        """Raises OSError."""
        with linux.descriptor("/proc/self/ns/net") as own, linux.descriptor(f"/proc/{process.pid}/ns/net") as other:
            linux.join_namespace(other)
            try:
                self._socket = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(_ALL_PROTOCOLS))
            finally:
                linux.join_namespace(own)
        program = array("B", b"".join(struct.pack("HBBI", *each) for each in _FILTER))
        reference = struct.pack("HP", len(_FILTER), program.buffer_info()[0])
        self._socket.setsockopt(socket.SOL_SOCKET, _SO_ATTACH_FILTER, reference)
        with suppress(PermissionError):
            self._socket.setsockopt(socket.SOL_SOCKET, _SO_RCVBUFFORCE, _QUEUE_BYTES)
        self._socket.setblocking(False)
        with suppress(BlockingIOError):
            while True:
                self._socket.recv(1)  # these came before the filter
        self._peers = process.peers()
        self._own_addresses = process.addresses

    def take(self) -> set[Endpoint]:
        """Return the other ends of the connections since the last call."""
        peers, self._peers = self._peers, set()
        with suppress(BlockingIOError):
            while True:
                packet, (_, protocol, *_) = self._socket.recvfrom(_HEADER_BYTES)
                if protocol == _IPV4:
                    host, tcp = socket.inet_ntop(socket.AF_INET, packet[12:16]), (packet[0] & 0xF) * 4
                else:
                    host, tcp = socket.inet_ntop(socket.AF_INET6, packet[8:24]), 40
                peers.add(Endpoint(host, int.from_bytes(packet[tcp : tcp + 2], "big")))
        return peers

    def is_internal(self, peer: Endpoint) -> bool:
        """Return whether a connection stayed in the namespace, as those of swarmdrill's clients do."""
        return peer.local or peer.host in self._own_addresses

    def has_overflowed(self) -> bool:
        """Return whether the kernel has left connections out since the last call."""
        _queued, dropped = struct.unpack("II", self._socket.getsockopt(_SOL_PACKET, _PACKET_STATISTICS, 8))
        return bool(dropped)

    def close(self) -> None:
        self._socket.close()
