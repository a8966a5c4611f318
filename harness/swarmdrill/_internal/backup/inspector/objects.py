"""Decode the objects that managers store: nodes, services, tasks, networks, configs, secrets and cluster settings.

The messages are SwarmKit's (api/objects.proto, specs.proto, types.proto). Sensitive data is dropped here: contents,
tokens, keys and service environments. A secret's content becomes an HMAC whose key only the swarm's managers have, so
two backups can be compared but the content cannot be guessed from the output.
"""

import hashlib
import hmac
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any

from swarmdrill._internal.backup.protobuf import parse

_DIGEST_DIGITS = 16  # enough hex digits to tell contents apart
_MAX_TIMESTAMP = 1 << 37  # larger values are not real timestamps, and may exceed the range of `datetime`
_DOCKER_LABEL_PREFIX = "com.docker."
Detail = str | int | bool


class ObjectKind(StrEnum):
    """The kinds of objects that a swarm holds."""

    NODE = "node"
    SERVICE = "service"
    TASK = "task"
    NETWORK = "network"
    SECRET = "secret"
    CONFIG = "config"
    VOLUME = "volume"
    CLUSTER = "cluster"
    RESOURCE = "resource"
    EXTENSION = "extension"


@dataclass(frozen=True)
class StoredObject:
    """A swarm object without its sensitive data.

    Args:
        version: the log index at its last change, `Version.Index` in `docker inspect`. Equal ids and versions mean
            equal objects.
        labels: node labels and Docker's own in clear text. Others can hold a proxy's passwords and are digests.
        details: fields that are specific to its kind, such as a service's image.
        mounts: the kind and source of a service's named volumes and writable bind mounts.
    """

    kind: ObjectKind
    id: str
    name: str
    version: int
    created: datetime | None = None
    updated: datetime | None = None
    labels: Mapping[str, str] = field(default_factory=dict)
    details: Mapping[str, Detail] = field(default_factory=dict)
    mounts: tuple[tuple[str, str], ...] = ()

    @property
    def is_predefined(self) -> bool:
        """Whether it is a predefined network that every engine has, such as `host`."""
        return "com.docker.swarm.predefined" in self.labels

    @property
    def stack(self) -> str:
        return self.labels.get("com.docker.stack.namespace", "")


def read_object(kind: ObjectKind, message: bytes, digest_key: bytes = b"") -> StoredObject:
    """Decode an object. Without a `digest_key`, contents are reported only by size. Raises InvalidProtobuf."""
    stored = parse(kind.capitalize(), message)  # the protobuf type is named after the kind, such as "Service"
    if kind is ObjectKind.TASK:  # annotations are SwarmKit's message for a name and labels
        annotations = stored.service_annotations
    elif kind in (ObjectKind.RESOURCE, ObjectKind.EXTENSION):
        annotations = stored.annotations
    else:
        annotations = stored.spec.annotations
    if kind in (ObjectKind.SECRET, ObjectKind.CONFIG):
        details = _content_details(stored.spec.data, digest_key)
    else:
        details = _DETAIL_READERS[kind](stored) if kind in _DETAIL_READERS else {}
    return StoredObject(
        kind=kind,
        id=stored.id,
        name=_object_name(kind, stored, annotations),
        version=stored.meta.version.index,
        created=_to_datetime(stored.meta.created_at.seconds),
        updated=_to_datetime(stored.meta.updated_at.seconds),
        labels=_conceal_labels(annotations, kind, digest_key),
        details=details,
        mounts=tuple(_data_mounts(stored)) if kind is ObjectKind.SERVICE else (),
    )


def derive_digest_key(cluster: bytes) -> bytes:
    """Derive the HMAC key for contents from the swarm's CA key, which only managers have. Empty without a CA key."""
    secret = parse("Cluster", cluster).root_ca.ca_key
    return hashlib.sha256(b"swarmdrill digest" + secret).digest() if secret else b""


def _object_name(kind: ObjectKind, stored: Any, annotations: Any) -> str:
    if kind is ObjectKind.TASK:
        return f"{annotations.name}.{stored.slot or stored.node_id}"  # as `docker service ps` shows it
    hostname = stored.description.hostname if kind is ObjectKind.NODE else ""
    return str(hostname or annotations.name)


def _content_details(content: bytes, key: bytes) -> dict[str, Detail]:
    details: dict[str, Detail] = {"bytes": len(content)}
    if key:
        details["digest"] = _digest(content, key)
    return details


def _digest(content: bytes, key: bytes) -> str:
    return hmac.new(key, content, hashlib.sha256).hexdigest()[:_DIGEST_DIGITS] if key else "unknown"


def _to_datetime(seconds: int) -> datetime | None:
    return datetime.fromtimestamp(seconds, UTC) if 0 < seconds < _MAX_TIMESTAMP else None


def _conceal_labels(annotations: Any, kind: ObjectKind, key: bytes) -> dict[str, str]:
    labels = {}
    for label in annotations.labels:
        if kind is ObjectKind.NODE or label.key.startswith(_DOCKER_LABEL_PREFIX):
            labels[label.key] = label.value.decode(errors="backslashreplace")
        else:
            labels[label.key] = f"digest {_digest(label.value, key)}"
    return labels


def _enum_name(names: Mapping[int, str], number: int) -> str:
    return names.get(number, f"unknown ({number})")


# SwarmKit's enums (api/types.proto and specs.proto). Mount type 4 is a cluster volume.
_MOUNT_TYPES = {0: "bind", 1: "volume", 4: "volume"}
_ROLES = {0: "worker", 1: "manager"}
_AVAILABILITIES = {0: "active", 1: "pause", 2: "drain"}
_NODE_STATES = {0: "unknown", 1: "down", 2: "ready", 3: "disconnected"}
_TASK_STATES = {
    0: "new",
    64: "pending",
    192: "assigned",
    256: "accepted",
    320: "preparing",
    384: "ready",
    448: "starting",
    512: "running",
    576: "complete",
    640: "shutdown",
    704: "failed",
    768: "rejected",
    800: "remove",
    832: "orphaned",
}


def _node_details(node: Any) -> dict[str, Detail]:
    return {
        "role": _enum_name(_ROLES, node.role),
        "availability": _enum_name(_AVAILABILITIES, node.spec.availability),
        "state": _enum_name(_NODE_STATES, node.status.state),
        "address": node.status.addr,
        "engine": node.description.engine.engine_version,
    }


def _service_details(service: Any) -> dict[str, Detail]:
    details: dict[str, Detail] = {"image": service.spec.task.container.image}
    mode = service.spec.WhichOneof("one") or "replicated"  # `backup.protobuf` calls every oneof "one"
    if mode == "replicated":
        details["replicas"] = service.spec.replicated.replicas
    details["mode"] = mode.replace("_", " ")
    return details


def _data_mounts(service: Any) -> Iterator[tuple[str, str]]:
    """Yield the kind and source of the mounts that hold data: named volumes, and writable binds except sockets."""
    for each in service.spec.task.container.mounts:
        kind = _MOUNT_TYPES.get(each.type, "")
        is_data_bind = kind == "bind" and not each.readonly and not each.source.endswith(".sock")
        if each.source and (kind == "volume" or is_data_bind):
            yield kind, each.source


def _task_details(task: Any) -> dict[str, Detail]:
    return {
        "service": task.service_id,
        "node": task.node_id,
        "state": _enum_name(_TASK_STATES, task.status.state),
        "desired": _enum_name(_TASK_STATES, task.desired_state),
    }


def _network_details(network: Any) -> dict[str, Detail]:
    return {
        "driver": network.driver_state.name or network.spec.driver_config.name,
        "subnets": ", ".join(each.subnet for each in network.ipam.configs),
        "attachable": network.spec.attachable,
        "internal": network.spec.internal,
    }


def _cluster_details(cluster: Any) -> dict[str, Detail]:
    spec = cluster.spec
    return {
        "locked": spec.encryption_config.auto_lock_managers,
        "snapshot interval": spec.raft.snapshot_interval,
        "snapshots kept": spec.raft.keep_old_snapshots,
        "task history": spec.orchestration.task_history_retention_limit,
        "certificates last, seconds": spec.ca_config.node_cert_expiry.seconds,
        "data path port": cluster.VXLANUDPPort,
    }


_DETAIL_READERS: Mapping[ObjectKind, Callable[[Any], dict[str, Detail]]] = {
    ObjectKind.NODE: _node_details,
    ObjectKind.SERVICE: _service_details,
    ObjectKind.TASK: _task_details,
    ObjectKind.NETWORK: _network_details,
    ObjectKind.CLUSTER: _cluster_details,
}
