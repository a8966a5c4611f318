"""Find what a restore has not proven, and the listed data that its disaster did not test."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.judge.coverage import list_unproven_stores
from swarmdrill._internal.judge.data import list_restored_parts
from swarmdrill._internal.judge.data_age import ADD_CHANGE, UNKNOWN_AGE, is_service_age_unknown
from swarmdrill._internal.judge.data_model import DataBaseline, QueryResult, Store
from swarmdrill._internal.judge.data_warnings import find_failed_traffic
from swarmdrill._internal.judge.database_contents import count_rows
from swarmdrill._internal.judge.database_model import Database
from swarmdrill._internal.judge.databases import compare_databases
from swarmdrill._internal.judge.evidence_order import Evidence, weigh
from swarmdrill._internal.judge.later_changes import explain_doubt
from swarmdrill._internal.judge.moments import Fate
from swarmdrill._internal.judge.placeholders import find_replaced_placeholders
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.results import Coverage

NEVER_DESTROYED = message("No disaster of this drill destroys it")
PARTLY_DESTROYED = message("No disaster of this drill destroys all of it").with_kind(NoteKind.PARTLY_DESTROYED)
ADD_VOLUMES_LOST = message("Add volumes-lost to `disasters`.").with_kind(NoteKind.NEEDS_VOLUMES_LOST)
SUPPLY_IMAGE = message("Supply the service's own image, and run the drill without stand-ins.")
_STOP_APPLICATION = message("Scale the application to 0 before the restore, and start it only when all data is back.")


def find_missing_proof(checkpoints: Sequence[Checkpoint]) -> Iterator[MissingProof]:
    """Yield the listed data and the traffic that a drill's restores left not proven."""
    if not checkpoints or not checkpoints[-1].baseline.data.restore_has_begun:
        return
    last = checkpoints[-1]
    data = last.baseline.data
    if not last.assess().failures:
        yield from _find_tolerated_losses(checkpoints)
    for count, checkpoint in enumerate(checkpoints, 1):  # a later round starts from whatever an earlier one restored
        for store, why, advice in list_unproven_stores(checkpoints[:count]):
            yield _of_store(store, data, why, advice or "")
        yield from find_unexplained_changes(checkpoint)
        yield from find_replaced_placeholders(checkpoint.baseline, checkpoint.observation)
    for each in compare_databases(last.baseline, last.observation):
        if _is_listed_without_store(each.database) and each.doubt and not any(each.findings()):
            yield _of_database(each.database, each.doubt, "" if each.database.engine else SUPPLY_IMAGE)
    for query in _list_queries_without_store(data):
        if query.problem or (query.trivial and _was_query_tested(query, data)):
            why = query.problem or message("It gives the same output without the backup. Query what data.seed writes.")
            yield _of_query(query, why)
    if not last.assess().failures:
        yield from _find_unknown_ages_without_store(last)
    for reason in find_failed_traffic(checkpoints):
        yield MissingProof(reason.subject, reason.text, reason.advice, (reason.subject,), is_traffic=True)


def _find_unknown_ages_without_store(checkpoint: Checkpoint) -> Iterator[MissingProof]:
    baseline, now = checkpoint.baseline, checkpoint.observation
    for comparison in compare_databases(baseline, now):
        database = comparison.database
        is_restored = _is_listed_without_store(database) and database.was_hit and comparison.is_proven
        if is_restored and is_service_age_unknown(database.service, baseline, now):
            yield _of_database(database, UNKNOWN_AGE, ADD_CHANGE)
    for query in _list_queries_without_store(baseline.data):
        is_restored = not query.problem and not query.trivial and _was_query_tested(query, baseline.data)
        if is_restored and is_service_age_unknown(query.service, baseline, now):
            yield _of_query(query, UNKNOWN_AGE, ADD_CHANGE)


def find_unexplained_changes(checkpoint: Checkpoint) -> Iterator[MissingProof]:
    """Yield the listed data that a control left not proven, whether or not a disaster had destroyed it."""
    state, data = checkpoint.observation.data, checkpoint.baseline.data
    if not (state and state.control and state.control.was_tried):
        return
    parts = list_restored_parts(checkpoint.baseline, checkpoint.observation)
    for part in parts:
        if part.is_listed and part.is_back and (why := explain_doubt(part, parts)):
            advice = message("Check that the backup has everything that the application reads as it starts.")
            yield from (_of_store(each, data, why, advice) for each in data.stores if each.name in part.stores)
            if part.database and not part.stores:
                yield _of_database(part.database, why, advice)


def find_missing_proof_of_rollback(checkpoint: Checkpoint) -> Iterator[MissingProof]:
    """Yield the listed data that is not proven after a restore over the live data, which no disaster precedes."""
    data = checkpoint.baseline.data
    if not data.restore_has_begun or checkpoint.assess().failures:
        return
    yield from find_missing_proof([checkpoint])
    for store in _list_stores_with_data(data):
        status, why = weigh(Evidence(store, [checkpoint]))
        if status is Coverage.NOT_CHECKED and not (store.unsupported and data.has_query(store)):
            yield _of_store(store, data, why)
        for each in compare_databases(checkpoint.baseline, checkpoint.observation, store):
            contents = each.required_contents
            if each.database.is_listed and each.doubt:
                has_unproven_rows = contents and count_rows(contents, Fate.UNPROVEN)
                yield _of_store(store, data, each.doubt, _STOP_APPLICATION if has_unproven_rows else "")


def find_untested_data(checkpoint: Checkpoint) -> Iterator[MissingProof]:
    """Yield the listed data that outlasted the disaster. Each entry applies if no other disaster tests that data."""
    data = checkpoint.baseline.data
    is_sample = data.damaged_files is not None  # a backup could lack whatever `data-damaged` happens to spare
    for store in _list_stores_with_data(data):
        originals, destroyed = data.original_copies(store), data.destroyed_copies(store)
        if store.unsupported and not destroyed:
            advice = message("If it is shared storage, list it under lab.shares, so that the lab can destroy it.")
            yield _of_store(store, data, store.unsupported, advice)
        elif not originals:
            yield _of_store(store, data, message("No node has it"), message("Make a service that mounts it run."))
        elif is_sample or destroyed != originals:
            yield _of_store(store, data, PARTLY_DESTROYED if destroyed else NEVER_DESTROYED, ADD_VOLUMES_LOST)
    for database in filter(_is_listed_without_store, data.databases.values()):
        if is_sample or not database.was_hit:
            advice = message("Keep its data in a volume, and list volumes-lost under `disasters`.")
            yield _of_database(database, PARTLY_DESTROYED if database.was_hit else NEVER_DESTROYED, advice)
    for query in _list_queries_without_store(data):
        if not _was_query_tested(query, data):
            advice = message("Name the store that it reads in `volume`, and list volumes-lost under `disasters`.")
            yield _of_query(query, NEVER_DESTROYED, advice)


def _find_tolerated_losses(checkpoints: Sequence[Checkpoint]) -> Iterator[MissingProof]:
    """Damage to a database that is not itself listed is only a warning, but its listed store is not back."""
    for store in _list_stores_with_data(checkpoints[-1].baseline.data):
        status, why = weigh(Evidence(store, checkpoints))
        if status is Coverage.LOST and weigh(Evidence(store, checkpoints, includes_warnings=False))[0] is not status:
            yield MissingProof(str(store), why, message("List its database under data.databases, for a verdict on it."))


def _list_stores_with_data(data: DataBaseline) -> Iterator[Store]:
    """Yield the listed stores, without the anonymous volumes inside them that the application never used."""
    for store in data.stores:
        if store.is_listed and (not store.inside or any(each.written for each in data.original_copies(store))):
            yield store


def _is_listed_without_store(database: Database) -> bool:
    return database.is_listed and not database.stores


def _list_queries_without_store(data: DataBaseline) -> Iterator[QueryResult]:
    """Yield the queries that are the only check of whatever they read. The others add to a listed store's evidence."""
    listed = {each.name for each in data.stores if each.is_listed}
    for query in data.queries.values():
        if not query.store and not listed.intersection(query.candidates or listed):
            yield query


def _was_query_tested(query: QueryResult, data: DataBaseline) -> bool:
    """Return whether the disaster destroyed what it reads: every store that it may read, or one that changed it."""
    volumes = [each for each in data.stores if each.kind == "volume" and each.policy != "excluded"]
    stores = [each for each in data.stores if each.name in query.candidates] or volumes
    are_destroyed = [bool(data.destroyed_copies(each)) for each in stores]
    if not stores:
        return query.was_hit
    return any(are_destroyed) if query.was_hit else all(are_destroyed)


def _of_store(store: Store, data: DataBaseline, why: str, next_step: str = "") -> MissingProof:
    databases = (each for each in data.databases.values() if each.is_listed and store.name in each.stores)
    services = (each.service for each in databases if each.has_server or store.policy != "files" or store.is_implied)
    return MissingProof(str(store), why, next_step, (store.inside or store.name, *dict.fromkeys(services)))


def _of_database(database: Database, why: str, next_step: str = "") -> MissingProof:
    return MissingProof(str(database), why, next_step, (database.service,))


def _of_query(query: QueryResult, why: str, next_step: str = "") -> MissingProof:
    return MissingProof(f"query {query.query}", why, next_step, (query.query,))
