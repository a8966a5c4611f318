"""Compare the output of each query with its output before the disaster (the baseline). A query is a command from
drill.yaml that prints an application's data. A store is a volume or bind mount. A query runs in every task of its
service, because each task may have its own copy of the store.

A query's results are keyed by its name in drill.yaml (`query`) plus the task. `slot` is the task's replica number:
empty for a global service, and ANY_SLOT if the query reads over the network. `status` is the exit code, or None without
a task to run in. `baseline.old_name` maps a replacement machine to the one that it replaced.
"""

from collections.abc import Iterator, Mapping

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.data_model import ANY_SLOT, NodeCopy, QueryResult, Store
from swarmdrill._internal.judge.observation import Baseline, Observation
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.results import NotChecked

# How long a mismatch must last to be final: a database can replay its log or load a dump after its task has started.
QUERY_SETTLE_SECONDS = 30


def find_counterpart(key: str, results: Mapping[str, QueryResult], baseline: Baseline) -> QueryResult | None:
    """Return the result in `results` that read the same copy of the data as the baseline's result under `key`.

    Copies are paired by slot, or by node for a global service. Tasks that have swapped nodes are paired by node
    too, because each now mounts the other's copy of the named volume.
    """
    old = baseline.data.queries[key]
    if not old.query or old.slot == ANY_SLOT:  # the result is not tied to one task, so its key identifies it
        return results.get(key)
    same_query = [each for each in results.values() if each.query == old.query and each.status is not None]
    on_same_node = [each for each in same_query if baseline.old_name(each.machine) == old.machine]
    if not old.slot:  # a global service
        return next(iter(on_same_node), None)
    in_same_slot = next((each for each in same_query if each.slot == old.slot), None)
    other_nodes = {each.machine for each in baseline.data.queries.values() if _reads_same_store(each, old)}
    other_nodes.discard(old.machine)  # the rest have their own copies of the store
    if in_same_slot and baseline.old_name(in_same_slot.machine) not in other_nodes:
        return in_same_slot
    # The slot's task is gone, or has moved to another copy. Prefer the task that took over the original node.
    return next((each for each in on_same_node if _reads_same_store(each, old)), in_same_slot)


def _reads_same_store(one: QueryResult, other: QueryResult) -> bool:
    return bool(one.store) and (one.query, one.store) == (other.query, other.store)


def matches_baseline(baseline_result: QueryResult, result: QueryResult | None) -> bool:
    return result is not None and result.status == 0 and result.digest == baseline_result.digest


def is_confirmed_by_query(store: Store, original: NodeCopy, baseline: Baseline, now: Observation) -> bool:
    """Whether queries show that the application has the data of `original`, one node's copy of the store."""
    results = now.data.queries if now.data else {}
    matches = []
    for key, old in baseline.data.queries.items():
        reads_store = old.covers(store) or store.name in old.candidates  # the stores that it may have read
        reads_this_copy = old.machine == original.machine or old.slot == ANY_SLOT
        can_prove_restore = not old.problem and not old.trivial  # `trivial`: the same output without the restored data
        if reads_store and reads_this_copy and can_prove_restore:
            matches.append(matches_baseline(old, find_counterpart(key, results, baseline)))
    return bool(matches) and all(matches)


def compare_queries(store: Store | None, baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """Compare the queries that read `store` with the baseline. None selects those that read no known store."""
    for key, old in baseline.data.queries.items():
        is_selected = old.covers(store) if store else not old.store
        if is_selected:
            yield from _check_query(key, store, baseline, now)


def _check_query(key: str, store: Store | None, baseline: Baseline, now: Observation) -> Iterator[Reason | NotChecked]:
    """Compare a query's result with the baseline. Report what a match does not prove, such as the data's age."""
    old = baseline.data.queries[key]
    subject = str(store or f"service {old.service}")
    name = message("{query} ({subject})", query=_describe_query_run(key, old), subject=subject)
    if old.problem:  # the baseline's result cannot serve for comparison
        yield NotChecked(name, old.problem)
        return
    result = find_counterpart(key, now.data.queries if now.data else {}, baseline)
    # An outdated dump gives the `earlier` result, from the backup before the last. No machine was replaced then.
    without_replacements = Baseline(now, data=baseline.data)
    stale_result = find_counterpart(key, baseline.data.earlier, without_replacements)

    def failure(cause: Cause, text: Message, machine: str) -> Reason:
        return Reason(cause, text, machine, evidence=(text,), subject=subject, final_after=QUERY_SETTLE_SECONDS)

    if result is None or result.status is None:
        is_global = bool(old.query) and not old.slot  # such a service rightly has no task on a drained node
        needs_task = not is_global or old.machine in map(baseline.old_name, now.eligible_machines)
        yield NotChecked(name, message("{service} has no running task", service=old.service), required=needs_task)
    elif matches_baseline(old, result):
        is_only_evidence = store is None or store.policy == "query"  # no comparison of files shows the data's age
        if len(old.candidates) > 1:  # the query may have read any of several stores
            text = message("{service} has several mounts. Name the one that it reads in volume.", service=old.service)
            yield NotChecked(message("The volume behind {query}", query=old.query), text)
        if old.trivial and store is None:  # the output does not depend on the restored data
            yield NotChecked(name, message("It gives the same output without the backup. Query what data.seed writes."))
        elif matches_baseline(old, stale_result) and is_only_evidence:  # both backups give the same output
            age = message("The age of the data behind {query}", query=name)
            yield NotChecked(age, message("An outdated dump would pass. Alter the query's output in data.change."))
    elif stale_result and stale_result.digest and matches_baseline(stale_result, result):
        text = message("{query} returns the data of an earlier backup", query=name)
        yield failure(Cause.DATA_STALE, text, result.machine)
    elif store and _original_survived(store, old, baseline) and baseline.old_name(result.machine) != old.machine:
        text = describe_task_move(store, old.service, result.machine, [old.machine])
        yield failure(Cause.DATA_WRONG_NODE, text, result.machine)
    else:
        text = message("{query} returns different output than in the baseline", query=name)
        if result.status:
            text = message("{query} fails with exit code {status}", query=name, status=result.status)
        yield failure(Cause.QUERY_MISMATCH, text, result.machine)


def _describe_query_run(key: str, baseline_result: QueryResult) -> str:
    if baseline_result.query in ("", key):
        return key
    if baseline_result.slot:
        return message("{query} in slot {slot}", query=baseline_result.query, slot=baseline_result.slot)
    return message("{query} on {machine}", query=baseline_result.query, machine=baseline_result.machine)


def _original_survived(store: Store, baseline_result: QueryResult, baseline: Baseline) -> bool:
    """Whether the copy of the store that the query read in the baseline still exists on its original node."""
    surviving_nodes = baseline.data.survived  # by store name; None if nothing was restored
    if store.unsupported or store.is_anonymous or baseline_result.slot == ANY_SLOT:
        return False
    return surviving_nodes is None or baseline_result.machine in surviving_nodes.get(store.name, ())


def describe_task_move(store: Store, service: str, machine: str, data_nodes: list[str]) -> Message:
    return message(
        "{service} runs on {machine}, but the data of {store} is on {others:,}",
        service=service,
        machine=machine,
        store=str(store),
        others=data_nodes,
    )
