"""Say which suite a slow test belongs to, and how long it takes. `suites.toml` explains the fields."""

import tomllib
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

SUITES_FILE = Path(__file__).with_suffix(".toml")
MINUTES = {"containers": 180, "machines": 120, "rest": 180, "machines-rest": 180, "all": 180}
ROTATIONS = {"containers": "rest", "machines": "machines-rest"}  # each takes several runs to get through its tests
LABS_AT_ONCE = 3  # more gain nothing on two cores


@dataclass(frozen=True)
class Suites:
    machines: Sequence[str]
    weekly: Sequence[str]
    recorders: Sequence[str]
    weekly_cases: Sequence[str]
    chosen: Sequence[str]
    alone: Sequence[str]
    seconds: Mapping[str, int]

    def host_of(self, test: str) -> str:
        return "machines" if _matches(test, self.machines) else "containers"

    def suite_of(self, test: str) -> str | None:
        """Return the suite or rotation that runs a slow test, or None if the test only records."""
        host = self.host_of(test)
        if _matches(test, self.chosen):
            return host
        if _matches(test, self.weekly_cases):
            return ROTATIONS[host]
        if _matches(test, self.recorders):
            return None
        return ROTATIONS[host] if _matches(test, self.weekly) else host

    def runs_alone(self, test: str) -> bool:
        return _matches(test, [*self.alone, *self.machines])

    def estimate_seconds(self, test: str) -> int:
        return next(seconds for part, seconds in self.seconds.items() if part in test)


def read_suites() -> Suites:
    return Suites(**tomllib.loads(SUITES_FILE.read_text(encoding="utf-8")))


def _matches(test: str, parts: Iterable[str]) -> bool:
    return any(part in test for part in parts)
