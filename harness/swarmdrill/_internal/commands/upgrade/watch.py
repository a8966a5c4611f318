"""Record where the tasks run and who leads while an upgrade goes on. Nothing here changes the swarm or waits for it."""

import threading
import time
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field

from swarmdrill._internal.base.background import repeating
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.outcome import Downtime
from swarmdrill._internal.judge.observation import Observation
from swarmdrill._internal.lab.swarm.api.lists import CONTAINERS, Document, Row
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, DaemonSilent
from swarmdrill._internal.lab.workload.services import Placement
from swarmdrill._internal.pipeline.context import DrillContext
from swarmdrill._internal.pipeline.monitoring.monitor import OWN_NAME_PREFIX, Sample, find_outages

POLL_SECONDS = 1.0
_TIMEOUT_SECONDS = 2
_SERVICE_LABEL = "com.docker.swarm.service.name"
_NOT_HEALTHY = ("health: starting", "unhealthy")  # in a container's status


@dataclass(frozen=True)
class Sighting:
    """The swarm at a Unix time."""

    at: float
    placements: Mapping[str, Placement]
    serving: frozenset[str]  # the services with a task that runs and has passed its health check, if it has one
    nodes: Sequence[Row]  # as a leader last listed them

    @property
    def leader(self) -> str:
        return next((node["Hostname"] for node in self.nodes if node["ManagerStatus"] == "Leader"), "")


@dataclass
class SwarmWatch:
    """Asks only the nodes' own engines, because a request to the swarm could delay the procedure's next command."""

    context: DrillContext
    on_sighting: Callable[[Sighting], None] = lambda _: None
    sightings: list[Sighting] = field(default_factory=list)
    _containers: dict[str, Sequence[Document]] = field(default_factory=dict)  # by machine
    _lock: threading.Lock = field(default_factory=threading.Lock)

    @contextmanager
    def running(self) -> Iterator[None]:
        self.look()
        with repeating(self.look, POLL_SECONDS * self.context.monitor.interval_factor):
            yield
        self.look()

    def look(self) -> None:
        """Add a sighting. Thread-safe."""
        cluster = self.context.cluster
        with self._lock:
            at = time.time()
            self._containers = cluster.on_each(self._list_containers, cluster.machines)
            placements = defaultdict[str, Counter[str]](Counter)
            serving = set()
            for machine, containers in self._containers.items():
                for container in containers:
                    service = (container["Labels"] or {}).get(_SERVICE_LABEL, "")
                    if not service or service.startswith(OWN_NAME_PREFIX):
                        continue
                    placements[service][machine] += 1
                    if not any(words in container.get("Status", "") for words in _NOT_HEALTHY):
                        serving.add(service)
            sighting = Sighting(at, dict(placements), frozenset(serving), self.context.monitor.nodes)
            self.sightings.append(sighting)
            self.on_sighting(sighting)

    def _list_containers(self, machine: Machine) -> Sequence[Document]:
        why = message("list the node's task containers")
        try:
            return machine.engine.listed(CONTAINERS.full_documents, why=why, timeout=_TIMEOUT_SECONDS).documents()
        except DaemonError as problem:  # a stopped engine has no tasks, but a slow one has kept them
            is_stopped = isinstance(problem, DaemonSilent) and problem.is_connection_failure
            return () if is_stopped else self._containers.get(machine.name, ())
        except LabBroken:  # the node is rebooting
            return ()

    def measure_downtime(self, baseline: Observation) -> list[Downtime]:
        """Return the downtime of the baseline's servers that ran at the first sighting."""
        services = baseline.services or {}
        servers = [name for name, service in services.items() if service.running and service.mode != "job"]
        return measure_downtime(self.sightings, self.sightings[0].serving.intersection(servers))

    def at(self, moment: float) -> Sighting:
        """Return the last sighting up to a Unix time, or else the first one."""
        earlier = [sighting for sighting in self.sightings if sighting.at <= moment]
        return earlier[-1] if earlier else self.sightings[0]


def measure_downtime(sightings: Sequence[Sighting], services: Collection[str]) -> list[Downtime]:
    """Return for how long each of the services had no serving task."""
    results = []
    for service in sorted(services) if sightings else ():
        samples = [Sample(seen.at, "" if service in seen.serving else "down") for seen in sightings]
        lengths = [ended - began for began, ended in find_outages(samples, 0, samples[-1].at)]
        total, longest = round(sum(lengths), 1), round(max(lengths, default=0.0), 1)
        results.append(Downtime(service, total, longest, recovered=samples[-1].passed))
    return results
