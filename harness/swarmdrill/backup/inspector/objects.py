"""What a swarm holds, as its managers store it: nodes, services, tasks, networks, configs, secrets, settings.

The messages are SwarmKit's (api/objects.proto, specs.proto, types.proto). What is secret is left behind here: contents,
tokens, keys and the environments of services. Of a secret's content there is a digest, made with a key that only the
swarm's managers have: so two backups can be compared, and nobody can try contents out.
"""

import hashlib
import hmac
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from enum import StrEnum
from typing import Any

from swarmdrill.backup.protobuf import parse

# So many digits of a digest: enough to tell two contents apart.
_DIGITS = 16
_DOCKERS = "com.docker."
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
    """An object of a swarm, without what is secret.

    Args:
        version: the place in the log up to which the manager knew when it changed the object last: `Version.Index` of
            `docker inspect`. The same id with the same version is the same object.
        labels: those of nodes, and Docker's own. Of others, which can hold the passwords of a proxy, there is a digest.
        details: what else is told of its kind, such as a service's image.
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
    def is_of_engines(self) -> bool:
        """Whether it is a network that each engine has of its own, such as `host`, which `docker network ls` shows."""
        return "com.docker.swarm.predefined" in self.labels

    @property
    def stack(self) -> str:
        """The stack that it belongs to, empty where it belongs to none."""
        return self.labels.get("com.docker.stack.namespace", "")


def read_object(kind: ObjectKind, message: bytes, digest_key: bytes = b"") -> StoredObject:
    """An object as it is stored. Raises NoMessage where `message` is none.

    Without a `digest_key` nothing is said of contents but their sizes.
    """
    stored = parse(kind.capitalize(), message)
    name = ""
    if kind is ObjectKind.TASK:
        annotations, name = stored.service_annotations, _task_name(stored)
    elif kind in (ObjectKind.RESOURCE, ObjectKind.EXTENSION):
        annotations = stored.annotations
    else:
        annotations = stored.spec.annotations
    if kind is ObjectKind.NODE:
        name = stored.description.hostname
    if kind in (ObjectKind.SECRET, ObjectKind.CONFIG):
        details = _content(stored.spec.data, digest_key)
    else:
        details = _DETAILS[kind](stored) if kind in _DETAILS else {}
    return StoredObject(
        kind,
        stored.id,
        name or annotations.name,
        stored.meta.version.index,
        _time(stored.meta.created_at.seconds),
        _time(stored.meta.updated_at.seconds),
        _labels(annotations, kind, digest_key),
        details,
        tuple(_mounts(stored)) if kind is ObjectKind.SERVICE else (),
    )


def digest_key(cluster: bytes) -> bytes:
    """What contents of this swarm are digested with: its managers alone know it. Empty where they have none."""
    secret = parse("Cluster", cluster).root_ca.ca_key
    return hashlib.sha256(b"swarmdrill digest" + secret).digest() if secret else b""


def _content(content: bytes, key: bytes) -> dict[str, Detail]:
    found: dict[str, Detail] = {"bytes": len(content)}
    if key:
        found["digest"] = _digest(content, key)
    return found


def _digest(content: bytes, key: bytes) -> str:
    return hmac.new(key, content, hashlib.sha256).hexdigest()[:_DIGITS] if key else "unknown"


def _time(seconds: int) -> datetime | None:
    # What is no time of our calendar was never one.
    return datetime.fromtimestamp(seconds, UTC) if 0 < seconds < 1 << 37 else None


def _labels(annotations: Any, kind: ObjectKind, key: bytes) -> dict[str, str]:
    return {
        label.key: label.value.decode(errors="backslashreplace")
        if kind is ObjectKind.NODE or label.key.startswith(_DOCKERS)
        else f"digest {_digest(label.value, key)}"
        for label in annotations.labels
    }


def _task_name(task: Any) -> str:
    """As `docker service ps` has it: the service with the task's number, or with the machine that it is bound to."""
    return f"{task.service_annotations.name}.{task.slot or task.node_id}"


def _word(words: Mapping[int, str], number: int) -> str:
    return words.get(number, f"unknown ({number})")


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


def _node(node: Any) -> dict[str, Detail]:
    return {
        "role": _word(_ROLES, node.role),
        "availability": _word(_AVAILABILITIES, node.spec.availability),
        "state": _word(_NODE_STATES, node.status.state),
        "address": node.status.addr,
        "engine": node.description.engine.engine_version,
    }


def _service(service: Any) -> dict[str, Detail]:
    found: dict[str, Detail] = {"image": service.spec.task.container.image}
    mode = service.spec.WhichOneof("one") or "replicated"
    if mode == "replicated":
        found["replicas"] = service.spec.replicated.replicas
    found["mode"] = mode.replace("_", " ")
    return found


def _mounts(service: Any) -> Iterator[tuple[str, str]]:
    for each in service.spec.task.container.mounts:
        kind = _MOUNT_TYPES.get(each.type)
        if each.source and (kind == "volume" or (kind == "bind" and not each.readonly and each.source[-5:] != ".sock")):
            yield kind, each.source


def _task(task: Any) -> dict[str, Detail]:
    return {
        "service": task.service_id,
        "node": task.node_id,
        "state": _word(_TASK_STATES, task.status.state),
        "desired": _word(_TASK_STATES, task.desired_state),
    }


def _network(network: Any) -> dict[str, Detail]:
    return {
        "driver": network.driver_state.name or network.spec.driver_config.name,
        "subnets": ", ".join(each.subnet for each in network.ipam.configs),
        "attachable": network.spec.attachable,
        "internal": network.spec.internal,
    }


def _cluster(cluster: Any) -> dict[str, Detail]:
    spec = cluster.spec
    return {
        "locked": spec.encryption_config.auto_lock_managers,
        "snapshot interval": spec.raft.snapshot_interval,
        "snapshots kept": spec.raft.keep_old_snapshots,
        "task history": spec.orchestration.task_history_retention_limit,
        "certificates last, seconds": spec.ca_config.node_cert_expiry.seconds,
        "data path port": cluster.VXLANUDPPort,
    }


_DETAILS: Mapping[ObjectKind, Callable[[Any], dict[str, Detail]]] = {
    ObjectKind.NODE: _node,
    ObjectKind.SERVICE: _service,
    ObjectKind.TASK: _task,
    ObjectKind.NETWORK: _network,
    ObjectKind.CLUSTER: _cluster,
}
