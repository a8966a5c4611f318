"""`python -m bench [NAME ...]`: run the benchmarks. Exit status: 2 bad request, 3 a drill went wrong."""

import argparse
import subprocess
import sys
from collections import defaultdict
from collections.abc import Sequence
from datetime import UTC, datetime
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

from bench import page
from bench.timing import ROOT, prepare
from swarmdrill._internal.base.errors import ExitStatus, LabBroken, UsageProblem
from swarmdrill._internal.base.messages import quoted

BENCHMARKS = ("quickstart", "flow", "overhead", "data", "retry", "deploy", "verify", "nights", "upgrade", "playbook")
_DEFAULT_ROUNDS = 3
_ROUNDS_BY_BENCHMARK = {"playbook": 1}  # each of its rounds boots two labs


def main(arguments: Sequence[str] | None = None) -> int:
    parser = argparse.ArgumentParser(prog="bench", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="NAME", help=f"{', '.join(BENCHMARKS)} (default: all)")
    parser.add_argument("--rounds", type=int, help="how often each is measured (default 3; playbook 1)")
    parser.add_argument("--docs", action="store_true", help="store the values, and update docs/performance.md")
    options = parser.parse_args(arguments)
    if options.rounds is not None and options.rounds < 1:
        parser.error("--rounds: at least 1")
    if unknown := set(options.names).difference(BENCHMARKS):
        parser.error(f"there is no benchmark {min(unknown)}; there are {', '.join(BENCHMARKS)}")
    try:
        commit = _require_commit() if options.docs else ""
        prepare()
        for name in options.names or BENCHMARKS:
            count = options.rounds or _ROUNDS_BY_BENCHMARK.get(name, _DEFAULT_ROUNDS)
            started, rounds = datetime.now(UTC), _measure(name, count)
            print(*page.format_rows(name, rounds), sep="\n", flush=True)
            if options.docs:
                page.store(name, commit, started, rounds)
    except (UsageProblem, LabBroken, subprocess.SubprocessError) as problem:
        print(f"make bench: {problem}", file=sys.stderr)
        return ExitStatus.BAD_REQUEST if isinstance(problem, UsageProblem) else ExitStatus.LAB_BROKE
    return ExitStatus.GOOD


def _measure(name: str, count: int) -> page.Rounds:
    rounds = defaultdict(list)
    for number in range(count):
        print(f"{name}: round {number + 1} of {count}", flush=True)
        with TemporaryDirectory() as scratch:
            for figure, value in import_module(f"bench.parts.{name}").measure(Path(scratch), number).items():
                rounds[figure].append(round(value, 2))
    return rounds


def _require_commit() -> str:
    """Return HEAD. Raises UsageProblem if the code differs from it."""
    if subprocess.call(["git", "diff", "--quiet", "HEAD", "--", ":!docs"], cwd=ROOT):
        raise UsageProblem(quoted("a stored run names its commit, so commit your changes first"))
    return subprocess.check_output(["git", "rev-parse", "--short", "HEAD"], cwd=ROOT, text=True).strip()


if __name__ == "__main__":
    sys.exit(main())
