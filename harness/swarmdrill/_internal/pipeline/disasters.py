"""Cause the disasters between backup and restore. Each confirms its effect before it returns."""

import shlex
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property, partial
from pathlib import Path
from typing import Protocol

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ConditionNotMet, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.base.phases import Stage
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.execution.program_inventory import record_programs
from swarmdrill._internal.execution.roles import MachineRoles, wait_for_leader
from swarmdrill._internal.judge.data_model import DataBaseline
from swarmdrill._internal.lab.machines import vagrant
from swarmdrill._internal.lab.machines.plan import Plan
from swarmdrill._internal.lab.servers.registry import Registry
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.image_names import LOCAL_REGISTRY
from swarmdrill._internal.lab.workload.objects import list_object_names
from swarmdrill._internal.lab.workload.services import read_running_containers, wait_for_no_orphans
from swarmdrill._internal.lab.workload.stack import Stack
from swarmdrill._internal.observe.engine_state import dockerd_pids, swarm_state
from swarmdrill._internal.observe.state import ClusterState
from swarmdrill._internal.request.drill_file import Disaster, DisasterName

DISASTER_SECONDS = 60
NO_SUCH_IMAGE = f"{LOCAL_REGISTRY}/no-such-image:1"
NEW_ADDRESS_OFFSET = 100  # a renamed replacement, managerN, gets this plus N as the last byte of its address


class TrackedData(Protocol):
    """The part of `data.tracker.DataTracker` that disasters use."""

    baseline: DataBaseline
    lost_images: frozenset[str]

    def wipe(self, cluster: Cluster) -> None:
        """Empty every volume and bind mount that holds data, except the backup's destination."""

    def lose_shares(self, cluster: Cluster) -> None:
        """Empty each share that holds data."""

    def damage_listed_data(self, cluster: Cluster) -> None:
        """Delete, change and add files and rows of what `data:` lists."""

    def damage(self, roles: MachineRoles, name: str) -> None:
        """Run the steps of the custom disaster `name` on `roles`, the machines by role."""


@dataclass(frozen=True)
class DisasterTarget:
    """The swarm that a disaster hits: the machines' roles, and the user's stacks, objects and data."""

    roles: MachineRoles
    stacks: Sequence[str]
    state: ClusterState
    data: TrackedData | None = None
    registry: Registry | None = None
    victim: str = ""  # the machine that the drill names for this disaster

    @property
    def manager(self) -> Machine:
        """The machine through which the swarm is managed: the leader, while there is one."""
        candidates = self.roles.machines_for("leader") or self.roles.cluster.managers
        return candidates[0]

    @cached_property
    def running_cluster(self) -> Cluster:
        """The machines whose engines run, with the leader first. A backup may have left other engines stopped."""
        cluster = self.roles.cluster
        pids = cluster.on_each(dockerd_pids, cluster.machines)
        running = [machine for machine in cluster.machines if pids[machine.name]]
        leader_first = sorted(running, key=lambda machine: 0 if machine == self.manager else 1)
        return cluster.of_machines(leader_first)

    def object_names(self, kind: str) -> tuple[str, ...]:
        """The user's objects of one kind, without the built-in networks."""
        return tuple(each.name for each in self.state.objects_with_prefix(f"{kind}/") if each.name != "ingress")


def cause_disaster(disaster: DisasterName, target: DisasterTarget) -> MachineRoles:
    """Cause a disaster and return the new roles. Raises LabBroken if it has no effect or replacements cannot boot."""
    trace.begin_stage(Stage.BREAK)
    record_programs(target.roles)
    with trace.phase("disaster: {disaster}", disaster=disaster.value):
        try:
            return _DISASTERS[disaster](target) if isinstance(disaster, Disaster) else _run_custom(disaster, target)
        except ConditionNotMet as problem:
            text = message("the disaster could not be simulated: {why}", why=summarize_error(problem))
            raise LabBroken(text) from problem


def _run_custom(name: str, target: DisasterTarget) -> MachineRoles:
    """Run the drill's own steps. `pipeline.disaster_impact` confirms their effect once the swarm has settled."""
    assert target.data, "a drill tracks its data"
    target.data.damage(target.roles, name)
    return target.roles


def _lose_manager(target: DisasterTarget) -> MachineRoles:
    """Replace the named manager, or else the last follower. If it led, the role passes to its elected successor."""
    roles = _lose_machines(target, choose=lambda roles: roles.machines_for(target.victim or "followers")[-1:])
    if roles.leader in roles.replacement_names:
        with suppress(ConditionNotMet):  # a backup may have left another manager stopped
            return replace(roles, leader=wait_for_leader(roles.cluster, ELECTION_SECONDS).name)
    return roles


def _lose_worker(target: DisasterTarget) -> MachineRoles:
    """Replace the named worker, or else the one with the most volumes and bind mounts, preferring listed ones."""
    if not target.roles.cluster.workers:
        raise UsageProblem(message("worker-lost needs a worker. Set lab.workers."))
    data = target.data.baseline if target.data else DataBaseline()

    def count_listed_and_all_stores(worker: Machine) -> tuple[int, int]:
        stores = [each for each in data.stores if worker.name in (copy.machine for copy in data.original_copies(each))]
        listed_stores = [each for each in stores if each.is_listed]
        return len(listed_stores), len(stores)

    lost = target.victim or max(target.roles.cluster.workers, key=count_listed_and_all_stores).name
    return boot_replacements(target.roles, {lost: lost})  # the replacement keeps the name


def _remove_stack(target: DisasterTarget) -> MachineRoles:
    for name in reversed(target.stacks):  # a later stack may use an earlier one's network
        Stack(name, Path()).take_away(target.running_cluster)  # removes it by name, so it needs no Compose file
    return target.roles


def _remove_secrets(target: DisasterTarget) -> MachineRoles:
    if not target.object_names("secret"):
        raise UsageProblem(message("the disaster secrets-removed needs a swarm with secrets"))
    tasks = {each.name: each.fields["Spec"]["TaskTemplate"] for each in target.state.objects_with_prefix("service/")}
    services_with_secrets = [name for name, task in tasks.items() if task.get("ContainerSpec", {}).get("Secrets")]
    _remove_objects(target, "service", services_with_secrets)
    wait_for_no_orphans(target.running_cluster, target.manager)
    _remove_objects(target, "secret", target.object_names("secret"))
    return target.roles


def _remove_objects(target: DisasterTarget, kind: str, names: Sequence[str]) -> None:
    """Remove objects and wait until they are gone. Docker refuses to remove a network that is still in use."""
    poll = partial(_poll_objects_removed, target, kind, names)
    what = message("every {kind} is removed: {names:,}", kind=kind, names=names)
    target.roles.cluster.wait(what, poll, seconds=DISASTER_SECONDS)


def _poll_objects_removed(target: DisasterTarget, kind: str, names: Sequence[str]) -> Answer[None]:
    remaining = sorted(set(names) & set(list_object_names(target.manager.engine, kind)))
    if not remaining:
        return Done(None)
    reply = target.manager.engine.docker(kind, "rm", *remaining, why=message("the disaster"))
    return NotYet(reply.describe())


def _apply_bad_update(target: DisasterTarget) -> MachineRoles:
    engine = target.manager.engine
    names = target.object_names("service")
    # Update all tasks at once, without an automatic rollback.
    at_once = ("--update-parallelism=0", "--update-order=stop-first", "--update-failure-action=pause")
    modes = {each.name: each.fields["Spec"]["Mode"] for each in target.state.objects_with_prefix("service/")}
    for name in names:
        is_job = "Replicated" not in modes[name] and "Global" not in modes[name]
        rollout_options = () if is_job else at_once
        argv = ("--detach", "--no-resolve-image", f"--image={NO_SUCH_IMAGE}", *rollout_options, name)
        engine.docker("service", "update", *argv, why=message("the disaster")).or_raise()
    poll = partial(_poll_services_down, target, names)
    target.running_cluster.wait(message("no service runs its original image"), poll, seconds=DISASTER_SECONDS)
    return target.roles


def _poll_services_down(target: DisasterTarget, names: Sequence[str]) -> Answer[None]:
    answer = read_running_containers(target.running_cluster, target.manager)
    if not isinstance(answer, Done):
        return answer
    running = [name for name in names if answer.value.placement(name)]
    return NotYet(message("still running: {names:,}", names=running)) if running else Done(None)


def _leave_swarm(target: DisasterTarget) -> MachineRoles:
    cluster = target.running_cluster
    why = message("the disaster")

    def why_still_member(machine: Machine) -> Message:
        reply = swarm_state(machine.engine)
        return NO_MESSAGE if reply.matches("inactive") else reply.describe()

    for machine in reversed(cluster.machines):  # the leader leaves last
        reply = machine.engine.docker("swarm", "leave", "--force", why=why, timeout=60)
        if not reply.succeeded and not reply.refused("not part of a swarm", "context deadline exceeded"):
            reply.or_raise()  # not for a timeout: the wait below shows whether the machine has left
    what = message("every machine has left the swarm")
    cluster.wait_for_each(what, why_still_member, seconds=DISASTER_SECONDS, machines=cluster.machines)
    # A stopped engine cannot leave the swarm, so delete its state instead.
    stopped = [machine for machine in target.roles.cluster.machines if machine not in cluster.machines]
    cluster.on_each(lambda machine: machine.run(f"rm -rf {shlex.quote(machine.swarm_dir())}", why=why), stopped)
    return target.roles


def _lose_volumes(target: DisasterTarget) -> MachineRoles:
    assert target.data, "a drill tracks its data"
    target.data.wipe(target.roles.cluster)
    return target.roles


def _damage_data(target: DisasterTarget) -> MachineRoles:
    assert target.data, "a drill tracks its data"
    target.data.damage_listed_data(target.roles.cluster)
    return target.roles


def _lose_registry(target: DisasterTarget) -> MachineRoles:
    assert target.registry, "the preflight check requires one"
    _empty_registry(target)
    target.running_cluster.on_each(target.registry.remove_images_from, target.running_cluster.machines)
    return target.roles


def _lose_everything(target: DisasterTarget) -> MachineRoles:
    _empty_registry(target)
    replaced = _lose_machines(target, choose=lambda roles: roles.cluster.machines)
    if target.data:
        target.data.lose_shares(replaced.cluster)
    return replaced


def _empty_registry(target: DisasterTarget) -> None:
    if target.registry and target.data:
        target.registry.wipe()
        images = [each for each in target.data.baseline.images if each.startswith(f"{target.registry.name}/")]
        remaining = [image for image, image_id in target.registry.read_image_ids(images).items() if image_id]
        if remaining:
            raise ConditionNotMet(message("the registry still serves {images:,}", images=remaining))
        target.data.lost_images = frozenset(images)


def _lose_machines(
    target: DisasterTarget, *, choose: Callable[[MachineRoles], Sequence[Machine]], rename: bool = False
) -> MachineRoles:
    """Replace the machines that `choose` returns with empty ones, under new names if `rename` is set."""
    lost = choose(target.roles)
    if not lost:
        raise UsageProblem(message("no manager is eligible for this disaster"))
    # New names continue the numbering: manager4, manager5 and so on after three managers.
    first_number = len(target.roles.cluster.managers) + 1
    taken = {machine.hostname for machine in target.roles.cluster.machines}
    while any(f"manager{first_number + offset}" in taken for offset in range(len(lost))):
        first_number += 1
    new_names = {each.name: f"manager{n}" if rename else each.name for n, each in enumerate(lost, first_number)}
    return boot_replacements(target.roles, new_names)


def boot_replacements(roles: MachineRoles, replacement_names: Mapping[str, str]) -> MachineRoles:
    """Boot replacement machines. `replacement_names` maps old names to new ones."""
    lab = roles.cluster.lab
    lost = [machine for machine in roles.cluster.machines if machine.name in replacement_names]
    roles.cluster.disconnect(lost)
    new_plan = _plan_with_replacements(lab.plan(), replacement_names)
    vagrant.rebuild(lab, list(replacement_names), new_plan, roles.cluster.clock)
    # `Cluster.of` multiplies the timeouts by the lab's `pace`, its factor for slow machines. This clock already
    # includes that factor, so divide it out first.
    booted = Cluster.of(lab, replace(roles.cluster.clock, scale=roles.cluster.clock.scale / lab.plan().pace))
    survivors = {machine.name: machine for machine in roles.cluster.machines if machine not in lost}
    cluster = booted.of_machines([survivors.get(machine.name, machine) for machine in booted.machines])
    cluster.client_machine = roles.client  # the machine outside the swarm from which it is managed
    cluster.wait_engines([machine for machine in cluster.machines if machine.name not in survivors])
    return roles.with_replacements(cluster, roles.client, replacement_names)


def _plan_with_replacements(plan: Plan, replacement_names: Mapping[str, str]) -> Plan:
    prefix = plan.subnet.rsplit(".", 1)[0]
    nodes = []
    for node in plan.nodes:
        name = replacement_names.get(node.name, node.name)
        if name != node.name:
            number = int(name.removeprefix("manager"))
            node = replace(node, name=name, address=f"{prefix}.{NEW_ADDRESS_OFFSET + number}")  # noqa: PLW2901
        nodes.append(node)
    return replace(plan, nodes=tuple(nodes))


def _all_managers_but_one(roles: MachineRoles) -> Sequence[Machine]:
    return [machine for machine in roles.cluster.managers if machine.name != roles.any_follower]


_DISASTERS: Mapping[Disaster, Callable[[DisasterTarget], MachineRoles]] = {
    Disaster.STACK_REMOVED: _remove_stack,
    Disaster.SECRETS_REMOVED: _remove_secrets,
    Disaster.ONE_MANAGER_LOST: _lose_manager,
    Disaster.QUORUM_LOST: partial(_lose_machines, choose=_all_managers_but_one),
    Disaster.ALL_MANAGERS_LOST: partial(_lose_machines, choose=lambda roles: roles.cluster.managers),
    Disaster.NEW_MACHINES: partial(_lose_machines, choose=lambda roles: roles.cluster.managers, rename=True),
    Disaster.BAD_UPDATE: _apply_bad_update,
    Disaster.SWARM_LEFT: _leave_swarm,
    Disaster.VOLUMES_LOST: _lose_volumes,
    Disaster.DATA_DAMAGED: _damage_data,
    Disaster.EVERYTHING_LOST: _lose_everything,
    Disaster.REGISTRY_LOST: _lose_registry,
    Disaster.WORKER_LOST: _lose_worker,
}
