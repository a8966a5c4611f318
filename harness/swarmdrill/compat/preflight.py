"""Legacy API: build the input of the upgrade preflight checks from backups that are already parsed (`Inspection`)."""

from collections.abc import Sequence

from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.backup.inspector.objects import ObjectKind
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.facts import SwarmFacts
from swarmdrill._internal.commands.upgrade.preflight.sources.backup import (
    facts_for_unreadable_backups,
    node_document,
    service_document,
)


def of_backups(backups: Sequence[Inspection]) -> SwarmFacts:
    """Return the newest backup's nodes, services (without task templates), networks and volumes.

    Raises UsageProblem if the backup is locked.
    """
    states = [each.state for each in backups if each.state]
    if not states:
        return facts_for_unreadable_backups(backups)
    state = max(states, key=lambda each: each.index)
    nodes = [node_document(each, decoded={}) for each in state.of_kind(ObjectKind.NODE)]
    services = [service_document(each, decoded={}) for each in state.of_kind(ObjectKind.SERVICE)]
    networks = []
    for network in state.of_kind(ObjectKind.NETWORK):
        subnets = str(network.details["subnets"]).split(", ")
        networks.append({"Name": network.name, "IPAM": {"Config": [{"Subnet": subnet} for subnet in subnets]}})
    volumes = [each.name for each in state.of_kind(ObjectKind.VOLUME)]
    return SwarmFacts(
        nodes, services, networks, source=message("backup"), cluster_volume_names=volumes, backups=backups
    )
