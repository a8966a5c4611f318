"""Restore the user's backup in an isolated lab, and join stand-ins: new nodes that replace those without a backup."""

import json
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, done_if
from swarmdrill._internal.commands.upgrade.engines import DockerInstaller
from swarmdrill._internal.commands.upgrade.restored.plan import SwarmCopy
from swarmdrill._internal.commands.upgrade.restored.services import OnFailures, restart_services, start_services
from swarmdrill._internal.commands.verify.listening import Listener, nat_command
from swarmdrill._internal.commands.verify.plan import MANAGEMENT_PORT
from swarmdrill._internal.commands.verify.restore import restoring_managers
from swarmdrill._internal.execution import network
from swarmdrill._internal.execution.procedure import UserProcedure
from swarmdrill._internal.execution.roles import MachineRoles, wait_for_leader, wait_for_members
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.judge.observation import PROBE_SERVICE, Observation
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, READY_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.formation import join
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.views import read_manager_view
from swarmdrill._internal.members import conditions, membership
from swarmdrill._internal.observe.observer import read_node_ids, read_user_objects

_ROUTE_SCRIPT_PATH = "/usr/local/sbin/backup-addresses"
_SYSTEMD_DROP_IN = "/etc/systemd/system/docker.service.d/backup-addresses.conf"
_DATA_NOT_COVERED = message("volume data, plugins, standalone containers and updates in progress")
_SCRIPTS_NOT_COVERED = message("your backup scripts (the rollback restores a copy of the lab's managers)")
_TRAFFIC_NOT_COVERED = message(
    "requests to your services (failed requests and service outages are those of swarmdrill_probe)"
)


def restore_swarm_copy(
    swarm_copy: SwarmCopy, installer: DockerInstaller, on_failures: OnFailures = lambda _: None
) -> list[Message]:
    """Replace the lab's empty swarm with the user's. Return notes on what the rehearsal does not cover.

    Raises ConditionNotMet if the backup does not start, and LabBroken if the lab fails.
    """
    context, cluster = installer.context, installer.cluster
    # The first lab managers get the backups. Any further ones become stand-ins.
    backup_by_machine = dict(zip(cluster.managers, swarm_copy.restore_plan.members, strict=False))
    managers = [*backup_by_machine]  # only the restored ones
    # Isolate through the provider, outside the machines, so that replacement machines are isolated too.
    network.isolate(context.request.drill, cluster.lab)
    backup_addresses = {machine: backup.address for machine, backup in backup_by_machine.items()}
    listeners = {machine: backup.listener for machine, backup in backup_by_machine.items()}
    add_routes = partial(route_backup_addresses, backup_addresses=backup_addresses, listeners=listeners)
    installer.unlock_key = swarm_copy.unlock_key
    installer.prepare_replacement = add_routes  # a machine that is recreated later needs the routes too

    def adapt_network() -> None:  # `restoring_managers` calls this while Docker is stopped
        cluster.on_each(add_routes, context.roles.all_machines)
        cluster.on_each(use_lab_data_path_address, managers)

    cluster.on_each(Machine.wipe_engine, cluster.machines)  # discards the lab's own swarm
    # Pass the data path address again, because `swarm init` overwrites what `use_lab_data_path_address` has set.
    force_options = [f"--data-path-addr={managers[0].address}"] if swarm_copy.restore_plan.forces_cluster else None
    start_managers = partial(installer.start, managers)
    with restoring_managers(cluster, backup_by_machine, adapt_network, start_managers, force_options) as init_reply:
        if init_reply is not None:  # from `swarm init --force-new-cluster`
            init_reply.or_raise()
        poll_managers = partial(_poll_restored_managers, managers, swarm_copy)
        cluster.wait(message("the restored managers are ready"), poll_managers, seconds=ELECTION_SECONDS)
    with trace.phase("replace the other nodes with stand-ins"):
        _remove_absent_nodes(cluster.of_machines(managers), swarm_copy)
        stand_ins = [each for each in cluster.machines if each not in managers]
        _join_with_specs(cluster, {each: swarm_copy.nodes[each.name]["Spec"] for each in stand_ins})
    with trace.phase("adapt the services to the lab"):
        notes = start_services(cluster, swarm_copy, on_failures)
    context.assign_roles(MachineRoles.from_cluster(cluster, context.roles.client))
    return [*notes, *swarm_copy.coverage_notes(), _DATA_NOT_COVERED, _SCRIPTS_NOT_COVERED, _TRAFFIC_NOT_COVERED]


def use_lab_data_path_address(machine: Machine) -> None:
    """Make a restored, stopped manager use its lab address for overlay traffic."""
    # The kernel drops VXLAN packets that do not come from the address that their sender advertises.
    file = shlex.quote(f"{machine.swarm_dir()}/docker-state.json")
    settings = json.loads(machine.shell.quietly(f"cat {file}"))
    machine.shell.quietly(f"cat > {file}", json.dumps({**settings, "DataPathAddr": machine.address}))


def route_backup_addresses(
    machine: Machine, backup_addresses: Mapping[Machine, str], listeners: Mapping[Machine, Listener] | None = None
) -> None:
    """Make the managers' IPv4 addresses from the backup reachable on a machine, also after restarts."""
    listeners = listeners or {}
    # Each manager adds its old address to its lab interface (`device`), and the others route that address to it.
    lines = [f"device=$(ip -oneline -4 address | awk '$4 ~ \"^{machine.address}/\" {{ print $2 }}')"]
    if original := backup_addresses.get(machine):  # it may listen only there, so redirect its lab address to it
        listener = listeners.get(machine, Listener())
        target = listener.forwarded_port[1] if listener.forwarded_port else original
        lines += [
            f'ip address replace {original}/32 dev "$device"',
            *listener.setup_commands(original),
            nat_command(f"PREROUTING -d {machine.address} -p tcp --dport {MANAGEMENT_PORT}", target),
        ]
    # Connections keep the lab's source address: the host would masquerade one that overlaps its Docker networks.
    for other, backup_address in backup_addresses.items():
        if other != machine:
            addresses = (backup_address, *listeners.get(other, Listener()).local_addresses)
            lines += (f"ip route replace {address}/32 via {other.address}" for address in addresses)
    machine.shell.quietly(f"cat > {_ROUTE_SCRIPT_PATH} && sh -e {_ROUTE_SCRIPT_PATH}", "\n".join(lines))
    unit = f"[Service]\nExecStartPre=/bin/sh -e {_ROUTE_SCRIPT_PATH}\n"
    machine.shell.quietly(f"cat > {_SYSTEMD_DROP_IN} && systemctl daemon-reload", unit)


def require_overlay_traffic(baseline: Observation) -> None:
    """Raise LabBroken if overlay traffic fails before the upgrade, because that would hide a later regression."""
    pings = (each for each in baseline.paths or () if each.network == PROBE_SERVICE and each.kind == "ping")
    if pairs := sorted({f"{each.source} -> {each.target}" for each in pings if not each.works}):
        text = message("Overlay traffic fails in the restored swarm before the upgrade: {pairs:,}", pairs=pairs)
        raise LabBroken(text)


def _poll_restored_managers(managers: Sequence[Machine], swarm_copy: SwarmCopy) -> Answer[Message]:
    view = read_manager_view(managers[0].engine)
    ready = {(each.id, each.hostname) for each in view.nodes if each.state == "ready"}
    expected = {(swarm_copy.nodes[each.name]["ID"], each.name) for each in managers}
    return done_if(view.describe(), holds=view.leader is not None and expected <= ready)


def _remove_absent_nodes(cluster: Cluster, swarm_copy: SwarmCopy) -> None:
    manager = cluster.managers[0]
    restored_ids = {each.node_id for each in swarm_copy.restore_plan.members}
    for node in (each for each in wait_for_members(cluster) if each.id not in restored_ids):
        what = message("{machine} is removed after its demotion", machine=node.hostname)
        if node.reachability:  # only managers have one
            manager.engine.typed(f"node demote {shlex.quote(node.id)}", why=what).or_raise()
        remove = partial(membership.remove, shlex.quote(node.id), through=manager, force=True)
        cluster.wait(what, partial(conditions.poll_reply, remove, lambda reply: reply.succeeded), seconds=READY_SECONDS)


def _join_with_specs(cluster: Cluster, specs: Mapping[Machine, Mapping[str, Any]]) -> None:
    """Join the machines, and give each the labels and the availability of its node spec."""
    manager = cluster.managers[0]
    for role in ("manager", "worker"):
        join(cluster, role, [each for each in specs if each.node.role == role], via_manager=manager)
    cluster.wait_ready()
    for machine, spec in specs.items():
        labels = (f"--label-add={name}={value}" for name, value in spec.get("Labels", {}).items())
        line = shlex.join(["node", "update", f"--availability={spec['Availability']}", *labels, machine.name])
        manager.engine.typed(line, why=message("update node {hostname}", hostname=machine.name)).or_raise()


def _readmit_workers(cluster: Cluster, new_ids: Mapping[str, str]) -> list[Machine]:
    """Make each worker join again whose new id the restored swarm does not know, and return those workers."""
    if not (workers := [each for each in cluster.workers if each.name in new_ids]):
        return []
    leader = wait_for_leader(cluster)
    nodes = read_user_objects(leader).objects_with_prefix("node/")
    entries, known_ids = {each.name: each for each in nodes}, {each.id for each in nodes}
    ids = read_node_ids(cluster)
    strangers = [each for each in workers if each.name in entries and ids.get(each.name) not in known_ids]
    for machine in strangers:
        membership.leave(machine).or_raise()
        membership.remove(entries[machine.name].id, through=leader, force=True).or_raise()
    _join_with_specs(cluster, {each: entries[each.name].fields["Spec"] for each in strangers})
    return strangers


@dataclass(frozen=True)
class AutoStartingProcedure:
    """Wraps a procedure (`steps`), and after its restore starts and unlocks the managers, so no node needs the key."""

    steps: UserProcedure
    installer: DockerInstaller
    baseline: Observation

    def backup(self, roles: MachineRoles) -> tuple[StepRun, ...]:
        return self.steps.backup(roles)

    def restore(self, roles: MachineRoles) -> tuple[StepRun, ...]:
        return self._resume_swarm(self.steps.restore(roles))

    def _resume_swarm(self, runs: tuple[StepRun, ...]) -> tuple[StepRun, ...]:
        cluster = self.installer.cluster
        services = self.baseline.services or {}
        self.installer.start(cluster.managers)
        repairs = self.installer.actions.repairs
        if workers := _readmit_workers(cluster, self.installer.rejoined):
            repairs.append(message("{machines:,} had to leave the swarm and join it again", machines=workers))
        # Tasks stopped with the engines. Only the restart policy `any` without a limit is sure to bring them back.
        may_stay_down = (name for name, each in services.items() if each.running and not each.always_restarts)
        if needing_restart := [name for name in may_stay_down if name != PROBE_SERVICE]:  # the monitor restarts that
            cluster.wait_ready()
            restart_services(cluster, needing_restart)
            repairs.append(message("`docker service update --force` restarted {services:,}", services=needing_restart))
        return runs
