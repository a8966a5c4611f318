"""Define a lab's plan: its machines, their addresses, and the image or Vagrant box that they boot from."""

from collections.abc import Mapping
from typing import Any, Literal

from pydantic import TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.serialization import FORBID_UNKNOWN_FIELDS

# The last address octet of the first manager, the first worker, and the client (the highest).
FIRST_MANAGER_OCTET, FIRST_WORKER_OCTET, CLIENT_OCTET = 11, 21, 30


@dataclass(frozen=True, config=FORBID_UNKNOWN_FIELDS)
class Node:
    """A planned machine with a fixed IPv4 `address`. A client is not a member of the swarm.

    If its engine differs from the plan's, `engine` is the version and `made_from` the image or box.
    """

    name: str
    role: Literal["manager", "worker", "client"]
    address: str
    engine: str | None = None
    made_from: str | None = None


@dataclass(frozen=True, config=FORBID_UNKNOWN_FIELDS)
class Plan:
    """The Vagrantfile's input, stored as `lab.json` in the lab's directory."""

    id: str
    provider: str
    engine: str
    network: str
    subnet: str
    # Whether the nodes may pull images from a registry. They then come without the workload image.
    registry: bool
    # The factor for all timeouts; 1 for machines of ordinary speed.
    pace: float
    # Provider-specific options, which the Vagrantfile passes on.
    machine: Mapping[str, Any]
    nodes: tuple[Node, ...]
    # The address of the engine that the lab was created on, in DOCKER_HOST's format; empty in old plans.
    docker_host: str = ""
    # The provider's Ruby file that defines a machine; empty in old plans.
    definition: str = ""
    # The text of the nodes' daemon.json; empty for Docker's defaults.
    daemon_json: str = ""


PLAN_ADAPTER: TypeAdapter[Plan] = TypeAdapter(Plan)
