"""What an engine lists: for each kind of object its resource in the API, and the columns that are read.

Columns are called and filled as the docker client has them (its reference of each list, "Format the output"), so that
`command`, with `--format "{{json .}}"`, shows the same.
"""

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any
from urllib.parse import urlencode

Row = Mapping[str, str]
Document = Mapping[str, Any]
# What each has, or any of several.
Filters = Mapping[str, str | Sequence[str]]


@dataclass(frozen=True)
class Listed:
    """A kind of object: the command of the docker client that lists it, its resource, and each column's content.

    Without columns, objects are listed whole. `within` is the key that has the list, where the answer is an object.
    """

    command: str
    resource: str
    columns: Mapping[str, Callable[[Document], str]]
    belongs: Callable[[Document], bool] = lambda _: True
    within: str = ""

    @property
    def whole(self) -> "Listed":
        """The same objects, each with all that the engine says of it.

        Not for services: the client has the engine fill in defaults when it inspects one.
        """
        inspect = self.command.replace(" ls", " inspect")
        return replace(self, command=f"{inspect} $(docker {self.command} --quiet)", columns={})

    def question(self, filters: Filters) -> str:
        """The resource, with those objects only that have what `filters` say, such as a label."""
        if not filters:
            return self.resource
        wanted = {name: [each] if isinstance(each, str) else list(each) for name, each in filters.items()}
        return f"{self.resource}?{urlencode({'filters': json.dumps(wanted)})}"

    def of(self, answer: Any) -> list[Document]:
        """The objects of this kind in what the engine has answered to `resource`."""
        return [each for each in (answer[self.within] or () if self.within else answer) if self.belongs(each)]

    def shown(self, answer: Any) -> str:
        """A line of JSON for each object, as `command` would print it."""
        return "".join(f"{json.dumps(self._row(each))}\n" for each in self.of(answer))

    def _row(self, document: Document) -> Document:
        return {name: read(document) for name, read in self.columns.items()} or document


def _at(*names: str) -> Callable[[Document], str]:
    """What a document has there, nothing where it has no such place."""

    def read(document: Document) -> str:
        found: Any = document
        for name in names:
            found = (found or {}).get(name)
        return str(found or "")

    return read


def _word(*names: str) -> Callable[[Document], str]:
    """A state that a document has there, with the capital letter that the client gives it."""
    read = _at(*names)
    return lambda document: read(document).capitalize()


def _manager_status(node: Document) -> str:
    leads = (node.get("ManagerStatus") or {}).get("Leader")
    return "Leader" if leads else _word("ManagerStatus", "Reachability")(node)


def _first_name(container: Document) -> str:
    return str(container["Names"][0]).removeprefix("/")


_SPECIFIED = {"ID": _at("ID"), "Name": _at("Spec", "Name")}

NODES = Listed(
    "node ls",
    "/nodes",
    {
        "ID": _at("ID"),
        "Hostname": _at("Description", "Hostname"),
        "Status": _word("Status", "State"),
        "Availability": _word("Spec", "Availability"),
        "ManagerStatus": _manager_status,
        "EngineVersion": _at("Description", "Engine", "EngineVersion"),
    },
)
SERVICES = Listed("service ls", "/services", _SPECIFIED)
CONFIGS = Listed("config ls", "/configs", _SPECIFIED)
SECRETS = Listed("secret ls", "/secrets", _SPECIFIED)
NETWORKS = Listed("network ls", "/networks", {"ID": _at("Id"), "Name": _at("Name"), "Scope": _at("Scope")})
# Those of a CSI plugin, which are in the swarm's state from Docker 23 on. The others are a machine's own.
# The client takes no --format for them.
CLUSTER_VOLUMES = Listed(
    "volume ls --cluster",
    "/volumes",
    {"Name": _at("Name")},
    belongs=lambda volume: bool(volume.get("ClusterVolume")),
    within="Volumes",
)
IMAGES = Listed("images", "/images/json", {"ID": _at("Id")})
CONTAINERS = Listed(
    "ps",
    "/containers/json",
    {
        "ID": _at("Id"),
        "Service": _at("Labels", "com.docker.swarm.service.name"),
        "Task": _at("Labels", "com.docker.swarm.task.id"),
        "Names": _first_name,
    },
)
# A container that is no service's has a task too where it is on a network of the swarm.
TASKS = Listed(
    "service ps $(docker service ls --quiet)",
    "/tasks",
    {
        "ID": _at("ID"),
        "ServiceID": _at("ServiceID"),
        "Slot": _at("Slot"),
        "NodeID": _at("NodeID"),
        "DesiredState": _word("DesiredState"),
        "CurrentState": _word("Status", "State"),
    },
    belongs=lambda task: "ServiceID" in task,
)
