"""The stored results of upgrade drills, in `docs/measured/upgrades.json`."""

from collections.abc import Iterable, Sequence
from datetime import UTC, datetime
from pathlib import Path
from typing import Annotated

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from nightly import ROOT
from nightly.upgrades import reported_bugs
from nightly.upgrades.plans import PlannedPair, Variant
from swarmdrill._internal.base.serialization import IGNORE_UNKNOWN_FIELDS, Text
from swarmdrill._internal.commands.upgrade.outcome import Decision, RollbackMethod, UpgradeOutcome

RECORDS_FILE = ROOT / "docs" / "measured" / "upgrades.json"


@dataclass(frozen=True, config=IGNORE_UNKNOWN_FIELDS)
class DrilledPair:
    """The result of one drill from one version to another."""

    before: Text
    after: Text
    variant: Variant
    when: Annotated[Text, Field(description="UTC, to the minute")]
    commit: Annotated[Text, Field(description="with -dirty where anything was not committed")]
    verdict: Decision
    reasons: tuple[Text, ...] = ()
    refused: Annotated[tuple[Text, ...], Field(description="what administrators could not do meanwhile")] = ()
    unmanaged: Annotated[float | None, Field(description="seconds without management at a time, at most")] = None
    outage: Annotated[float | None, Field(description="the same of seconds in which no machine answered")] = None
    back: Annotated[Text | None, Field(description="why engines alone do not go back; None where not tried")] = None
    seconds: Annotated[float, Field(description="what the drill took, beside whatever else the host did")] = 0.0
    exchanged: Annotated[bool, Field(description="whether machines were exchanged, and no packages replaced")] = False
    seen: Annotated[dict[str, bool], Field(description="each trouble that was tried")] = Field(default_factory=dict)


RECORDS = TypeAdapter(tuple[DrilledPair, ...])


def build_record(plan: PlannedPair, commit: str, found: UpgradeOutcome | str) -> DrilledPair:
    """Build the record of a finished drill from its outcome, or from an error text if it wrote none."""
    known = (plan.before, plan.after, plan.variant, datetime.now(UTC).strftime("%Y-%m-%dT%H:%MZ"), commit)
    if isinstance(found, str):
        return DrilledPair(*known, verdict=Decision.UNKNOWN, reasons=_without_checkout_path([found]))
    return DrilledPair(
        *known,
        verdict=found.verdict,
        reasons=_without_checkout_path(found.reasons),
        refused=_without_checkout_path(f"{each.name}: {each.problem}" for each in found.failed_calls),
        unmanaged=max((step.unmanaged for step in found.steps), default=None),
        outage=found.requests.longest_outage_seconds if found.requests.sent else None,
        back=next((each.found for each in found.way_back if each.way is RollbackMethod.ENGINES), None),
        seconds=found.seconds,
        exchanged=any(step.exchanged for step in found.steps),
        seen=reported_bugs.find_reproduced(found, plan.variant),
    )


def _without_checkout_path(texts: Iterable[str]) -> tuple[str, ...]:
    """Remove this checkout's path from the texts."""
    return tuple(each.replace(f"{ROOT}/", "") for each in texts)


def read_records(path: Path = RECORDS_FILE) -> tuple[DrilledPair, ...]:
    """Return all records, oldest first. Records are never removed."""
    return RECORDS.validate_json(path.read_bytes()) if path.is_file() else ()


def append_records(new: Iterable[DrilledPair], path: Path = RECORDS_FILE) -> Sequence[DrilledPair]:
    """Append records and return all of them."""
    records = (*read_records(path), *new)
    path.write_bytes(RECORDS.dump_json(records, indent=1) + b"\n")
    return records
