"""Compare the objects (services, networks, secrets, configs) and node settings of two swarm states."""

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.differences import Difference
from swarmdrill._internal.judge.object_changes import advise_on_changes, describe_changes, find_changes
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.state import VXLAN_ID_OPTION, ClusterState, SwarmObject
from swarmdrill._internal.judge.swarm_settings import list_rotated_fields
from swarmdrill._internal.judge.volatile import IgnoredField

_FIELDS_SET_AT_CREATION = (  # each has a kind of object (empty for all), a path, and why it is ignored
    IgnoredField("", "ID", "is random"),
    IgnoredField("", "Id", "is random"),
    IgnoredField("", "CreatedAt", "is the time of its creation"),
    IgnoredField("service", "Endpoint", "has addresses that are allocated again"),
    IgnoredField("network", f"Options.{VXLAN_ID_OPTION}", "is allocated again"),
    IgnoredField("network", "IPAM", "has a subnet that is allocated again"),
)
_MAX_FIELDS_SHOWN = 3
_RECREATED_ADVICE = message(
    "An object keeps its ID only if it comes from the swarm's saved state. If your procedure is meant to create it "
    "again, set judge.ids to any."
)
_LEFT_IN_PLACE_ADVICE = message(
    "A backup must leave the swarm's objects in place. Remove whatever it creates, and create again whatever it "
    "removes, even after an error (use a shell trap)."
)


def compare_states(before: ClusterState, after: ClusterState, *, same_ids: bool) -> Iterator[Reason]:
    """Report each lost, changed or new object, except nodes. Without `same_ids`, objects may have been recreated."""
    rotated = list_rotated_fields(before, after)
    old_objects = _comparable_fields(before.without(rotated), same_ids=same_ids)
    new_objects = _comparable_fields(after.without(rotated), same_ids=same_ids)
    for name, old_fields in old_objects.items():
        if name not in new_objects:
            text = message("{object} is lost", object=name)
            yield Reason(Cause.OBJECTS_LOST, text, evidence=_describe_same_kind(name, old_objects, new_objects))
        elif changes := find_changes(name, old_fields, new_objects[name]):
            reason = _report_changes(changes)
            if _has_new_id(old_fields, new_objects[name]):
                text = message("{object} was recreated with a different ID", object=name)
                reason = replace(reason, text=text, specific_advice=_RECREATED_ADVICE)
            yield reason
    for name in sorted(new_objects.keys() - old_objects.keys()):
        text = message("{object} did not exist at backup time", object=name)
        yield Reason(Cause.OBJECTS_EXTRA, text, evidence=_describe_same_kind(name, old_objects, new_objects))


def find_rotated_credentials(before: ClusterState, after: ClusterState) -> Iterator[Reason]:
    """Report the rotations that `compare_states` allows, for callers that have run none of the user's steps."""
    paths = [each.path for each in list_rotated_fields(before, after)]
    for old, new in zip(before.objects_with_prefix("cluster"), after.objects_with_prefix("cluster"), strict=False):
        changes = find_changes(str(old), old.fields, new.fields)
        if rotated := [each for each in changes if any(each.affects_field(f"{old} {path}") for path in paths)]:
            yield _report_changes(rotated)


def with_credentials_of(state: ClusterState, later: ClusterState) -> ClusterState:
    """Return `state` with the cluster object of `later`, unless more than its credentials differ."""
    old, new = (ClusterState(each.objects_with_prefix("cluster")) for each in (state, later))
    if any(compare_states(old, new, same_ids=True)):
        return state
    return replace(state, objects=tuple(new.objects[0] if each.kind == "cluster" else each for each in state.objects))


def _describe_same_kind(name: str, before: Collection[str], now: Collection[str]) -> tuple[str, ...]:
    """Return two lines of evidence: the objects of the same kind as `name` at the backup, and now."""
    kind = name.partition("/")[0] + "/"
    names_before = sorted(each for each in before if each.startswith(kind)) or [message("none")]
    names_now = sorted(each for each in now if each.startswith(kind)) or [message("none")]
    return message("at the backup: {objects:,}", objects=names_before), message("now: {objects:,}", objects=names_now)


def _comparable_fields(state: ClusterState, *, same_ids: bool) -> Mapping[str, Mapping[str, Any]]:
    """Return each object's fields by `kind/name`. Without `same_ids`, drop what changes when an object is recreated."""
    names_by_id = {each.id: str(each) for each in state.objects}  # to compare references by name, not by id
    non_nodes = [each for each in state.objects if each.kind != "node"]
    if same_ids:
        return {str(each): each.fields for each in non_nodes}
    recreated = ClusterState(tuple(non_nodes)).without(_FIELDS_SET_AT_CREATION)
    # For the cluster, compare only settings such as auto-lock: the rest is new, or `find_lost_settings` has it.
    return {
        str(each): {"Spec": each.fields.get("Spec")}
        if each.kind == "cluster"
        else _replace_ids(each.fields, names_by_id)
        for each in recreated.objects
    }


def _replace_ids(value: Any, names_by_id: Mapping[str, str]) -> Any:
    if isinstance(value, Mapping):
        return {key: _replace_ids(each, names_by_id) for key, each in value.items()}
    if isinstance(value, list):
        return [_replace_ids(each, names_by_id) for each in value]
    return names_by_id.get(value, value) if isinstance(value, str) else value


def _has_new_id(before: Mapping[str, Any], now: Mapping[str, Any]) -> bool:
    return any(before.get(key) != now.get(key) for key in ("ID", "Id"))  # networks spell it `Id`


def _report_changes(changes: Sequence[Difference], machine: str = "") -> Reason:
    lines = describe_changes(changes)
    shown, omitted = lines[:_MAX_FIELDS_SHOWN], lines[_MAX_FIELDS_SHOWN:]
    text = message("{changes:;}", changes=shown)
    if omitted:
        text = message("{changes:;}; and {number} more fields", changes=shown, number=len(omitted))
    advice = advise_on_changes(changes)
    return Reason(Cause.OBJECTS_CHANGED, text, machine, evidence=tuple(lines), specific_advice=advice)


def find_backup_side_effects(
    before: ClusterState, after: ClusterState, backup_number: int, *, same_ids: bool = True
) -> Iterator[Reason]:
    """Report each change to the swarm's objects, node settings or members that taking a backup caused."""
    member_changes = _find_member_changes(before, after)
    node_changes = _compare_node_specs(before, after, former_names={})
    for reason in (*compare_states(before, after, same_ids=same_ids), *node_changes, *member_changes):
        text = message("backup {number}: {change}", number=backup_number, change=reason.text)
        advice = _LEFT_IN_PLACE_ADVICE if reason.cause in (Cause.OBJECTS_LOST, Cause.OBJECTS_EXTRA) else None
        yield replace(
            reason, cause=Cause.CHANGED_THE_SWARM, text=text, specific_advice=advice or reason.specific_advice
        )


def find_new_members(
    before: ClusterState, now: ClusterState, replaced_machines: Collection[str] = ()
) -> Iterator[Message]:
    """Describe nodes that are new or have a new id (swarmkit#2284), except those replaced on purpose."""
    known_ids = {each.id for each in before.objects_with_prefix("node/")}
    for node in now.objects_with_prefix("node/"):
        if node.id not in known_ids and node.name not in replaced_machines:
            yield message("{machine} has a new node ID, {id}", machine=node.name, id=node.id)


def _find_member_changes(before: ClusterState, after: ClusterState) -> Iterator[Reason]:
    counts_before = Counter(node.name for node in before.objects_with_prefix("node/"))
    counts_after = Counter(node.name for node in after.objects_with_prefix("node/"))
    for name in sorted(counts_before.keys() | counts_after.keys()):
        was, now = counts_before[name], counts_after[name]
        if was != now:
            text = message("{machine} is listed {now} times instead of {was}", machine=name, was=was, now=now)
            yield Reason(Cause.NODES_LOST, text, name)


def find_node_changes(before: ClusterState, after: ClusterState, former_names: Mapping[str, str]) -> Iterator[Reason]:
    """Report nodes whose role or labels changed. `former_names` maps a replaced machine's new name to its old one."""
    return _compare_node_specs(before, after, former_names, ignored_fields=("Availability",))


def _compare_node_specs(
    before: ClusterState, after: ClusterState, former_names: Mapping[str, str], ignored_fields: Sequence[str] = ()
) -> Iterator[Reason]:
    def spec_of(node: SwarmObject) -> Mapping[str, Any]:
        spec = node.fields.get("Spec", {})
        return {"Spec": {name: value for name, value in spec.items() if name not in ignored_fields}}

    old_specs = {each.name: spec_of(each) for each in before.objects_with_prefix("node/")}
    for node in after.objects_with_prefix("node/"):
        old_spec = old_specs.get(former_names.get(node.name, node.name))
        if old_spec is not None and (changes := find_changes(str(node), old_spec, spec_of(node))):
            yield _report_changes(changes, node.name)
