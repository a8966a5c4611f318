"""Find the one machine on which swarmdrill reads and changes the files at a location: a node's disk, or a share."""

from collections.abc import Iterable, Sequence
from pathlib import PurePosixPath

from swarmdrill._internal.judge.data_model import ON_SHARE, Store
from swarmdrill._internal.lab.servers.shares import Share, file_server, find_share, list_shares, require_own
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine


def holder_of(cluster: Cluster, location: str) -> Machine:
    """Return the machine that has a location's files. Raises LabBroken if a share is no longer this lab's own."""
    if location != ON_SHARE:
        return cluster.machine(location)
    require_own(cluster, list_shares(cluster.lab))
    return file_server(cluster)


def list_holders(cluster: Cluster, stores: Iterable[Store]) -> list[Machine]:
    """Return the nodes and, if a store is on a share, the client. Raises as `holder_of` does."""
    return [*cluster.machines, *([holder_of(cluster, ON_SHARE)] if any(each.share for each in stores) else [])]


def location_of(holder: Machine) -> str:
    return ON_SHARE if holder.node.role == "client" else holder.name


def stores_held_by(holder: Machine, stores: Iterable[Store]) -> list[Store]:
    return [each for each in stores if bool(each.share) == (location_of(holder) == ON_SHARE)]


def paths_held_by(machine: Machine, paths: Iterable[str], shares: Sequence[Share]) -> list[str]:
    """Return the paths that swarmdrill handles on this machine. Those on a share are left to the client."""
    return [each for each in paths if not find_share(each, shares) or location_of(machine) == ON_SHARE]


def to_node_path(path: str, shares: Iterable[Share]) -> str:
    """Translate a path of the file server to the one that all machines have. Any other path is returned as it is."""
    for share in shares:
        if share.client_path and PurePosixPath(path).is_relative_to(share.client_path):
            return str(share.path / PurePosixPath(path).relative_to(share.client_path))
    return path


def with_server_paths(paths: Sequence[str], shares: Sequence[Share]) -> list[str]:
    """Return the paths, followed by the file server's own paths for those on a share."""
    shared = ((path, share) for path in paths if (share := find_share(path, shares)) and share.client_path)
    return [*paths, *(str(share.client_path / PurePosixPath(path).relative_to(share.path)) for path, share in shared)]
