"""Describe what a drill's `deploy` steps were seen to deploy."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from enum import Enum, auto
from typing import Any


class PortAnswer(Enum):
    HTTP = auto()
    TCP = auto()  # it accepts a connection, but serves no page over plain HTTP
    SILENT = auto()


@dataclass(frozen=True)
class ObservedDeployment:
    """The result of running the steps in a lab of their own. It may hold secrets, and is never written to disk."""

    stacks: Mapping[str, Mapping[str, Any]] = field(repr=False)  # each as `docker stack config` prints it, by name
    images: Sequence[str] = ()  # those from this host that the steps ran outside the stacks
    built_images: Sequence[str] = ()  # those that the steps put on the nodes themselves
    missing_paths: Sequence[str] = ()  # the sources of bind mounts that no node had, as entries of `external.binds`
    ports: Mapping[int, PortAnswer] = field(default_factory=dict)  # the published TCP ports
