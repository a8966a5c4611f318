"""Define a mutant, and the files through which the sampler and the test session exchange mutants and results."""

from dataclasses import dataclass
from difflib import unified_diff
from enum import StrEnum
from pathlib import Path

from pydantic import TypeAdapter

OUTPUT_DIRECTORY = Path("reports/mutation")
SAMPLE_FILE, RESULTS_FILE = OUTPUT_DIRECTORY / "sample.json", OUTPUT_DIRECTORY / "results.json"


@dataclass(frozen=True)
class Mutant:
    """A module with one change, at `line`."""

    number: int
    path: Path
    line: int
    source: str

    def diff(self) -> str:
        """Return a patch for `git apply`."""
        original = self.path.read_text(encoding="utf-8").splitlines(keepends=True)
        mutated = self.source.splitlines(keepends=True)
        return "".join(unified_diff(original, mutated, f"a/{self.path}", f"b/{self.path}"))


class Status(StrEnum):
    """Only KILLED counts towards the score."""

    KILLED = "killed"  # a test failed or hung
    SURVIVED = "survived"  # every test that reaches it passed
    UNREACHED = "unreached"  # no test runs its statement
    OUT_OF_TIME = "out-of-time"  # the tests that fitted into its time passed
    UNSTABLE = "unstable"  # the test that failed also fails without the mutant


@dataclass(frozen=True)
class Result:
    number: int
    status: Status
    diff: str
    failed_test: str = ""


SAMPLE, RESULTS = TypeAdapter(list[Mutant]), TypeAdapter(list[Result])
