"""Read from the logs of the lab's servers what they refused, although production's servers may accept it.

A missing file or object is no such refusal, and neither is an injected fault.
"""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from typing import Literal

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.servers import names, s3, sftp, units
from swarmdrill._internal.lab.servers.shares import has_common_directory, list_shares
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.request.drill_file import Drill

ServerKind = Literal["s3", "sftp", "nfs", "registry"]
_ADDRESS = r"(?P<address>[\d.]+)"
_SSH_OTHER_USER = re.compile(rf"(?:Invalid user|User) (?P<user>\S+) from {_ADDRESS} (?:port|not allowed)")
_SSH_NO_LOGIN = re.compile(
    rf"(?:Connection (?:closed|reset) by|Disconnect\w+(?: from)?) authenticating user \S+ {_ADDRESS}"
)
_SSH_NO_ALGORITHM = re.compile(rf"Unable to negotiate with {_ADDRESS}")
_NFS_NOT_EXPORTED = re.compile(r"refused mount request from (?P<address>\S+) for (?P<path>/.*?)(?: \(.*\))?: ")
_REGISTRY_DISTRUSTED = re.compile(rf"TLS handshake error from {_ADDRESS}:\d+: remote error: tls: .*certificate")
_REGISTRY_REQUEST = re.compile(rf'{_ADDRESS} .*?"(?P<method>[A-Z]+) (?P<path>/[^\s?]*)\S* HTTP/\S+" (?P<status>\d+)')


@dataclass(frozen=True)
class ServerRefusal:
    """A request that a lab server refused. `what` and `fix` are whole sentences."""

    server: ServerKind
    at: float  # Unix time
    address: str  # of the machine that asked
    what: Message
    fix: Message


_Reading = tuple[str, Message, Message]  # a refusal's `address`, `what` and `fix`


def read_server_refusals(drill: Drill, cluster: Cluster, since: float, until: float) -> list[ServerRefusal]:
    """Return the refusals between two Unix times, without repetitions. A log that cannot be read has none."""
    client = cluster.client_machine
    if client is None:
        return []
    refusals: dict[tuple[str, str], ServerRefusal] = {}
    with suppress(LabBroken):
        for server, unit, read_line in _list_logs(drill, cluster, client):
            for at, line in units.read_log(client, unit, since, until):
                if reading := read_line(line):
                    address, what, fix = reading
                    refusals.setdefault((address, what), ServerRefusal(server, at, address, what, fix))
    return sorted(refusals.values(), key=lambda refusal: refusal.at)


def _list_logs(
    drill: Drill, cluster: Cluster, client: Machine
) -> Iterator[tuple[ServerKind, str, Callable[[str], _Reading | None]]]:
    """Yield each server of the lab with its systemd unit, and the reader for a line of its log."""
    if drill.servers.sftp:
        yield "sftp", "swarmdrill-sftp", partial(_read_sftp_line, drill.servers.sftp.user)
    if drill.servers.registry:
        yield "registry", "swarmdrill-registry", _read_registry_line
    if list_shares(cluster.lab) and not has_common_directory(cluster.lab):
        yield "nfs", "nfs-mountd", _read_nfs_line
    if drill.servers.s3:
        # restic asks for its bucket before it creates it, and a listed bucket that is gone was deleted by a step.
        yield "s3", "swarmdrill-s3", partial(_read_s3_line, {*drill.servers.s3.buckets, *s3.list_buckets(client)})


def _read_s3_line(known_buckets: set[str], line: str) -> _Reading | None:
    match json.loads(line) if line.startswith('{"reason"') else None:
        case {"reason": "no-bucket", "client": address, "bucket": bucket} if bucket not in known_buckets:
            what = message("The lab's S3 server has no bucket {bucket}.", bucket=bucket)
            return address, what, message("If production has it, add {bucket} to servers.s3.buckets.", bucket=bucket)
        case {"reason": "unsupported", "client": address, "request": request}:
            return _unsupported(address, "S3", request)
        case {"reason": "certificate", "client": address}:
            return _distrusted(address, "S3")
    return None


def _read_sftp_line(user: str, line: str) -> _Reading | None:
    if found := _SSH_OTHER_USER.match(line):
        what = message("The lab's SFTP server has the account {user}, but not {other}.", user=user, other=found["user"])
        fix = message("If production has that account, set `user: {other}` under servers.sftp.", other=found["user"])
        return found["address"], what, fix
    if found := _SSH_NO_LOGIN.match(line):
        what = message("The lab's SFTP server refused a login as {user}: it accepts only the lab's key.", user=user)
        fix = message(
            "Log in with {key}, or copy that file over your own key in a `provision` step. "
            "For a service, set `sftp: true` under `redirect`.",
            key=sftp.IDENTITY,
        )
        return found["address"], what, fix
    if found := _SSH_NO_ALGORITHM.match(line):
        return _unsupported(found["address"], "SFTP", "KEXINIT")
    return None


def _read_registry_line(line: str) -> _Reading | None:
    if found := _REGISTRY_DISTRUSTED.search(line):
        return _distrusted(found["address"], "registry")
    if found := _REGISTRY_REQUEST.match(line):
        # Products such as Harbor have an API of their own beside /v2/, where 404 means a missing image.
        is_other_api = found["status"] == "404" and not found["path"].startswith("/v2/")
        if is_other_api or found["status"] in ("405", "501"):
            return _unsupported(found["address"], "registry", f"{found['method']} {found['path']}")
    return None


def _read_nfs_line(line: str) -> _Reading | None:
    if found := _NFS_NOT_EXPORTED.match(line):
        what = message("The lab's NFS server does not export {path}.", path=found["path"])
        return found["address"], what, message("If production exports it, add it to lab.shares.")
    return None


def _unsupported(address: str, server: str, request: str) -> _Reading:
    what = message("The lab's {server} server does not support the request {request}.", server=server, request=request)
    fix = message(
        "Leave that request out of the drill, or use a test server of your own: "
        "remove this one from `servers`, and add `allow: [HOST:PORT]` under `lab`."
    )
    return address, what, fix


def _distrusted(address: str, server: str) -> _Reading:
    what = message("A program did not trust the certificate of the lab's {server} server.", server=server)
    fix = message(
        "Give it the machine's {bundle}. In a container, mount that file, and name it in SSL_CERT_FILE or, "
        "for the AWS CLI, in AWS_CA_BUNDLE.",
        bundle=names.CA_BUNDLE,
    )
    return address, what, fix
