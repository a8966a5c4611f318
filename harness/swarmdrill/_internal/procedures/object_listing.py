"""List a swarm's objects from a running manager or from a backup, in one format, and compare the two."""

import re
from base64 import b64decode
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.api.lists import CONFIGS, NETWORKS, NODES, SECRETS, SERVICES, Document, ListEndpoint
from swarmdrill._internal.lab.swarm.machine import Machine

# Functions that extract an attribute from an API object, by the backup inspector's name for that attribute.
AttributeReaders = Mapping[str, Callable[[Any], object]]


def _service_mode(service: Any) -> str:
    """Return the mode as the backup inspector spells it: `ReplicatedJob` becomes `replicated job`."""
    (mode,) = service["Spec"]["Mode"]
    return re.sub("(?<=[a-z])(?=[A-Z])", " ", mode).lower()


# The kinds that are compared. Tasks, node addresses and node states are not, because they change by themselves.
COMPARED_KINDS: Mapping[ObjectKind, tuple[ListEndpoint, AttributeReaders]] = {
    ObjectKind.NODE: (
        NODES,
        {"role": lambda each: each["Spec"]["Role"], "availability": lambda each: each["Spec"]["Availability"]},
    ),
    ObjectKind.SERVICE: (
        SERVICES,
        {
            "image": lambda each: each["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"],
            "mode": _service_mode,
            "replicas": lambda each: each["Spec"]["Mode"].get("Replicated", {}).get("Replicas"),
        },
    ),
    ObjectKind.NETWORK: (
        NETWORKS,
        {
            "driver": lambda each: each["Driver"],
            "subnets": lambda each: ", ".join(pool["Subnet"] for pool in each["IPAM"]["Config"] or ()),
            "attachable": lambda each: each["Attachable"],
            "internal": lambda each: each["Internal"],
        },
    ),
    ObjectKind.CONFIG: (CONFIGS, {"bytes": lambda each: len(b64decode(each["Spec"].get("Data") or ""))}),
    ObjectKind.SECRET: (SECRETS, {}),  # The API never returns a secret's content.
}


@dataclass(frozen=True)
class ListedObject:
    """The parts of an object that both the API and a backup expose."""

    name: str  # for a node, the machine that it runs on now, which may have changed since the backup
    attributes: Mapping[str, object]


ObjectListing = Mapping[tuple[str, str], ListedObject]  # by (kind, id)


def list_live_objects(manager: Machine) -> ObjectListing:
    """List the swarm's objects through a manager's API. Raises DaemonError if that fails."""
    listing: dict[tuple[str, str], ListedObject] = {}
    for kind, (endpoint, readers) in COMPARED_KINDS.items():
        reply = manager.engine.listed(endpoint.full_documents, why=message("list every {kind}", kind=kind))
        for each in reply.documents():
            if each.get("Scope", "swarm") == "swarm":
                listing[kind, each.get("ID") or each["Id"]] = object_from_api(each, readers)
    return listing


def object_from_api(document: Document, readers: AttributeReaders) -> ListedObject:
    """Convert an object from the API. A node's name is shown but not compared, so it is not among the attributes."""
    spec = document.get("Spec", document)
    is_node = "Description" in document
    name = document["Description"].get("Hostname", "") if is_node else spec["Name"]
    name_attribute = {} if is_node else {"name": name}
    labels = sorted(spec.get("Labels") or ())
    attributes = {attribute: read(document) for attribute, read in readers.items()}
    return ListedObject(name, {**name_attribute, "labels": labels, **attributes})


def list_backup_objects(objects: Collection[StoredObject]) -> ObjectListing:
    """Convert the objects of a backup. Keep only those that `list_live_objects` lists: of networks, only overlays."""
    listing: dict[tuple[str, str], ListedObject] = {}
    for each in objects:
        if each.kind in COMPARED_KINDS and (each.kind is not ObjectKind.NETWORK or each.details["driver"] == "overlay"):
            _, readers = COMPARED_KINDS[each.kind]
            details = {attribute: each.details.get(attribute) for attribute in readers}
            attributes: dict[str, object] = {"name": each.name, "labels": sorted(each.labels), **details}
            listing[each.kind, each.id] = ListedObject(each.name, attributes)
    return listing


def describe_differences(expected: ObjectListing, actual: ObjectListing) -> Iterator[Message]:
    """Yield a message for each object that is missing or unexpected, and for each attribute that differs."""
    for kind, object_id in expected.keys() - actual.keys():
        yield message("{kind}/{name} is missing", kind=kind, name=expected[kind, object_id].name)
    for kind, object_id in actual.keys() - expected.keys():
        yield message("{kind}/{name} is not in any backup", kind=kind, name=actual[kind, object_id].name)
    for kind, object_id in expected.keys() & actual.keys():
        before, now = expected[kind, object_id], actual[kind, object_id]
        for attribute, value in now.attributes.items():
            if before.attributes[attribute] != value:
                yield message(
                    "{kind}/{name} differs from its backup: {what} was {before} and is now {now}",
                    kind=kind,
                    name=now.name,
                    what=attribute,
                    now=str(value),
                    before=str(before.attributes[attribute]),
                )
