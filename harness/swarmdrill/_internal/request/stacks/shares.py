"""Decide which shares a lab has, and move the stacks' NFS and CIFS volumes onto them."""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.servers.shares import EXPORTS_DIRECTORY, Share
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.shares import Export, ShareSection
from swarmdrill._internal.request.stacks.file_servers import RemoteVolume, read_remote_volume
from swarmdrill._internal.request.stacks.resolved import Model, section

# A bind ignores a volume's type. By this one, swarmdrill's backup scripts know that production's volume is remote.
SHARE_TYPE = "swarmdrill-share"
# A share at one of these paths would hide files that the client needs.
_CLIENT_SYSTEM = re.compile(
    r"/(|opt|tmp|var(/(cache|lib|log|tmp))?|"
    r"(bin|boot|dev|etc|lib(32|64)?|proc|root|(var/)?run|sbin|sys|usr|opt/(procedure|stacks)|"
    r"var/lib/(apt|containerd|docker|dpkg|nfs|systemd|swarmdrill[^/]*))(/.*)?)"
)


@dataclass(frozen=True)
class SharedVolume:
    """A volume that the lab moves onto a share. It stays a volume, which Docker mounts only while it is in use."""

    stack: str
    key: str  # in the Compose file
    name: str  # in Docker
    share: Share
    path: str
    is_writable: bool = True

    @property
    def driver_opts(self) -> dict[str, str]:
        return {"type": SHARE_TYPE, "o": "bind" if self.is_writable else "bind,ro", "device": self.path}


@dataclass(frozen=True)
class SharePlan:
    shares: tuple[Share, ...] = ()  # those of `lab.shares` in their order, then those that the lab adds
    volumes: tuple[SharedVolume, ...] = ()

    def rewrite_volumes(self, stack: str, model: Model) -> Iterator[Message]:
        """Change a stack's model in place, and describe each change."""
        for each in (volume for volume in self.volumes if volume.stack == stack):
            definition = section(model, "volumes", each.key)
            if not definition.get("external"):  # the lab creates an external one on each node
                model["volumes"][each.key] = {**definition, "driver": "local", "driver_opts": each.driver_opts}
            yield message("volume {name}: a share in the lab replaces its storage", name=each.key)


@dataclass(frozen=True)
class _Volume:
    stack: str
    key: str
    name: str
    remote: RemoteVolume | None

    def is_named(self, entry: ShareSection) -> bool:
        return entry.volume in (self.key, self.name, f"{self.stack}_{self.key}")


def plan_shares(drill: Drill, stacks: Mapping[str, ComposeFile]) -> SharePlan:
    """Return the shares of `lab.shares`, and one for each other NFS or CIFS export that the lab cannot reach."""
    volumes = list(_list_mounted_volumes(stacks))
    shares: list[Share] = []
    named: dict[_Volume, int] = {}  # the position of its share
    for entry in drill.lab.shares:
        matches = [each for each in volumes if each.is_named(entry)]
        named |= dict.fromkeys(matches, len(shares))
        implied = next((each.remote.export for each in matches if each.remote), None)
        shares.append(_create_share(Export.parse(entry.export) if entry.export else implied, entry))
    remotes = (each.remote for each in volumes if each.remote and each not in named)
    for export in sorted({each.export for each in remotes if each.export and _is_out_of_reach(each, drill)}):
        if not any(_export_of(each).holds(export) for each in shares):  # sorted, a parent comes first
            shares.append(_create_share(export))
    shares = _add_client_paths(shares)
    shared = []
    for each in volumes:
        is_writable = not each.remote or each.remote.is_writable
        place = (shares[named[each]], shares[named[each]].path) if each in named else _locate(each.remote, shares)
        if place:
            shared.append(SharedVolume(each.stack, each.key, each.name, *place, is_writable))
    return SharePlan(tuple(shares), tuple(shared))


def is_system_directory(path: str) -> bool:
    """Whether a share at this path would hide files that a machine needs."""
    return _CLIENT_SYSTEM.fullmatch(path) is not None


def list_named_volumes(entry: ShareSection, stacks: Mapping[str, ComposeFile]) -> list[str]:
    """Return Docker's names of the mounted volumes that an entry's `volume` can mean."""
    return sorted({each.name for each in _list_mounted_volumes(stacks) if each.is_named(entry)})


def _list_mounted_volumes(stacks: Mapping[str, ComposeFile]) -> Iterator[_Volume]:
    for name, stack in stacks.items():
        mounts = (each for service in stack.services.values() for each in service.get("volumes") or ())
        sources = {each.get("source") for each in mounts if isinstance(each, dict)}
        for key in filter(sources.__contains__, section(stack.file.data, "volumes")):
            volume = section(stack.file.data, "volumes", key)
            full_name = str(volume.get("name") or (key if volume.get("external") else f"{name}_{key}"))
            yield _Volume(name, key, full_name, read_remote_volume(key, volume))


def _is_out_of_reach(volume: RemoteVolume, drill: Drill) -> bool:
    if volume.is_on_own_node:  # setup steps may start a server there
        return drill.lab.is_isolated and not drill.has_setup_steps
    return not volume.may_be_reached_from(drill.lab)


def _create_share(export: Export | None, entry: ShareSection | None = None) -> Share:
    server, directory = export or ("", "")
    below = re.sub(r"[^\w.-]|^\.", "_", server) + directory if export else f"volumes/{entry and entry.volume}"
    path = (entry and entry.path) or str(PurePosixPath(EXPORTS_DIRECTORY, below))
    name = (entry and (entry.path or entry.export or entry.volume)) or str(export)
    return Share(name, path, server, directory, root_squash=bool(entry and entry.root_squash))


def _export_of(share: Share) -> Export:
    return Export(share.server, share.directory)


def _add_client_paths(shares: list[Share]) -> list[Share]:
    """Give the client each export at the file server's own path, if that path is free."""
    taken = [PurePosixPath(each.path) for each in shares]
    result = []
    for share in shares:
        path = PurePosixPath(share.directory or "/")
        if _CLIENT_SYSTEM.fullmatch(str(path)) or any(
            path.is_relative_to(each) or path in each.parents for each in taken
        ):
            result.append(share)
        else:
            taken.append(path)
            result.append(replace(share, client_path=share.directory))
    return result


def _locate(volume: RemoteVolume | None, shares: list[Share]) -> tuple[Share, str] | None:
    """Return the share that holds a volume's export, and the volume's path."""
    for share in shares:
        if volume and volume.export and _export_of(share).holds(volume.export):
            return share, str(share.path / PurePosixPath(volume.export.directory).relative_to(share.directory))
    return None
