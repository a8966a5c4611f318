"""Find the evidence of its age that a drill gives for each listed store: a query, a pattern or a waiver."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.data.exemptions import why_exempt
from swarmdrill._internal.judge.proof import MissingProof
from swarmdrill._internal.pipeline.proof_rule import read_proof_rule
from swarmdrill._internal.preflight.procedure_checks import holds_database
from swarmdrill._internal.request.age_entries import SWARM_STATE, resolve_age_entry
from swarmdrill._internal.request.declared import DeclaredData, Mount
from swarmdrill._internal.request.drill_file import Query


@dataclass(frozen=True)
class DatedStore:
    """A volume, a bind mount, or a database together with the stores that hold it.

    Args:
        name: its name in reports.
        entry: its name in the drill.
        keys: Docker's names of its stores and of the services that query it.
        queries: the names of its queries that have a `max_age`.
        needs_query: it is a database that no query tells from a new installation, and the drill does not accept that.
    """

    name: str
    entry: str
    keys: tuple[str, ...]
    is_database: bool = False
    queries: Sequence[str] = ()
    patterns: Sequence[str] = ()
    is_waived: bool = False
    needs_query: bool = False

    def report_unproven(self, why: Message, next_step: Message) -> MissingProof:
        """`data.accept_unproven` cannot accept it, since that would also waive every other proof of the store."""
        return MissingProof(self.name, why, next_step)

    @property
    def lacks_evidence(self) -> bool:
        return not (self.queries or self.patterns or self.is_waived)


def list_dated_stores(declared: DeclaredData) -> list[DatedStore]:
    """Return the listed databases, and then the other stores that the drill lists or queries."""
    data = declared.data
    queries = dict(zip(data.query_names, data.queries, strict=True))
    queries = {name: query for name, query in queries.items() if query.max_age is not None}
    dated: list[DatedStore] = []
    database_stores: set[str] = set()
    for service, entry in _list_database_services(declared).items():
        stores = _find_database_stores(service, declared)
        database_stores |= stores
        names = [name for name, query in queries.items() if _reads_database(query, service, stores, declared)]
        title = message("database {name}", name=service)
        database = DatedStore(title, entry, (service, *sorted(stores)), True, names)
        dated.append(_with_entries(replace(database, needs_query=_needs_query(service, declared)), declared))
    for store, entry in _list_stores(declared).items():
        if store not in database_stores:
            readers = [query for query in data.queries if store in _find_read_stores(query, declared)]
            services = sorted(
                {_service_of(query, declared) for query in readers} - {*_list_database_services(declared)}
            )
            names = [name for name, query in queries.items() if query in readers]
            dated.append(_with_entries(DatedStore(store, entry, (store, *services), queries=names), declared))
    return dated


def describe_swarm_state(declared: DeclaredData) -> DatedStore:
    """Return the patterns and the waiver that the drill has for the managers' state."""
    return _with_entries(DatedStore(message("the swarm's state"), SWARM_STATE, (SWARM_STATE,)), declared)


def _with_entries(store: DatedStore, declared: DeclaredData) -> DatedStore:
    def names_it(entry: str) -> bool:
        return not resolve_age_entry(entry, declared).isdisjoint(store.keys)

    patterns: list[str] = []
    for entry, listed in declared.data.backup_files.items():
        if names_it(entry):
            patterns += [pattern for pattern in listed if pattern not in patterns]
    return replace(store, patterns=patterns, is_waived=any(map(names_it, declared.data.any_age)))


def _list_database_services(declared: DeclaredData) -> dict[str, str]:
    """Return the drill's name for each service under `data.databases`."""
    return {min(declared.resolve_services(entry.service)): entry.service for entry in declared.data.databases}


def _needs_query(service: str, declared: DeclaredData) -> bool:
    for query in declared.data.queries:
        if _service_of(query, declared) == service and (query.min is not None or query.max_age is not None):
            return False
    return service not in read_proof_rule(declared).accepted


def _list_stores(declared: DeclaredData) -> dict[str, str]:
    """Return the drill's name for each store that it lists or queries."""
    entries: dict[str, str] = {}
    for entry in (*declared.data.volumes, *declared.data.binds):
        for store in declared.resolve_stores(entry):
            entries.setdefault(store, entry)
    for query in declared.data.queries:
        for store in sorted(_find_read_stores(query, declared)):
            entries.setdefault(store, store)
    return entries


def _service_of(query: Query, declared: DeclaredData) -> str:
    return min(declared.resolve_services(query.service))  # the preflight check allows only one match


def _list_data_mounts(service: str, declared: DeclaredData) -> Iterator[Mount]:
    for mount in declared.mounts:
        if mount.service == service and not mount.read_only and mount.name not in declared.excluded_stores:
            uses = [other for other in declared.mounts if other.name == mount.name]
            if not why_exempt(uses, declared):
                yield mount


def _find_database_stores(service: str, declared: DeclaredData) -> set[str]:
    mounts = [*_list_data_mounts(service, declared)]
    stores: set[str] = set()
    for entry in declared.data.databases:
        if service in declared.resolve_services(entry.service):
            is_only_store = len(mounts) == 1 and not entry.sqlite
            stores |= {mount.name for mount in mounts if is_only_store or holds_database(mount, entry, declared)}
    return stores


def _find_read_stores(query: Query, declared: DeclaredData) -> set[str]:
    """Return the store that a query names, or else its service's only one. In a listed database, it reads that."""
    service = _service_of(query, declared)
    if query.volume is not None or service in _list_database_services(declared):
        return declared.stores_for_query(query)
    mounts = [*_list_data_mounts(service, declared)]
    stores = {mount.name for mount in mounts if not mount.is_anonymous} or {mount.name for mount in mounts}
    return stores if len(stores) == 1 else set()


def _reads_database(query: Query, service: str, stores: Collection[str], declared: DeclaredData) -> bool:
    if _service_of(query, declared) == service and (query.volume is None or not stores):
        return True
    return not _find_read_stores(query, declared).isdisjoint(stores)
