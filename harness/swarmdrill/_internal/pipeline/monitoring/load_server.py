"""Keep the web server that `upgrade` adds to a drill without an HTTP probe away from the user's backup and restore."""

from copy import deepcopy
from dataclasses import dataclass

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.volatile import IgnoredField
from swarmdrill._internal.lab.swarm.api.lists import NETWORKS, SERVICES, Document
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload import services

_FIELDS_OF_NEW_SERVICE = ("ID", "CreatedAt", "Endpoint", "Spec")


@dataclass
class LoadServer:
    name: str
    spec: Document | None = None  # known once it has been removed

    @property
    def ignored_fields(self) -> list[IgnoredField]:
        why = "belongs to a service that the lab creates again"
        return [IgnoredField("service", path, why, self.name) for path in _FIELDS_OF_NEW_SERVICE]

    def remove(self, manager: Machine) -> None:
        """Remove the service if it exists. Raises DaemonError."""
        for service in manager.engine.listed(SERVICES.full_documents, why=message("list the services")).documents():
            if service["Spec"]["Name"] == self.name:
                self.spec = self.spec or service["Spec"]
                services.remove(manager, self.name)

    def create_again(self, manager: Machine) -> None:
        """Create the removed service, without its network if a step has pruned that. Raises DaemonError."""
        assert self.spec, "it has been removed"
        why = message("create service {name}", name=self.name)
        network_ids = {network["ID"] for network in manager.engine.listed(NETWORKS, why=why).rows()}
        spec = deepcopy(self.spec)
        task = spec["TaskTemplate"]
        task["Networks"] = [network for network in task.get("Networks", ()) if network["Target"] in network_ids]
        manager.engine.create_service(spec, why=why).or_raise()
