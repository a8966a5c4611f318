"""The profile of a campaign: how many trials of which scenarios are wanted, by engine and provider."""

from pathlib import Path
from typing import Annotated

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from nightly.profile import Text
from swarmdrill.base.events import Outcome
from swarmdrill.base.stored import CLOSED, read_toml
from swarmdrill.results.claims import Claim
from swarmdrill.results.names import id_of

PROFILE = Path(__file__).with_name("profile.toml")
Positive = Annotated[int, Field(ge=1)]


@dataclass(frozen=True, config=CLOSED)
class Column:
    """What is wanted of one engine on one provider's machines.

    `trials` of each scenario. `verdicts` on each claim, and `varying` on each that is expected to vary: both are shared
    evenly among the claim's scenarios.
    `only` has ids of scenarios, or cases of them as results name them; where it is empty, all count. With `alone` one
    cluster is drilled at a time, and only such trials count.
    """

    provider: Text
    engine: Text
    trials: Positive
    verdicts: Positive | None = None
    varying: Positive | None = None
    only: tuple[Text, ...] = ()
    alone: bool = False

    def __str__(self) -> str:
        return f"{self.engine} on {self.provider}{', alone' if self.alone else ''}"

    def has(self, name: str) -> bool:
        """Whether a scenario belongs to it, by the name that its results have."""
        return not self.only or bool({name, id_of(name)} & set(self.only))

    def verdicts_on(self, claim: Claim) -> int:
        """How many trials are to decide a claim, over all its scenarios."""
        varies = claim.expected_outcome(self.engine) is Outcome.VARIED
        return max(self.verdicts or 0, (self.varying or 0) if varies else 0)


@dataclass(frozen=True, config=CLOSED)
class _Profile:
    column: Annotated[tuple[Column, ...], Field(min_length=1)]


_FORM = TypeAdapter(_Profile)


def columns(path: Path = PROFILE) -> tuple[Column, ...]:
    """What is wanted, in the order in which it is drilled. Raises UsageProblem for a profile that is not valid."""
    return read_toml(path, _FORM).column
