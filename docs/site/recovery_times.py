"""The site's page of recovery times, with current and outdated trials in separate tables."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from statistics import median

from nightly import tables
from swarmdrill._internal.reports.claims.labels import machine_kind
from swarmdrill._internal.reports.results.cells import SetupColumn
from swarmdrill._internal.reports.results.ledger import LedgerEntry
from swarmdrill._internal.reports.results.names import scenario_id_of
from swarmdrill._internal.reports.results.records import ScenarioRecord, StoredRun, Timing

# These titles are defined in `scenario_support.recovery_timing`.
TITLES = (
    "recovery after {}",
    "recovery after {}, with networks to be freed",
    "not served after {}: the phases that ended",
)
RESTORE, BACKUP = "the restore", "the backup"
TITLE, HELPED, UNSERVED = (each.format(RESTORE) for each in TITLES)
# SCENARIO has three managers and two workers. The cases of SIZES are named after their lab sizes.
SCENARIO, SIZES = "served-after-the-restore", "served-after-the-restore-by-size"
# Also three managers and two workers. Its cases are named after the operator's restart order.
ORDERS = "served-after-the-restore-by-order"
WORKERS_TOO = "served-after-a-restart-of-all-machines"
# The prefix of the factors that `observe.recovery.gossip.wait_random_part_of_rejoin_interval` records.
DELAY = "delay before"
PHASES = ("stop", "copy", "start", "elect", "nodes ready", "tasks run", "discovery whole", "served")
HEAD = [
    "| engine | managers and workers | | trials | needed overlay cleanup | not served | not timed | until users were"
    " served "
    f"| {' | '.join(PHASES)} |",
    f"|---|---|---|---:|---:|---:|---:|---{'|---:' * len(PHASES)}|",
]
# A table row's key: engine and provider, lab size, and the number of parallel clusters (with any random delay).
RowKey = tuple[SetupColumn, str, str]
# The scenarios that time each restart. ORDERS varies only the restore, so its backups would add no row.
TIMED_BY = {RESTORE: (SCENARIO, SIZES, ORDERS), BACKUP: (SCENARIO, SIZES)}
# Each trial's recovery time, or None if the trial ended before it was measured.
Recoveries = Sequence[Timing | None]


def group_recoveries(stored: Iterable[StoredRun], after: str = RESTORE) -> Mapping[RowKey, Recoveries]:
    """Return the recovery times `after` the backup or the restore, grouped by table row.

    Skipped trials are left out.
    """
    titles = [each.format(after) for each in TITLES]
    found: dict[RowKey, list[Timing | None]] = defaultdict(list)
    for each in stored:
        beside = "alone" if each.run.parallel <= 1 else f"{each.run.parallel} clusters"
        beside += ", random delay" if _has_delays(each) else ""
        for record in each.scenarios:
            if scenario_id_of(record.name) in TIMED_BY[after] and record.status != "skipped":
                kind = (SetupColumn(record.engine or each.run.engine, each.run.provider), _members(record.name), beside)
                found[kind].append(next((t for t in record.times if t.title in titles), None))
    return found


def _has_delays(stored: StoredRun) -> bool:
    """Whether the run added delays before restarts. Runs with and without them never share a row, even if outdated."""
    trials = (record.trial_outcome for record in stored.scenarios if record.trial_outcome)
    return any(factor.startswith(DELAY) for trial in trials for factor in trial.factors)


def _members(name: str) -> str:
    """Return a trial's numbers of managers and workers, and its restart order if it has one."""
    case = name.partition("[")[2].removesuffix("]")
    return f"3 and 2, {case}" if scenario_id_of(name) == ORDERS else case or "3 and 2"


def table(times: Mapping[RowKey, Recoveries]) -> str:
    """Return a table of outcome counts and of the recovery times of the trials that served users again."""
    rows = []
    for kind in sorted(times, key=lambda kind: (kind[0].sort_key, kind[1:])):
        ended = [each for each in times[kind] if each]
        # The earliest runs used the normal title even if users were never served.
        served = [each for each in ended if PHASES[-1] in each.parts]
        helped = sum(each.title in (HELPED, TITLES[1].format(BACKUP)) for each in served)
        counts = (len(times[kind]), helped, len(ended) - len(served), len(times[kind]) - len(ended))
        engine = f"{kind[0].engine}, {machine_kind(kind[0].provider)}"
        rows.append(f"| {' | '.join((engine, *kind[1:], *map(str, counts), *_seconds(served)))} |")
    return "\n".join([*HEAD, *rows])


def _seconds(served: Sequence[Timing]) -> list[str]:
    """Return table cells: the median total time with its range, then the median of each phase."""
    if not served:
        return ["\N{EN DASH}"] * (1 + len(PHASES))
    whole = [each.seconds for each in served]
    parts = (f"{median(each.parts.get(phase, 0.0) for each in served):.1f}" for phase in PHASES)
    return [f"{median(whole):.0f} s ({min(whole):.0f} to {max(whole):.0f})", *parts]


def restart_table(stored: Iterable[StoredRun]) -> str:
    """Return a table of the outcomes of the trials that also restarted the workers, with links to their runs."""
    found: dict[tuple[str, str], Counter[str]] = defaultdict(Counter)
    for each in stored:
        for record in each.scenarios:
            if _restarts_all(record):
                found[each.run.engine, _outcome(record)][each.run.id] += 1
    rows = ["| engine | outcome | trials | runs |", "|---|---|---:|---|"]
    for (engine, outcome), runs in sorted(found.items()):
        links = ", ".join(f"[{run.rpartition('-')[2]}](results/{run}.json)" for run in runs)
        rows.append(f"| {engine} | {outcome} | {runs.total()} | {links} |")
    return "\n".join(rows)


def _restarts_all(record: ScenarioRecord) -> bool:
    return record.name == WORKERS_TOO and record.status != "skipped"


def _outcome(record: ScenarioRecord) -> str:
    return record.trial_outcome.outcome if record.trial_outcome else f"without an outcome: {record.status}"


def page(entries: Sequence[LedgerEntry]) -> str:
    """Return the page as Markdown."""
    times, backups, outcomes = [], [], []
    for title, stored in tables.by_standing(entries).items():
        times.append(_titled(title, group_recoveries(stored, RESTORE)))
        backups.append(_titled(title, group_recoveries(stored, BACKUP)))
        restarted = sum(_restarts_all(record) for each in stored for record in each.scenarios)
        outcomes.append(tables.titled(title, restarted, restart_table(stored)))
    intro = "# All recovery trials\n\nMedians in seconds; see the [method](evidence/recovery.md#method)."
    after = ["## After a restore", *times, "## After a backup", *backups]
    return "\n\n".join([intro, *after, "## Restarting workers and managers together", *outcomes])


def _titled(title: str, found: Mapping[RowKey, Recoveries]) -> str:
    return tables.titled(title, sum(map(len, found.values())), table(found))
