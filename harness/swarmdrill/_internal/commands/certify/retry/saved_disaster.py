"""Save a lab as a disaster has left it, and bring it to the same state again for another restore."""

import re
import time
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import replace

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.certify.faults.repair import Operator
from swarmdrill._internal.commands.certify.retry.saved_machines import SavedMachine, docker_lines
from swarmdrill._internal.commands.certify.run import CausedDisaster, repeat_disaster
from swarmdrill._internal.data.containers import RunningContainer, running_containers
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.judge.objects import compare_states, find_new_members, find_node_changes
from swarmdrill._internal.judge.observation import OWN_PREFIX
from swarmdrill._internal.judge.state import ClusterState
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, Document
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.observe.observer import read_user_objects
from swarmdrill._internal.pipeline.context import DrillContext, DrillRequest
from swarmdrill._internal.pipeline.settle_wait import wait_for_reactions
from swarmdrill._internal.request.disaster_traits import DataImpact, traits_of

_ANONYMOUS_VOLUME = re.compile("[0-9a-f]{64}")
_REMOVAL_ORDER = ("service", "secret", "config", "network")
_WHY = message("undo the last attempt")


class SavedDisaster:
    """The backup, machines, swarm and results just after a disaster. Raises LabBroken or ConditionNotMet."""

    def __init__(self, caused: CausedDisaster) -> None:
        original = caused.deployment.context
        self._caused = caused
        self._context = context = original.fork(original.request)
        self._operator = Operator(caused.deployment)
        self._state = self._read_state()
        self._services = _list_services(wait_for_leader(context.cluster))
        self._is_data_wiped = traits_of(caused.disaster).data is DataImpact.ALL_LOST
        tree = context.data_tracker.tree
        emptied = filter(tree.is_emptied, tree.stores if self._is_data_wiped else ())
        # Other bind mounts keep some files through the disaster, so they are rewound.
        self._wiped_stores = [store for store in emptied if store.kind == "volume" or store.is_listed]
        on_each, nodes = context.cluster.on_each, context.cluster.machines
        self._volumes = on_each(_list_volumes, nodes)
        self._containers = on_each(_list_plain_containers, nodes)
        self._task_files = {
            each.service: files for node in nodes for each, files in self._read_task_files(node).items()
        }
        self._machines = on_each(self._save_machine, context.roles.all_machines)
        lab_copy = context.data_tracker.lab_copy
        self._age_of_lab_copy = time.time() - lab_copy.taken_at if lab_copy else 0.0

    def repeat(self, request: DrillRequest) -> CausedDisaster:
        """Undo the last restore and cause the disaster again, for the restore of `request`.

        Raises LabBroken or ConditionNotMet if the lab does not return to its saved state.
        """
        context = self._context.fork(request)
        caused = replace(self._caused, deployment=replace(self._caused.deployment, context=context))
        cluster = context.cluster
        with trace.phase("undo the last attempt"):
            cluster.on_each(lambda each: self._machines[each.name].end_new_processes(), context.roles.all_machines)
            self._operator.start_engines(cluster.machines)
            context.refresh_roles()
            cluster.on_each(self._reset_containers, cluster.machines)
            context.container_reader.excuse_removed(cluster.machines)  # the attempt's own are gone now
            if self._is_data_wiped:  # before the tasks restart, because they could load what the attempt has left
                self._rewind(context)
                with suppress(ConditionNotMet):  # the failed restore may keep a service from starting
                    wait_for_reactions(cluster, caused.deployment.baseline)
        if lab_copy := context.data_tracker.lab_copy:  # the rewound data has none of the work since it was saved
            lab_copy.taken_at = time.time() - self._age_of_lab_copy
        self._operator.start_containers(cluster.machines)
        repeat_disaster(caused)
        if not self._is_data_wiped:  # only now do no tasks write to the volumes
            self._rewind(context)
        self._require_same_objects()
        return caused

    def _save_machine(self, machine: Machine) -> SavedMachine:
        wiped_names = {each.name for each in self._wiped_stores}
        spared = self._volumes.get(machine.name, set()) - wiped_names
        volumes = [each for each in spared if not _ANONYMOUS_VOLUME.fullmatch(each)]
        wiped_paths = [each.path for each in self._wiped_stores if each.path]
        return SavedMachine("disaster", machine, self._context, volumes, wiped_paths)

    def _read_task_files(self, node: Machine) -> dict[RunningContainer, set[str]]:
        """Return the files that each task has written in its own container, if the disaster spares that task."""
        tasks = (each for each in running_containers(node) if each.service and not each.service.startswith(OWN_PREFIX))
        spared = (each for each in tasks if self._is_data_wiped and not any(map(each.mount_of, self._wiped_stores)))
        with trace.hiding_command_output():
            return {each: set(node.engine.docker("diff", each.id, why=_WHY).stdout.splitlines()) for each in spared}

    def _reset_containers(self, node: Machine) -> None:
        if paused := docker_lines(node, "ps", "--quiet", "--filter=status=paused"):
            docker_lines(node, "unpause", *paused)
        if added := _list_plain_containers(node) - self._containers[node.name]:
            docker_lines(node, "rm", "--force", "--volumes", *added)
        for task, files in self._read_task_files(node).items():
            if files - self._task_files.get(task.service, set()):
                node.engine.docker("kill", task.id, why=_WHY)  # Swarm replaces it; it may just have ended

    def _rewind(self, context: DrillContext) -> None:
        context.cluster.on_each(lambda each: self._machines[each.name].rewind_files(), context.roles.all_machines)
        self._put_back_objects(wait_for_leader(context.cluster))
        context.cluster.on_each(self._remove_new_images_and_volumes, context.cluster.machines)

    def _remove_new_images_and_volumes(self, node: Machine) -> None:
        if not self._context.spec.servers.registry:  # with one, Swarm pulls images whenever a task moves
            self._machines[node.name].remove_new_images()
        added = _list_volumes(node) - self._volumes[node.name] - {each.name for each in self._wiped_stores}
        if named := [each for each in added if not _ANONYMOUS_VOLUME.fullmatch(each)]:
            docker_lines(node, "volume", "rm", *named)

    def _put_back_objects(self, leader: Machine) -> None:
        """Undo changed services, drained nodes and new objects. `_require_same_objects` reports what is left."""
        state = self._read_state()
        saved_specs = {str(each): each.fields.get("Spec") for each in self._state.objects}
        services = _list_services(leader)
        for each in state.objects:
            saved_spec = saved_specs.get(str(each))
            if not saved_spec or saved_spec == each.fields["Spec"]:
                continue
            if each.kind == "service":
                leader.engine.update_service(services[each.name], self._services[each.name]["Spec"], why=_WHY)
            elif each.kind == "node":
                leader.engine.docker(
                    "node", "update", f"--availability={saved_spec['Availability']}", each.id, why=_WHY
                )
        for kind in _REMOVAL_ORDER:
            if added := [each.id for each in state.objects_with_prefix(f"{kind}/") if str(each) not in saved_specs]:
                leader.engine.docker(kind, "rm", *added, why=_WHY)

    def _require_same_objects(self) -> None:
        state = self._read_state()
        same_ids = self._context.requires_same_ids
        changes = [*compare_states(self._state, state, same_ids=same_ids), *find_node_changes(self._state, state, {})]
        if differences := [*(each.text for each in changes), *find_new_members(self._state, state)]:
            raise LabBroken(differences[0])

    def _read_state(self) -> ClusterState:
        return read_user_objects(wait_for_leader(self._context.cluster)).without(self._context.ignored_fields)


def _list_services(manager: Machine) -> Mapping[str, Document]:
    documents = manager.engine.listed(SERVICES.full_documents, why=_WHY).documents()
    return {each["Spec"]["Name"]: each for each in documents}


def _list_volumes(node: Machine) -> set[str]:
    return set(docker_lines(node, "volume", "ls", "--quiet"))


def _list_plain_containers(node: Machine) -> set[str]:
    """Return the ids of the containers that are not Swarm's tasks."""
    lines = docker_lines(node, "ps", "--all", '--format={{.ID}}/{{.Label "com.docker.swarm.task.id"}}')
    return {each.removesuffix("/") for each in lines if each.endswith("/")}
