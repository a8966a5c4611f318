"""Stop the restored services, start them with the baseline's settings, and give them their own specs back."""

from collections.abc import Collection, Mapping
from copy import deepcopy
from typing import Any
from uuid import uuid4

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.data.containers import running_containers
from swarmdrill._internal.data.store_archives import LabCopy
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.lab.swarm.api.lists import CONFIGS, SECRETS, SERVICES, Document, ListEndpoint
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import OUT_OF_SEQUENCE
from swarmdrill._internal.observe.recovery.wait import RECOVERY_SECONDS

_Spec = dict[str, Any]
_WHY = message("run the control")
_UPDATE_SECONDS, _STOP_SECONDS = 30, 90


def list_by_name(manager: Machine, what: ListEndpoint) -> dict[str, Document]:
    documents = manager.engine.listed(what.full_documents, why=_WHY).documents()
    return {name: each for each in documents if not (name := each["Spec"]["Name"]).startswith(OWN_PREFIX)}


def read_configs(manager: Machine) -> dict[str, str]:
    return {name: each["Spec"].get("Data", "") for name, each in list_by_name(manager, CONFIGS).items()}


class ControlServices:
    """The services that ran at the end of a restore. Raises ConditionNotMet, DaemonError or LabBroken.

    Their tasks stay on the nodes that they had, because that is where their volumes are.
    """

    def __init__(self, cluster: Cluster, restored: Checkpoint, copy: LabCopy, jobs: Collection[str]) -> None:
        self._cluster, self._leader, self._restored = cluster, wait_for_leader(cluster), restored.observation
        self._specs = {name: each["Spec"] for name, each in list_by_name(self._leader, SERVICES).items()}
        services = (self._restored.services or {}).items()
        self.running = {
            name: each for name, each in services if name in self._specs and each.running and each.mode != "job"
        }
        self._jobs = {name: f"{OWN_PREFIX}control-{uuid4().hex[:8]}" for name in jobs if name not in self.running}
        self._created_jobs: list[str] = []
        unchanged = {name for name, _ in copy.configs.items() & read_configs(self._leader).items()}
        configs = {name: each for name, each in list_by_name(self._leader, CONFIGS).items() if name in unchanged}
        # The restore's own checks have compared the values of the secrets.
        objects = {"Config": configs, "Secret": list_by_name(self._leader, SECRETS)}
        self._baseline = {
            name: _with_container_of(self._specs[name], copy.specs.get(name, self._specs[name]), objects)
            for name in (*self.running, *self._jobs)
        }

    def stop(self, gently: Collection[str] = ()) -> None:
        """End all tasks. Only those of the services in `gently` get their grace period."""
        if self._created_jobs:
            self._leader.engine.docker("service", "rm", *self._created_jobs, why=_WHY).or_raise()
        for name in self.running:
            self._update(name, _without_tasks(self._specs[name]))
        names = {*self.running, *self._created_jobs}
        self._created_jobs = []

        def poll() -> Answer[None]:
            left = set[str]()
            for machine in self._cluster.machines:
                tasks = [each for each in running_containers(machine) if each.service in names]
                left.update(each.service for each in tasks)
                if ids := [each.id for each in tasks if each.service not in gently]:
                    machine.engine.docker("kill", *ids, why=_WHY)  # it fails if one has just ended
            return NotYet(message("still running: {names:,}", names=sorted(left))) if left else Done(None)

        self._cluster.wait(message("the killed tasks have stopped"), poll, seconds=_STOP_SECONDS)

    def start(self, names: Collection[str]) -> None:
        for name in sorted(names):
            self._update(name, self._pinned(self._baseline[name]))

    def start_jobs(self) -> None:
        """Run copies of the jobs, because an update that starts a job cannot be undone without starting it again."""
        for name, new_name in self._jobs.items():
            spec = {**self._pinned(self._baseline[name]), "Name": new_name, "Labels": {}, "EndpointSpec": {}}
            self._leader.engine.create_service(spec, why=_WHY).or_raise()
            self._created_jobs.append(new_name)

    def put_back(self) -> None:
        specs = {name: self._pinned(self._specs[name]) for name in self.running}
        for name, spec in specs.items():
            self._update(name, spec)
        if pinned := [name for name, spec in specs.items() if spec != self._specs[name]]:
            self.wait_for_containers(pinned)
            for name in pinned:  # Swarm keeps a task whose node meets the new constraints
                self._update(name, self._specs[name])

    def wait_for_containers(self, names: Collection[str]) -> None:
        def poll() -> Answer[None]:
            started = [each.service for machine in self._cluster.machines for each in running_containers(machine)]
            if missing := sorted(name for name in names if started.count(name) < len(self.running[name].running)):
                return NotYet(message("{service} has no running task", service=missing[0]))
            return Done(None)

        self._cluster.wait(message("every service runs"), poll, seconds=RECOVERY_SECONDS)

    def _pinned(self, spec: Document) -> _Spec:
        service = (self._restored.services or {})[spec["Name"]]
        used = {each.machine for each in service.running or service.completed[-1:]}
        others = [each for each in self._restored.eligible_machines if used and each not in used]
        constraints = [f"node.id!={self._restored.hosts[each].node_id}" for each in others]
        return _with_constraints(spec, [] if service.mode == "global" else constraints)

    def _update(self, name: str, spec: Document) -> None:
        def poll() -> Answer[None]:
            reply = self._leader.engine.update_service(list_by_name(self._leader, SERVICES)[name], spec, why=_WHY)
            if reply.refused(OUT_OF_SEQUENCE):
                return NotYet(message("{text}", text=reply.text))
            reply.or_raise()
            return Done(None)

        self._cluster.wait(message("{service} is updated", service=name), poll, seconds=_UPDATE_SECONDS)


def _with_container_of(spec: Document, baseline: Document, objects: Mapping[str, Mapping[str, Document]]) -> _Spec:
    """Return `spec` with the baseline's container. Its secrets and configs may have been created again."""
    container = deepcopy(baseline["TaskTemplate"]["ContainerSpec"])
    for kind, by_name in objects.items():
        for reference in container.get(f"{kind}s") or ():
            name = reference[f"{kind}Name"]
            if name not in by_name:
                raise LabBroken(message("{object} is not as in the baseline", object=f"{kind.lower()}/{name}"))
            reference[f"{kind}ID"] = by_name[name]["ID"]
    return {**spec, "TaskTemplate": {**spec["TaskTemplate"], "ContainerSpec": container}}


def _with_constraints(spec: Document, constraints: Collection[str]) -> _Spec:
    changed = deepcopy(dict(spec))
    if constraints:
        changed["TaskTemplate"].setdefault("Placement", {}).setdefault("Constraints", []).extend(constraints)
    return changed


def _without_tasks(spec: Document) -> _Spec:
    if "Replicated" in spec["Mode"]:
        return {**spec, "Mode": {"Replicated": {"Replicas": 0}}}
    return _with_constraints(spec, ["node.id==none"])
