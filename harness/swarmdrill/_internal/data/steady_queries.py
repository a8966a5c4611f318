"""Refuse a query whose output changes by itself, so that the procedure is not blamed for the difference."""

from collections.abc import Mapping

from swarmdrill._internal.base.errors import ConditionNotMet, UsageProblem
from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.data.commands import run_queries
from swarmdrill._internal.judge.data_model import DataBaseline, QueryResult
from swarmdrill._internal.lab.swarm.cluster import Cluster
from swarmdrill._internal.request.declared import DeclaredData

_SAMPLE_SECONDS = 35  # with the wait that found the difference, this covers an application that writes every minute
_Results = Mapping[str, QueryResult]


def require_unaffected_by_writer(declared: DeclaredData, cluster: Cluster, baseline: DataBaseline) -> None:
    """Raise UsageProblem if a query prints something else now that the writer has started."""
    if changed := _find_changed(baseline.queries, run_queries(declared, cluster, baseline.stores)):
        text = message(
            "Its output changed when the database writer started. Make it read only your own unchanging data, "
            "remove it, or set writer: false in data.databases."
        )
        raise _error(declared, changed, text)


def require_steady(declared: DeclaredData, cluster: Cluster, baseline: DataBaseline, after_backup: _Results) -> None:
    """Raise UsageProblem if a query that differs after a backup changes again, while no step runs."""
    suspects = _find_changed(baseline.queries, after_backup)
    if not suspects:
        return

    def poll() -> Answer[_Results]:
        changed = _find_changed(suspects, run_queries(declared, cluster, baseline.stores))
        return Done(changed) if changed else NotYet(message("its output stays the same"))

    try:
        changed = cluster.wait(message("the query changes without a backup"), poll, seconds=_SAMPLE_SECONDS)
    except ConditionNotMet:
        return  # so the backup changed it, which the checks report
    text = message(
        "Its output keeps changing, because the application writes to what it reads. List the service under "
        "data.databases instead, or query only data that stays the same."
    )
    raise _error(declared, changed, text)


def _find_changed(before: _Results, after: _Results) -> dict[str, QueryResult]:
    """Return the results that succeeded both times on the same node, but with different output."""
    pairs = ((key, before[key], new) for key, new in after.items() if key in before and not before[key].problem)
    return {
        key: new
        for key, old, new in pairs
        if (new.status, new.machine) == (0, old.machine) and new.digest != old.digest
    }


def _error(declared: DeclaredData, changed: _Results, text: Message) -> UsageProblem:
    index = min(declared.data.query_names.index(each.query) for each in changed.values())
    return declared.drill.file.error_at(("data", "queries", index), text)
