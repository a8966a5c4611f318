"""Put back the settings that `docker stack config` has dropped because the host's client does not know them.

In several places, such as a mount's `volume`, the Compose schema allows any key, and a client ignores those of later
releases. With all of them in the model, the lab's own client decides what they mean, as production's does.
"""

from collections.abc import Mapping, Sequence
from copy import deepcopy
from typing import Any

from swarmdrill._internal.request.variables import FREE_TEXT_KEYS

_SECTIONS = ("services", "networks", "volumes", "secrets", "configs")
# The lists whose entries can have unknown keys, each with the key by which an override replaces an entry.
_IDENTITIES = {"volumes": "target", "secrets": "source", "configs": "source", "config": "subnet"}


def restore_dropped_settings(model: dict[str, Any], files: Sequence[Mapping[str, Any]]) -> None:
    """Add to Docker's `model` what it lacks of the `files`: the stack and its overrides, interpolated."""
    for kind in _SECTIONS:
        for name, resolved in (model.get(kind) or {}).items():
            _restore(resolved, [(file.get(kind) or {}).get(name) for file in files])


def _restore(resolved: Any, versions: Sequence[Any]) -> None:
    """Complete a mapping from its `versions` in the files, of which the last has precedence."""
    if not isinstance(resolved, dict):
        return  # a scalar, or a mapping that Docker has converted
    values_by_key: dict[str, list[Any]] = {}
    for version in versions:
        for key, value in version.items() if isinstance(version, dict) else ():
            values_by_key.setdefault(key, []).append(value)
    for key, values in values_by_key.items():
        if key.startswith("x-") or key in FREE_TEXT_KEYS:
            continue  # Docker keeps any name in those, unless an override has removed it
        if key not in resolved:
            if _is_set(values[-1]):
                resolved[key] = deepcopy(values[-1])
        elif key in _IDENTITIES and isinstance(resolved[key], list):
            _restore_entries(resolved[key], values, _IDENTITIES[key])
        else:
            _restore(resolved[key], values)


def _restore_entries(resolved: list[Any], versions: Sequence[Any], identity: str) -> None:
    written = {}
    for version in versions:
        for entry in version or ():
            # The short syntax is SOURCE:TARGET:OPTIONS for a mount, and otherwise only the name.
            name = entry.get(identity) if isinstance(entry, dict) else str(entry).split(":")[:2][-1]
            written[name] = entry
    names = [entry.get(identity) for entry in resolved]
    for name, entry in zip(names, resolved, strict=True):
        if names.count(name) == 1:
            _restore(entry, [written.get(name)])


def _is_set(value: Any) -> bool:
    """Return whether Docker would print a value that it knows. It omits empty ones."""
    return any(map(_is_set, value.values())) if isinstance(value, dict) else bool(value)
