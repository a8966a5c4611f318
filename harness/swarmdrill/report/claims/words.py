"""How the claims reports put things: a sign and a word for each finding, tallies, expectations, machines."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass

from swarmdrill.base.events import Outcome
from swarmdrill.base.settings import PROCEDURES
from swarmdrill.results.cells import EXCHANGED, Cell, CellFinding, ClaimRow, Column, finding_of
from swarmdrill.results.evidence import Counts
from swarmdrill.results.matrix import Matrix
from swarmdrill.results.records import RunRecord, StoredRun

HEADINGS = {"claim": "Claims", "trouble": "Known troubles"}
MACHINES = {"docker": "containers", "libvirt": "libvirt VMs", "virtualbox": "VirtualBox VMs"}


@dataclass(frozen=True)
class FindingSign:
    """What stands for a finding; the word says it alone, the symbol has a shape of its own."""

    symbol: str
    word: str

    def __str__(self) -> str:
        return f"{self.symbol} {self.word}"


# A trouble that is there again is no success: it gets words of its own instead of a tick.
_SIGNS = {
    "claim": {
        CellFinding.HELD: FindingSign("✓", "held"),
        CellFinding.REFUTED: FindingSign("✗", "refuted"),
        CellFinding.VARIED: FindingSign("~", "varies"),
        CellFinding.NOT_CHECKED: FindingSign("\N{EN DASH}", "not checked"),
    },
    "trouble": {
        CellFinding.HELD: FindingSign("●", "reproduced"),
        CellFinding.REFUTED: FindingSign("○", "not reproduced"),
        CellFinding.VARIED: FindingSign("◐", "sometimes"),
        CellFinding.NOT_CHECKED: FindingSign("\N{EN DASH}", "not checked"),
    },
}


def sign(kind: str, finding: CellFinding) -> FindingSign:
    """The sign of a finding about a claim ("claim") or a known trouble ("trouble")."""
    return _SIGNS[kind][finding]


def outcome_word(kind: str, outcome: Outcome) -> str:
    """The word for what one trial said."""
    return "unknown" if outcome is Outcome.UNKNOWN else sign(kind, CellFinding(outcome.value)).word


def tally(kind: str, counts: Counts) -> str:
    """How often, in a few words: "12 of 12", or where it varies "held in 7 of 12"."""
    if counts.unanimous or not counts.seen:
        held = counts.refuted if kind == "claim" and counts.refuted else counts.held
        return f"{held} of {counts.seen}"
    return f"{'held' if kind == 'claim' else 'seen'} in {counts.held} of {counts.seen}"


def interval(share: tuple[float, float]) -> str:
    """Where a share of trials lies, at 95 % confidence: "95 %:", from and to, which no line breaks."""
    low, high = (round(100 * end) for end in share)
    return f"95\N{NO-BREAK SPACE}%:\N{NO-BREAK SPACE}{low}\N{EN DASH}{high}\N{NO-BREAK SPACE}%"


def spread(cell: Cell) -> str:
    """Where the share of trials lies: one trial says little. Or that each scenario has a share of its own."""
    if not cell.counts.seen:
        return ""
    return interval(cell.interval) if cell.interval else "by scenario"


def outdated(kind: str, cell: Cell) -> str:
    """What sources found that changed since, where today's have not found the same: "outdated: held, 6 of 6"."""
    counts = cell.outdated
    return f"outdated: {sign(kind, finding_of(counts)).word}, {tally(kind, counts)}" if cell.has_changed else ""


def mended(troubles: Mapping[str, int]) -> str:
    """That a claim did not hold by itself in some trials: "in 2 of them after help: libnetwork#1765"; or nothing."""
    return "; ".join(f"in {number} of them after help: {trouble}" for trouble, number in troubles.items())


def found(kind: str, counts: Counts) -> str:
    """What trials of one scenario found: "held, 12 of 12", or "varies, held in 7 of 12", with the interval."""
    return f"{sign(kind, finding_of(counts)).word}, {tally(kind, counts)} ({interval(counts.interval)})"


def unknown(counts: Counts) -> str:
    """How many trials came to no verdict beside those that did: "1 unknown", or nothing."""
    return f"{counts.unknown} unknown" if counts.seen and counts.unknown else ""


def failures(matrix: Matrix) -> str:
    """How many trials did not pass: "Of 120 trials of today, 2 failed and 0 broke", and the same of the outdated ones.

    A failure is often followed by a change that outdates it, so today's alone look better than the drills were.
    """
    today = _ended(matrix.runs, "of today")
    return f"Of {today}; of {_ended(matrix.former, 'of older sources')}" if matrix.former else f"Of {today}"


def _ended(runs: Iterable[StoredRun], which: str) -> str:
    ended = [record.status for found in runs for record in found.scenarios if record.status != "skipped"]
    return f"{amount(len(ended), 'trial')} {which}, {ended.count('failed')} failed and {ended.count('broken')} broke"


def uncompared(matrix: Matrix) -> str:
    """How many cells cannot be unexpected, in a sentence; nothing where there is none."""
    varying = [
        cell for row in matrix.rows for cell in row.cells if cell.expected is Outcome.VARIED and cell.counts.seen
    ]
    number = sum(cell.uncompared for cell in varying)
    if not number:
        return ""
    return (
        f"Of {amount(len(varying), 'cell')} expected to vary, {number} cannot be unexpected: "
        "too few trials are stored for another share to show, or they are the reference for later ones."
    )


def short_reason(cell: Cell) -> str:
    """Why a cell is not checked, in two or three words, or nothing where there is nothing special about it."""
    return cell.reason.partition(":")[0] if ":" in cell.reason else ""


def machines(provider: str) -> str:
    """What a provider's machines are, in a word or two."""
    return MACHINES.get(provider, provider)


def column_name(column: Column) -> str:
    """An engine version, its machines, and the procedure if not the document's: "Debian's 26.1.5, containers"."""
    return f"{build(column.engine)}, {machines(column.provider)}{drilled(column.procedure)}"


def drilled(procedure: str) -> str:
    """What a column's name ends with: ", procedure hot", or nothing where it is the document's."""
    return f", procedure {procedure}" if procedure not in ("", PROCEDURES[0]) else ""


def build(engine: str) -> str:
    """Whose build of Docker it is: every engine here is Debian's `docker.io`, which has Debian's own libraries."""
    return "engines exchanged" if engine == EXCHANGED else f"Debian's {engine}"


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
            parts.append(f"{_expected(row, outcome)} on {where}")
    return "; ".join(parts)


def written(row: ClaimRow) -> str:
    """When the expectation was written, as far as that is known, and what it rests on; one or two sentences."""
    when = row.claim.written
    parts = []
    if when.since:
        commit = f" (commit {when.commit})" if when.commit else ""
        parts.append(f"Written on {when.since}{commit}" + (", after it had been observed." if when.hindsight else "."))
    if when.runs:
        parts.append(f"It rests on {', '.join(when.runs)}.")
    elif when.hindsight:
        parts.append("No stored run has that observation.")
    if row.never_varied:
        parts.append("Never seen to vary: no stored run has the other face.")
        if row.faces.seen:
            parts.append(f"All stored trials, outdated ones too: {found(row.claim.kind, row.faces)}.")
        parts.append("That it varies is an assumption, not a finding.")
    return " ".join(parts)


def _expected(row: ClaimRow, outcome: Outcome | None) -> str:
    return outcome_word(row.claim.kind, outcome) if outcome else "nothing"


def date(run: RunRecord) -> str:
    """The day of a run, in UTC."""
    return run.started[:10]


def shape(run: RunRecord) -> str:
    """How many machines of which role: "3 managers, 1 worker"."""
    return amount(run.managers, "manager") + (f", {amount(run.workers, 'worker')}" if run.workers else "")


def managers(run: RunRecord) -> str:
    """The same for a narrow column: "3", or "3+1" with workers."""
    return f"{run.managers}+{run.workers}" if run.workers else str(run.managers)


def host(run: RunRecord) -> str:
    """The machine that a run was on, as far as it is known."""
    host = run.host
    parts = (host.system, f"{host.cores} cores", f"{host.memory_gib:g} GiB", host.kernel and f"kernel {host.kernel}")
    return ", ".join(part for part in (*parts, host.engine and f"Docker {host.engine}") if part)


def sentence(rows: tuple[ClaimRow, ...], kind: str) -> str:
    """How many rows there are of each finding: "22 held, 5 refuted, 3 vary"."""
    numbers = [row.finding for row in rows]
    parts = []
    for finding in CellFinding:
        if number := numbers.count(finding):
            word = sign(kind, finding).word
            parts.append(f"{number} {'vary' if word == 'varies' and number > 1 else word}")
    return ", ".join(parts)


def amount(number: int, noun: str) -> str:
    """A number of things: "1 trial", "2 trials"."""
    return f"{number} {noun}" if number == 1 else f"{number} {noun}s"


def slug(*parts: str) -> str:
    """An anchor: `moby#24132` becomes `moby-24132`."""
    return "-".join(re.sub(r"[^A-Za-z0-9.]+", "-", part).strip("-") for part in parts)
