"""Format the labels that the claims reports share. A claim is a statement about Swarm, and a trial is one run
that tests it. A cell has one claim's trials on one lab setup, and its finding is their combined result.

`kind` is "claim", or "trouble" for a known issue, which "holds" if it is reproduced. `counts.evidence_count` is the
number of trials with a verdict. A trial is outdated if its scenario or claim has changed since it ran.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from functools import reduce

from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.messages import NO_MESSAGE, Message, join_messages, message
from swarmdrill._internal.base.settings import PROCEDURES
from swarmdrill._internal.reports.claims.plurals import pluralize
from swarmdrill._internal.reports.results import cells
from swarmdrill._internal.reports.results.cells import Cell, CellFinding, ClaimRow, SetupColumn
from swarmdrill._internal.reports.results.evidence import TrialCounts
from swarmdrill._internal.reports.results.matrix import Matrix
from swarmdrill._internal.reports.results.records import RunRecord, StoredRun

HEADINGS = {"claim": message("Claims"), "trouble": message("Known issues")}
MACHINE_KINDS = {
    "docker": message("containers"),
    "libvirt": message("libvirt VMs"),
    "virtualbox": message("VirtualBox VMs"),
}


@dataclass(frozen=True)
class FindingSign:
    symbol: str
    word: str

    def __str__(self) -> str:
        return str(self.text)

    @property
    def text(self) -> Message:
        return message("{symbol} {word}", symbol=self.symbol, word=self.word)


# A reproduced issue is not a success, so it gets its own words and no tick.
_SIGNS = {  # by kind: "claim", or "trouble" for a known issue
    "claim": {
        CellFinding.HELD: FindingSign("✓", message("held")),
        CellFinding.REFUTED: FindingSign("✗", message("refuted")),
        CellFinding.VARIED: FindingSign("~", message("varies")),
        CellFinding.NOT_CHECKED: FindingSign(message("\N{EN DASH}"), message("not checked")),
    },
    "trouble": {
        CellFinding.HELD: FindingSign(message("●"), message("reproduced")),
        CellFinding.REFUTED: FindingSign(message("○"), message("not reproduced")),
        CellFinding.VARIED: FindingSign(message("◐"), message("sometimes")),
        CellFinding.NOT_CHECKED: FindingSign(message("\N{EN DASH}"), message("not checked")),
    },
}


def finding_sign(kind: str, finding: CellFinding) -> FindingSign:
    return _SIGNS[kind][finding]


def outcome_word(kind: str, outcome: Outcome) -> str:
    """Return the word that displays one trial's outcome, such as "held" or "unknown"."""
    return message("unknown") if outcome is Outcome.UNKNOWN else finding_sign(kind, CellFinding(outcome.value)).word


def format_counts(kind: str, counts: TrialCounts) -> str:
    """Format trial counts: "12 of 12", or "held in 7 of 12" if the result varies.

    For a refuted claim, the first number counts the refutations. A known issue always counts its reproductions.
    """
    if counts.is_unanimous or not counts.evidence_count:  # `evidence_count`: the trials with a verdict
        number = counts.refuted if kind == "claim" and counts.refuted else counts.held
        return message("{held} of {seen}", held=number, seen=counts.evidence_count)
    if kind == "claim":
        return message("held in {held} of {seen}", held=counts.held, seen=counts.evidence_count)
    return message("seen in {held} of {seen}", held=counts.held, seen=counts.evidence_count)


def format_interval(interval: tuple[float, float]) -> str:
    """Format a 95 % confidence interval with non-breaking spaces."""
    low, high = (round(100 * end) for end in interval)
    return message(
        "95\N{NO-BREAK SPACE}%:\N{NO-BREAK SPACE}{low}\N{EN DASH}{high}\N{NO-BREAK SPACE}%", low=low, high=high
    )


def describe_interval(cell: Cell) -> str:
    """Return a cell's confidence interval. Mixed results from several scenarios have none, and get "by scenario"."""
    if not cell.counts.evidence_count:
        return ""
    return format_interval(cell.interval) if cell.interval else message("by scenario")


def describe_outdated(kind: str, cell: Cell) -> str:
    """Describe the outdated finding if it differs from the current one: "outdated: held, 6 of 6"."""
    if not cell.differs_from_outdated:
        return ""
    word = finding_sign(kind, cells.classify_counts(cell.outdated_counts)).word
    return message("outdated: {word}, {tally}", word=word, tally=format_counts(kind, cell.outdated_counts))


def describe_workarounds(trials_by_issue: Mapping[str, int]) -> str:
    """Describe the trials that needed a workaround: "2 of them after a workaround for libnetwork#1765", or ""."""
    parts = (
        message("{number} of them after a workaround for {trouble}", number=number, trouble=issue)
        for issue, number in trials_by_issue.items()
    )
    return join_messages(parts, if_empty=NO_MESSAGE)


def describe_result(kind: str, counts: TrialCounts) -> str:
    """Describe one scenario's result with its interval: "held, 12 of 12", or "varies, held in 7 of 12"."""
    word = finding_sign(kind, cells.classify_counts(counts)).word
    tally = format_counts(kind, counts)
    return message("{word}, {tally} ({interval})", word=word, tally=tally, interval=format_interval(counts.interval))


def describe_unknown(counts: TrialCounts) -> str:
    """Return e.g. "1 unknown" if some trials gave evidence and others no verdict, otherwise ""."""
    return message("{unknown} unknown", unknown=counts.unknown) if counts.evidence_count and counts.unknown else ""


def describe_failures(matrix: Matrix) -> str:
    """Describe how many current and outdated trials failed or broke.

    A scenario is often changed after it fails, which outdates that trial. The current trials alone would look too good.
    """
    trials, tally = _count_trials_and_failures(matrix.runs)
    current = message("Current evidence: {trials}, of which {ended}", trials=trials, ended=tally)
    if not matrix.outdated_runs:
        return current
    trials, tally = _count_trials_and_failures(matrix.outdated_runs)
    return message("{today}; outdated evidence: {trials}, of which {ended}", today=current, trials=trials, ended=tally)


def _count_trials_and_failures(runs: Iterable[StoredRun]) -> tuple[Message, Message]:
    statuses = [record.status for stored in runs for record in stored.scenarios]
    trials = pluralize(len(statuses) - statuses.count("skipped"), "trial")
    failed, broken = statuses.count("failed"), statuses.count("broken")  # broken: the lab failed, not the claim
    return trials, message("{failed} failed and {broken} broke", failed=failed, broken=broken)


def describe_uncompared(matrix: Matrix) -> str:
    """Say how many cells that are expected to vary cannot be compared with earlier results; "" if there are none.

    Such a cell has no single right outcome, so its share of "held" trials is compared with that in earlier stored runs.
    """
    all_cells = (cell for row in matrix.rows for cell in row.cells)
    varying = [cell for cell in all_cells if cell.expected is Outcome.VARIED and cell.counts.evidence_count]
    uncompared = [cell for cell in varying if cell.has_too_few_to_compare]
    if not uncompared:
        return ""
    return message(
        "{amount} expected to vary; {number} of these cannot be compared with earlier results, because they have too"
        " few trials or are the baseline.",
        amount=pluralize(len(varying), "cell"),
        number=len(uncompared),
    )


def short_reason(cell: Cell) -> str:
    """Return why a cell was not checked, in short: the text before the reason's first colon; "" if it has no colon."""
    return cell.reason.partition(":")[0] if ":" in cell.reason else ""


def machine_kind(provider: str) -> str:
    return MACHINE_KINDS.get(provider, provider)


def column_name(column: SetupColumn) -> str:
    """Return a column's engine, machines and any non-default procedure: "Debian's 26.1.5, containers"."""
    lab_setup = _join_nonempty(engine_label(column.engine), machine_kind(column.provider))
    return with_procedure(lab_setup, column.procedure)


def with_procedure(label: str, procedure: str) -> str:
    """Append the procedure to an engine or column label, unless it is the default one."""
    if procedure in ("", PROCEDURES[0]):  # the default procedure is the first
        return label
    return message("{where}, procedure {procedure}", where=label, procedure=procedure)


def _join_nonempty(*parts: str) -> Message:
    return message("{each:,}", each=filter(None, parts)) if any(parts) else NO_MESSAGE


def engine_label(engine: str) -> str:
    """Return an engine's label. Every engine is Debian's `docker.io` build, which uses Debian's own libraries."""
    if engine == cells.VERSION_CHANGE_HEADING:  # the columns whose trials change the engine's version
        return message("across versions")
    return message("Debian's {engine}", engine=engine)


def column_subheading(column: SetupColumn) -> str:
    """Return a column's subheading: its kind of machines, or both versions if the engine version changed."""
    return column.engine if column.is_version_change else machine_kind(column.provider)


def describe_expectation(row: ClaimRow, engines: Iterable[str]) -> str:
    """Describe the expected outcome, naming the engine versions that differ: "held; refuted on 28.5.2"."""
    by_engine = {engine: row.claim.expected_outcome(engine) for engine in engines}
    default = row.claim.expected
    parts = [_expected_word(row, default)]
    for outcome in dict.fromkeys(by_engine.values()):  # each distinct outcome, in order
        if outcome != default:
            versions = ", ".join(engine for engine, expected in by_engine.items() if expected == outcome)
            parts.append(message("{expected} on {where}", expected=_expected_word(row, outcome), where=versions))
    return join_messages(parts)


def describe_provenance(row: ClaimRow) -> str:
    """Describe when the claim's expected outcome was written down and which runs it is based on, as far as known."""
    provenance = row.claim.written  # the day (`since`), commit and runs behind the expected outcome
    parts = []
    if provenance.since:
        day = provenance.since
        if provenance.commit:
            day = message("{since} (commit {commit})", since=provenance.since, commit=provenance.commit)
        if provenance.hindsight:  # the outcome was known when the expectation was written
            parts.append(message("Written on {day}, after the outcome had been observed.", day=day))
        else:
            parts.append(message("Written on {day}.", day=day))
    if provenance.runs:
        parts.append(message("It is based on {runs:,}.", runs=provenance.runs))
    elif provenance.hindsight:
        parts.append(message("No stored run has that observation."))
    if row.never_varied:  # it is expected to vary on some setups, but all trials there (`varying_counts`) agree
        parts.append(message("Never seen to vary: no stored run has the opposite outcome."))
        if row.varying_counts.evidence_count:
            result = describe_result(row.claim.kind, row.varying_counts)
            parts.append(message("All stored trials, including outdated ones: {found}.", found=result))
        parts.append(message("The variation is assumed, not observed."))
    # Join the sentences with spaces. `str.join` would give plain text, which can no longer be translated.
    return reduce(lambda first, then: message("{first} {then}", first=first, then=then), parts) if parts else ""


def _expected_word(row: ClaimRow, outcome: Outcome | None) -> str:
    return outcome_word(row.claim.kind, outcome) if outcome else message("nothing")


def run_date(run: RunRecord) -> str:
    return run.started[:10]  # YYYY-MM-DD, in UTC


def describe_lab_shape(run: RunRecord) -> str:
    workers = pluralize(run.workers, "worker") if run.workers else ""
    return _join_nonempty(pluralize(run.managers, "manager"), workers)


def short_lab_shape(run: RunRecord) -> str:
    """Describe the run's machines for a narrow column: "3", or "3+1" with workers."""
    return f"{run.managers}+{run.workers}" if run.workers else str(run.managers)


def describe_host(run: RunRecord) -> str:
    host = run.host
    kernel = message("kernel {kernel}", kernel=host.kernel) if host.kernel else ""
    parts = (host.system, message("{cores} cores", cores=host.cores), f"{host.memory_gib:g} GiB", kernel)
    return _join_nonempty(*parts, f"Docker {host.engine}" if host.engine else "")


def summarize_findings(rows: tuple[ClaimRow, ...], kind: str) -> str:
    """Count the rows by finding: "22 held, 5 refuted, 3 vary"."""
    findings = [row.finding for row in rows]
    parts = []
    for finding in CellFinding:
        if number := findings.count(finding):
            word = finding_sign(kind, finding).word
            word = message("vary") if word == "varies" and number > 1 else word  # the only word with a plural
            parts.append(message("{number} {status}", number=number, status=word))
    return _join_nonempty(*parts)


def slug(*parts: str) -> str:
    """Return an anchor name: `moby#24132` becomes `moby-24132`."""
    return "-".join(re.sub(r"[^A-Za-z0-9.]+", "-", part).strip("-") for part in parts)
