"""`python -m nightly.job_seconds`: write the seconds by which shards split a batch, from `docs/measured`."""

import json
from collections import defaultdict
from statistics import median

from nightly.upgrades import plans, record
from swarmdrill._internal.commands.upgrade.outcome import Decision
from swarmdrill._internal.reports.shards.job_durations import JOB_DURATIONS_FILE

# From one run of examples/procedures/document on two cores: 139 s with one disaster, and 272 s with three at once.
_CERTIFY = {"first lab": 139, "further lab": 67}


def as_json() -> str:
    """Return the content of the package's `job_durations.json`."""
    return json.dumps({"certify": _CERTIFY, "upgrade": _upgrade()}, indent=1) + "\n"


def _upgrade() -> dict[str, int]:
    """Return each pair's median duration. Only ordinary GO drills count: others may end early or wait for a timeout."""
    seconds = defaultdict(list)
    for each in record.read_records():
        if each.variant in plans.ORDERS and each.verdict is Decision.GO:
            seconds[f"{each.before},{each.after}"].append(each.seconds)
    return {pair: round(median(found)) for pair, found in sorted(seconds.items())}


if __name__ == "__main__":
    JOB_DURATIONS_FILE.write_text(as_json(), encoding="utf-8")
