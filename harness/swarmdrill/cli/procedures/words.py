"""A certificate in words, for a terminal and for the summary of a job on GitHub."""

from collections.abc import Iterator, Sequence
from pathlib import Path

from swarmdrill.base.languages import translated
from swarmdrill.base.messages import Message, quoted, said
from swarmdrill.certify.certificate import files, sentences
from swarmdrill.certify.certificate.document import Certificate, DisasterResult
from swarmdrill.drill import figures
from swarmdrill.drill.outcome import Costs
from swarmdrill.drill.request.drill_file import Disaster
from swarmdrill.judge.reasons import DrillVerdict, Severity

_MARKS = {
    DrillVerdict.RESTORES: "✓",
    DrillVerdict.WITH_LOSSES: "✗",
    DrillVerdict.DOES_NOT: "✗",
    DrillVerdict.UNKNOWN: "!",
}


def of_certificate(found: Certificate, directory: Path, language: str = "en") -> str:
    """The verdict of each disaster with its reasons, and that of all. Ids of the format are never translated."""

    def shown(text: Message) -> str:
        return translated(text, language)

    lines = [shown(said("certificate: {name}", name=found.name))]
    for result in found.disasters:
        lines.append(f"  {_MARKS[result.verdict]} {result.disaster.value}: {result.verdict.value}")
        lines += [f"      {shown(line)}" for line in _details(found, result)]
    left_out = [said("{disaster}: not drilled this time", disaster=each.value) for each in found.left_out]
    lines += [f"  - {shown(each)}" for each in left_out]
    signed = said("signed: {file}", file=directory / files.ENVELOPE)
    page = said("to read and print: {file}", file=directory / files.PAGE)
    return "\n".join(
        [*lines, f"{_MARKS[found.verdict]} {found.verdict.value}", f"  {shown(signed)}", f"  {shown(page)}"]
    )


def why_dropped(disasters: Sequence[Disaster]) -> Message:
    """Why a run is red whose certificate is good: it says less than the last one, and nobody may have noticed."""
    return said(
        "the drill had {disasters:,} at its last good certificate, and has not now; the next good one says it no more",
        disasters=[each.value for each in disasters],
    )


def as_markdown(found: Certificate, told: str, language: str = "en") -> str:
    """The verdict as a heading, and below it what the terminal was `told`."""
    heading = said("certificate: {name}", name=sentences.VERDICTS[found.verdict])
    # Indented, it is a block of code that nothing in it can end: it has what the user's scripts printed.
    return "\n".join(
        ["", f"## {translated(heading, language)}", "", *(f"    {line}" for line in told.splitlines()), ""]
    )


def _details(found: Certificate, result: DisasterResult) -> Iterator[Message]:
    for reason in found.reasons:
        if reason.disaster is result.disaster:
            named = said("{machine}: {line}", machine=reason.machine, line=reason.text)
            text = reason.text if reason.text.startswith(reason.machine) else named
            line = said("{what}: {why}", what=reason.id, why=text)
            yield said("warning: {reason}", reason=line) if reason.severity is Severity.WARNING else line
    yield from (said("{name}: {why}", name="docker", why=line) for line in result.docker)
    yield from map(quoted, (*result.unknown_causes, *result.remarks))
    yield from sentences.of_trials(result)
    for measured in result.measured:
        yield from _of_costs(measured)


def _of_costs(measured: Costs) -> Iterator[Message]:
    # Without a probe, nobody asked for users.
    if measured.rto is not None and measured.services:
        yield said("users were served again {seconds:.1f} s after the restore began", seconds=measured.rto)
    elif measured.rto is not None:
        yield said("services were running again {seconds:.1f} s after the restore began", seconds=measured.rto)
    elif measured.more_than is not None and measured.services:
        yield said("users were not served again within {seconds:.0f} s", seconds=measured.more_than)
    elif measured.more_than is not None:
        yield said("services were not running again within {seconds:.0f} s", seconds=measured.more_than)
    if found := figures.longest(measured.management):
        yield said("during the backups nobody could manage the swarm for {longest} at a time", longest=found.in_words)
    if found := figures.longest(measured.services):
        yield said("and its services did not answer for {longest} at a time", longest=found.in_words)
    if measured.backup_bytes is not None:
        yield said("the second backup wrote {megabytes:.1f} MB", megabytes=measured.backup_bytes / 1_000_000)
