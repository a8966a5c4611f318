"""Unmount the shares on the nodes where the backup runs. Containers that are running keep their mounts."""

import shlex
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import PurePosixPath

from swarmdrill._internal.base.errors import LabBroken
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.certify.faults.injection import CannotInject, Injection, Injector, NotApplicable
from swarmdrill._internal.commands.certify.faults.repair import Operator
from swarmdrill._internal.data.containers import RunningContainer, running_containers
from swarmdrill._internal.lab.servers.shares import mount_shares
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.pipeline.context import Deployment, DrillContext


def plan_unmounted_shares(deployment: Deployment, operator: Operator) -> list[Injector]:
    """Return an injector for each share, because a backup may check only one of them. Raises NotApplicable."""
    paths = deployment.context.spec.lab.share_paths
    if not paths:
        raise NotApplicable(message("It needs a path in lab.shares"))
    return [partial(_unmounted, deployment, operator, path) for path in paths]


def _find_backup_nodes(deployment: Deployment) -> Sequence[Machine]:
    """Return the nodes on which the backup may read a share. The client is the file server, and keeps its disk."""
    context = deployment.context
    running = {name for name, each in (deployment.baseline.services or {}).items() if each.running}
    runs = (each for each in context.step_runner.runs if each.phase == "backup")
    steps = [each.step for each in runs if not (each.service in running and each.step.run)]
    if not steps:
        raise CannotInject(message("The backup runs in a container that keeps the mounts with which it started"))
    machines = {machine for each in steps for machine in context.roles.machines_for(each.on)}
    # A step on the client may reach any node by ssh, and a job may start on any.
    may_run_anywhere = context.roles.client in machines or any(each.service for each in steps)
    return [each for each in context.cluster.machines if may_run_anywhere or each in machines]


@contextmanager
def _unmounted(deployment: Deployment, operator: Operator, path: str) -> Iterator[Injection]:
    context, nodes = deployment.context, _find_backup_nodes(deployment)
    restarted: list[str] = []
    with ExitStack() as repairs:
        repairs.callback(operator.restart_stopped_services, restarted)
        for node in nodes:
            repairs.callback(_mount_again, context, node, path, _list_tasks_on_share(context, node, path), restarted)
            node.run(f"umount --lazy {shlex.quote(path)}", why=message("the fault"))
            if _is_mounted(node, path):
                raise LabBroken(message("{path} is still mounted on {machine}", path=path, machine=node))
        yield Injection(message("{path} was not mounted on {machines:,}", path=path, machines=nodes))


def _mount_again(
    context: DrillContext, node: Machine, path: str, earlier: Sequence[RunningContainer], restarted: list[str]
) -> None:
    """End the fault. Kill the tasks that started on the bare mount point, and add their services to `restarted`."""
    if _is_mounted(node, path):  # the backup has mounted it
        return
    mount_shares(context.cluster, node)
    earlier_ids = {each.id for each in earlier}
    if stale := [each for each in _list_tasks_on_share(context, node, path) if each.id not in earlier_ids]:
        node.engine.docker("kill", *(each.id for each in stale), why=message("restart the service"))
        restarted += (each.service for each in stale)


def _is_mounted(node: Machine, path: str) -> bool:
    return not node.run(f"mountpoint -q {shlex.quote(path)}", check=False).exit_status


def _list_tasks_on_share(context: DrillContext, node: Machine, path: str) -> list[RunningContainer]:
    mounts = context.declared.mounts
    services = {each.service for each in mounts if PurePosixPath(each.bound_path or each.name).is_relative_to(path)}
    return [each for each in running_containers(node) if each.service in services]
