"""Derive a new drill.yaml from a running swarm."""

import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.init.discovery import find_stack
from swarmdrill._internal.commands.init.draft import Draft, probe_for
from swarmdrill._internal.commands.init.from_files import draft_from_files
from swarmdrill._internal.pipeline.swarm_snapshot import NodeSnapshot, SwarmSnapshot
from swarmdrill._internal.request.drill_file import NodeSection, is_node_address
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.placement import MAX_MANAGERS, MAX_WORKERS, lab_nodes
from swarmdrill._internal.request.stacks.resolved import Model
from swarmdrill._internal.request.stacks.substitutes import SSH_PORT


def draft_from_swarm(
    swarm: SwarmSnapshot, engine: str, stack_files: Sequence[Path], environment: Mapping[str, str] = {}
) -> Draft:
    """Return a drill whose lab resembles the swarm. Raises UsageProblem.

    `stack_files` are used only if the swarm has a single stack. Otherwise, each stack's file is found by its name.
    """
    if not swarm.stacks:
        raise UsageProblem(message("no stack is deployed on that swarm"))
    draft = _draft_stacks(swarm, stack_files, environment)
    services = [service for stack in draft.stacks.values() for service in stack.services.values()]
    manager_count = _count_managers(swarm, services)
    nodes = _describe_nodes(swarm, manager_count, services)
    draft.sections["lab"] = {
        "network": "isolated",
        "managers": manager_count,
        **({} if manager_count % 2 else {"even_managers": True}),
        "workers": len(nodes) - manager_count,
        "engine": engine,
        "autolock": swarm.autolock,
        "nodes": nodes,
    }
    draft.sections["upgrade"] = {"packages": swarm.packages} if swarm.packages else {}
    draft.hosts = [node.name for node in (*swarm.managers, *swarm.workers)]
    draft.smallest_lab = None
    external = draft.sections.setdefault("external", {})
    draft.sections["prepare"] = [{"run": line, "on": "manager1"} for line in _prepare_commands(draft, swarm)]
    # `prepare` creates the swarm's networks, because `external` cannot give them their options.
    if networks := [entry for entry in external.pop("networks", ()) if draft.interpolate(entry) not in swarm.networks]:
        external["networks"] = networks
    lab_size, swarm_size = len(nodes), len(swarm.managers) + len(swarm.workers)
    if lab_size < swarm_size:
        note = message("The lab represents {some} of the swarm's {count} nodes.", some=lab_size, count=swarm_size)
        draft.notes.append(note)
    if swarm.other_engines:
        note = message(
            "Every lab node gets Docker {engine}, but some of the swarm's nodes run {versions:,}.",
            engine=engine,
            versions=swarm.other_engines,
        )
        draft.notes.append(note)
    return draft


def _draft_stacks(swarm: SwarmSnapshot, stack_files: Sequence[Path], environment: Mapping[str, str]) -> Draft:
    """Describe the stacks by their files, which the lab deploys. Where one is missing or invalid, use the swarm."""
    files_by_stack = {name: _find_stack_files(name, swarm, stack_files) for name in swarm.stacks}
    existing = {name: files for name, files in files_by_stack.items() if all(map(Path.exists, files))}
    draft = Draft({"stacks": [], "lab": {}, "probes": [], "data": {}})
    if existing:
        with suppress(UsageProblem):  # `certify --check` reports the file
            draft = draft_from_files([*existing.values()], environment, [*existing])
    if draft.stacks.keys() == files_by_stack.keys():
        return draft
    stacks = [_stack_entry(name, *map(str, files)) for name, files in files_by_stack.items()]
    others = {key: value for key, value in draft.sections.items() if key not in ("stack", "stacks")}
    draft.sections = {"stacks": stacks, **others}
    draft.sections["probes"] = [probe_for(port, port) for port in swarm.ports if port != SSH_PORT]
    if volumes := {*swarm.volumes, *draft.sections["data"].get("volumes", ())}:
        draft.sections["data"]["volumes"] = sorted(volumes)
    return draft


def _stack_entry(name: str, file: str, *overrides: str) -> dict[str, object]:
    return {"name": name, "file": file, **({"overrides": list(overrides)} if overrides else {})}


def _count_managers(swarm: SwarmSnapshot, services: Sequence[Model]) -> int:
    """Return an odd number, unless a service cannot do without the last of an even number of managers."""
    count = min(len(swarm.managers), MAX_MANAGERS)
    if count % 2:
        return count
    entries = _describe_nodes(swarm, count - 1, services)
    declared = {name: NodeSection(**entry) for name, entry in entries.items()}
    nodes = lab_nodes(count - 1, len(entries) - (count - 1), declared)
    for service in services:
        if len(placement.eligible_nodes(service, nodes)) < placement.required_node_count(service):
            return count
    return count - 1


def _describe_nodes(swarm: SwarmSnapshot, manager_count: int, services: Sequence[Model]) -> dict[str, dict[str, Any]]:
    """Return `lab.nodes`, in which each lab node represents one real node."""
    workers = swarm.workers[:MAX_WORKERS]
    names = lab_nodes(manager_count, len(workers), declared={})
    tested_keys = {constraint.key for service in services for constraint in placement.constraints_of(service)}
    real_nodes = zip(names, (*swarm.managers[:manager_count], *workers), strict=True)
    return {name: _node_entry(name, node, tested_keys) for name, node in real_nodes}


def _node_entry(name: str, node: NodeSnapshot, tested_keys: Collection[str]) -> dict[str, Any]:
    """Return an entry of `lab.nodes`. Its address, or else its role, shows that it is not a guess."""
    entry: dict[str, Any] = {"hostname": node.name}
    if is_node_address(node.address):
        entry["address"] = node.address
    else:
        entry["role"] = name.rstrip("0123456789")
    if node.labels:
        entry["labels"] = _escape_dollars(node.labels)
    if attributes := {key: value for key, value in node.attributes.items() if key in tested_keys}:
        entry["attributes"] = _escape_dollars(attributes)
    return entry


def _escape_dollars(values: Mapping[str, str]) -> dict[str, str]:
    return {key.replace("$", "$$"): value.replace("$", "$$") for key, value in values.items()}


def _find_stack_files(stack: str, swarm: SwarmSnapshot, stack_files: Sequence[Path]) -> Sequence[Path]:
    """Return a stack's Compose file, then any overrides. If none exists, suggest the path `STACK.yaml`."""
    if len(swarm.stacks) == 1:
        with suppress(UsageProblem):
            return stack_files or find_stack(Path())  # the files that the user named, or those found here
    stems = (stack, f"stacks/{stack}", f"stack-{stack}", f"{stack}/compose", f"{stack}/docker-compose")
    paths = [Path(f"{stem}.{suffix}") for stem in stems for suffix in ("yaml", "yml")]
    return [next(filter(Path.exists, paths), paths[0])]


def _prepare_commands(draft: Draft, swarm: SwarmSnapshot) -> Iterator[str]:
    """Yield commands that create the networks, and placeholders for the secrets and configs that `external` lacks."""
    for name, attachable in swarm.networks.items():
        options = [*(["--attachable"] if attachable else []), *swarm.network_options.get(name, ())]
        yield shlex.join(["docker", "network", "create", "--driver=overlay", *options, name])
    for kind, names in (("secret", swarm.secrets), ("config", swarm.configs)):
        supplied = [draft.interpolate(entry) for entry in draft.sections["external"].get(f"{kind}s", ())]
        for name in names:
            if name not in supplied:
                yield f"echo a stand-in | {shlex.join(['docker', kind, 'create', name, '-'])}"
