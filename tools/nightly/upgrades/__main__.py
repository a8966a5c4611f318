"""`python -m nightly.upgrades [FROM:TO ...]`: drill every way between the versions of the catalogue, up and down.

With `--docs` what was found is kept, and docs/upgrade-matrix.md shows it. Exit status: 0 where every drill came to a
decision, else 1: which one is Docker's affair.
"""

import argparse
import subprocess
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor, as_completed
from contextlib import ExitStack
from pathlib import Path

from fresh import junit
from fresh.junit import JUnitCase
from nightly.record import ROOT
from nightly.sabotage.record import commit
from nightly.upgrades import page, plans, record
from nightly.upgrades.plans import PlannedPair
from nightly.upgrades.record import DrilledPair
from swarmdrill.machines.build import releases
from swarmdrill.upgrade.outcome import STORED, Decision, UpgradeOutcome
from swarmdrill.upgrade.report.page import JSON, SIGNS

WORK = ROOT / "reports" / "upgrades"
JUNIT = ROOT / "reports" / "junit" / "upgrades.xml"
SECONDS = 1800


def drill(plan: PlannedPair) -> DrilledPair:
    """Drill one pair in a lab of its own; its reports are filed under the pair, beside those of earlier drills."""
    filed, of_commit = WORK / f"{plan.before}-{plan.after}", commit()
    filed.mkdir(parents=True, exist_ok=True)
    place = Path(tempfile.mkdtemp(prefix=time.strftime("%Y%m%dT%H%M%SZ-", time.gmtime()), dir=filed))
    command = [str(ROOT / ".venv" / "bin" / "swarmdrill"), "upgrade", *plan.words(place)]
    command += [f"--reports-dir={place / 'reports'}", f"--state-dir={ROOT / '.swarmdrill'}"]
    found: UpgradeOutcome | str
    try:
        with (place / "output").open("wb") as output:
            subprocess.run(command, stdout=output, stderr=subprocess.STDOUT, timeout=SECONDS, check=False)
        found = STORED.validate_json((place / "reports" / JSON).read_bytes())
    except subprocess.TimeoutExpired:
        found = f"it took more than {SECONDS} s"
    except FileNotFoundError:
        found = ["it said nothing", *(place / "output").read_text(errors="replace").strip().splitlines()][-1]
    drilled = record.of(plan, of_commit, found)
    heading = f"{SIGNS[drilled.verdict]} {plan.before} to {plan.after}, {plan.variant} ({drilled.seconds:.0f} s)"
    print(heading, *drilled.reasons, sep="\n  ", flush=True)
    return drilled


def lacking(wanted: Sequence[PlannedPair], records: Sequence[DrilledPair]) -> list[PlannedPair]:
    """Those for which no record has a decision, whichever that is."""
    there = Counter(PlannedPair(r.before, r.after, r.variant) for r in records if r.verdict is not Decision.UNKNOWN)
    left = []
    for plan in wanted:
        there[plan] -= 1
        if there[plan] < 0:
            left.append(plan)
    return left


def as_case(drilled: DrilledPair) -> JUnitCase:
    """For `make nightly`: an error where it came to no decision."""
    undecided = "\n".join(drilled.reasons) if drilled.verdict is Decision.UNKNOWN else ""
    return JUnitCase(f"{drilled.before} to {drilled.after}", drilled.variant, undecided, "error", drilled.seconds)


def main() -> int:
    """Drill them side by side."""
    parser = argparse.ArgumentParser(prog="python -m nightly.upgrades", description=__doc__)
    parser.add_argument("pairs", nargs="*", metavar="FROM:TO", help="only these")
    parser.add_argument("--side-by-side", type=int, default=3, help="how many at the same time (default 3)")
    parser.add_argument("--trials", type=int, default=1, help="how often each is drilled, in another order (default 1)")
    parser.add_argument("--troubles", action="store_true", help="first those with what one of the versions refuses")
    parser.add_argument("--lacking", action="store_true", help="only those of which no decision is kept")
    parser.add_argument("--docs", action="store_true", help="keep what was found, for docs/upgrade-matrix.md")
    options = parser.parse_args()
    versions, began = [*releases.releases()], time.monotonic()
    wanted = [*(plans.troubling(versions) if options.troubles else ()), *plans.planned(versions, options.trials)]
    if strange := {*options.pairs} - {f"{each.before}:{each.after}" for each in wanted}:
        parser.error(f"there is no pair {min(strange)}: the versions are {', '.join(versions)}")
    wanted = [each for each in wanted if not options.pairs or f"{each.before}:{each.after}" in options.pairs]
    cases = []
    with ThreadPoolExecutor(options.side_by_side) as pool, ExitStack() as ending:
        ending.callback(pool.shutdown, cancel_futures=True)  # else it would go on for hours after Ctrl-C
        drills = [pool.submit(drill, each) for each in (lacking(wanted, record.kept()) if options.lacking else wanted)]
        for each in as_completed(drills):
            cases.append(as_case(each.result()))
            if options.docs:  # at once: a run of hours may be cut off
                page.write(record.keep([each.result()]))
    junit.write(JUNIT, cases)
    print(f"{len(cases)} drills in {(time.monotonic() - began) / 60:.1f} min")
    return 1 if any(each.problem for each in cases) else 0


if __name__ == "__main__":
    sys.exit(main())
