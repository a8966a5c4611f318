"""Describe what a drill's `deploy` steps were seen to deploy."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any


@dataclass(frozen=True)
class ObservedDeployment:
    """The result of running the steps in a lab of their own. It may hold secrets, and is never written to disk."""

    stacks: Mapping[str, Mapping[str, Any]] = field(repr=False)  # each as `docker stack config` prints it, by name
    images: Sequence[str] = ()  # those from this host that the steps ran outside the stacks
    missing_paths: Sequence[str] = ()  # the sources of bind mounts that no node had, as entries of `external.binds`
    http_ports: Sequence[int] = ()
    tcp_ports: Sequence[int] = ()  # the other published ports that answered
    silent_ports: Sequence[int] = ()
