"""Create canaries, a secret and a config with known content, and check that tasks can read them after a restore.

The user's own secrets cannot serve: managers never reveal their content, and they may not be mounted anywhere.
"""

import secrets
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from functools import partial

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.objects import create_config, create_secret
from swarmdrill._internal.lab.workload.options import FileMount
from swarmdrill._internal.lab.workload.probes import ProbeService
from swarmdrill._internal.pipeline.monitoring.monitor import OWN_NAME_PREFIX

CANARY = FileMount(f"{OWN_NAME_PREFIX}canary")
_PATHS = {"secret": f"/run/secrets/{CANARY.source}", "config": f"/{CANARY.source}"}  # Docker's default mount paths.


@dataclass(frozen=True)
class CanaryObjects:
    """The canaries' random contents, by kind."""

    contents: Mapping[str, str] = field(default_factory=lambda: {kind: secrets.token_hex(16) for kind in _PATHS})

    def create(self, manager: Machine) -> None:
        """Create the secret and the config, for a service that mounts `CANARY`. Raises DaemonError."""
        create_secret(manager.engine, CANARY.source, self.contents["secret"])
        create_config(manager.engine, CANARY.source, self.contents["config"])

    def find_mismatches(self, cluster: Cluster, service: ProbeService) -> Iterator[tuple[str, Message]]:
        """Yield a machine name and a message for each changed canary, skipping tasks that exit. Raises LabBroken."""
        for name, kinds in cluster.on_each(partial(self._find_changed_kinds, service), cluster.machines).items():
            for kind in kinds:
                what = f"{kind}/{CANARY.source}"
                text = message("the task on {machine} reads different contents from {what}", machine=name, what=what)
                yield name, text

    def _find_changed_kinds(self, service: ProbeService, machine: Machine) -> list[str]:
        kinds = []
        for task in service.tasks_on(machine):
            root = f"/proc/{task.pid}/root"
            for kind, path in _PATHS.items():
                # " lives" follows the content if the task still exists after the read.
                command = f"cat {root}{path} 2>/dev/null; [ ! -d {root}/etc ] || echo ' lives'"
                output = machine.shell.quietly(command)
                if output.endswith(" lives\n") and output != f"{self.contents[kind]} lives\n":
                    kinds.append(kind)
        return kinds
