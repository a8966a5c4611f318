"""Find restored data that would look the same if an earlier backup had come back instead of the last one."""

from collections.abc import Sequence

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.data import copies_in_use, is_age_known
from swarmdrill._internal.judge.data_model import FileGroup, NodeCopy, Store
from swarmdrill._internal.judge.database_writes import has_writer_tables
from swarmdrill._internal.judge.databases import DatabaseComparison, compare_databases
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.queries import has_new_output, shows_newest_data

UNKNOWN_AGE = message("Nothing that came back tells the last backup from an earlier one")
ADD_CHANGE = message(
    "Add a step to data.change that writes $BACKUP into this data. If only a query checks the data, let it read that."
)


def is_store_age_unknown(store: Store, baseline: Baseline, now: Observation) -> bool:
    """Return whether a copy of a listed store, or a database in it, may be from an earlier backup."""
    if baseline.data.is_first_backup or not store.is_listed:
        return False
    for original, _service, copy in copies_in_use(store, baseline, now):
        databases = _list_databases(store, original, baseline, now)
        is_queried = shows_newest_data(store, original, baseline, now)
        groups = copy.files.get(original.machine, ())
        has_marker = any(group.kind == "marker" and group.content == "same" for group in groups)
        for comparison in databases:
            database = comparison.database
            # A marker says nothing about a database that came back without the rows that the lab wrote to it.
            is_dated = is_queried or (has_marker and not database.writes) or _shows_age(comparison, baseline, now)
            if not is_dated and (database.is_listed or database.writes):
                return True
        if has_marker or is_age_known(store, groups, original, baseline, now):
            continue
        if any(_shows_age(comparison, baseline, now) for comparison in databases):
            continue
        if not _is_single_file_dated(groups, now) and _needs_own_evidence(store, original, databases, baseline):
            return True
    return False


def _is_single_file_dated(groups: Sequence[FileGroup], now: Observation) -> bool:
    """Return whether a mount of one file has the time that the lab gave it, or else can only be from the last backup.

    An older time may be that of a stale copy inside the last backup.
    """
    times = {group.time for group in groups}
    return "same" in times or ("newer" in times and now.data is not None and now.data.opened_only_last_backup)


def _needs_own_evidence(
    store: Store, original: NodeCopy, databases: Sequence[DatabaseComparison], baseline: Baseline
) -> bool:
    """Return whether this copy must show its age. A nested anonymous volume goes with the store around it."""
    if store.policy == "query":
        services = {query.service for query in baseline.data.queries.values() if query.covers(store)}
        return not original.services or bool(services.intersection(original.services)) or not services
    return bool(databases) or (store.policy == "files" and not store.inside)


def _list_databases(store: Store, original: NodeCopy, baseline: Baseline, now: Observation) -> list[DatabaseComparison]:
    """Return the databases in a copy, and in the anonymous volumes inside it."""
    names = {store.name} | {inner.name for inner in baseline.data.stores if inner.inside == store.name}
    return [
        comparison
        for comparison in compare_databases(baseline, now)
        if names.intersection(comparison.database.stores)
        and store.location(comparison.database.machine) == original.machine
    ]


def _shows_age(comparison: DatabaseComparison, baseline: Baseline, now: Observation) -> bool:
    """Return whether a database's rows show its age, or those of the primary that it follows."""
    if not comparison.state.is_replica:
        return _has_dated_rows(comparison)
    engine = comparison.database.engine
    return any(_has_dated_rows(peer) for peer in compare_databases(baseline, now) if peer.database.engine == engine)


def _has_dated_rows(comparison: DatabaseComparison) -> bool:
    database = comparison.database
    is_judged_by_writes = database.is_listed and bool(database.writes) and has_writer_tables(comparison.state)
    is_damaged = any(comparison.findings())  # which says more than its age
    return is_damaged or ((is_judged_by_writes or comparison.has_newest_data) and not comparison.stamps.undated)


def is_service_age_unknown(service: str, baseline: Baseline, now: Observation) -> bool:
    """Return whether the data that a service keeps in no known store may be from an earlier backup."""
    if baseline.data.is_first_backup:
        return False
    for comparison in compare_databases(baseline, now):
        if comparison.database.service == service and _shows_age(comparison, baseline, now):
            return False
    keys = [key for key, query in baseline.data.queries.items() if query.service == service]
    return not any(has_new_output(key, baseline) for key in keys)
