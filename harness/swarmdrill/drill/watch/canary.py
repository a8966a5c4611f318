"""A secret and a config of the drill's own, whose content it knows: after a restore every task has to read just that.

No manager tells what a secret holds, and the user's secrets may be in use nowhere.
"""

import secrets
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field

from swarmdrill.base.messages import Message, said
from swarmdrill.drill.watch.pulse import OWN
from swarmdrill.swarm.cluster import Cluster
from swarmdrill.swarm.machine import Machine
from swarmdrill.workload.objects import create_config, create_secret
from swarmdrill.workload.options import Mounted
from swarmdrill.workload.probes import Probed

CANARY = Mounted(f"{OWN}canary")
# Where a task has it, by Docker's own choice.
_PATHS = {"secret": f"/run/secrets/{CANARY.source}", "config": f"/{CANARY.source}"}


@dataclass(frozen=True)
class DrawnCanaries:
    """What the two hold, by kind; it is drawn for each drill."""

    contents: Mapping[str, str] = field(default_factory=lambda: {kind: secrets.token_hex(16) for kind in _PATHS})

    def plant(self, manager: Machine) -> None:
        """Make both, for a service that mounts `CANARY`. Raises EngineRefused."""
        create_secret(manager.engine, CANARY.source, self.contents["secret"])
        create_config(manager.engine, CANARY.source, self.contents["config"])

    def wrong(self, cluster: Cluster, service: Probed) -> Iterator[tuple[str, Message]]:
        """The machines whose task of the service reads something else, each with which canary that is.

        A task that ends meanwhile says nothing. Raises LabBroken where a machine cannot be asked.
        """

        def kinds(machine: Machine) -> list[str]:
            found = []
            for task in service.tasks_on(machine):
                for kind, path in _PATHS.items():
                    root = f"/proc/{task.process}/root"
                    read = machine.shell.quietly(f"cat {root}{path} 2>/dev/null; [ ! -d {root}/etc ] || echo ' lives'")
                    if read.endswith(" lives\n") and read != f"{self.contents[kind]} lives\n":
                        found.append(kind)
            return found

        for name, found in cluster.on_each(kinds, cluster.machines).items():
            for kind in found:
                what = f"{kind}/{CANARY.source}"
                yield name, said("the task on {machine} reads different contents from {what}", machine=name, what=what)
