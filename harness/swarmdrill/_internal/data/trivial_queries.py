"""Find the queries that cannot prove a restore, because they print the same without one."""

from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import PurePosixPath

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.data_model import ANY_SLOT, DataBaseline, QueryResult, Store
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.queries import find_counterpart, matches_baseline
from swarmdrill._internal.request.declared import DeclaredData


def mark_trivial_queries(
    data: DataBaseline,
    before_restore: Mapping[str, QueryResult | None],
    unseeded_results: Mapping[str, QueryResult] | None,
    *,
    only_backups_survived: bool,
) -> tuple[DataBaseline, list[Message]]:
    """Return `data` with its queries marked, and a note for each service that restored its seeded data itself."""
    trivial = {key for key in data.queries if _is_trivial_query(key, before_restore[key], data, unseeded_results)}
    recovered = {
        key for key in trivial if only_backups_survived and not _is_trivial_query(key, None, data, unseeded_results)
    }
    queries = {
        key: replace(old, trivial=key in trivial - recovered, was_hit=not matches_baseline(old, before_restore[key]))
        for key, old in data.queries.items()
    }
    services = sorted({queries[key].service for key in recovered})
    notes = [message("{service} recovered its data before the restore began", service=each) for each in services]
    return replace(data, queries=queries), notes


def have_only_backups_survived(data: DataBaseline, declared: DeclaredData, wiped_stores: Collection[str]) -> bool:
    writable = {each.name for each in declared.mounts if not each.read_only}

    def may_have_kept_data(store: Store) -> bool:
        holds_backups = any(PurePosixPath(store.path).is_relative_to(path) for path in declared.drill.spec.keep)
        holds_backups |= store.name in declared.kept_volumes
        holds_no_data = store.kind == "bind" and (store.name not in writable or bool(store.unsupported))
        is_destroyed = bool(data.destroyed_copies(store)) and store.name not in (data.survived or {})
        return not (holds_backups or holds_no_data or store.name in wiped_stores or is_destroyed)

    return not any(map(may_have_kept_data, data.stores))


def may_read_copy(query: QueryResult, store: Store, machine: str) -> bool:
    """Whether a query may read this copy. With `ANY_SLOT` it reads over the network, so from any machine."""
    may_read_store = query.covers(store) or store.name in query.candidates  # set if its task mounts several stores
    return may_read_store and (store.location(query.machine) == machine or query.slot == ANY_SLOT)


def _is_trivial_query(
    key: str, before_restore: QueryResult | None, data: DataBaseline, unseeded_results: Mapping[str, QueryResult] | None
) -> bool:
    """Whether a query proves nothing, because it prints the same when its data is destroyed or not yet seeded."""
    original = data.queries[key]
    destroyed = [(store, copy.machine) for store in data.stores for copy in data.destroyed_copies(store)]
    if before_restore and before_restore.status == 0:
        if not matches_baseline(original, before_restore):
            return False  # the disaster changed the output
        if any(may_read_copy(original, store, machine) for store, machine in destroyed):
            return True  # the output is the same although its data is gone
    # The disaster gave no evidence either way, so compare with the output before the drill wrote any data.
    baseline = Baseline(Observation({}), data=data)  # only a wrapper for `find_counterpart`
    return unseeded_results is None or matches_baseline(original, find_counterpart(key, unseeded_results, baseline))
