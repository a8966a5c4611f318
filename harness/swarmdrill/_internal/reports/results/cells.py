"""Define the claims matrix: a row per claim (a public statement about Swarm) and a column per lab setup.

A cell combines trials: runs of a scenario that checks the claim. A trial is evidence if the claim held, was refuted, or
varied within it. It is outdated if the scenario or the claim has changed since. claims.toml gives each claim's
expected outcome. The reference runs are earlier runs that new ones are compared with.
"""

import re
from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum

from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.settings import PROVIDERS
from swarmdrill._internal.reports.results.claims import Claim
from swarmdrill._internal.reports.results.evidence import ScenarioEvidence, TrialCounts

# The heading of all columns in which the machines changed their engine version. `labels.engine_label` displays it.
VERSION_CHANGE_HEADING = "exchanged"


class CellFinding(StrEnum):
    """The combined result of a claim's trials."""

    HELD = "held"
    REFUTED = "refuted"
    VARIED = "varied"
    NOT_CHECKED = "not checked"


def classify_counts(counts: TrialCounts) -> CellFinding:
    if not counts.evidence_count:
        return CellFinding.NOT_CHECKED
    if not counts.is_unanimous:
        return CellFinding.VARIED
    return CellFinding.HELD if counts.held else CellFinding.REFUTED


@dataclass(frozen=True)
class SetupColumn:
    """A lab setup that claims were checked on: a provider and an engine version, or a change between two versions."""

    engine: str
    provider: str
    procedure: str = ""  # the tested backup procedure; empty for the default one

    @property
    def is_version_change(self) -> bool:
        """Whether the machines changed from one engine version to another: `26.1.5 to 28.5.2`."""
        return " to " in self.engine

    @property
    def heading(self) -> str:
        """The column's heading: its engine version. All version changes share one, since few claims concern them."""
        return VERSION_CHANGE_HEADING if self.is_version_change else self.engine

    @property
    def sort_key(self) -> tuple[object, ...]:
        """The sort key: single versions first, oldest first; within a version, containers before virtual machines."""
        provider_rank = PROVIDERS.index(self.provider) if self.provider in PROVIDERS else len(PROVIDERS)
        return self.is_version_change, version_sort_key(self.engine), provider_rank, self.provider


def version_sort_key(version: str) -> tuple[tuple[int, int, str], ...]:
    """Return a sort key: 20.10.5 before 20.10.24, and 28.0.0-rc1 after 28.0.0, which is close enough."""
    parts = re.findall(r"\d+|[^\d.]+", version, re.ASCII)
    return tuple((1, int(part), "") if part.isdigit() else (0, 0, part) for part in parts)  # (is number, number, text)


@dataclass(frozen=True)
class Cell:
    """The current and the outdated trial results for one claim on one lab setup.

    A scenario's share is the fraction of its trials in which the claim held. `compared_scenarios` have enough trials to
    compare their share with the reference runs, and `deviating_scenarios` are those of them whose share differs.
    """

    column: SetupColumn
    scenarios: tuple[ScenarioEvidence, ...]  # from the current trials
    expected: Outcome | None  # the outcome that claims.toml predicts, if any
    reason: str  # why the claim is not checked here, if it is not
    outdated_scenarios: tuple[ScenarioEvidence, ...] = ()
    deviating_scenarios: tuple[str, ...] = ()
    compared_scenarios: tuple[str, ...] = ()

    @property
    def counts(self) -> TrialCounts:
        return sum((scenario.counts for scenario in self.scenarios), TrialCounts())

    @property
    def outdated_counts(self) -> TrialCounts:
        return sum((scenario.counts for scenario in self.outdated_scenarios), TrialCounts())

    @property
    def workarounds(self) -> Mapping[str, int]:
        """For each known issue, the number of confirming trials that needed its workaround first."""
        return sum((Counter(scenario.workarounds) for scenario in self.scenarios), Counter[str]())

    @property
    def finding(self) -> CellFinding:
        return classify_counts(self.counts)

    @property
    def differs_from_outdated(self) -> bool:
        """Whether outdated evidence exists and its finding differs from the current one, which may be "not checked"."""
        return self.outdated_counts.evidence_count > 0 and classify_counts(self.outdated_counts) is not self.finding

    @property
    def depends_on_scenario(self) -> bool:
        """Whether results differ between scenarios but never within one, so that the scenario decides, not chance."""
        with_evidence = [scenario.counts for scenario in self.scenarios if scenario.counts.evidence_count]
        return self.finding is CellFinding.VARIED and all(counts.is_unanimous for counts in with_evidence)

    @property
    def interval(self) -> tuple[float, float] | None:
        """The 95 % confidence interval of the share of trials in which the claim holds.

        None if the result varies and comes from several scenarios: different experiments have no common share.
        """
        with_evidence = [scenario.counts for scenario in self.scenarios if scenario.counts.evidence_count]
        return self.counts.interval if len(with_evidence) == 1 or self.counts.is_unanimous else None

    @property
    def has_too_few_to_compare(self) -> bool:
        """Whether the claim is expected to vary, and has trials but too few to test them against that expectation."""
        return self.expected is Outcome.VARIED and self.counts.evidence_count > 0 and not self.compared_scenarios

    @property
    def unexpected(self) -> bool:
        """Whether any scenario contradicts the expected outcome.

        A claim that is expected to vary may show only one outcome in a few trials. It is unexpected only if its share
        differs from that of the reference runs.
        """
        match self.expected:
            case Outcome.HELD:
                return self.finding in (CellFinding.REFUTED, CellFinding.VARIED)
            case Outcome.REFUTED:
                return self.finding in (CellFinding.HELD, CellFinding.VARIED)
            case Outcome.VARIED:
                return bool(self.deviating_scenarios)
        return False


@dataclass(frozen=True)
class ClaimRow:
    """One claim and its cells, in the order of the columns."""

    claim: Claim
    cells: tuple[Cell, ...]

    @property
    def finding(self) -> CellFinding:
        """The finding of all columns together. A result that differs between versions counts as varying."""
        findings = {cell.finding for cell in self.cells} - {CellFinding.NOT_CHECKED}
        if not findings:
            return CellFinding.NOT_CHECKED
        return findings.pop() if len(findings) == 1 else CellFinding.VARIED

    @property
    def has_evidence(self) -> bool:
        return self.finding is not CellFinding.NOT_CHECKED

    @property
    def unexpected(self) -> bool:
        return any(cell.unexpected for cell in self.cells)

    @property
    def workarounds(self) -> Mapping[str, int]:
        return sum((Counter(cell.workarounds) for cell in self.cells), Counter[str]())

    @property
    def rerun_candidates(self) -> list[ScenarioEvidence]:
        """The scenarios with evidence, the best one to repeat first. In order of priority, this prefers: one that
        reproduced a known issue, current to outdated evidence, a later column, and a higher share.
        """
        current = [cell.scenarios for cell in reversed(self.cells)]
        outdated = [cell.outdated_scenarios for cell in reversed(self.cells)]
        candidates: list[ScenarioEvidence] = []
        for scenarios in current + outdated:
            with_evidence = [each for each in scenarios if each.counts.evidence_count]
            candidates += sorted(with_evidence, key=_share_held, reverse=True)
        if self.claim.kind == "trouble":  # a known issue, for which "held" means reproduced
            candidates.sort(key=lambda each: each.counts.held == 0)  # reproduced ones first; ties keep their order
        return candidates

    @property
    def varying_counts(self) -> TrialCounts:
        """The counts of all trials, current or outdated, in the columns where the claim is expected to vary."""
        varying = (cell for cell in self.cells if cell.expected is Outcome.VARIED)
        return sum((cell.counts + cell.outdated_counts for cell in varying), TrialCounts())

    @property
    def never_varied(self) -> bool:
        """Whether the claim is expected to vary somewhere, yet all stored trials have the same outcome."""
        counts = self.varying_counts
        is_expected_to_vary = Outcome.VARIED in (self.claim.expected, *self.claim.expected_on.values())  # on any setup
        varied_within_a_trial = counts.varied > 0
        varied_between_trials = counts.held > 0 and counts.refuted > 0
        return is_expected_to_vary and not varied_within_a_trial and not varied_between_trials


def _share_held(scenario: ScenarioEvidence) -> float:
    return scenario.counts.held / scenario.counts.evidence_count
