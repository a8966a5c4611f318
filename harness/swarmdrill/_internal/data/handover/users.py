"""Decide which services use a database server, from what the gates have seen since the restore began."""

from collections.abc import Collection, Iterable, Mapping
from pathlib import PurePosixPath

from swarmdrill._internal.agent.gate_protocol import ServiceUsage


def merge_usage(by_machine: Iterable[Mapping[str, ServiceUsage]]) -> dict[str, ServiceUsage]:
    merged: dict[str, ServiceUsage] = {}
    for by_service in by_machine:
        for service, usage in by_service.items():
            known = vars(merged.get(service, usage))
            merged[service] = ServiceUsage(**{name: value | known[name] for name, value in vars(usage).items()})
    return merged


def find_users(usage: Mapping[str, ServiceUsage], servers: Collection[str]) -> dict[str, frozenset[str]]:
    """Return the users of each server that was seen to listen.

    Servers that connect to each other share their users, since a replica receives the writes of its primary.
    """
    listening = [each for each in servers if each in usage and usage[each].has_listened]
    clients = {server: {each for each in usage if _reaches(each, server, usage)} | {server} for server in listening}
    users = {}
    for server in listening:
        group = {server}
        for _ in listening:
            group |= {each for each in listening for known in group if each in clients[known] or known in clients[each]}
        connected = (each for member in group for each in clients[member])
        users[server] = frozenset(each for each in connected if each not in servers or usage[each].has_application)
    return users


def _reaches(service: str, server: str, usage: Mapping[str, ServiceUsage]) -> bool:
    client, target = usage[service], usage[server]
    # An address of no known service may lead to the server, as a node's does with a published port.
    elsewhere = {address for each in usage.values() for address in each.addresses} - target.addresses
    has_connected = any(port in target.ports and host not in elsewhere for host, port in client.peers)
    # The kernel keeps no record of connections to a Unix socket. Monitoring agents mount the whole node.
    mounts = client.mounts - {"/"}
    has_socket = any(PurePosixPath(each).is_relative_to(mount) for each in target.socket_mounts for mount in mounts)
    return has_connected or has_socket or client.is_incomplete
