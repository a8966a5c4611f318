"""Estimate the durations of scenarios from stored runs, or from the table shipped with the package."""

import json
from collections import Counter
from collections.abc import Iterable, Mapping
from functools import cache
from pathlib import Path

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.settings import PROVIDERS
from swarmdrill._internal.reports.results.records import read_run
from swarmdrill._internal.reports.results.run_files import list_run_files

# Seconds by provider and scenario name. `make pages` generates it from `tools/runs`.
DURATIONS_FILE = Path(__file__).with_name("seconds.json")


@cache
def shipped_durations(provider: str) -> Mapping[str, float]:
    """Return the shipped duration of each scenario by name. Empty for a provider without stored runs."""
    by_provider: Mapping[str, Mapping[str, float]] = json.loads(DURATIONS_FILE.read_text(encoding="utf-8"))
    return by_provider.get(provider, {})


def generate_durations_json(runs_dir: Path) -> str:
    by_provider = {}
    for provider in PROVIDERS:
        durations = longest_seconds([runs_dir], provider)
        by_provider[provider] = {name: round(seconds) for name, seconds in sorted(durations.items())}
    return json.dumps(by_provider, indent=1, ensure_ascii=False) + "\n"


def longest_seconds(directories: Iterable[Path], provider: str, max_trials: int = 5) -> dict[str, float]:
    """Return each scenario's longest duration by name, over its newest `max_trials` trials in each directory.

    Only passed or failed trials with `provider` count. Invalid files are ignored.
    """
    seconds: dict[str, float] = {}
    for directory in directories:
        trial_counts: Counter[str] = Counter()
        for path in reversed(list_run_files(directory, f"*Z-{provider}-*")):
            try:
                stored = read_run(path)
            except UsageProblem:
                continue
            for record in reversed(stored.scenarios):
                if record.status in ("passed", "failed") and trial_counts[record.name] < max_trials:
                    trial_counts[record.name] += 1
                    seconds[record.name] = max(record.seconds, seconds.get(record.name, 0.0))
    return seconds
