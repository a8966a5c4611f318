"""Read what only the user can say about their scripts: where they run and write, and which disasters they are for."""

import posixpath
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any

from pydantic import ValidationError

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.init import mounts
from swarmdrill._internal.commands.init.draft import Draft
from swarmdrill._internal.request.carried_files import PROCEDURE_DIRECTORY
from swarmdrill._internal.request.disaster_names import find_closest
from swarmdrill._internal.request.drill_file import Disaster
from swarmdrill._internal.request.fields import MACHINE_NAME, On
from swarmdrill._internal.request.servers import Servers

_HOME = re.compile(r"^(~|\$HOME|\$\{HOME\})(?=/|$)")  # steps run as root
# A single word may be a misspelt volume, and a first part with a dot a server.
_RELATIVE_PATH = re.compile(r"\.\.?(/.*)?|[\w-]+/[^:@]*")
_S3_BUCKET = re.compile(r"(?:s3:)?(?P<endpoint>https?://[^/]+)/(?P<bucket>[^/]+)(/.*)?")
_SSH_DIRECTORY = re.compile(r"(?:sftp:)?(?P<user>[^@:/]+)@(?P<host>[^@:/]+):(?P<directory>[^@]+)")


@dataclass(frozen=True)
class Destination:
    """A place for backups: either the `entry` of a path or volume on the nodes, or a section of `servers`."""

    entry: str = ""
    server: dict[str, Any] = field(default_factory=dict)


@dataclass(frozen=True)
class Operation:
    """Whether a script runs on a terminal in production, and the input that its operator types."""

    has_terminal: bool = False
    input: str = ""


@dataclass(frozen=True)
class Answers:
    """The user's answers. An empty one leaves a blank in the draft."""

    backup_on: str = ""
    restore_on: str = ""
    destinations: Sequence[Destination] = ()
    disasters: Sequence[Disaster] = ()
    backup_operation: Operation = Operation()
    restore_operation: Operation = Operation()
    packages: Mapping[str, str] = field(default_factory=dict)  # by a program that swarmdrill does not know

    @property
    def is_complete(self) -> bool:
        return bool(self.backup_on and self.restore_on and self.destinations and self.disasters)


def list_host_names(draft: Draft) -> dict[str, str]:
    """Return the lab's node for each production host that the stacks or the swarm name."""
    nodes = draft.sections["lab"].get("nodes", {})
    return {node["hostname"]: name for name, node in nodes.items() if node.get("hostname")}


def parse_place(text: str, draft: Draft) -> str:
    """Return a step's `on` for a group, a lab node or a known production host. Raises UsageProblem."""
    hosts = list_host_names(draft)
    if text in hosts:
        return hosts[text]
    if text in list(On) or MACHINE_NAME.fullmatch(text):
        return text
    choices = ["manager1", "worker1", *hosts, *(group.value for group in On)]
    raise UsageProblem(message("The lab has no machine {name}. Choose one of {names:,}.", name=text, names=choices))


def parse_disaster(text: str) -> Disaster:
    """Return a built-in disaster. Raises UsageProblem."""
    names = [disaster.value for disaster in Disaster]
    if text in names:
        return Disaster(text)
    if closest := find_closest(text, names):
        raise UsageProblem(message("There is no disaster {name}. Did you mean {near}?", name=text, near=closest))
    raise UsageProblem(message("There is no disaster {name}. Choose from {names:,}.", name=text, names=names))


def parse_destination(text: str, draft: Draft) -> Destination:
    """Return a directory, a mount of the stacks, an SSH server's directory or a bucket. Raises UsageProblem."""
    for entry in mounts.list_data_entries(draft) | mounts.list_job_binds(draft):
        is_compose_key = any(entry == f"{stack}_{text}" for stack in draft.stacks)
        if is_compose_key or posixpath.normpath(entry) == posixpath.normpath(text):
            return Destination(entry)
    path = _HOME.sub("/root", text)
    if _RELATIVE_PATH.fullmatch(path):
        path = posixpath.join(PROCEDURE_DIRECTORY, path)
    if path.startswith("/") and posixpath.normpath(path).strip("/"):
        return Destination(posixpath.normpath(path) + ("/" if path.endswith("/") else ""))
    server: dict[str, Any] = {}
    if found := _S3_BUCKET.fullmatch(text):
        server = {"s3": {"endpoint": found["endpoint"], "buckets": [found["bucket"]]}}
    elif found := _SSH_DIRECTORY.fullmatch(text):
        server = {"sftp": {"host": found["host"], "user": found["user"], "directories": [found["directory"]]}}
    if not server:
        # The text is not quoted, because a URL can hold a password.
        raise UsageProblem(
            message(
                "Give the destination as an absolute directory, ./DIRECTORY for one where the steps run, a volume of "
                "the stacks, USER@HOST:DIRECTORY for an SSH server, or https://HOST/BUCKET for S3."
            )
        )
    try:
        Servers.model_validate(server)
    except ValidationError as failure:
        error = failure.errors()[0]
        why = error["msg"].removeprefix("Value error, ")
        raise UsageProblem(
            message("The destination's {part} is not valid: {why}", part=str(error["loc"][1]), why=why)
        ) from None
    return Destination(server=server)


def merge_servers(destinations: Sequence[Destination]) -> dict[str, Any]:
    """Return the drill's `servers`. Raises UsageProblem, because a lab has one server of each kind."""
    servers: dict[str, dict[str, Any]] = {}
    for destination in destinations:
        for kind, server in destination.server.items():
            merged = servers.setdefault(kind, {})
            for key, value in server.items():
                if isinstance(value, list):
                    merged[key] = list(dict.fromkeys([*merged.get(key, ()), *value]))
                elif merged.setdefault(key, value) != value:
                    raise UsageProblem(message("A lab has one {kind} server, with one account.", kind=kind))
    return servers
