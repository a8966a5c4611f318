"""What managers hold, object by object: as they list it, and as the inspector reads it in a backup."""

import re
from base64 import b64decode
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from swarmdrill.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill.base.messages import Message, said
from swarmdrill.swarm.api.lists import CONFIGS, NETWORKS, NODES, SECRETS, SERVICES, Document, Listed
from swarmdrill.swarm.machine import Machine

# What is read of an object, by the name that the inspector has for it.
Shown = Mapping[str, Callable[[Any], object]]


def _mode(service: Any) -> str:
    (mode,) = service["Spec"]["Mode"]
    return re.sub("(?<=[a-z])(?=[A-Z])", " ", mode).lower()


# Tasks come and go by themselves, and so do the addresses and states of nodes.
KINDS: Mapping[ObjectKind, tuple[Listed, Shown]] = {
    ObjectKind.NODE: (
        NODES,
        {"role": lambda each: each["Spec"]["Role"], "availability": lambda each: each["Spec"]["Availability"]},
    ),
    ObjectKind.SERVICE: (
        SERVICES,
        {
            "image": lambda each: each["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"],
            "mode": _mode,
            "replicas": lambda each: each["Spec"]["Mode"].get("Replicated", {}).get("Replicas"),
        },
    ),
    ObjectKind.NETWORK: (
        NETWORKS,
        {
            "driver": lambda each: each["Driver"],
            "subnets": lambda each: ", ".join(one["Subnet"] for one in each["IPAM"]["Config"] or ()),
            "attachable": lambda each: each["Attachable"],
            "internal": lambda each: each["Internal"],
        },
    ),
    ObjectKind.CONFIG: (CONFIGS, {"bytes": lambda each: len(b64decode(each["Spec"].get("Data") or ""))}),
    # Nobody is told what is in one.
    ObjectKind.SECRET: (SECRETS, {}),
}


@dataclass(frozen=True)
class HeldObject:
    """An object as both can tell it: its name, and what users have set, labels by their names.

    A node has the name of the machine that it is on, also where that is another one since.
    """

    name: str
    what: Mapping[str, object]


# By kind and id.
Held = Mapping[tuple[str, str], HeldObject]


def held_by(manager: Machine) -> Held:
    """What a manager lists of the swarm's objects. Raises EngineError where it does not."""
    return {
        (kind, each.get("ID") or each["Id"]): listed(each, shown)
        for kind, (objects, shown) in KINDS.items()
        for each in manager.engine.listed(objects.whole, why=said("list every {kind}", kind=kind)).documents()
        if each.get("Scope", "swarm") == "swarm"
    }


def listed(document: Document, shown: Shown) -> HeldObject:
    """An object as a manager lists it."""
    specified = document.get("Spec", document)
    name = document["Description"].get("Hostname", "") if "Description" in document else specified["Name"]
    named = {} if "Description" in document else {"name": name}
    labels = sorted(specified.get("Labels") or ())
    return HeldObject(name, {**named, "labels": labels, **{what: read(document) for what, read in shown.items()}})


def objects_in(objects: Collection[StoredObject]) -> Held:
    """What of a backup's objects managers list as the swarm's: of networks it has those between machines alone."""
    return {
        (each.kind, each.id): HeldObject(
            each.name,
            {"name": each.name, "labels": sorted(each.labels)}
            | {what: each.details.get(what) for what in KINDS[each.kind][1]},
        )
        for each in objects
        if each.kind in KINDS and (each.kind is not ObjectKind.NETWORK or each.details["driver"] == "overlay")
    }


def differences(foretold: Held, held: Held) -> Iterator[Message]:
    """Each object that is not held as it was foretold."""
    for key in foretold.keys() - held.keys():
        yield said("{kind}/{name} is missing", kind=key[0], name=foretold[key].name)
    for key in held.keys() - foretold.keys():
        yield said("{kind}/{name} is not in any backup", kind=key[0], name=held[key].name)
    for key in foretold.keys() & held.keys():
        before, now = foretold[key].what, held[key].what
        for what in now:
            if before[what] != now[what]:
                yield said(
                    "{kind}/{name} differs from its backup: {what} was {before} and is now {now}",
                    kind=key[0],
                    name=held[key].name,
                    what=what,
                    now=str(now[what]),
                    before=str(before[what]),
                )
