"""Find the stores whose services never ran. Restoring such a store says nothing about the application's data."""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from swarmdrill._internal.data.inventory import matches_any_name
from swarmdrill._internal.judge.data_model import Store
from swarmdrill._internal.judge.observation import Service
from swarmdrill._internal.judge.services import fails_to_start
from swarmdrill._internal.request.declared import DeclaredData


def mark_unused_stores(
    stores: Iterable[Store], services: Mapping[str, Service], declared: DeclaredData
) -> tuple[Store, ...]:
    """Return the stores with `never_ran` set."""
    failing = {name for name, each in services.items() if fails_to_start(each)} - declared.backup_agents
    mounts = [each for each in declared.mounts if each.service in failing and not each.read_only]

    def mark(store: Store) -> Store:
        owners = {each.service for each in mounts if matches_any_name(store, [each.name])}
        return replace(store, never_ran=tuple(sorted(owners)))

    return tuple(map(mark, stores))
