"""Find the volumes of a stack that are on a file server, and those to which a lab could write.

The server's address in a user's stack is production's, unless the user says otherwise.
"""

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Network, ip_address

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.machines.isolation import Destination
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import LabSection
from swarmdrill._internal.request.fields import MACHINE_NAME
from swarmdrill._internal.request.shares import Export
from swarmdrill._internal.request.stacks.needs import referenced_keys
from swarmdrill._internal.request.stacks.resolved import Model, section

# The port mapper, NFS, SMB, Ceph's monitors and GlusterFS.
FILE_SERVER_PORTS = frozenset({111, 2049, 139, 445, 3300, 6789, 24007})
_FILE_SYSTEMS = re.compile("nfs|cifs|smb|ceph|gluster", re.IGNORECASE)
# The host in `nas:/export`, `[fd00::1]:/export`, `//nas/share` or `\\nas\share`, after any credentials.
_DEVICE_HOST = re.compile(r"(?:[/\\]{2,})?(?:[^/\\]*@)?(\[[^]]*]|[^:/\\]*)")
_OWN_NODE = re.compile(rf"localhost|127(\.\d+){{3}}|::1|client|{MACHINE_NAME.pattern}")


@dataclass(frozen=True)
class RemoteVolume:
    name: str
    server: str  # "?" if the stack does not name it
    device: str = field(repr=False)  # it may hold a password
    ports: frozenset[int]
    # Only the volume's own `ro` option counts. Behind a service's read-only mount, steps on the node can still write.
    is_writable: bool
    export: Export | None = None  # set for NFS and CIFS with Docker's own driver

    @property
    def is_on_own_node(self) -> bool:
        return _OWN_NODE.fullmatch(self.server) is not None

    def may_be_reached_from(self, lab: LabSection) -> bool:
        return not lab.is_isolated or any(self._may_match(Destination.parse(each)) for each in lab.allow)

    def _may_match(self, entry: Destination) -> bool:
        """Return whether an allow-list entry may lead to the server. A name may stand for any address."""
        if entry.port and entry.port not in self.ports:
            return False
        try:
            address = ip_address(self.server)
        except ValueError:  # an isolated lab resolves only the names that it allows
            return not entry.is_hostname or self.server in ("?", entry.host.lower())
        return entry.is_hostname or address in IPv4Network(entry.host)

    def is_allowed_by_name(self, lab: LabSection) -> bool:
        entries = map(Destination.parse, lab.allow)
        return any(entry.host.lower() == self.server and self._may_match(entry) for entry in entries)

    def describe_refusal(self) -> Message:
        risk = message(
            "The lab could change or delete live data in volume {name} on the file server {server}. "
            "Add `volume: {name}` to lab.shares in a drill file, so that the lab supplies its own.",
            name=self.name,
            server=self.server,
        )
        try:
            Destination.parse(self.server)
        except ValueError:  # lab.allow cannot name it
            return risk
        return message("{risk} If it is a test server, add {server} to lab.allow.", risk=risk, server=self.server)


def list_remote_volumes(stacks: Mapping[str, ComposeFile], *, as_written: bool = False) -> Iterator[RemoteVolume]:
    """Yield the volumes outside the lab that the stacks mount, as the lab deploys them or `as_written`."""
    for stack in stacks.values():
        model = stack.adaptation.model or {}
        definitions = stack.file.data if as_written else model
        mounted = {key for each in section(model, "services").values() for key in referenced_keys(each, "volumes")}
        for key in sorted(mounted):
            volume = read_remote_volume(key, section(definitions, "volumes", key))
            if volume and not volume.is_on_own_node:
                yield volume


def find_exposed_volumes(lab: LabSection, stacks: Mapping[str, ComposeFile]) -> Iterator[Message]:
    """Yield an error for each writable volume whose server the lab may reach, unless `lab.allow` names that server."""
    for volume in list_remote_volumes(stacks):
        if volume.is_writable and volume.may_be_reached_from(lab) and not volume.is_allowed_by_name(lab):
            yield volume.describe_refusal()


def find_storage_warnings(lab: LabSection, stacks: Mapping[str, ComposeFile]) -> Iterator[Message]:
    if lab.allow:  # without any exception, unreachable storage is an error
        unreachable = (volume for volume in list_remote_volumes(stacks) if not volume.may_be_reached_from(lab))
        yield from (describe_unreachable(volume.name) for volume in unreachable)


def describe_unreachable(volume_name: str) -> Message:
    return message(
        "The lab cannot reach the storage of {name}, and must not write to production's. "
        "Add `volume: {name}` to lab.shares in a drill file, so that the lab supplies its own.",
        name=volume_name,
    )


def read_remote_volume(name: str, volume: Model) -> RemoteVolume | None:
    settings = section(volume, "driver_opts")
    if not _FILE_SYSTEMS.search(f"{volume.get('driver')} {settings.get('type')}"):
        return None
    words = [each.strip() for each in str(settings.get("o") or "").split(",")]
    options = dict(each.partition("=")[::2] for each in words)
    device = str(settings.get("device") or settings.get("share") or "")
    host = _DEVICE_HOST.match(device)
    server = options.get("addr") or options.get("ip") or (host and host[1]) or "?"
    port = options.get("port", "")
    modes = [each for each in words if each in ("ro", "rw")]
    directory = device[host.end() if host else 0 :].replace("\\", "/").removeprefix(":")
    is_built_in = (volume.get("driver") or "local") == "local" and re.match("nfs|cifs|smb", str(settings.get("type")))
    has_export = is_built_in and directory.isprintable() and "{{" not in directory
    return RemoteVolume(
        name,
        server.strip("[]").rstrip(".").lower(),
        device,
        FILE_SERVER_PORTS.union([int(port)] if port.isdecimal() else []),
        is_writable=modes[-1:] != ["ro"],
        export=Export.of(server, directory) if has_export else None,
    )
