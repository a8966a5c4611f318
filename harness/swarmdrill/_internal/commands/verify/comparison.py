"""Compare each restored manager's objects with those in the backup, by id."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.base.errors import ConditionNotMet
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message, summarize_error
from swarmdrill._internal.commands.verify.report import RestoredAs, RestoredObject
from swarmdrill._internal.execution.health import require_healthy_lab
from swarmdrill._internal.judge.attribution import MachineFault
from swarmdrill._internal.lab.swarm import listing
from swarmdrill._internal.lab.swarm.api import lists
from swarmdrill._internal.lab.swarm.api.lists import CONFIGS, NETWORKS, NODES, SECRETS, SERVICES, Document, Row
from swarmdrill._internal.lab.swarm.cluster import ELECTION_SECONDS, Cluster
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.replies import DaemonError, DaemonSilent, EngineRefused

# `verify` changes the machines' addresses and image tags on purpose, so these are no sign of a broken lab.
ISOLATION_FAULTS = (MachineFault.NETWORK, MachineFault.IMAGE)


def _version(document: Document) -> str:
    return str(document["Version"]["Index"])


def _image(service: Document) -> str:
    return str((service["Spec"]["TaskTemplate"].get("ContainerSpec") or {}).get("Image", ""))


def _replicas(service: Document) -> str:
    return str((service["Spec"]["Mode"].get("Replicated") or {}).get("Replicas", ""))


# A new leader rewrites nodes, networks, services and the cluster, so only secrets and configs keep their versions.
# List only these columns: whole documents would put environments and config contents in the trace.
LIST_ENDPOINTS: Mapping[ObjectKind, lists.ListEndpoint] = {
    ObjectKind.NODE: replace(NODES, columns={"ID": NODES.columns["ID"], "Name": NODES.columns["Hostname"]}),
    ObjectKind.SERVICE: replace(SERVICES, columns={**SERVICES.columns, "Image": _image, "Replicas": _replicas}),
    ObjectKind.SECRET: replace(SECRETS, columns={**SECRETS.columns, "Version": _version}),
    ObjectKind.CONFIG: replace(CONFIGS, columns={**CONFIGS.columns, "Version": _version}),
    ObjectKind.NETWORK: NETWORKS,
}


@dataclass(frozen=True)
class ManagerListing:
    node_id: str
    objects: Mapping[ObjectKind, Mapping[str, Row]]  # the objects that a restored manager lists, by kind and id


def list_manager_objects(cluster: Cluster) -> tuple[dict[str, ManagerListing], dict[str, Message]]:
    """Return the listings of the managers that answer within the deadline, and the errors of the others, by machine.

    Raises LabBroken if an engine was killed or hangs, which says nothing about the backup.
    """
    listings: dict[str, ManagerListing] = {}
    last_errors: dict[str, DaemonError] = {}

    def try_to_list(machine: Machine) -> Message:  # returns the error, or NO_MESSAGE once the listing is stored
        try:
            if machine.name not in listings:
                listings[machine.name] = _read_listing(machine)
        except DaemonError as problem:
            last_errors[machine.name] = problem
            return summarize_error(problem)
        last_errors.pop(machine.name, None)
        return NO_MESSAGE

    try:
        cluster.wait_for_each(message("every manager lists its objects"), try_to_list, seconds=ELECTION_SECONDS)
    except ConditionNotMet:
        require_healthy_isolated_lab(cluster)
        for problem in last_errors.values():
            if isinstance(problem, DaemonSilent) and not problem.is_connection_failure:  # the engine hangs
                raise problem from None
    errors = {name: summarize_error(problem) for name, problem in sorted(last_errors.items())}
    return dict(sorted(listings.items())), errors


def require_healthy_isolated_lab(cluster: Cluster) -> None:
    """Raise LabBroken if the lab may be why a manager does not answer."""
    require_healthy_lab(cluster, intended_faults=ISOLATION_FAULTS)


def _read_listing(machine: Machine) -> ManagerListing:
    engine = machine.engine
    objects: dict[ObjectKind, Mapping[str, Row]] = {}
    for kind, endpoint in LIST_ENDPOINTS.items():
        rows = engine.listed(endpoint, why=message("list every {kind}", kind=kind.value)).rows()
        objects[kind] = {row["ID"]: row for row in rows}
    # An engine that cannot read the swarm's state silently omits its networks (moby network_routes.go,
    # getNetworksList). The requests before and after the networks' do fail then, so the omission is noticed.
    swarm = listing.swarm_info(engine, why=message("read the node's swarm status"))
    cluster = swarm.get("Cluster")
    if swarm.get("Error") or not cluster:
        raise EngineRefused(engine.name, "info", swarm.get("Error") or swarm["LocalNodeState"])
    objects[ObjectKind.CLUSTER] = {cluster["ID"]: {"Name": cluster["Spec"]["Name"]}}
    return ManagerListing(swarm["NodeID"], objects)


def compare_objects(
    objects: Sequence[StoredObject], listings: Mapping[str, ManagerListing]
) -> Iterator[tuple[RestoredObject, Message]]:
    """Yield each backed-up object's state on the restored managers, with its problem (empty if it has none)."""
    for stored in objects:
        if stored.kind not in (*LIST_ENDPOINTS, ObjectKind.CLUSTER) or stored.is_predefined:  # such as tasks
            continue
        kind, name = stored.kind.value, stored.name or stored.id
        row_by_manager = {manager: listed.objects[stored.kind].get(stored.id) for manager, listed in listings.items()}
        rows = [row for row in row_by_manager.values() if row]
        changes = dict.fromkeys(change for row in rows for change in _describe_changes(stored, row))  # no duplicates
        if missing_on := [manager for manager, row in row_by_manager.items() if row is None]:
            state, summary = RestoredAs.LOST, message("lost")
            problem = message(
                "{kind} {name} was not restored with its ID {id} on {managers:,}",
                kind=kind,
                name=name,
                id=stored.id,
                managers=missing_on,
            )
        elif changes:
            state, summary = RestoredAs.CHANGED, message("{each:;}", each=changes)
            problem = message(
                "{kind} {name} was restored with changes: {changes:;}", kind=kind, name=name, changes=changes
            )
        else:
            state, summary, problem = RestoredAs.SAME, NO_MESSAGE, NO_MESSAGE
        yield RestoredObject(kind, name, stored.id, state, summary), problem


def _describe_changes(stored: StoredObject, row: Row) -> Iterator[Message]:
    backed_up_columns: dict[str, str | int] = {
        # A node that never reported before the backup has no stored name, so accept the one that it has now.
        "Name": stored.name or row["Name"],
        "Version": stored.version,
        "Image": stored.details.get("image", ""),
        "Replicas": stored.details.get("replicas", ""),
    }
    for column, backed_up in backed_up_columns.items():
        if column in row and row[column] != str(backed_up):  # each kind has only its columns in `LIST_ENDPOINTS`
            yield message("{field} was {was} and is now {now}", field=column.lower(), now=row[column], was=backed_up)
