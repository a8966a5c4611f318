"""Decides whether tasks have the data that they had at the last backup."""

from collections.abc import Iterable, Iterator, Sequence

from swarmdrill.base.messages import Message, said
from swarmdrill.judge.data_model import MARKER, FileGroup, NodeCopy, Store
from swarmdrill.judge.observation import Baseline, Observation
from swarmdrill.judge.reasons import Cause, Reason
from swarmdrill.judge.results import NotChecked
from swarmdrill.judge.services import SETTLE_SECONDS

# A database can replay its log or load a dump after its task has started.
_QUERY_SECONDS = 30
# In order of precedence: an outdated copy also lacks files, and so does a truncated one.
_FAULTS = {
    Cause.DATA_STALE: said("from an earlier backup"),
    Cause.DATA_TRUNCATED: said("truncated"),
    Cause.DATA_MISSING: said("missing"),
    Cause.DATA_CHANGED: said("different content"),
    Cause.DATA_WRONG_OWNER: said("wrong owner or mode"),
}
DATA_CAUSES = frozenset({*_FAULTS, Cause.DATA_EMPTY, Cause.DATA_WRONG_NODE, Cause.QUERY_MISMATCH})


def check_data(baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """The data that `data:` lists is intact where its tasks run."""
    for store in baseline.data.stores:
        if store.policy in ("files", "query"):
            yield from [*compare_store(store, baseline, now)] or _changing_files(store, baseline, now)


def _changing_files(store: Store, baseline: Baseline, now: Observation) -> Iterator[NotChecked]:
    if store.is_compared and baseline.data.survived is not None and not baseline.data.has_query(store):
        number = count_files(filter(is_volatile, files_in_use(store, baseline, now)))
        text = said("The application keeps changing {number} of its files. Check them with a query.", number=number)
        yield from [NotChecked(str(store), text)] if number else ()


def compare_store(store: Store, baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """Compare a store's files and queries with the baseline."""
    if now.data is None:
        why = now.unread.get("data") or said("The swarm had not recovered enough for this check")
        yield NotChecked(str(store), why, required=True)
        return
    yield from _compare_queries(store, baseline, now)
    if not store.is_compared:
        return
    if {each.exists for each in baseline.data.originals_of(store)} != {True}:
        yield NotChecked(str(store), said("It was not found on its nodes before the backup"), required=True)
    for original, service, copy in copies_in_use(store, baseline, now):
        if original.error or original.machine not in copy.files:
            yield NotChecked(str(store), original.error or copy.error, required=True)
        elif not _is_intact(copy, original, baseline):
            others = (each for each in now.data.copies if each.store == store.name and service not in each.services)
            holders = [each.machine for each in others if _is_intact(each, original, baseline)]
            yield _moved(store, service, copy.machine, holders) if holders else _damage(store, copy, original)


def copies_in_use(store: Store, baseline: Baseline, now: Observation) -> Iterator[tuple[NodeCopy, str, NodeCopy]]:
    """Yield each original copy, a service that used it, and the copy that this service has in its place."""
    copies = [each for each in now.data.copies if each.store == store.name] if now.data else []
    unread = NodeCopy(store.name, "", error=said("Its files could not be read on the node"))
    for original in baseline.data.originals_of(store):
        home = [each for each in copies if baseline.old_name(each.machine) == original.machine]
        for service in original.services or [""]:
            mounted = [each for each in copies if service in each.services]
            # Without a task, any node will do, unless the task may be on one that could not be read.
            idle = [each for each in copies if each.error] or [*home, *copies]
            candidates = [each for each in mounted if each in home] or mounted or idle
            intact = [each for each in candidates if _is_intact(each, original, baseline)]
            yield original, service, [*intact, *candidates, unread][0]


def files_in_use(store: Store, baseline: Baseline, now: Observation) -> list[FileGroup]:
    """Return the files and markers of a store whose copies were all read."""
    pairs = copies_in_use(store, baseline, now)
    copies = {original.machine: copy.files[original.machine] for original, _, copy in pairs}
    return [each for groups in copies.values() for each in groups if each.kind != "directory"]


def is_volatile(group: FileGroup) -> bool:
    """Whether the application writes to these files, so that their content cannot be compared."""
    is_updated = group.inherited and group.rewritten and group.content == "other"
    return group.kind == "file" and group.content != "same" and (group.busy or is_updated)


def fault_of(group: FileGroup) -> Cause | None:
    """Return what is wrong with a group of files, if anything."""
    if group.content == "absent":
        return Cause.DATA_MISSING
    if group.content in ("emptied", "shrunk"):
        return Cause.DATA_TRUNCATED
    if group.content != "same" and not is_volatile(group):
        return {"earlier": Cause.DATA_STALE, "shorter": Cause.DATA_TRUNCATED}.get(group.content, Cause.DATA_CHANGED)
    return Cause.DATA_WRONG_OWNER if group.access and group.kind != "marker" else None


def count_files(groups: Iterable[FileGroup]) -> int:
    """Return the number of files, including the marker."""
    return sum(each.count for each in groups if each.kind != "directory")


def _is_intact(copy: NodeCopy, original: NodeCopy, baseline: Baseline) -> bool:
    if (groups := copy.files.get(original.machine)) is None:
        return False
    # Without a restore the application has kept running, and may have changed any of its files.
    if baseline.data.survived is None:
        if markers := [each for each in groups if each.kind == "marker"]:
            return markers[0].content == "same"
        if copy.machine == original.machine:
            return not _is_empty(groups)
    return not count_files(groups) or not any(map(fault_of, groups))


def _is_empty(groups: Sequence[FileGroup]) -> bool:
    """Whether nothing came back, apart from what an image or an application creates in an empty volume."""
    present = [each for each in groups if each.kind != "directory" and each.content != "absent"]
    lost = {each.kind for each in groups if each.kind != "directory" and each.content == "absent"}
    is_recreated = lost == {"marker", "file"} and not any(each.inherited for each in present)
    return bool(lost) and (not present or is_recreated)


def _damage(store: Store, copy: NodeCopy, original: NodeCopy) -> Reason:
    groups = copy.files[original.machine]
    if _is_empty(groups):
        return _reason(Cause.DATA_EMPTY, said("{store} has lost all its data", store=str(store)), store, copy.machine)
    faults = {cause: found for cause in _FAULTS if (found := [each for each in groups if fault_of(each) is cause])}
    lines = [line for cause, found in faults.items() for line in _describe(_FAULTS[cause], found)]
    text = said("{store} differs from the baseline: {details:;}", store=str(store), details=lines)
    return _reason(next(iter(faults)), text, store, copy.machine)


def _describe(fault: Message, groups: Sequence[FileGroup]) -> Iterator[Message]:
    if files := [each for each in groups if each.kind == "file"]:
        number, size = count_files(files), files[0].size
        yield said("{fault}: {number} of the files (one had {size} bytes)", fault=fault, number=number, size=size)
    elif number := sum(each.count for each in groups if each.kind == "directory"):
        yield said("{fault}: {number} of the directories", fault=fault, number=number)
    if any(each.kind == "marker" for each in groups):
        yield said("{name}: {why}", name=fault, why=MARKER)
    if access := next((each.access for each in (*files, *groups) if each.access), None):
        yield said("{was} became {now}", was=access[0], now=access[1])


def _moved(store: Store, service: str, machine: str, holders: Sequence[str]) -> Reason:
    text = said(
        "{service} runs on {machine}, but the data of {store} is on {others:,}",
        service=service,
        machine=machine,
        store=str(store),
        others=holders,
    )
    return _reason(Cause.DATA_WRONG_NODE, text, store, machine)


def _compare_queries(store: Store, baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    data = baseline.data
    for key, was in ((key, each) for key, each in data.queries.items() if each.store == store.name):
        result, name = now.data.queries.get(key) if now.data else None, f"{key} ({store})"
        earlier = data.earlier[key].digest if key in data.earlier else None
        is_left_behind = data.survived is None or was.machine in data.survived.get(store.name, ())
        if result is None or result.status is None:
            yield NotChecked(name, said("{service} has no running task", service=was.service), required=True)
        elif result.status == 0 and result.digest == was.digest:
            if earlier == was.digest and store.policy == "query":
                yield NotChecked(name, said("An outdated dump would pass. Alter the query's output in data.change."))
        elif result.status == 0 and result.digest == earlier:
            text = said("{query} returns the data of an earlier backup", query=name)
            yield _reason(Cause.DATA_STALE, text, store, result.machine)
        elif is_left_behind and not store.unsupported and baseline.old_name(result.machine) != was.machine:
            yield _moved(store, was.service, result.machine, [was.machine])
        else:
            text = (
                said("{query} fails with exit code {status}", query=name, status=result.status)
                if result.status
                else said("{query} returns different output than in the baseline", query=name)
            )
            yield _reason(Cause.QUERY_MISMATCH, text, store, result.machine)


def _reason(cause: Cause, text: Message, store: Store, machine: str) -> Reason:
    seconds = _QUERY_SECONDS if cause is Cause.QUERY_MISMATCH or store.policy == "query" else SETTLE_SECONDS
    return Reason(cause, text, machine, evidence=(text,), subject=str(store), final_after=seconds)
