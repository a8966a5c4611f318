"""Describe how one swarm object has changed, and advise on the fields that differ."""

import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.differences import Difference, find_differences

_MAX_ENTRIES = 6


def find_changes(name: str, before: Mapping[str, Any], now: Mapping[str, Any]) -> list[Difference]:
    """Return the fields that differ. Each environment variable is a field of its own."""
    changes: list[Difference] = []
    for each in find_differences(name, before, now):
        if each.path.endswith("ContainerSpec.Env"):
            old, new = (dict(line.partition("=")[::2] for line in lines or ()) for lines in (each.before, each.after))
            changes += find_differences(name, old, new, each.path)
        elif not _has_same_constraints(each):
            changes.append(each)
    return changes


def _has_same_constraints(change: Difference) -> bool:
    """Order, repetition and spaces around the operator have no effect, and `docker service update` sorts the list."""
    if not change.path.endswith("Placement.Constraints"):
        return False
    old, new = (
        {re.sub(r"\s*([=!]=)\s*", r"\1", each.strip(), count=1) for each in constraints or ()}
        for constraints in (change.before, change.after)
    )
    return old == new


def _variable_name(change: Difference) -> str:
    return change.path.partition("ContainerSpec.Env.")[2]


def describe_changes(changes: Sequence[Difference]) -> list[Message]:
    """Return a line for each field, and one for all environment variables, which has only their names."""
    lines = [each.describe_briefly() for each in changes if not _variable_name(each)]
    variables = [each for each in changes if _variable_name(each)]
    if not variables:
        return lines
    field = str(variables[0]).removesuffix(f".{_variable_name(variables[0])}")
    return [message("{field}: {changes:;}", field=field, changes=[*_describe_variables(variables)]), *lines]


def _describe_variables(changes: Sequence[Difference]) -> Iterator[Message]:
    names = defaultdict[str, list[str]](list)
    for each in changes:
        kind = "new" if each.before is None else {None: "missing", "": "empty"}.get(each.after, "changed")
        names[kind].append(_variable_name(each))
    descriptions = {
        "empty": message("now empty: {names:,}", names=names["empty"]),
        "missing": message("no longer set: {names:,}", names=names["missing"]),
        "changed": message("with another value: {names:,}", names=names["changed"]),
        "new": message("newly set: {names:,}", names=names["new"]),
    }
    return (text for kind, text in descriptions.items() if names[kind])


def advise_on_changes(changes: Sequence[Difference]) -> Message:
    """Say how to bring the fields back, and which entries of `judge.accept` allow the change instead."""
    entries = ", ".join(f'"{each}"' for each in changes[:_MAX_ENTRIES])
    return message(
        "{advice} If the change is intended, add this to judge.accept: `[{entries}]`",
        advice=_advise_on_fields(changes),
        entries=entries,
    )


def _advise_on_fields(changes: Sequence[Difference]) -> Message:
    if unset := [_variable_name(each) for each in changes if _variable_name(each) and each.before and not each.after]:
        return message(
            "Set {names:,} in the shell that deploys the stack. `docker stack deploy` reads no .env file, so back that "
            "up and load it first: `set -a; . ./.env; set +a`.",
            names=unset,
        )
    subject = changes[0].subject
    if any(each.path.endswith("AutoLockManagers") and each.before for each in changes):
        return message("Switch autolock on again with `docker swarm update --autolock=true`, and store the new key.")
    if subject == "cluster":
        return message("Give the swarm its old settings, with options of `docker swarm init` or `docker swarm update`.")
    if subject.startswith("node/"):
        return message(
            "End by giving {node} its old role, availability and labels with `docker node update`. A node that joins "
            "again has lost them, so save `docker node inspect` in the backup.",
            node=subject.removeprefix("node/"),
        )
    return message(
        "A step that updates or recreates the object must give these fields their old values. If no step does, check "
        "for an outdated backup."
    )
