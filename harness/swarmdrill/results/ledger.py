"""Decide which stored trials are current, by a rule that cannot see their outcome.

A trial is current while its scenario has the same revision and its claims have the same text. Other trials are
outdated: they are kept and counted separately. A trial without a revision is matched by its source digest. The
earliest runs have no digest either; theirs is looked up by commit.
"""

import json
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field, replace
from enum import StrEnum
from functools import cached_property
from pathlib import Path

from swarmdrill.base.messages import said
from swarmdrill.base.wording import current_wording
from swarmdrill.results import first_revision
from swarmdrill.results.names import id_of
from swarmdrill.results.records import RunRecord, ScenarioRecord, StoredRun

# Beside the stored runs: for a commit, the digest of each scenario's sources by its id.
COMMITS = "sources"


class Standing(StrEnum):
    """What a stored record is evidence of."""

    TODAY = said("today's")
    OUTDATED = said("outdated")
    UNKNOWN = said("of unknown sources")


@dataclass(frozen=True)
class Digests:
    """Digests of scenarios' sources by the scenario's id: today's, and those of the commits that first runs were of.

    `claims` is what each claim says today, by its id. `revisions` has the current revision of each scenario with one.
    """

    today: Mapping[str, str]
    commits: Mapping[str, Mapping[str, str]]
    claims: Mapping[str, str] = field(default_factory=dict)
    revisions: Mapping[str, int] = field(default_factory=dict)

    def standing(self, run: RunRecord, record: ScenarioRecord) -> Standing:
        """What the record is evidence of. Nothing that the scenario found is looked at."""
        scenario = id_of(record.name)
        source = record.source or self.commits.get(run.commit, {}).get(scenario, "")
        revision = record.revision or (1 if source == first_revision.DIGESTS.get(scenario) else None)
        if revision and scenario in self.revisions:
            current = revision == self.revisions[scenario]
        elif source:
            current = source == self.today.get(scenario)
        else:
            return Standing.UNKNOWN
        if not current or self._reworded(record):
            return Standing.OUTDATED
        # A checkout that differed from its commit may have had any sources.
        return Standing.TODAY if record.revision or record.source or run.clean else Standing.UNKNOWN

    def _reworded(self, record: ScenarioRecord) -> bool:
        """Whether a claim that it judged has changed since, other than by a listed rewording."""
        return any(
            each.text and self.claims.get(each.claim, each.text) not in (each.text, current_wording(each.text))
            for each in record.verdicts
        )


@dataclass(frozen=True)
class LedgerEntry:
    """A stored run, and the standing of each of its records, in the same order."""

    found: StoredRun
    standings: tuple[Standing, ...]

    @cached_property
    def counts(self) -> Mapping[Standing, int]:
        """How many records have which standing."""
        return Counter(self.standings)

    def ended(self, status: str) -> int:
        """How many scenarios ended so."""
        return sum(record.status == status for record in self.found.scenarios)

    def left_out(self, procedure: str) -> Counter[str]:
        """How many scenarios were given another procedure, by its name: they say nothing of this one."""
        given = (record.procedure for record in self.found.scenarios)
        return Counter(each for each in given if each not in ("", procedure))

    def only(self, *standings: Standing) -> StoredRun:
        """The run with the records of these standings."""
        pairs = zip(self.found.scenarios, self.standings, strict=True)
        return replace(self.found, scenarios=tuple(record for record, standing in pairs if standing in standings))


def ledger(stored: Iterable[StoredRun], digests: Digests) -> tuple[LedgerEntry, ...]:
    """Every run with its standing, oldest first. One that is stored twice is there once: its id says so."""
    unique = {found.run.id: found for found in stored}
    return tuple(
        LedgerEntry(found, tuple(digests.standing(found.run, record) for record in found.scenarios))
        for found in sorted(unique.values(), key=lambda found: (found.run.started, found.run.id))
    )


def todays_records(entries: Iterable[LedgerEntry]) -> list[ScenarioRecord]:
    """The records of all these runs that are evidence today."""
    return [record for each in entries for record in each.only(Standing.TODAY).scenarios]


def newest_sources(stored: Iterable[StoredRun]) -> dict[str, str]:
    """Of each scenario the digest that its newest run has: today's, of one that is in another's repository."""
    in_time = sorted(stored, key=lambda found: found.run.started)
    return {id_of(record.name): record.source for found in in_time for record in found.scenarios if record.source}


def newest_revisions(stored: Iterable[StoredRun]) -> dict[str, int]:
    """Return each scenario's revision in its newest run, omitting scenarios that had none in that run."""
    in_time = sorted(stored, key=lambda found: found.run.started)
    newest = {id_of(record.name): record.revision for found in in_time for record in found.scenarios if record.source}
    return {scenario: revision for scenario, revision in newest.items() if revision}


def sources_of_commits(directory: Path) -> dict[str, dict[str, str]]:
    """What lies in `COMMITS` beside stored runs, by commit; nothing where there is none."""
    files = sorted((directory / COMMITS).glob("*.json"))
    return {file.stem: json.loads(file.read_text(encoding="utf-8")) for file in files}
