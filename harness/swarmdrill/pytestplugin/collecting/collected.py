"""What a pytest that collected says of the scenarios, to the controller of parallel workers, which never collects."""

import os
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

import pytest
from pydantic import TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill.base.settings import Settings
from swarmdrill.base.stored import CLOSED
from swarmdrill.pytestplugin.items import engines_of, estimated_seconds, name_of, settings_for, shape_of
from swarmdrill.results.planned import ShardRecord


@dataclass(frozen=True, config=CLOSED)
class Collected:
    """One scenario: the name that its results have, the shape of its lab (`items.shape_of`), machines, seconds.

    `machines` is how many the lab has, `seconds` what is expected where no earlier run is known; 0 if it is skipped.
    `engines` are the versions that its machines have, one after the other.
    """

    name: str
    shape: str
    machines: int
    seconds: float
    engines: tuple[str, ...] = ()


@dataclass(frozen=True, config=CLOSED)
class Collection:
    """The scenarios by node id, and which part of a shared run they are; None where it is not shared."""

    scenarios: Mapping[str, Collected]
    shard: ShardRecord | None = None
    selected: tuple[str, ...] = ()


_STORED: TypeAdapter[Collection] = TypeAdapter(Collection)


def of(item: pytest.Item, settings: Settings) -> Collected:
    """What is to be said of the item. One that is skipped needs no lab of its own."""
    if item.get_closest_marker("skip"):
        return Collected(name_of(item), "", settings.machines, 0.0)
    lab = settings_for(item, settings)
    machines, engines = lab.managers + lab.workers, engines_of(item, settings)
    return Collected(name_of(item), shape_of(item, settings), machines, estimated_seconds(item), engines)


def write(found: Collection, path: Path) -> None:
    """Write what was collected, at once: several workers write the same. Nothing where that fails."""
    unfinished = path.with_suffix(f".{os.getpid()}")
    with suppress(OSError):
        unfinished.write_bytes(_STORED.dump_json(found))
        unfinished.replace(path)


def read(path: Path) -> Collection:
    """What was collected; nothing where nobody wrote it."""
    try:
        return _STORED.validate_json(path.read_bytes())
    except (OSError, ValueError):
        return Collection({})
