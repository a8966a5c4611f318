"""Interpret the `judge` section of drill.yaml, which names what a drill may do without.

In `judge.accept`, `KIND/NAME FIELD` names a field that a procedure may change, and `FINDING [NAME]` a loss.
"""

from collections.abc import Collection, Iterator, Mapping

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.volatile import IgnoredField
from swarmdrill._internal.request.accept_entries import is_loss_entry
from swarmdrill._internal.request.compose_file import ComposeFile
from swarmdrill._internal.request.drill_file import Drill, LoadedDrill

_SHORT_PATHS = {"replicas": "Spec.Mode.Replicated.Replicas", "labels": "Spec.Labels"}
_COMMON_FIELDS = "ID Version CreatedAt UpdatedAt Spec"
# The upper levels of `docker KIND inspect`. Newer engines may add fields, so an unknown one is only a warning.
_FIELDS_BY_PARENT = {
    "service": f"{_COMMON_FIELDS} PreviousSpec Endpoint UpdateStatus ServiceStatus JobStatus",
    "service.Spec": "Name Labels TaskTemplate Mode UpdateConfig RollbackConfig Networks EndpointSpec",
    "service.Spec.Mode": "Replicated Global ReplicatedJob GlobalJob",
    "service.Spec.Mode.Replicated": "Replicas",
    "service.Spec.TaskTemplate": "ContainerSpec PluginSpec NetworkAttachmentSpec Resources RestartPolicy Placement "
    "Networks LogDriver ForceUpdate Runtime",
    "cluster": f"{_COMMON_FIELDS} TLSInfo RootRotationInProgress DefaultAddrPool SubnetSize DataPathPort JoinTokens "
    "UnlockKey",
    "cluster.Spec": "Name Labels Orchestration Raft Dispatcher CAConfig TaskDefaults EncryptionConfig",
    "node": f"{_COMMON_FIELDS} Description Status ManagerStatus",
    "node.Spec": "Name Labels Role Availability",
    "secret": _COMMON_FIELDS,
    "secret.Spec": "Name Labels Data Driver Templating",
    "config": _COMMON_FIELDS,
    "config.Spec": "Name Labels Data Templating",
    "network": "Name Id Created Scope Driver EnableIPv4 EnableIPv6 IPAM Internal Attachable Ingress ConfigFrom "
    "ConfigOnly Containers Options Labels Peers Services Status",
}


def _parse_entry(entry: str) -> tuple[str, str, str]:
    """Split `service/app_db replicas` into the object's kind, its name and the field's full path."""
    subject, path = entry.split()
    kind, _, name = subject.partition("/")
    if kind == "node" and path.partition(".")[0] in _FIELDS_BY_PARENT["node.Spec"].split():
        path = f"Spec.{path}"  # as findings of earlier versions printed it
    return kind, name, _SHORT_PATHS.get(path, path)


def _list_field_entries(drill: Drill) -> dict[int, str]:
    """Return the entries that name a field, by their position."""
    return {number: entry for number, entry in enumerate(drill.judge.accept) if not is_loss_entry(entry)}


def accepted_losses(drill: Drill) -> set[str]:
    """Return the entries that name a loss, in every spelling that a finding may have."""
    stacks = drill.stack_names
    accepted: set[str] = set()
    for entry in filter(is_loss_entry, drill.judge.accept):
        finding, _, subject = entry.strip().partition(" ")
        if subject:
            accepted.update(f"{finding} {name}" for name in with_stack_prefixes([subject.strip()], stacks))
        else:
            accepted.add(finding)
    return accepted


def with_stack_prefixes(names: Collection[str], stacks: Collection[str]) -> set[str]:
    """Return each name as it is, and with each stack's prefix, which a drill file may omit."""
    return {*names, *(f"{stack}_{name}" for stack in stacks for name in names)}


def accepted_fields(drill: Drill, stacks: Collection[str]) -> tuple[IgnoredField, ...]:
    """Return the fields to leave out of comparisons. An object's name may lack its stack's prefix."""
    return tuple(
        IgnoredField(kind, path, "is listed in judge.accept", prefix + name)
        for kind, name, path in map(_parse_entry, _list_field_entries(drill).values())
        for prefix in ("", *(f"{each}_" for each in stacks if name))  # the cluster has no name
    )


def accepted_changes(drill: Drill) -> Iterator[NotChecked]:
    """Yield each accepted field for the certificate's list of what the drill did not check."""
    for entry in _list_field_entries(drill).values():
        yield NotChecked(entry, message("judge.accept allows it to change"))


def find_accept_errors(drill: LoadedDrill, stacks: Mapping[str, ComposeFile]) -> Iterator[Message]:
    """Yield an error for each entry that names an unknown service, or something that is not a field."""
    services = {service for stack in stacks.values() for service in stack.services}
    services |= {f"{stack_name}_{service}" for stack_name, stack in stacks.items() for service in stack.services}
    # Setup steps, or a stack that could not be read, may add services that are unknown here.
    knows_all_services = not drill.spec.has_setup_steps and len(stacks) == len(drill.spec.stack_names)
    for number, name in enumerate(drill.spec.judge.allow_failing):
        if knows_all_services and name not in services:
            text = message("There is no service {name}. Choose from {names:,}.", name=name, names=sorted(services))
            yield drill.file.error_at(("judge", "allow_failing", number), text).message
    for number, entry in _list_field_entries(drill.spec).items():
        kind, name, path = _parse_entry(entry)
        if kind == "service" and knows_all_services and name not in services:
            text = message("There is no service {name}. Choose from {names:,}.", name=name, names=sorted(services))
        elif not path[0].isupper():  # the Engine API's field names are capitalized
            text = message("{name} is no field. Write replicas, labels, or a path such as Spec.Mode.", name=path)
        else:
            continue
        yield drill.file.error_at(("judge", "accept", number), text).message


def find_unknown_fields(drill: LoadedDrill) -> Iterator[Message]:
    """Warn of each entry whose field does not exist, and which therefore accepts nothing."""
    for number, entry in _list_field_entries(drill.spec).items():
        kind, _, path = _parse_entry(entry)
        if path[0].isupper() and not _may_exist(kind, path):  # `find_accept_errors` refuses the others
            text = message(
                "A {kind} has no field {name}, so this entry accepts nothing. Copy the field's path from the finding.",
                kind=kind,
                name=path,
            )
            yield drill.file.error_at(("judge", "accept", number), text).message


def _may_exist(parent: str, path: str) -> bool:
    if not path or parent not in _FIELDS_BY_PARENT:
        return True
    field, _, rest = path.partition(".")
    return field.partition("[")[0] in _FIELDS_BY_PARENT[parent].split() and _may_exist(f"{parent}.{field}", rest)
