"""The site's page of stored run durations: whole runs on containers, and single scenarios on VMs."""

from collections import Counter
from collections.abc import Iterable, Iterator

from swarmdrill.results import store
from swarmdrill.results.records import StoredRun, overhead, read

HEAD = "| run | engine | scenarios | time | busy | overhead |\n|---|---|---|---|---|---|"
# Runs of fewer scenarios are not shown: the catalogue had 55 when the first run was stored.
FEWEST = 50
# A run does not say how large its catalogue was. With less than this share of the largest run before, it is a part.
WHOLE = 0.9
ENDED = ("passed", "failed", "broken")


def catalogue() -> str:
    """A row for each run, the oldest first."""
    return "\n".join([HEAD, *rows(map(read, sorted(store.KEPT.glob("*-docker-*.json"))))])


def rows(stored: Iterable[StoredRun]) -> Iterator[str]:
    """The rows of runs that come in the order of time."""
    largest = 0
    for found in stored:
        if found.run.repeat == 1 and (drilled := _drilled(found)) >= FEWEST:
            largest = max(largest, drilled)
            yield _row(found, "" if drilled >= WHOLE * largest else " (a part)")


def _drilled(found: StoredRun) -> int:
    return sum(record.status in ENDED for record in found.scenarios)


def _row(found: StoredRun, remark: str) -> str:
    run, counts = found.run, Counter(record.status for record in found.scenarios)
    link = f"[{run.started[:16].replace('T', ' ')}](results/{run.id}.json)"
    ended = ", ".join(f"{counts[status]} {status}" for status in ENDED if counts[status])
    busy = sum(record.lasted for record in found.scenarios) / run.seconds
    share, _ = overhead(found.scenarios)
    return f"| {link} | {run.engine} | {ended}{remark} | {run.seconds:.0f} s | {busy:.1f} | {100 * share:.0f} % |"


def machines() -> str:
    """A row for each scenario that ran on virtual machines, with the seconds of each time, the oldest first."""
    seconds: dict[str, list[str]] = {}
    for path in sorted(store.KEPT.glob("*-libvirt-*.json")):
        for record in read(path).scenarios:
            if record.status in ENDED:
                ended = "" if record.status == "passed" else f" ({record.status})"
                seconds.setdefault(record.name, []).append(f"[{record.lasted:.0f}](results/{path.name}){ended}")
    return "\n".join(
        ["| scenario | seconds |", "|---|---|", *(f"| `{n}` | {', '.join(t)} |" for n, t in seconds.items())]
    )


def page() -> str:
    """Return the page as Markdown."""
    return (
        "# Run durations\n\nScenarios and host load differ between runs, so the rows are not a trend. *Busy* is the "
        "mean number of active labs. *Overhead* is the share of time spent neither in a command nor in a wait.\n\n"
        f"## Containers\n\n{catalogue()}\n\n## Emulated VMs\n\n{machines()}\n"
    )
