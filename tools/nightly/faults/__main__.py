"""`python -m nightly.faults [NAME ...]`: run the procedures against their faults, one lab at a time.

Exit status: 0 if each got the verdict in expected.toml, otherwise 1.
"""

import argparse
import gzip
import subprocess
import sys
from pathlib import Path

from nightly.faults.cases import ROOT, Case, load_cases
from nightly.faults.demo import DEMO_CASE, write_demo
from swarmdrill._internal.judge.faults.observation import read_fault_recordings
from swarmdrill._internal.judge.recording import OBSERVATIONS_FILE


def run_case(case: Case, reports: Path) -> None:
    command = [sys.executable, "-m", "swarmdrill", "certify", str(case.drill_file)]
    command += [f"--fault={each}" for each in (case.fault, *case.survives)]
    command += [f"--reports-dir={reports}", *(["--record-states"] if case.name == DEMO_CASE else [])]
    subprocess.run(command, check=False)


def judge_case(case: Case, reports: Path, *, saves: bool) -> str:
    """Return how a run's verdict differs from the expected one. If it does not, optionally save the recording."""
    file = reports / OBSERVATIONS_FILE
    if not file.exists() or not (recordings := read_fault_recordings(file.read_bytes())):
        return "there is no recording"
    mismatch = case.find_mismatch(recordings[0])
    if saves and not mismatch:
        case.recording_file.parent.mkdir(parents=True, exist_ok=True)
        case.recording_file.write_bytes(gzip.compress(file.read_bytes(), mtime=0))
        if case.name == DEMO_CASE:
            write_demo(reports)
    return mismatch


def main() -> int:
    cases, parser = load_cases(), argparse.ArgumentParser(prog="python -m nightly.faults", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help="only these")
    parser.add_argument("--reports", type=Path, default=ROOT / ".swarmdrill" / "faults", help="where the reports go")
    parser.add_argument("--judge-only", action="store_true", help="boot no lab, and judge the reports that exist")
    parser.add_argument("--save", action="store_true", help="save correct runs for the unit tests and the demo")
    options = parser.parse_args()
    if unknown := [each for each in options.names if each not in cases]:
        parser.error(f"there is no procedure {unknown[0]}")
    mismatches = {}
    for name in options.names or cases:
        if not options.judge_only:
            run_case(cases[name], options.reports / name)
        mismatches[name] = judge_case(cases[name], options.reports / name, saves=options.save)
    print(*(f"✗ {name}: {why}" if why else f"✓ {name}" for name, why in mismatches.items()), sep="\n")
    return int(any(mismatches.values()))


if __name__ == "__main__":
    sys.exit(main())
