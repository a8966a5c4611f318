"""One claim against one engine version: what its trials come to, and whether that was expected."""

import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill.base.events import Outcome
from swarmdrill.base.settings import PROVIDERS
from swarmdrill.results.claims import Claim
from swarmdrill.results.evidence import Counts, ScenarioEvidence

EXCHANGED = "exchanged"


class CellFinding(StrEnum):
    """What all trials together say of a claim."""

    HELD = "held"
    REFUTED = "refuted"
    VARIED = "varied"
    NOT_CHECKED = "not checked"


def finding_of(counts: Counts) -> CellFinding:
    """What so many trials come to."""
    if not counts.seen:
        return CellFinding.NOT_CHECKED
    if not counts.unanimous:
        return CellFinding.VARIED
    return CellFinding.HELD if counts.held else CellFinding.REFUTED


@dataclass(frozen=True)
class Column:
    """What claims were checked on: an engine version, or one exchanged for another, on one provider's machines.

    `procedure` is what was drilled there, empty where that is the document's.
    """

    engine: str
    provider: str
    procedure: str = ""

    @property
    def exchanged(self) -> bool:
        """Whether its machines changed from one version to another: `26.1.5 to 28.5.2`."""
        return " to " in self.engine

    @property
    def head(self) -> str:
        """The engine version; all pairs of versions have one head in common, since few claims are about them."""
        return EXCHANGED if self.exchanged else self.engine

    @property
    def order(self) -> tuple[object, ...]:
        """Single versions first, older ones before newer ones; of one, containers before virtual machines."""
        known = PROVIDERS.index(self.provider) if self.provider in PROVIDERS else len(PROVIDERS)
        return self.exchanged, version_order(self.engine), known, self.provider


def version_order(version: str) -> tuple[tuple[int, int, str], ...]:
    """Orders versions as people do: 20.10.5 before 20.10.24, and 28.0.0-rc1 after 28.0.0, which is near enough."""
    parts = re.findall(r"\d+|[^\d.]+", version, re.ASCII)
    return tuple((1, int(part), "") if part.isdigit() else (0, 0, part) for part in parts)


@dataclass(frozen=True)
class Cell:
    """One claim in one column. `expected` is the registry's, None where it expects nothing.

    `reason` says why it is not checked, empty where it is. `former` is what sources found that changed since. `strange`
    are the scenarios whose share of trials is not that of the runs that the expectation rests on, among the
    `compared` ones, of which both sides have enough trials for a difference to show.
    """

    column: Column
    scenarios: tuple[ScenarioEvidence, ...]
    expected: Outcome | None
    reason: str
    former: tuple[ScenarioEvidence, ...] = ()
    strange: tuple[str, ...] = ()
    compared: tuple[str, ...] = ()

    @property
    def counts(self) -> Counts:
        """All scenarios' trials together."""
        return sum((scenario.counts for scenario in self.scenarios), Counts())

    @property
    def outdated(self) -> Counts:
        """All trials together that are no evidence of today."""
        return sum((scenario.counts for scenario in self.former), Counts())

    @property
    def mended(self) -> Mapping[str, int]:
        """In how many of the trials in which it held a scenario met a trouble and mended it first, by the trouble."""
        return sum((Counter(scenario.mended) for scenario in self.scenarios), Counter[str]())

    @property
    def finding(self) -> CellFinding:
        return finding_of(self.counts)

    @property
    def has_changed(self) -> bool:
        """Whether sources that changed since came to something else than today's, which may have come to nothing."""
        return self.outdated.seen > 0 and finding_of(self.outdated) is not self.finding

    @property
    def depends(self) -> bool:
        """Whether it varies only between scenarios, and each of them always says the same.

        That is no chance: there is no share of trials to estimate, only circumstances to tell apart.
        """
        seen = [scenario.counts for scenario in self.scenarios if scenario.counts.seen]
        return self.finding is CellFinding.VARIED and all(counts.unanimous for counts in seen)

    @property
    def interval(self) -> tuple[float, float] | None:
        """Where the share of trials in which the claim holds lies, at 95 %, as far as there is one.

        None where several scenarios are evidence and it varies: different experiments have no share in common.
        """
        seen = [scenario.counts for scenario in self.scenarios if scenario.counts.seen]
        return self.counts.interval if len(seen) == 1 or self.counts.unanimous else None

    @property
    def uncompared(self) -> bool:
        """Whether it has trials that cannot be unexpected: it is expected to vary, and any share would pass."""
        return self.expected is Outcome.VARIED and self.counts.seen > 0 and not self.compared

    @property
    def unexpected(self) -> bool:
        """Whether it contradicts what the registry expects, in any scenario.

        One that is expected to vary may show one face only in the few trials there are, but not another share than the
        runs that the expectation rests on.
        """
        match self.expected:
            case Outcome.HELD:
                return self.finding in (CellFinding.REFUTED, CellFinding.VARIED)
            case Outcome.REFUTED:
                return self.finding in (CellFinding.HELD, CellFinding.VARIED)
            case Outcome.VARIED:
                return bool(self.strange)
            case _:
                return False


@dataclass(frozen=True)
class ClaimRow:
    """One claim and its cells, in the order of the columns."""

    claim: Claim
    cells: tuple[Cell, ...]

    @property
    def finding(self) -> CellFinding:
        """The finding of all columns together. A result that differs between versions counts as varying."""
        found = {cell.finding for cell in self.cells} - {CellFinding.NOT_CHECKED}
        if not found:
            return CellFinding.NOT_CHECKED
        return found.pop() if len(found) == 1 else CellFinding.VARIED

    @property
    def judged(self) -> bool:
        """Whether any trial of today says something of it."""
        return self.finding is not CellFinding.NOT_CHECKED

    @property
    def unexpected(self) -> bool:
        return any(cell.unexpected for cell in self.cells)

    @property
    def mended(self) -> Mapping[str, int]:
        """`Cell.mended` of all columns together."""
        return sum((Counter(cell.mended) for cell in self.cells), Counter[str]())

    @property
    def to_repeat(self) -> list[ScenarioEvidence]:
        """Today's evidence and then the outdated, each with the best to repeat first.

        That is the last column's; of a trouble what reproduced it, and in a column what did so most often.
        """
        found: list[ScenarioEvidence] = []
        last_first = self.cells[::-1]
        for scenarios in (*(cell.scenarios for cell in last_first), *(cell.former for cell in last_first)):
            seen = [each for each in scenarios if each.counts.seen]
            found += sorted(seen, key=lambda each: -each.counts.held / each.counts.seen)
        return sorted(found, key=lambda each: self.claim.kind == "trouble" and not each.counts.held)

    @property
    def faces(self) -> Counts:
        """All stored trials, of today or not, in the columns where it is expected to vary."""
        return sum((cell.counts + cell.outdated for cell in self.cells if cell.expected is Outcome.VARIED), Counts())

    @property
    def never_varied(self) -> bool:
        """Whether it is expected to vary somewhere, and no run that is stored, of today or not, shows both faces."""
        seen = self.faces
        expected = Outcome.VARIED in (self.claim.expected, *self.claim.expected_on.values())
        return expected and not seen.varied and not (seen.held and seen.refuted)
