"""The site's page of stored run durations: whole runs on containers, and single scenarios on VMs."""

from collections import Counter
from collections.abc import Iterable, Iterator

from swarmdrill._internal.reports.results import store
from swarmdrill._internal.reports.results.records import StoredRun, compute_overhead, read_run
from swarmdrill._internal.reports.results.run_files import list_run_files

HEAD = "| run | engine | scenarios | time | busy | overhead |\n|---|---|---|---|---|---|"
# Smaller runs are hidden: the catalogue had 55 scenarios when the first run was stored.
MIN_SCENARIOS = 50
# Runs don't record the catalogue's size. A run with less than this share of the largest earlier run counts as partial.
FULL_RUN_SHARE = 0.9
FINISHED_STATUSES = ("passed", "failed", "broken")


def catalogue() -> str:
    """Return a table with a row for each container run, oldest first."""
    return "\n".join([HEAD, *rows(map(read_run, list_run_files(store.COMMITTED_RUNS, "*-docker-*")))])


def rows(stored: Iterable[StoredRun]) -> Iterator[str]:
    """Yield a table row for each large run. `stored` must be ordered oldest first."""
    largest = 0
    for found in stored:
        if found.run.repeat == 1 and (finished := _count_finished(found)) >= MIN_SCENARIOS:
            largest = max(largest, finished)
            yield _row(found, "" if finished >= FULL_RUN_SHARE * largest else " (a part)")


def _count_finished(found: StoredRun) -> int:
    return sum(record.status in FINISHED_STATUSES for record in found.scenarios)


def _row(found: StoredRun, remark: str) -> str:
    run, counts = found.run, Counter(record.status for record in found.scenarios)
    link = f"[{run.started[:16].replace('T', ' ')}](results/{run.id}.json)"
    ended = ", ".join(f"{counts[status]} {status}" for status in FINISHED_STATUSES if counts[status])
    busy = sum(record.lasted for record in found.scenarios) / run.seconds
    share, _ = compute_overhead(found.scenarios)
    return f"| {link} | {run.engine} | {ended}{remark} | {run.seconds:.0f} s | {busy:.1f} | {100 * share:.0f} % |"


def vm_table() -> str:
    """Return a table of the scenarios that ran on VMs, with the duration of each run, oldest first."""
    seconds: dict[str, list[str]] = {}
    for path in list_run_files(store.COMMITTED_RUNS, "*-libvirt-*"):
        stored = read_run(path)
        for record in stored.scenarios:
            if record.status in FINISHED_STATUSES:
                ended = "" if record.status == "passed" else f" ({record.status})"
                link = f"[{record.lasted:.0f}](results/{stored.run.id}.json)"
                seconds.setdefault(record.name, []).append(link + ended)
    return "\n".join(
        ["| scenario | seconds |", "|---|---|", *(f"| `{n}` | {', '.join(t)} |" for n, t in seconds.items())]
    )


def page() -> str:
    """Return the page as Markdown."""
    return (
        "# Run durations\n\nScenarios and host load differ between runs, so the rows are not a trend. *Busy* is the "
        "mean number of active labs. *Overhead* is the share of time spent neither in a command nor in a wait.\n\n"
        f"## Containers\n\n{catalogue()}\n\n## Emulated VMs\n\n{vm_table()}\n"
    )
