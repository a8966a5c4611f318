"""Store the latest run of each benchmark, and show them in docs/performance.md."""

import json
from collections.abc import Mapping, Sequence
from datetime import UTC, datetime
from statistics import median

from bench.timing import ROOT
from swarmdrill._internal.base.text import replace_between
from swarmdrill._internal.host.facts import collect_host_facts
from swarmdrill._internal.host.host import this_host

RUNS_FILE = ROOT / "docs" / "measured" / "benchmarks.json"
PAGE = ROOT / "docs" / "performance.md"
BEGIN, END = "<!-- bench: what follows is written by `make bench ARGS=--docs` -->", "<!-- bench: end -->"
# The title and unit of each value.
FIGURES = {
    "quickstart": ("The quick start's two scenarios", "s"),
    "flow": ("The 20 steps on three managers", "s"),
    "shell": ("The same steps as a shell script, without checks", "s"),
    "cold backup": ("`certify` of a cold backup of three managers", "s"),
    "cold backup, cpu": ("Its processor time", "s"),
    "cold backup, script": ("The same procedure as a script, without checks", "s"),
    "cold backup, script, cpu": ("Its processor time", "s"),
    "data, 100 MB": ("A drill of 100 MB of files", "s"),
    "data, 1000 MB": ("A drill of 1 GB of files", "s"),
    "data, 100 MB, memory": ("Memory of the largest process, with 100 MB of files", "MB"),
    "data, 1000 MB, memory": ("The same with 1 GB", "MB"),
    "tutorial": ("The tutorial's passing drill", "s"),
    "restore again": ("A retry of its restore, without the database's last restart", "s"),
    "with stacks": ("The tutorial's passing drill, which has `stack`", "s"),
    "with deploy": ("The same drill with `deploy`", "s"),
    "real backup": ("`verify --drill` of a backup of 1 GB", "s"),
    "real backup, cpu": ("Its processor time", "s"),
    "real backup, script": ("The same restore as a script, without checks", "s"),
    "real backup, script, cpu": ("Its processor time", "s"),
    "nights, 1": ("`verify --drill` of one night of 200 MB", "s"),
    "nights, 30": ("The same with 30 retained nights", "s"),
    "nights, 1, disk": ("Disk space of the lab, with one night", "MB"),
    "nights, 30, disk": ("The same with 30 nights", "MB"),
    "upgrade": ("`upgrade` of three managers", "s"),
    "playbook": ("The upgrade guide's playbook during a rehearsal", "s"),
    "playbook, bare": ("The same playbook on a bare lab", "s"),
}
Rounds = Mapping[str, Sequence[float]]


def format_rows(benchmark: str, rounds: Rounds) -> list[str]:
    """Return a table row for each figure that was measured."""
    rows = []
    for name, (title, unit) in FIGURES.items():
        if values := rounds.get(name):
            spread = f" ({min(values):.0f} to {max(values):.0f})" if len(values) > 1 else ""
            basis = f"Median and range of {len(values)} runs" if len(values) > 1 else "A single run"
            rows.append(f"| {title} | {median(values):.0f} {unit}{spread} | {basis} | `{benchmark}` |")
    return rows


def render() -> str:
    """Return the page with the stored runs in its table."""
    rows = ["| Run | Result | Based on | Benchmark |", "|---|---|---|---|"]
    for benchmark, run in json.loads(RUNS_FILE.read_bytes()).items():
        rows += format_rows(benchmark, run["values"])
    return replace_between(PAGE.read_text(encoding="utf-8"), BEGIN, END, "\n".join(rows))


def store(benchmark: str, commit: str, started: datetime, rounds: Rounds) -> None:
    """Replace the benchmark's stored run, and update the page."""
    runs = json.loads(RUNS_FILE.read_bytes())
    runs[benchmark] = {
        "started": f"{started.astimezone(UTC):%Y-%m-%dT%H:%MZ}",
        "commit": commit,
        "host": collect_host_facts(this_host()),
        "values": rounds,
    }
    RUNS_FILE.write_text(json.dumps(runs, indent=1) + "\n", encoding="utf-8")
    PAGE.write_text(render(), encoding="utf-8")
