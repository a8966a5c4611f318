"""`python -m nightly.job_seconds`: write the seconds by which shards split a batch, from `docs/measured`."""

import json
from collections import defaultdict
from statistics import median

from nightly.record import ROOT
from nightly.upgrades import plans, record
from swarmdrill._internal.commands.upgrade.outcome import Decision
from swarmdrill._internal.reports.fleet.job_durations import JOB_DURATIONS_FILE


def as_json() -> str:
    """Return the content of the package's `job_durations.json`."""
    return json.dumps({"certify": _certify(), "upgrade": _upgrade()}, indent=1) + "\n"


def _certify() -> dict[str, int]:
    """Fit a line through the two benchmarked sizes: one disaster, and three in parallel."""
    measured = json.loads((ROOT / "docs" / "measured" / "procedures.json").read_bytes())
    seconds = measured["seconds"][measured["sides"][-1]]
    one, three = median(seconds["certify"]), median(seconds["certify, three"])
    return {"first lab": round(one), "further lab": round((three - one) / 2)}


def _upgrade() -> dict[str, int]:
    """Return each pair's median duration. Only ordinary GO drills count: others may end early or wait for a timeout."""
    seconds = defaultdict(list)
    for each in record.read_records():
        if each.variant in plans.ORDERS and each.verdict is Decision.GO:
            seconds[f"{each.before},{each.after}"].append(each.seconds)
    return {pair: round(median(found)) for pair, found in sorted(seconds.items())}


if __name__ == "__main__":
    JOB_DURATIONS_FILE.write_text(as_json(), encoding="utf-8")
