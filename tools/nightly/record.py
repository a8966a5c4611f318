"""The latest result of each slow test. Earlier results are in the git history.

`python -m nightly.record FILE` adds the newer results of another copy of the results file.
"""

import hashlib
import json
import subprocess
import sys
from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Literal

from pydantic import TypeAdapter

from nightly import ROOT
from swarmdrill._internal.base.directories import write_atomically

RESULTS_FILE = ROOT / "docs" / "measured" / "slow-tests.json"
# Everything but the files that the slow tests write.
_CODE = (".", ":!docs/measured", ":!docs/evidence", ":!docs/images", ":!*.gz", ":!tests/unit/judge/step_results")
Outcome = Literal["passed", "failed", "skipped"]


@dataclass(frozen=True)
class Result:
    outcome: Outcome
    when: str  # UTC, to the minute
    code: str  # see `identify_code`
    seconds: int | None  # of its last pass, if it ever passed; None if it was not timed


def read_results(path: Path = RESULTS_FILE) -> dict[str, Result]:
    """Return the results by test. Raises ValueError for an invalid file."""
    return TypeAdapter(dict[str, Result]).validate_json(path.read_bytes()) if path.exists() else {}


def write_results(results: Mapping[str, Result], path: Path) -> None:
    """Replace the file atomically. Each test has one line, so that branches merge."""
    lines = [f" {json.dumps(test)}: {json.dumps(asdict(results[test]))}" for test in sorted(results)]
    write_atomically(path, "{\n" + ",\n".join(lines) + "\n}\n")


def identify_code(checkout: Path) -> str:
    """Return the last commit that changed more than results, with a digest of any changes to tracked files."""

    def git(*words: str) -> bytes:
        return subprocess.check_output(["git", *words, "--", *_CODE], cwd=checkout)

    commit, changes = git("log", "-1", "--format=%H").decode()[:10], git("diff", "HEAD")
    return f"{commit}+{hashlib.sha256(changes).hexdigest()[:8]}" if changes else commit


def merge_results(*copies: Mapping[str, Result]) -> dict[str, Result]:
    """Return the newest result of each test."""
    return dict(sorted((pair for copy in copies for pair in copy.items()), key=lambda pair: pair[1].when))


def collect_slow_tests() -> list[str]:
    """Return the names of the lab tests that CI does not run. Raises CalledProcessError if pytest cannot list them."""
    command = [sys.executable, "-m", "pytest", "tests/lab", "--collect-only", "--quiet", "-m", "nightly"]
    lines = subprocess.check_output(command, cwd=ROOT, text=True).splitlines()
    return [line.removeprefix("tests/lab/") for line in lines if line.startswith("tests/lab/") and "::" in line]


def render_page(results: Mapping[str, Result], tests: Collection[str]) -> str:
    """Return the site's page: how many of `tests` have no result, and then the results, with the failures first."""
    recorded = {test.removesuffix(" on libvirt") for test in results}
    unrecorded = Counter(test.partition("::")[0] for test in tests if test not in recorded)
    ordered = sorted(results.items(), key=lambda pair: pair[1].outcome != "failed")
    lines = [
        "# Slow tests\n",
        f"Of {len(tests)} slow tests, **{unrecorded.total()} have no stored result**.\n",
        "| File | Tests without a result |",
        "|---|--:|",
        *(f"| `{file}` | {count} |" for file, count in unrecorded.most_common()),
        "\n## Latest results\n",
        "| Test | Result | Date | Commit |",
        "|---|---|---|---|",
        *(f"| `{test}` | {each.outcome} | {each.when[:10]} | {each.code} |" for test, each in ordered),
    ]
    return "\n".join(lines)


if __name__ == "__main__":
    (other_copy,) = sys.argv[1:]
    write_results(merge_results(read_results(), read_results(Path(other_copy))), RESULTS_FILE)
