"""Read the stacks of a drill file for the check without a lab."""

from collections.abc import Mapping
from copy import deepcopy
from dataclasses import replace

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts, constraints
from swarmdrill._internal.commands.upgrade.preflight.sources.lab import with_shared_storage
from swarmdrill._internal.commands.upgrade.preflight.sources.stack import describe_stack
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.declared import DeclaredData
from swarmdrill._internal.request.drill_file import LoadedDrill
from swarmdrill._internal.request.stacks import placement
from swarmdrill._internal.request.stacks.loading import interpolated_nodes, load_stack


def read_drill_stacks(drill: LoadedDrill, environment: Mapping[str, str]) -> list[SwarmFacts]:
    """Describe the stacks with their overrides and the drill's variables. Raises UsageProblem."""
    if drill.spec.deploy:
        text = message(
            "Only a lab shows what these steps deploy. Rehearse the upgrade with --from, which also runs this check, "
            "or check the running swarm with --check-context."
        )
        raise drill.file.error_at(("deploy",), text)
    stacks = {entry.name: load_stack(drill, entry, environment) for entry in drill.spec.all_stacks}
    return describe_drill_stacks(drill, stacks)


def describe_drill_stacks(drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> list[SwarmFacts]:
    """Describe the stacks as one source, if there are any. Several are told apart by the prefixes of their objects."""
    described = {name: describe_stack(stack) for name, stack in stacks.items()}
    if drill.spec.lab.share_paths:
        declared = DeclaredData(drill, stacks)
        described = {name: with_shared_storage(facts, declared) for name, facts in described.items()}
    if len(described) <= 1:
        return [*described.values()]
    parts = [_with_prefix(f"{name}_", facts) for name, facts in described.items()]
    swarm = SwarmFacts(
        nodes=(),
        services=[service for part in parts for service in part.services],
        networks=[network for part in parts for network in part.networks],
        source=drill.file.path.name,
        unresolved_settings=[setting for part in parts for setting in part.unresolved_settings],
        services_with_env_file=[name for part in parts for name in part.services_with_env_file],
        external_volumes=sorted({name for part in parts for name in part.external_volumes}),
    )
    return [swarm]


def with_declared_pins(facts: SwarmFacts, drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> SwarmFacts:
    """Note the services whose constraints select one entry of `lab.nodes`."""
    nodes = placement.lab_nodes(placement.MAX_MANAGERS, placement.MAX_WORKERS, interpolated_nodes(drill.spec, stacks))
    pinned = []
    for service in facts.services:
        model = {"deploy": {"placement": {"constraints": constraints(service)}}}
        if placement.host_selectors(model) and len(placement.eligible_nodes(model, nodes)) == 1:
            pinned.append(service["Spec"]["Name"])
    return replace(facts, pinned_services=pinned)


def _with_prefix(prefix: str, facts: SwarmFacts) -> SwarmFacts:
    """Name a stack's services, networks and volumes as `docker stack deploy` does."""
    services = deepcopy(facts.services)
    for service in services:
        spec = service["Spec"]
        spec["Name"] = prefix + spec["Name"]
        for attachment in spec["TaskTemplate"]["Networks"]:
            attachment["Target"] = prefix + attachment["Target"]
        for mount in spec["TaskTemplate"]["ContainerSpec"]["Mounts"]:
            if mount["Type"] == "volume" and mount["Source"] and mount["Source"] not in facts.external_volumes:
                mount["Source"] = prefix + mount["Source"]
    networks = []
    for network in facts.networks:
        name = network["Name"] if network.get("External") else prefix + network["Name"]
        networks.append({**network, "Id": prefix + network["Id"], "Name": name})
    return replace(
        facts,
        services=services,
        networks=networks,
        unresolved_settings=[f"{setting} ({prefix.removesuffix('_')})" for setting in facts.unresolved_settings],
        services_with_env_file=[prefix + name for name in facts.services_with_env_file],
    )
