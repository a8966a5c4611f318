"""Export certificates as metrics for the textfile collector of Prometheus's node exporter."""

from collections.abc import Mapping, Sequence
from pathlib import Path

from prometheus_client import CollectorRegistry, Gauge, write_to_textfile

from swarmdrill._internal.commands.certify.certificate.document import Certificate, DisasterResult
from swarmdrill._internal.judge.reasons import DrillVerdict

_PREFIX = "swarmdrill_certificate"


def write(
    certificates: Sequence[Certificate],
    last_passes: Mapping[str, Certificate | None],
    file: Path,
    *,
    problem_count: int,
) -> None:
    """Write each drill's latest verdict, time, RTO and RPO, and its last pass. `certificates` are oldest first."""
    registry = CollectorRegistry()

    def gauge(name: str, description: str, *labels: str) -> Gauge:
        return Gauge(f"{_PREFIX}_{name}", description, ["drill", *labels], registry=registry)

    last_run = gauge("last_run_timestamp_seconds", "Time of the last drill")
    last_success = gauge("last_success_timestamp_seconds", "Time of the last passing drill")
    restores = gauge(
        "restores", "1 if the last drill restored everything; 0 if it did not or the result is unknown", "disaster"
    )
    verdict = gauge("verdict", "1 for the last verdict, 0 for the others", "verdict")
    disaster_verdict = gauge(
        "disaster_verdict", "1 for the last verdict of each disaster, 0 for the others", "disaster", "verdict"
    )
    unproven = gauge("unproven", "Listed stores and traffic steps that the last drill did not prove")
    rto = gauge("rto_seconds", "Time from the first restore step until users were served", "disaster")
    rpo = gauge("rpo_seconds", "Age of the last restored change to the swarm state", "disaster")
    Gauge(f"{_PREFIX}_problems", "Certificates that were changed or are missing", registry=registry).set(problem_count)
    for each in certificates:
        last_run.labels(each.name).set(each.issued.timestamp())
        unproven.labels(each.name).set(len(each.missing_proof or each.unproven))
        for possible in DrillVerdict:
            verdict.labels(each.name, possible.value).set(each.verdict is possible)
    for name, newest in last_passes.items():
        if newest is not None:
            last_success.labels(name).set(newest.issued.timestamp())
    for name in dict.fromkeys(each.name for each in certificates):
        for result in _newest_results([each for each in certificates if each.name == name]):
            disaster = result.disaster.value
            restores.labels(name, disaster).set(result.verdict is DrillVerdict.RESTORES)
            for possible in DrillVerdict:
                disaster_verdict.labels(name, disaster, possible.value).set(result.verdict is possible)
            measured = result.measured[-1] if result.measured else None
            if measured and measured.rto is not None:
                rto.labels(name, disaster).set(measured.rto)
            if measured and measured.rpo is not None:
                rpo.labels(name, disaster).set(measured.rpo)
    write_to_textfile(str(file), registry)


def _newest_results(certificates: Sequence[Certificate]) -> list[DisasterResult]:
    """Return one drill's newest result for each disaster, so that skipping a failing one does not clear its alert."""
    newest = {result.disaster: result for each in certificates for result in each.disasters}
    last_run = certificates[-1]
    return [*last_run.disasters, *(newest[each] for each in last_run.left_out if each in newest)]
