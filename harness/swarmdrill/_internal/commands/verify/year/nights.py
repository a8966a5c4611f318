"""Sort the signed results of `verify --drill` into each drill's nights of the last year."""

import dataclasses
from collections.abc import Iterator, Mapping, Sequence
from datetime import datetime, timedelta
from itertools import pairwise
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from pydantic import AwareDatetime, ConfigDict, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill._internal.commands.verify.history import baseline, store
from swarmdrill._internal.commands.verify.history.records import PastRun, SizeRuling
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.reports import result_chain
from swarmdrill._internal.reports.signed_results import VERIFICATIONS_DIRECTORY

DAY = timedelta(days=1)
YEAR = 365 * DAY
_LENIENT = ConfigDict(extra="ignore")  # a chain outlasts many releases


@dataclass(frozen=True, config=_LENIENT)
class _Finding:
    text: str
    is_warning: bool = False
    is_consequence: bool = False


@dataclass(frozen=True, config=_LENIENT)
class _Unproven:
    name: str


@dataclass(frozen=True, config=_LENIENT, kw_only=True)
class Night(PastRun):
    """A result with the further fields of `DrillVerification` that the page shows."""

    oldest_part_written: AwareDatetime | None = None
    recovery_seconds: float | None = None
    findings: Sequence[_Finding] = ()
    unknown_causes: Sequence[str] = ()
    missing_proof: Sequence[_Unproven] = ()

    @property
    def age_hours(self) -> float | None:
        """The age of the oldest restored data when the run began."""
        if self.oldest_part_written is None:
            return None
        return max((self.issued - self.oldest_part_written) / timedelta(hours=1), 0)

    @property
    def accepted(self) -> list[str]:
        """The data that a good run accepted without proof."""
        return [missing.name for missing in self.missing_proof] if self.verdict is BackupVerdict.GOOD else []

    @property
    def accepted_changes(self) -> list[str]:
        """The data whose reported loss or standstill the user accepted with this run."""
        accepted = [size for size in self.sizes if size.accepts_earlier or size.ruling is SizeRuling.ACCEPTED]
        return [*dict.fromkeys(map(baseline.label_store, accepted))]

    @property
    def reasons(self) -> list[str]:
        causes = [finding.text for finding in self.findings if not finding.is_warning and not finding.is_consequence]
        return [*causes, *self.unknown_causes]


@dataclasses.dataclass(frozen=True)
class Gap:
    """Successive nights without a result, after the run at `after`."""

    after: datetime
    nights: int

    @property
    def times(self) -> list[datetime]:
        """The times at which those runs were due."""
        return [self.after + number * DAY for number in range(1, self.nights + 1)]


def read_chain(reports: Path, key: Ed25519PublicKey) -> result_chain.Chain[Night]:
    parse = TypeAdapter(Night).validate_python
    return result_chain.read_chain(reports / VERIFICATIONS_DIRECTORY, key, store.RESULT_FILE, parse)


def group_by_drill(runs: Mapping[str, Night], now: datetime) -> list[list[Night]]:
    """Return the last year's runs of each drill and swarm, oldest first. `runs` are by digest, oldest first."""
    groups: dict[tuple[str, str, str], list[Night]] = {}
    taken: set[str] = set()
    for newest in reversed([*runs]):
        last = runs[newest]
        identity = (last.name, last.origin.drill_file, last.origin.backup_directory)  # it bridges a missing result
        for digest, _ in store.walk_back(runs, newest):
            if digest in taken:
                break
            taken.add(digest)
            if runs[digest].issued > now - YEAR:
                groups.setdefault(identity, []).append(runs[digest])
    return [sorted(groups[identity], key=lambda night: night.issued) for identity in sorted(groups)]


def find_gaps(nights: Sequence[Night], now: datetime) -> Iterator[Gap]:
    """Yield the missed nights. They are counted by time, not by date, because a job may run around midnight."""
    for earlier, later in pairwise(night for night in nights if night.issued <= now):
        if (missed := round((later.issued - earlier.issued) / DAY) - 1) > 0:
            yield Gap(earlier.issued, missed)
    if (missed := round((now - nights[-1].issued) / DAY) - 1) > 0:
        yield Gap(nights[-1].issued, missed)
