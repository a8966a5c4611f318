"""Read a swarm from manager backups, converting SwarmKit's objects to the format of the Engine API."""

from collections.abc import Sequence
from datetime import UTC, datetime
from typing import Any

from google.protobuf.message import DecodeError

from swarmdrill._internal.backup.inspector.backup_set import assess_backup_set
from swarmdrill._internal.backup.inspector.identity import PRIVATE_KEY_FILE
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect
from swarmdrill._internal.backup.inspector.keys import read_keys
from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.backup.inspector.replay import Replay, parse_snapshots
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.backup.layout import SNAPSHOTS
from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.upgrade.preflight.facts import Document, SwarmFacts, lookup, subnets
from swarmdrill._internal.commands.upgrade.preflight.sources.swarmkit import decode_object

_OBJECT_TYPES = {
    ObjectKind.NODE: "Node",
    ObjectKind.SERVICE: "Service",
    ObjectKind.NETWORK: "StoredNetwork",
    ObjectKind.VOLUME: "StoredVolume",
}


def read_backups(directories: Sequence[StateFiles], unlock_keys: Sequence[bytes] = ()) -> SwarmFacts:
    """Return facts about the swarm in the backup with the highest Raft index; empty ones if all are damaged.

    Raises UsageProblem if none can be read for another reason, such as a missing unlock key.
    """
    inspected = [(files, inspect(files, datetime.now(UTC), unlock_keys=unlock_keys)) for files in directories]
    backups = [backup for _, backup in inspected]
    readable = [(files, backup.state) for files, backup in inspected if backup.state]
    if not readable:
        return facts_for_unreadable_backups(backups)
    files, state = max(readable, key=lambda files_and_state: files_and_state[1].index)
    keys = read_keys(files.contents.get(PRIVATE_KEY_FILE, b""), unlock_keys)
    intact_snapshots, _ = parse_snapshots(files.files_in(SNAPSHOTS))
    encoded_objects = Replay(files.log, intact_snapshots, keys).protobuf_messages()

    def decode(stored: StoredObject) -> Any:
        try:
            return decode_object(_OBJECT_TYPES[stored.kind], encoded_objects[stored.kind, stored.id])
        except (DecodeError, ValueError) as error:
            raise UsageProblem(message("the backup cannot be read: {why:;}", why=[stored.name, str(error)])) from None

    backup_set = assess_backup_set(inspected, unlock_keys)  # whether the backups fit together
    return SwarmFacts(
        nodes=[node_document(each, decode(each)) for each in state.of_kind(ObjectKind.NODE)],
        services=[service_document(each, decode(each)) for each in state.of_kind(ObjectKind.SERVICE)],
        networks=[_network_document(each, decode(each)) for each in state.of_kind(ObjectKind.NETWORK)],
        source=message("backup"),
        cluster_volume_names=[each.name for each in state.of_kind(ObjectKind.VOLUME)],
        backups=backups,
        backups_agree=backup_set is None or backup_set.is_restorable_together,
        cluster_volumes=[_volume_document(each, decode(each)) for each in state.of_kind(ObjectKind.VOLUME)],
        state_bytes=sum(map(len, encoded_objects.values())),
    )


def facts_for_unreadable_backups(backups: Sequence[Inspection]) -> SwarmFacts:
    """Return empty facts if a backup is damaged. Raise UsageProblem if the backups are unreadable for other reasons."""
    if any(each.fatal for each in backups):  # `fatal` lists the damage that prevents a restore
        return SwarmFacts(nodes=(), services=(), networks=(), source=message("backup"), backups=backups)
    if any(each.locked for each in backups):
        raise UsageProblem(message("the swarm is locked: give its unlock key (--unlock-key-file, --ask-unlock-key)"))
    why = [message("{backup}: {why:,}", backup=each.name, why=[one.what for one in each.findings]) for each in backups]
    raise UsageProblem(message("the backup cannot be read: {why:;}", why=why))


def node_document(node: StoredObject, decoded: Document) -> Document:
    return {
        "ID": node.id,
        "Spec": {"Role": node.details["role"], "Availability": node.details["availability"], "Labels": node.labels},
        "Status": {"State": node.details["state"]},
        "Description": {"Hostname": node.name, "Engine": {"EngineVersion": node.details["engine"]}},
        # Reachability is not stored, but a manager that misses its heartbeats is marked as down.
        "ManagerStatus": {"Reachability": "unreachable" if node.details["state"] == "down" else "reachable"},
        **decoded,  # the fields read from the protobuf message replace the defaults above
    }


def service_document(service: StoredObject, decoded: Document) -> Document:
    spec = {"Name": service.name, "Labels": service.labels, **decoded.get("Spec", {})}
    mode_settings = spec.pop("ReplicatedJob", {"Replicas": service.details.get("replicas")})  # moved under Mode
    mode_key = str(service.details["mode"]).title().replace(" ", "")  # "replicated job" is ReplicatedJob in the API
    spec["Mode"] = {mode_key: mode_settings}
    # SwarmKit stores the process limit in the container, but the API shows it under the resource limits.
    container = lookup(spec, "TaskTemplate.ContainerSpec") or {}
    if pids := container.pop("PidsLimit", 0):
        spec["TaskTemplate"].setdefault("Resources", {}).setdefault("Limits", {})["Pids"] = pids
    return {**decoded, "Spec": spec}


def _network_document(network: StoredObject, decoded: Document) -> Document:
    # Like the API, prefer what the leader has allocated to what the user requested.
    ipam_driver = lookup(decoded, "IPAM.Driver" if "IPAM" in decoded else "Spec.IPAM.Driver") or {}
    pools = lookup(decoded, "IPAM.Config" if subnets(decoded) else "Spec.IPAM.Config")
    return {
        **decoded.get("Spec", {}),
        "Id": network.id,
        "Name": network.name,
        "Labels": network.labels,
        "Scope": "local" if network.is_predefined else "swarm",
        "Driver": network.details["driver"],
        "Options": lookup(decoded, "DriverState.Options") or lookup(decoded, "Spec.Driver.Options"),
        "IPAM": {"Driver": ipam_driver.get("Name"), "Options": ipam_driver.get("Options"), "Config": pools},
        "ConfigFrom": {"Network": lookup(decoded, "Spec.ConfigFrom")},
    }


def _volume_document(volume: StoredObject, decoded: Document) -> Document:
    return {
        "Name": volume.name,
        "Labels": volume.labels,
        "Driver": lookup(decoded, "Spec.Driver.Name"),
        "Options": lookup(decoded, "Spec.Driver.Options"),
        "ClusterVolume": decoded,
    }
