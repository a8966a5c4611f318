"""Keep a value that the lab made up from counting against a restore that has put the real one in its place.

Such a restore may be right or wrong: the lab never had the value that it should have brought back.
"""

from collections.abc import Iterator, Sequence
from copy import deepcopy
from dataclasses import replace
from typing import Any

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.state import SwarmObject

_WHY = message("The restore replaced a placeholder that the lab made up, so the lab cannot tell if the value is right")
_NEXT_STEP = message("Put your own deploy command under `deploy`, instead of `stacks` and `external`: docs/deploy.md")


def find_replaced_placeholders(baseline: Baseline, now: Observation) -> Iterator[MissingProof]:
    for name in _put_back(baseline, now)[1]:
        yield MissingProof(name, _WHY, _NEXT_STEP)


def with_placeholders_put_back(baseline: Baseline, now: Observation) -> Observation:
    """Return the observation as if the restore had kept the lab's values."""
    return _put_back(baseline, now)[0]


def _put_back(baseline: Baseline, now: Observation) -> tuple[Observation, list[str]]:
    """Return that observation, and the names of what was put back."""
    seen = baseline.seen
    if not baseline.placeholders or not (seen.state and now.state) or seen.contents is None or now.contents is None:
        return now, []

    def is_replaced(old: Sequence[str], new: Sequence[str]) -> bool:
        # Another placeholder in its place is a mix-up, and an empty digest is a file that could not be read.
        was_made_up = bool(old) and set(old) <= set(baseline.placeholders)
        return was_made_up and bool(new) and {"", *baseline.placeholders}.isdisjoint(new)

    names, contents = [], dict(now.contents)
    for name in sorted(seen.contents.keys() & contents.keys()):
        if is_replaced(seen.contents[name], contents[name]):
            names.append(name)
            contents[name] = seen.contents[name]
    old_objects = {str(old): old for old in seen.state.objects}
    objects = []
    for new in now.state.objects:
        restored = deepcopy(new)
        old_values = _list_values(old_objects.get(str(new), new))
        for key, (holder, index) in _list_values(restored).items():
            old_value = old_values[key][0][old_values[key][1]] if key in old_values else ""
            if is_replaced([old_value], [holder[index]]):
                names.append(key)
                holder[index] = old_value
        objects.append(restored)
    return replace(now, contents=contents, state=replace(now.state, objects=tuple(objects))), names


def _list_values(swarm_object: SwarmObject) -> dict[str, tuple[Any, str | int]]:
    """Return where an object keeps a config's content or a service's variables, by their names in reports."""
    spec = swarm_object.fields.get("Spec") or {}
    if "Data" in spec:
        return {str(swarm_object): (spec, "Data")}
    variables = spec.get("TaskTemplate", {}).get("ContainerSpec", {}).get("Env") or []
    return {f"{swarm_object} {entry.partition('=')[0]}": (variables, index) for index, entry in enumerate(variables)}
