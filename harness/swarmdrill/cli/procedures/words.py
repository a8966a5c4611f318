"""A certificate in words, for a terminal."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from swarmdrill.certify.certificate import files
from swarmdrill.certify.certificate.document import Certificate, DisasterResult
from swarmdrill.certify.judging.reasons import DrillVerdict, Severity
from swarmdrill.certify.request.drill_file import Disaster

_MARKS = {
    DrillVerdict.RESTORES: "✓",
    DrillVerdict.WITH_LOSSES: "✗",
    DrillVerdict.DOES_NOT: "✗",
    DrillVerdict.UNKNOWN: "!",
}


def of_certificate(found: Certificate, directory: Path) -> str:
    """The verdict of each disaster with its reasons, and that of all."""
    lines = [f"certificate: {found.name}"]
    for result in found.disasters:
        lines.append(f"  {_MARKS[result.verdict]} {result.disaster.value}: {result.verdict.value}")
        lines += [f"      {line}" for line in _details(found, result)]
    lines += [f"  - {disaster.value}: not drilled this time" for disaster in found.left_out]
    lines += [
        f"{_MARKS[found.verdict]} {found.verdict.value}",
        f"  signed: {directory / files.ENVELOPE}",
        f"  to read and print: {directory / files.PAGE}",
    ]
    return "\n".join(lines)


def of_dropped(disasters: Sequence[Disaster]) -> str:
    """Why a run is red whose certificate is good: it says less than the last one, and nobody may have noticed."""
    names = ", ".join(each.value for each in disasters)
    return f"✗ the drill had {names} at its last good certificate, and has not now; the next good one says it no more"


def _details(found: Certificate, result: DisasterResult) -> Iterator[str]:
    for reason in found.reasons:
        if reason.disaster is result.disaster:
            mark = "warning: " if reason.severity is Severity.WARNING else ""
            machine = f"{reason.machine}: " if reason.machine and not reason.text.startswith(reason.machine) else ""
            yield f"{mark}{reason.id}: {machine}{reason.text}"
    yield from (f"docker: {line}" for line in result.docker)
    yield from result.remarks
    if result.trials > 1:
        low, high = (100 * end for end in result.share)
        yield f"all came back in {result.restored} of {result.trials} trials (95 %: {low:.0f} to {high:.0f} %)"
        if result.served:
            middle, least, most = result.served
            yield f"{result.who} again after {middle:.1f} s in the median, {least:.1f} to {most:.1f} s"
    for measured in result.measured:
        # Without a probe, nobody asked for users.
        who, passive = ("users", "served") if measured.services else ("services", "running")
        if measured.rto is not None:
            yield f"{who} were {passive} again {measured.rto:.1f} s after the restore began"
        elif measured.more_than is not None:
            yield f"{who} were not {passive} again within {measured.more_than:.0f} s"
        if measured.management:
            yield f"during the backups nobody could manage the swarm for {measured.management.in_words} at a time"
        if measured.services:
            yield f"and its services did not answer for {measured.services.in_words} at a time"
        if measured.backup_bytes is not None:
            yield f"the second backup wrote {measured.backup_bytes / 1_000_000:.1f} MB"
