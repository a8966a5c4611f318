"""`python -m nightly.recorded`: run the scenarios behind `swarmdrill demo --replay`, and record them again.

With REPORTS, it boots no lab, and records each passed scenario of a drill that ran with `--record-states`. The reports
are already redacted. A run that had to work around a Docker bug is skipped by default: that distracts an audience.
"""

import argparse
import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable, Iterator, Mapping
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

from nightly import ROOT
from swarmdrill._internal.base.events import ScenarioStarted
from swarmdrill._internal.reports.results.claims import all_claims
from swarmdrill._internal.reports.results.names import scenario_id_of
from swarmdrill._internal.reports.results.source_digests import builtin_titles
from swarmdrill._internal.training.demo import recordings

REPORTS = ROOT / "reports" / "replays"


def scenarios(reports: Path) -> Iterator[list[Mapping[str, Any]]]:
    """Yield the events of each passed scenario, without its lab's boot and reset."""
    for file in sorted(reports.glob("events*.jsonl")):
        records = [json.loads(line) for line in file.read_bytes().splitlines()]
        last: dict[str, int] = {}
        for at, record in enumerate(records):
            last[record["event"]] = at
            if record["event"] == "ScenarioFinished" and record["status"] == "passed":
                began, ended = last["LooksBegan"], max(last["Looked"], last["VerdictGiven"])
                opened = {each["id"] for each in records[began:ended] if each["event"] == "StepStarted"}
                closed = [each for each in records[ended + 1 : at] if each.get("id") in opened]
                first = {**records[last["ScenarioStarted"]], "at": records[began]["at"]}
                yield [first, *records[began : ended + 1], *closed, {**record, "at": records[ended]["at"]}]


def find_replays() -> dict[str, str]:
    """Return the name of each bundled replay of a built-in scenario, by its case, such as `restore-one[leader]`."""
    starts = {name: recordings.load_recording(name).events[0] for name in recordings.list_recordings()}
    return {
        start.name: name
        for name, start in starts.items()
        if isinstance(start, ScenarioStarted) and scenario_id_of(start.name) in builtin_titles()
    }


def has_workaround(records: Iterable[Mapping[str, Any]]) -> bool:
    """Whether the run met a known issue that scenarios work around."""
    worked_around = {id_ for id_, claim in all_claims().items() if claim.mended}
    held = (each for each in records if each["event"] == "VerdictGiven" and each["outcome"] == "held")
    return any(worked_around.intersection(each["claims"]) for each in held)


def _write(name: str, records: list[Mapping[str, Any]]) -> None:
    about = {
        "engine": next(each["engine"] for each in records if each["event"] == "VerdictGiven"),
        "recorded": f"{datetime.fromtimestamp(records[0]['at'], UTC):%Y-%m-%d}",
    }
    recordings.write_recording(recordings.RECORDINGS_DIR / f"{name}{recordings.RECORDING_SUFFIX}", about, records)
    print(name)


def _name_from_title(title: str) -> str:
    """Return a new replay's name. It omits an outcome in parentheses, because users type it."""
    return re.sub(r"\W+", "-", re.sub(r"\(.*\)", "", title).lower()).strip("-")


def main() -> int:
    """Write the recordings. Return 1 if a scenario that was run for its replay gave none."""
    replays = find_replays()
    ids = sorted({scenario_id_of(case) for case in replays})
    parser = argparse.ArgumentParser(prog="python -m nightly.recorded", description=__doc__)
    source = parser.add_mutually_exclusive_group()
    source.add_argument("reports", nargs="?", type=Path, metavar="REPORTS")
    source.add_argument("--scenario", action="append", choices=ids, metavar="ID", help="run only this; may be repeated")
    parser.add_argument("--allow-workaround", action="store_true", help="for hot-copies, which rarely runs without one")
    options = parser.parse_args()
    missing: set[str] = set()
    if options.reports is None:
        chosen = options.scenario or ids
        missing = {case for case in replays if scenario_id_of(case) in chosen}
        shutil.rmtree(REPORTS, ignore_errors=True)  # an earlier run's events must not pass for this one's
        drill = ["scenarios", "--record-states", f"--reports-dir={REPORTS}", *(f"--scenario={each}" for each in chosen)]
        subprocess.run([sys.executable, "-m", "swarmdrill", *drill], check=False)
    for records in scenarios(options.reports or REPORTS):
        case = records[0]["name"]
        if has_workaround(records) and not options.allow_workaround:
            print(f"{case} met an unrelated Docker bug, and is not recorded", file=sys.stderr)
        elif options.reports or case in missing:
            _write(replays.get(case) or _name_from_title(records[0]["title"]), records)
            missing.discard(case)
    if missing:
        print(f"Run these again, with --scenario: {'; '.join(sorted(missing))}", file=sys.stderr)
    return 1 if missing else 0


if __name__ == "__main__":
    sys.exit(main())
