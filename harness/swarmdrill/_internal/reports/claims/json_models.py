"""Define the models of `claims.json`, from which `claims.schema.json` is generated.

A claim is a public statement about Swarm, a `trouble` is a known issue, and a trial is one run of a scenario that
checks either. The report is a matrix with a row per claim and a column per lab setup. A trial is current until its
scenario or claim is changed; after that it is outdated. Each claim has an expectation: the outcome that it should have.
"""

from collections.abc import Mapping
from typing import Annotated, Literal

from pydantic import Field
from pydantic.dataclasses import dataclass

from swarmdrill._internal.base.events import Outcome
from swarmdrill._internal.base.serialization import IGNORE_UNKNOWN_FIELDS, Text
from swarmdrill._internal.reports.results.cells import CellFinding
from swarmdrill._internal.reports.results.records import HostRecord

Number = Annotated[int, Field(ge=0)]
Share = Annotated[float, Field(ge=0, le=1)]
HeldShare = Annotated[
    tuple[Share, Share] | None,
    Field(
        description=(
            "95 % Wilson interval of the share of trials in which the claim held; null without evidence, or if "
            "the result varies and comes from several scenarios."
        )
    ),
]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class ColumnEntry:
    """A provider and an engine version, or a change between two versions ("26.1.5 to 28.5.2")."""

    engine: Text
    provider: Text


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class CountsEntry:
    """The number of trials with each outcome. Unknown, broken and skipped trials are not evidence."""

    held: Number
    refuted: Number
    varied: Number
    unknown: Number
    broken: Number
    skipped: Number


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class Summary:
    """The number of claims with each finding, and the number with an unexpected result."""

    held: Number
    refuted: Number
    varied: Number
    not_checked: Annotated[Number, Field(alias="not checked")]
    unexpected: Number


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class Summaries:
    """The summaries of claims and of known issues."""

    claim: Summary
    trouble: Summary  # known issues


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class ComparisonEntry:
    """The expected and observed texts of a verdict."""

    expected: Text
    observed: Text


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class SightingEntry:
    """A distinct observation, and the number of trials that made it."""

    outcome: Outcome
    times: Annotated[int, Field(description="Number of trials with this observation.", ge=1)]
    run: Annotated[Text, Field(description="Id of the newest run that has it.")]
    trial: int | None  # the trial's number in that run, if the scenario was repeated
    verdicts: tuple[ComparisonEntry, ...]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class ScenarioEntry:
    """All trials of one scenario in one column."""

    # A "case" is one set of pytest parameters, as in `restore-one[leader]`.
    name: Annotated[Text, Field(description="The scenario's id, with the case of its parameters.")]
    title: Text
    counts: CountsEntry
    held_share_95: HeldShare
    reason: Annotated[Text, Field(description="Why it does not count as evidence; otherwise empty.")]
    command: Annotated[Text, Field(description="Shell command that repeats it in a checkout.")]
    sightings: Annotated[tuple[SightingEntry, ...], Field(description="The newest few of each outcome.")]
    untold: Annotated[Number, Field(description="Number of trials whose observation is not listed in sightings.")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class CellEntry:
    """One claim in one column."""

    engine: Text
    provider: Text
    finding: CellFinding  # held, refuted, varied or not checked
    expected: Outcome | None
    unexpected: bool
    depends_on_scenario: Annotated[bool, Field(description="The result differs between scenarios, but not within one.")]
    reason: Annotated[Text, Field(description="Why it is not checked, else empty.")]
    counts: CountsEntry
    held_share_95: HeldShare
    scenarios: tuple[ScenarioEntry, ...]
    outdated: Annotated[CountsEntry, Field(description="Outdated trials, which do not count as current evidence.")]
    mended: Annotated[
        Mapping[Text, Number],
        Field(description="For each known issue, how many of the confirming trials needed its workaround."),
    ]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class SourceEntry:
    """The publication that makes the claim."""

    title: Text
    url: Text


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class WrittenEntry:
    """The provenance of an expectation. Unknown text fields are empty."""

    since: Text  # the date on which the expectation was written
    commit: Text
    hindsight: Annotated[bool, Field(description="The expectation was written after the observation.")]
    runs: Annotated[tuple[Text, ...], Field(description="Ids of the stored runs that it rests on.")]
    narrowed: Annotated[tuple[Text, ...], Field(description="IDs of the claims that cover its counterexamples.")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class ClaimEntry:
    """A public statement and its results. For a known issue, "held" means reproduced."""

    id: Text
    kind: Literal["claim", "trouble"]
    text: Text
    source: SourceEntry
    because: Annotated[Text, Field(description="Rationale for the expectation.")]
    out_of_reach: Annotated[Text, Field(description="Why no scenario can check it, else empty.")]
    written: WrittenEntry  # when, and on what evidence, the expectation was written
    never_varied: Annotated[bool, Field(description="Expected to vary, but all stored runs have the same outcome.")]
    finding: CellFinding
    unexpected: bool
    cells: Annotated[tuple[CellEntry, ...], Field(description="One for each column, in the same order.")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class RunEntry:
    """A stored session."""

    id: Text
    started: Annotated[Text, Field(description="ISO 8601, UTC.")]
    seconds: Annotated[float, Field(ge=0)]
    provider: Text
    engine: Text
    managers: Number
    workers: Number
    swarmdrill: Text  # its version
    host: HostRecord
    scenarios: Annotated[Number, Field(description="How many scenario runs it has.")]
    failed: Number
    broken: Number  # scenario runs in which the lab itself failed
    commit: Annotated[Text, Field(description="The swarmdrill commit; empty if unknown.")]
    today: Annotated[Number, Field(description="Number of its scenario runs that are current.")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class MixedRunEntry(RunEntry):
    """A stored session that includes scenarios of another procedure. Those count in no cell."""

    left_out: Annotated[Mapping[Text, Number], Field(description="Counts by procedure name.")]


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class ClaimsDocument:
    """The whole claims report."""

    columns: Annotated[tuple[ColumnEntry, ...], Field(description="The tested lab setups, oldest engine first.")]
    summary: Summaries
    claims: Annotated[tuple[ClaimEntry, ...], Field(description="All registered claims, followed by the known issues.")]
    runs: Annotated[tuple[RunEntry | MixedRunEntry, ...], Field(description="Oldest first.")]
    strays: Annotated[
        tuple[Text, ...], Field(description="Ids that stored verdicts name and the registry does not have.")
    ]
    procedure: Annotated[Text, Field(description="The tested backup procedure.")]
