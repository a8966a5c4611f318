"""Test a seeded sample of mutants, then print those that were not caught, and the score."""

import argparse
import subprocess
import sys
from collections import Counter
from collections.abc import Sequence
from pathlib import Path

from mutation.mutant import OUTPUT_DIRECTORY, RESULTS, RESULTS_FILE, SAMPLE, SAMPLE_FILE, Result, Status
from mutation.sampling import draw_sample

SOURCE = Path("harness/swarmdrill/_internal")
PACKAGES = ("judge", "data", "commands/certify/faults", "commands/verify", "commands/upgrade")
PRESENTATION = ("upgrade/report/*.py", "verify/metrics.py", "verify/drill/report.py")  # these only show a verdict
TESTS = [
    f"tests/unit/{each}" for each in ("judge", "data", "pipeline", "commands", "observe", "cli/verify", "cli/certify")
]


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m mutation", description=__doc__)
    parser.add_argument(
        "tests", nargs="*", default=TESTS, help="unit tests to run (default: those of the verdict code)"
    )
    parser.add_argument("--seed", type=int, default=1, help="selects the sample (default 1)")
    parser.add_argument("--size", type=int, default=150, help="number of mutants (default 150)")
    parser.add_argument("--seconds", type=float, default=20, help="processor time for each mutant (default 20)")
    parser.add_argument("--only", type=int, action="append", metavar="NUMBER", help="test only these of the sample")
    arguments = parser.parse_args()

    paths = sorted(path for each in PACKAGES for path in (SOURCE / each).rglob("*.py"))
    paths = [path for path in paths if not any(map(path.match, PRESENTATION))]
    sample = draw_sample(paths, arguments.size, arguments.seed)
    mutants = [each for each in sample if not arguments.only or each.number in arguments.only]
    if not mutants:
        parser.error("no mutant is selected")
    OUTPUT_DIRECTORY.mkdir(parents=True, exist_ok=True)
    RESULTS_FILE.write_text("[]", encoding="utf-8")
    SAMPLE_FILE.write_bytes(SAMPLE.dump_json(mutants))

    status = _run_session(arguments.tests, arguments.seconds)
    results = RESULTS.validate_json(RESULTS_FILE.read_bytes())
    if len(results) == len(mutants):
        _print_results(results)
    return status


def _run_session(tests: Sequence[str], seconds: float) -> int:
    """Run pytest in the unit tests' sandbox, where only the directory of the JUnit file is writable."""
    plugin = ("-p", "mutation.session", f"--mutant-seconds={seconds}")
    output = ("-q", "--tb=short", f"--junitxml={OUTPUT_DIRECTORY}/without-mutants.xml")
    selection = ("-m", "not session and not nightly", *tests)
    return subprocess.run([sys.executable, "tests/isolated.py", *plugin, *output, *selection], check=False).returncode


def _print_results(results: Sequence[Result]) -> None:
    for each in results:
        if each.status is not Status.KILLED:
            print(f"\nMutant {each.number}: {each.status}\n{each.diff}")
    counts = Counter(each.status for each in results)
    print(", ".join(f"{counts[status]} {status}" for status in Status))
    print(f"Score: {counts[Status.KILLED] / len(results):.0%} of {len(results)}. The details are in {RESULTS_FILE}.")


if __name__ == "__main__":
    sys.exit(main())
