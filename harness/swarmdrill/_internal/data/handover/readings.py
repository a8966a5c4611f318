"""Read all stores and databases at one moment of a restore.

Nothing here asks dockerd, which may be stopped, or waiting at the gate. What cannot be read is left out of the reading.
"""

from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.data.containers import RunningContainer
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.data.databases.tracked import TrackedDatabase
from swarmdrill._internal.data.locations import holder_of, list_holders, location_of
from swarmdrill._internal.data.long_work import READ, reporting_progress
from swarmdrill._internal.data.manifests import share_of_database_written
from swarmdrill._internal.data.nodes import Scanner
from swarmdrill._internal.data.restore_record import Place
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine


@dataclass(frozen=True)
class DataReader:
    cluster: Cluster
    scanner: Scanner
    databases: Sequence[TrackedDatabase]
    new_names: Mapping[str, str]  # of the machines that the disaster replaced
    jobs: Collection[str] = ()  # the stack's short-lived services
    usual_seconds: float = 0.0  # the longest reading before a backup

    @property
    def servers(self) -> set[str]:
        """The services that run a database server."""
        return {each.found.task.service for each in self.databases if not each.found.sqlite}

    def read_files(self) -> dict[Place, Path]:
        manifests: dict[Place, Path] = {}

        def read(machine: Machine) -> None:
            with suppress(LabBroken):
                for store, manifest in self.scanner.list_named_stores(machine).items():
                    manifests[store, location_of(machine)] = manifest

        with reporting_progress(READ, message("listing the files")):
            self.cluster.on_each(read, list_holders(self.cluster, self.scanner.stores))
        return manifests

    def read_databases(self, tasks: Sequence[RunningContainer], done: Collection[Place]) -> dict[Place, Snapshot]:
        """Read the databases that are not `done` yet."""
        snapshots = {}
        for database in (each for each in self.databases if all(key != each.found.key for key, _ in done)):
            task = database.find_task(tasks, self.new_names)
            machine = task.machine if task else self.new_names.get(database.machine, database.machine)
            if all(each.name != machine for each in self.cluster.machines):
                continue
            with suppress(LabBroken), reporting_progress(READ, message("{text}", text=database.found.name)):
                reader = holder_of(self.cluster, database.location(machine) if database.node_path else machine)
                if snapshot := database.read_during_restore(reader, task):
                    snapshots[database.found.key, database.location(machine)] = snapshot
        return snapshots

    def find_restored_servers(self, manifests: Mapping[Place, Path], since: Mapping[str, float]) -> dict[str, str]:
        """Return the service of each database, by key, most of whose files were written since its machine's time."""
        return {
            each.found.key: each.found.task.service
            for each in self.databases
            for (store, machine), manifest in manifests.items()
            if not each.found.sqlite and store in each.stores
            if share_of_database_written(manifest, since[machine]) > 1 / 2
        }
