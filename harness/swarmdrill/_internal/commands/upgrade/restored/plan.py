"""Decide which lab machine represents which node of a backed-up swarm.
A node without its own backup gets a stand-in: a new node with the same role, labels and availability.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from swarmdrill._internal.backup.inspector.objects import ObjectKind
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.commands.upgrade.preflight.facts import (
    Document,
    SwarmFacts,
    constraints,
    lookup,
    satisfies_constraints,
)
from swarmdrill._internal.commands.verify.plan import RestorePlan

MAX_MANAGERS, MAX_WORKERS = 7, 8


@dataclass(frozen=True)
class SwarmCopy:
    """The plan to copy a backed-up swarm into a lab."""

    restore_plan: RestorePlan
    nodes: Mapping[str, Document]  # the backed-up node that each lab machine represents, restored managers first
    facts: SwarmFacts = field(repr=False)  # the nodes and services that were read from the backups
    unlock_key: str = field(default="", repr=False)
    image_archives: tuple[Path, ...] = ()  # `docker save` archives with the services' images

    def count_nodes(self, role: str) -> int:
        return sum(machine_name.startswith(role) for machine_name in self.nodes)

    def active_service_ids(self) -> set[str]:
        """Return the services that have a task meant to be ready or running, in the newest backup."""
        states = (backup.state for backup in self.facts.backups if backup.state)
        newest = max(states, key=lambda state: state.index)  # by Raft log index
        tasks = (each.details for each in newest.of_kind(ObjectKind.TASK))
        return {str(each["service"]) for each in tasks if each["desired"] in ("ready", "running")}

    def describe_nodes(self) -> str:
        return ", ".join(f"{name}={hostname(node)}" for name, node in self.nodes.items())

    def coverage_notes(self) -> Iterator[Message]:
        """Yield a note on the nodes that the lab replaces with stand-ins, and on those that it omits."""
        hostnames = [hostname(node) for node in self.nodes.values()]
        if stand_ins := hostnames[len(self.restore_plan.members) :]:  # `members`: the restored managers, listed first
            yield message("the local state of {nodes:,} (new nodes with the same labels stand in)", nodes=stand_ins)
        if absent := [hostname(each) for each in self.facts.nodes if each not in self.nodes.values()]:
            yield message("nodes without a stand-in: {nodes:,}", nodes=sorted(absent))


def hostname(node: Document) -> str:
    return str(lookup(node, "Description.Hostname") or node["ID"])


def is_active(node: Document) -> bool:
    return bool(node["Spec"]["Availability"] == "active")


def assign_nodes(
    facts: SwarmFacts, restored_manager_ids: Sequence[str], workers: int | None = None
) -> dict[str, Document]:
    """Return the backed-up node that each lab machine represents, by machine name.

    `workers` is the number of workers to include. By default, a worker is included only if it lets another service run,
    has labels that no other included worker has, or is needed as a second node.
    Raises UsageProblem if no lab can represent the swarm.
    """
    unassigned = {each["ID"]: each for each in sorted(facts.nodes, key=hostname)}
    if any(node_id not in unassigned for node_id in restored_manager_ids):
        raise UsageProblem(message("A backed-up manager is no longer in the swarm. Leave its backup out."))
    restored_managers = [unassigned.pop(node_id) for node_id in restored_manager_ids]
    other_managers = [each for each in unassigned.values() if each["Spec"]["Role"] == "manager"]
    room_for_stand_ins = max(MAX_MANAGERS - len(restored_managers), 0)
    managers = restored_managers + other_managers[:room_for_stand_ins]
    all_workers = [each for each in unassigned.values() if each["Spec"]["Role"] == "worker"]
    chosen_workers = _choose_workers(facts, managers, all_workers, count=workers)
    if not any(map(is_active, (*managers, *chosen_workers))):
        raise UsageProblem(message("No lab node would accept tasks: all are drained or paused. Check --workers."))
    by_role = {"manager": managers, "worker": chosen_workers}
    return {f"{role}{number}": node for role, nodes in by_role.items() for number, node in enumerate(nodes, 1)}


def _choose_workers(
    facts: SwarmFacts, managers: Sequence[Document], workers: Sequence[Document], count: int | None
) -> list[Document]:
    """Choose workers one at a time, by the benefit that each adds. With `count=None`, stop when none adds any."""
    services_by_node = {  # the services whose placement constraints each node satisfies
        node["ID"]: {each["Spec"]["Name"] for each in facts.services if satisfies_constraints(node, constraints(each))}
        for node in (*managers, *workers)
    }
    # A worker whose status is down is a candidate too: a cold backup can record that status while the managers stop.
    candidates = [*filter(is_active, workers)]
    chosen: list[Document] = []

    def benefits(node: Document) -> tuple[int, bool, bool]:
        """Return what this worker would add to the nodes chosen so far, as a sort key: the most important first."""
        active = [*filter(is_active, managers), *chosen]
        runnable_services = {name for each in active for name in services_by_node[each["ID"]]}
        new_services = services_by_node[node["ID"]] - runnable_services
        has_new_labels = all(each["Spec"]["Labels"] != node["Spec"]["Labels"] for each in chosen)
        is_needed_for_overlay = len(active) < 2  # overlay traffic needs two nodes
        return len(new_services), has_new_labels, is_needed_for_overlay

    while candidates and len(chosen) < (MAX_WORKERS if count is None else count):
        # Of workers with equal benefits, prefer one that is not down.
        best = max(candidates, key=lambda node: (benefits(node), node["Status"]["State"] != "down"))
        if count is None and not any(benefits(best)):
            break
        candidates.remove(best)
        chosen.append(best)
    return sorted(chosen, key=hostname)
