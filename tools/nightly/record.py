"""The latest result of each slow test. Earlier results are in the git history."""

import hashlib
import json
import subprocess
from collections.abc import Mapping
from dataclasses import asdict, dataclass
from pathlib import Path
from typing import Literal

from pydantic import TypeAdapter

from nightly import ROOT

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
    temporary = path.with_suffix(".tmp")
    temporary.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")
    temporary.replace(path)


def identify_code(checkout: Path) -> str:
    """Return the last commit that changed more than results, with a digest of any changes to tracked files."""

    def git(*words: str) -> bytes:
        return subprocess.check_output(["git", *words, "--", *_CODE], cwd=checkout)

    commit, changes = git("log", "-1", "--format=%H").decode()[:10], git("diff", "HEAD")
    return f"{commit}+{hashlib.sha256(changes).hexdigest()[:8]}" if changes else commit


def render_page(results: Mapping[str, Result]) -> str:
    """Return the site's page of the results, with the failures first."""
    ordered = sorted(results.items(), key=lambda pair: pair[1].outcome != "failed")
    rows = [f"| `{test}` | {each.outcome} | {each.when[:10]} | {each.code} |" for test, each in ordered]
    intro = "# Slow tests\n\nThis is the latest result of each test that has a stored one.\n"
    return "\n".join([intro, "| Test | Result | Date | Commit |", "|---|---|---|---|", *rows])
