"""Find what a user's own deployment expects of production and the lab lacks, and say which line supplies it."""

import re
from collections.abc import Iterator, Mapping
from contextlib import suppress

from swarmdrill._internal.base.documents.yaml_lines import format_value
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.execution.roles import wait_for_leader
from swarmdrill._internal.execution.steps import StepRun
from swarmdrill._internal.lab.machines import network_policy, registry
from swarmdrill._internal.lab.machines.isolation import IsolatingProvider
from swarmdrill._internal.lab.swarm.api.lists import SERVICES, TASKS
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.workload.objects import list_object_names
from swarmdrill._internal.request.accept_rules import with_stack_prefixes
from swarmdrill._internal.request.drill_file import Drill
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.deployed import DeployedStack
from swarmdrill._internal.request.stacks.needs import find_needs
from swarmdrill._internal.request.stacks.resolved import Model

# Swarm lists each reason with a number of nodes. A node that is unavailable, or whose port is in use, may yet serve.
_NO_NODE = re.compile(r"no suitable node \((?!.*(not available|in use)).*(constraints not satisfied|missing plugin)")


def list_unmet_needs(drill: Drill, models: Mapping[str, Model], cluster: Cluster, failed: StepRun) -> list[Message]:
    """Return the likely causes of a failed deploy step. Raises LabBroken."""
    needs = [*_find_unknown_hosts(cluster, failed)]
    with suppress(ConditionNotMet):  # the step has left no leader
        leader = wait_for_leader(cluster)
        needs += _find_missing_objects(drill, models, leader)
        needs += find_unplaced_services(drill, models, cluster, leader)
    return needs


def find_unplaced_services(
    drill: Drill, models: Mapping[str, Model], cluster: Cluster, leader: Machine
) -> Iterator[Message]:
    """Yield an error for each service of the stacks for which Swarm finds no node."""
    services = {
        f"{name}_{key}": service for name, model in models.items() for key, service in model["services"].items()
    }
    names = {row["ID"]: row["Name"] for row in leader.engine.listed(SERVICES).rows()}
    may_fail = with_stack_prefixes(drill.judge.allow_failing, models)
    errors = {}
    for task in leader.engine.listed(TASKS.full_documents).documents():
        name, error = names.get(task["ServiceID"], ""), task["Status"].get("Err", "")
        is_waiting = task["DesiredState"] == "running" and task["Status"]["State"] == "pending"
        is_required = name in services and name not in may_fail and not placement.is_global(services[name])
        if is_waiting and is_required and _NO_NODE.search(error):
            errors[name] = error
    for name, error in sorted(errors.items()):
        yield message("{name}: {why}", name=name, why=error)
    if any("missing plugin" in error for error in errors.values()):
        yield message("For a volume that all nodes can mount, add {line}", line="lab: {shares: [{volume: NAME}]}")
    elif errors:
        nodes = placement.design_lab([services[name] for name in errors], len(cluster.managers), len(cluster.workers))
        yield message("Give the lab the nodes that production has, as in: {line}", line=_describe_nodes(nodes, cluster))


def _describe_nodes(nodes: placement.Nodes, cluster: Cluster) -> str:
    lab: Model = {}
    for role, present in (("manager", cluster.managers), ("worker", cluster.workers)):
        if (count := sum(name.startswith(role) for name in nodes)) > len(present):
            lab[f"{role}s"] = count
    lab["nodes"] = {}
    for name, node in nodes.items():
        if node:
            lab["nodes"][name] = placement.to_node_entry(node).model_dump(exclude_defaults=True)
    return f"lab: {format_value(lab)}"


def _find_missing_objects(drill: Drill, models: Mapping[str, Model], leader: Machine) -> Iterator[Message]:
    existing = {f"{kind}s": list_object_names(leader.engine, kind) for kind in ("network", "secret", "config")}
    missing: dict[str, list[str]] = {}
    for need in find_needs({name: DeployedStack(name, model, drill) for name, model in models.items()}):
        if need.kind in existing and need.name not in existing[need.kind]:
            missing.setdefault(need.kind, []).append(need.name)
    if missing:
        yield message(
            "The stacks use objects that no step has created. Create them in an earlier deploy step, or let the lab "
            "make them up: {line}",
            line=f"external: {format_value(missing)}",
        )


def _find_unknown_hosts(cluster: Cluster, failed: StepRun) -> Iterator[Message]:
    """Name the hosts that the failed step has both tried to reach and complained of."""
    provider = registry.provider_of_lab(cluster.lab)
    if not network_policy.has_firewall(cluster.lab) or not isinstance(provider, IsolatingProvider):
        return
    attempts = provider.blocked(cluster.lab.plan())
    names = {attempt.target.partition(":")[0] for attempt in attempts}
    last_lines = "\n".join(failed.result.output_tail.strip().splitlines()[-3:])
    hosts = sorted(name for name in names if re.search(rf"(?<![\w.-]){re.escape(name)}(?![\w-]|\.\w)", last_lines))
    if hosts:
        unnamed = [node.name for node in cluster.machines if node.hostname == node.name]
        nodes = {name: {"hostname": "NAME"} for name in unnamed or [f"worker{len(cluster.workers) + 1}"]}
        yield message(
            "The lab has no host {hosts:,}. Give each lab node the name by which your scripts know it: {line}",
            hosts=hosts,
            line=f"lab: {format_value({'nodes': nodes})}",
        )
