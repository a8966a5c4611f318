"""Export certificates as metrics."""

import math
from collections.abc import Mapping, Sequence

from swarmdrill._internal.commands.certify.certificate.listing import ListedCertificate, ListedDisaster
from swarmdrill._internal.commands.certify.run_verdict import judge_superseded
from swarmdrill._internal.judge.reasons import DrillVerdict
from swarmdrill._internal.reports.metrics_file import MetricsFile

_DESCRIPTIONS = {
    "last_run_timestamp_seconds": "Time of the last drill",
    "last_success_timestamp_seconds": "Time of the last passing drill",
    "restores": "1 if the last drill restored everything; 0 if it did not or the result is unknown",
    "verdict": "1 for the last verdict, 0 for the others",
    "disaster_verdict": "1 for the last verdict of each disaster, 0 for the others",
    "unproven": "Listed stores and traffic steps that the last drill did not prove",
    "rto_seconds": "Time from the first restore step until users were served",
    "rpo_seconds": "Age of the last restored change to the swarm state",
}


def add(
    metrics: MetricsFile,
    certificates: Sequence[ListedCertificate],
    last_passes: Mapping[str, ListedCertificate | None],
    *,
    undecided_since: float = -math.inf,
) -> None:
    """Add each drill's latest verdict, time, RTO and RPO, and its last pass. `certificates` are oldest first.

    `undecided_since` is when the latest run began, in epoch seconds, if it ended without a verdict. An earlier pass
    then counts as unknown.
    """

    def put(name: str, value: float, **labels: str) -> None:
        metrics.set(name, _DESCRIPTIONS[name], value, **labels)

    for drill, last_pass in last_passes.items():
        if last_pass is not None:
            put("last_success_timestamp_seconds", last_pass.issued.timestamp(), drill=drill)
    latest_by_drill = {certificate.name: certificate for certificate in certificates}
    for drill, latest in latest_by_drill.items():
        is_superseded = latest.issued.timestamp() < undecided_since
        put("last_run_timestamp_seconds", latest.issued.timestamp(), drill=drill)
        put("unproven", len(latest.missing_proof or latest.unproven), drill=drill)
        verdict = judge_superseded(latest.verdict, is_superseded=is_superseded)
        for possible in DrillVerdict:
            put("verdict", verdict is possible, drill=drill, verdict=possible.value)
        for result in _newest_results([certificate for certificate in certificates if certificate.name == drill]):
            labels = {"drill": drill, "disaster": result.disaster.value}
            verdict = judge_superseded(result.verdict, is_superseded=is_superseded)
            put("restores", verdict is DrillVerdict.RESTORES, **labels)
            for possible in DrillVerdict:
                put("disaster_verdict", verdict is possible, **labels, verdict=possible.value)
            measured = result.measured[-1] if result.measured else None
            if measured and measured.rto is not None:
                put("rto_seconds", measured.rto, **labels)
            if measured and measured.rpo is not None:
                put("rpo_seconds", measured.rpo, **labels)


def _newest_results(certificates: Sequence[ListedCertificate]) -> list[ListedDisaster]:
    """Return one drill's newest result for each disaster, so that skipping a failing one does not clear its alert."""
    newest = {result.disaster: result for each in certificates for result in each.disasters}
    last_run = certificates[-1]
    return [*last_run.disasters, *(newest[each] for each in last_run.left_out if each in newest)]
