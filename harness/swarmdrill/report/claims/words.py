"""How the claims reports put things: a sign and a word for each finding, tallies, expectations, machines."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import reduce

from swarmdrill.base.events import Outcome
from swarmdrill.base.messages import UNSAID, Message, in_turn, said
from swarmdrill.base.settings import PROCEDURES
from swarmdrill.report.claims.amounts import amount
from swarmdrill.results.cells import EXCHANGED, Cell, CellFinding, ClaimRow, Column, finding_of
from swarmdrill.results.evidence import Counts
from swarmdrill.results.matrix import Matrix
from swarmdrill.results.records import RunRecord, StoredRun

HEADINGS = {"claim": said("Claims"), "trouble": said("Known issues")}
MACHINES = {"docker": said("containers"), "libvirt": said("libvirt VMs"), "virtualbox": said("VirtualBox VMs")}


@dataclass(frozen=True)
class FindingSign:
    """What stands for a finding; the word says it alone, the symbol has a shape of its own."""

    symbol: str
    word: str

    def __str__(self) -> str:
        return str(self.text)

    @property
    def text(self) -> Message:
        return said("{symbol} {word}", symbol=self.symbol, word=self.word)


# A trouble that is there again is no success: it gets words of its own instead of a tick.
_SIGNS = {
    "claim": {
        CellFinding.HELD: FindingSign("✓", said("held")),
        CellFinding.REFUTED: FindingSign("✗", said("refuted")),
        CellFinding.VARIED: FindingSign("~", said("varies")),
        CellFinding.NOT_CHECKED: FindingSign(said("\N{EN DASH}"), said("not checked")),
    },
    "trouble": {
        CellFinding.HELD: FindingSign(said("●"), said("reproduced")),
        CellFinding.REFUTED: FindingSign(said("○"), said("not reproduced")),
        CellFinding.VARIED: FindingSign(said("◐"), said("sometimes")),
        CellFinding.NOT_CHECKED: FindingSign(said("\N{EN DASH}"), said("not checked")),
    },
}


def sign(kind: str, finding: CellFinding) -> FindingSign:
    """The sign of a finding about a claim ("claim") or a known trouble ("trouble")."""
    return _SIGNS[kind][finding]


def outcome_word(kind: str, outcome: Outcome) -> str:
    """The word for what one trial said."""
    return said("unknown") if outcome is Outcome.UNKNOWN else sign(kind, CellFinding(outcome.value)).word


def tally(kind: str, counts: Counts) -> str:
    """How often, in a few words: "12 of 12", or where it varies "held in 7 of 12"."""
    if counts.unanimous or not counts.seen:
        held = counts.refuted if kind == "claim" and counts.refuted else counts.held
        return said("{held} of {seen}", held=held, seen=counts.seen)
    if kind == "claim":
        return said("held in {held} of {seen}", held=counts.held, seen=counts.seen)
    return said("seen in {held} of {seen}", held=counts.held, seen=counts.seen)


def interval(share: tuple[float, float]) -> str:
    """Where a share of trials lies, at 95 % confidence: "95 %:", from and to, which no line breaks."""
    low, high = (round(100 * end) for end in share)
    return said("95\N{NO-BREAK SPACE}%:\N{NO-BREAK SPACE}{low}\N{EN DASH}{high}\N{NO-BREAK SPACE}%", low=low, high=high)


def spread(cell: Cell) -> str:
    """Where the share of trials lies: one trial says little. Or that each scenario has a share of its own."""
    if not cell.counts.seen:
        return ""
    return interval(cell.interval) if cell.interval else said("by scenario")


def outdated(kind: str, cell: Cell) -> str:
    """What sources found that changed since, where today's have not found the same: "outdated: held, 6 of 6"."""
    counts = cell.outdated
    return (
        said("outdated: {word}, {tally}", word=sign(kind, finding_of(counts)).word, tally=tally(kind, counts))
        if cell.has_changed
        else ""
    )


def mended(troubles: Mapping[str, int]) -> str:
    """That a claim did not hold by itself in some trials: "in 2 of them after help: libnetwork#1765"; or nothing."""
    return in_turn(
        (
            said("{number} of them after a workaround for {trouble}", number=number, trouble=trouble)
            for trouble, number in troubles.items()
        ),
        none=UNSAID,
    )


def found(kind: str, counts: Counts) -> str:
    """What trials of one scenario found: "held, 12 of 12", or "varies, held in 7 of 12", with the interval."""
    return said(
        "{word}, {tally} ({interval})",
        word=sign(kind, finding_of(counts)).word,
        tally=tally(kind, counts),
        interval=interval(counts.interval),
    )


def unknown(counts: Counts) -> str:
    """How many trials came to no verdict beside those that did: "1 unknown", or nothing."""
    return said("{unknown} unknown", unknown=counts.unknown) if counts.seen and counts.unknown else ""


def failures(matrix: Matrix) -> str:
    """How many trials did not pass: "Of 120 trials of today, 2 failed and 0 broke", and the same of the outdated ones.

    A failure is often followed by a change that outdates it, so today's alone look better than the drills were.
    """
    today = said("Current evidence: {trials}, of which {ended}", trials=_trials(matrix.runs), ended=_ended(matrix.runs))
    if not matrix.former:
        return today
    return said(
        "{today}; outdated evidence: {trials}, of which {ended}",
        today=today,
        trials=_trials(matrix.former),
        ended=_ended(matrix.former),
    )


def _trials(runs: Iterable[StoredRun]) -> Message:
    return amount(sum(record.status != "skipped" for found in runs for record in found.scenarios), "trial")


def _ended(runs: Iterable[StoredRun]) -> Message:
    ended = [record.status for found in runs for record in found.scenarios]
    return said("{failed} failed and {broken} broke", failed=ended.count("failed"), broken=ended.count("broken"))


def uncompared(matrix: Matrix) -> str:
    """How many cells cannot be unexpected, in a sentence; nothing where there is none."""
    varying = [
        cell for row in matrix.rows for cell in row.cells if cell.expected is Outcome.VARIED and cell.counts.seen
    ]
    number = sum(cell.uncompared for cell in varying)
    if not number:
        return ""
    return said(
        "{amount} expected to vary; {number} of these cannot be compared with earlier results, because they have too"
        " few trials or are the baseline.",
        amount=amount(len(varying), "cell"),
        number=number,
    )


def short_reason(cell: Cell) -> str:
    """Why a cell is not checked, in two or three words, or nothing where there is nothing special about it."""
    return cell.reason.partition(":")[0] if ":" in cell.reason else ""


def machines(provider: str) -> str:
    """What a provider's machines are, in a word or two."""
    return MACHINES.get(provider, provider)


def column_name(column: Column) -> str:
    """An engine version, its machines, and the procedure if not the document's: "Debian's 26.1.5, containers"."""
    return drilled(_all(build(column.engine), machines(column.provider)), column.procedure)


def drilled(where: str, procedure: str) -> str:
    """An engine or a column with its procedure, unless that is the document's."""
    return (
        said("{where}, procedure {procedure}", where=where, procedure=procedure)
        if procedure not in ("", PROCEDURES[0])
        else where
    )


def _all(*parts: str) -> Message:
    return said("{each:,}", each=filter(None, parts)) if any(parts) else UNSAID


def build(engine: str) -> str:
    """Whose build of Docker it is: every engine here is Debian's `docker.io`, which has Debian's own libraries."""
    return said("across versions") if engine == EXCHANGED else said("Debian's {engine}", engine=engine)


def within(column: Column) -> str:
    """What tells a column from others with the same head: its machines, or the engines that were exchanged."""
    return column.engine if column.exchanged else machines(column.provider)


def expectation(row: ClaimRow, engines: Iterable[str]) -> str:
    """What the registry expects, by engine version only where versions differ: "held; refuted on 28.5.2"."""
    by_engine = {engine: row.claim.expected_outcome(engine) for engine in engines}
    usual = row.claim.expected
    parts = [_expected(row, usual)]
    for outcome in dict.fromkeys(by_engine.values()):
        if outcome != usual:
            where = ", ".join(engine for engine, expected in by_engine.items() if expected == outcome)
            parts.append(said("{expected} on {where}", expected=_expected(row, outcome), where=where))
    return in_turn(parts)


def written(row: ClaimRow) -> str:
    """When the expectation was written, as far as that is known, and what it rests on; one or two sentences."""
    when = row.claim.written
    parts = []
    if when.since:
        day = said("{since} (commit {commit})", since=when.since, commit=when.commit) if when.commit else when.since
        parts.append(
            said("Written on {day}, after the outcome had been observed.", day=day)
            if when.hindsight
            else said("Written on {day}.", day=day)
        )
    if when.runs:
        parts.append(said("It is based on {runs:,}.", runs=when.runs))
    elif when.hindsight:
        parts.append(said("No stored run has that observation."))
    if row.never_varied:
        parts.append(said("Never seen to vary: no stored run has the opposite outcome."))
        if row.faces.seen:
            parts.append(
                said("All stored trials, including outdated ones: {found}.", found=found(row.claim.kind, row.faces))
            )
        parts.append(said("The variation is assumed, not observed."))
    return reduce(lambda first, then: said("{first} {then}", first=first, then=then), parts) if parts else ""


def _expected(row: ClaimRow, outcome: Outcome | None) -> str:
    return outcome_word(row.claim.kind, outcome) if outcome else said("nothing")


def date(run: RunRecord) -> str:
    """The day of a run, in UTC."""
    return run.started[:10]


def shape(run: RunRecord) -> str:
    """How many machines of which role: "3 managers, 1 worker"."""
    return _all(amount(run.managers, "manager"), amount(run.workers, "worker") if run.workers else "")


def managers(run: RunRecord) -> str:
    """The same for a narrow column: "3", or "3+1" with workers."""
    return f"{run.managers}+{run.workers}" if run.workers else str(run.managers)


def host(run: RunRecord) -> str:
    """The machine that a run was on, as far as it is known."""
    host = run.host
    parts = (
        host.system,
        said("{cores} cores", cores=host.cores),
        f"{host.memory_gib:g} GiB",
        host.kernel and said("kernel {kernel}", kernel=host.kernel),
    )
    return _all(*parts, host.engine and f"Docker {host.engine}")


def sentence(rows: tuple[ClaimRow, ...], kind: str) -> str:
    """How many rows there are of each finding: "22 held, 5 refuted, 3 vary"."""
    numbers = [row.finding for row in rows]
    parts = []
    for finding in CellFinding:
        if number := numbers.count(finding):
            word = sign(kind, finding).word
            word = said("vary") if word == "varies" and number > 1 else word
            parts.append(said("{number} {status}", number=number, status=word))
    return _all(*parts)


def slug(*parts: str) -> str:
    """An anchor: `moby#24132` becomes `moby-24132`."""
    return "-".join(re.sub(r"[^A-Za-z0-9.]+", "-", part).strip("-") for part in parts)
