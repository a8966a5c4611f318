"""What a run was to drill: which part of a shared run, and how many of each scenario. Less than that is no good run."""

from collections import Counter
from collections.abc import Iterable, Mapping
from datetime import timedelta
from pathlib import Path
from typing import Annotated

from pydantic import Field, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill.base.messages import Message, said
from swarmdrill.base.stored import CLOSED, OPEN, Text, read_toml
from swarmdrill.results.names import id_of

Times = Annotated[int, Field(ge=1)]
# A shard may wait in a queue, or be run again. One that is older is of an earlier night.
_SAME_RUN = timedelta(hours=20)


def is_same_run(apart: timedelta) -> bool:
    """Whether a shard that began so long before the newest one belongs to its run, in `merge` and in `history`."""
    return apart <= _SAME_RUN


@dataclass(frozen=True, config=OPEN)
class ShardRecord:
    """One part of a run that several machines shared, and what all parts were to drill."""

    number: Annotated[int, Field(description="the shard number, starting at 1", ge=1)]
    partition: Annotated[Text, Field(description="digest of `planned`: the parts of one run have the same")]
    planned: Annotated[
        tuple[tuple[Text, ...], ...],
        Field(description="the scenarios planned for each shard, with trial numbers if repeated"),
    ]

    @property
    def of(self) -> int:
        """How many parts there were."""
        return len(self.planned)


@dataclass(frozen=True, config=OPEN)
class ProfileRecord:
    """A list of scenarios with a name, and how many of each have to run, all cases and trials of it counted."""

    name: Annotated[Text, Field(description="the profile's file name, without the extension")]
    scenarios: Annotated[Mapping[Text, Times], Field(description="how many, by the id of the scenario")]

    def lacking(self, ran: Iterable[str]) -> list[Message]:
        """What is missing, a sentence for each id; `ran` names each scenario, or trial of it, that was not skipped."""
        number = Counter(id_of(name) for name in ran)
        return [
            said(
                "profile {profile}: {scenario} ran {ran} times; expected {expected}",
                profile=self.name,
                scenario=id_,
                ran=number[id_],
                expected=expected,
            )
            for id_, expected in self.scenarios.items()
            if number[id_] < expected
        ]


@dataclass(frozen=True, config=CLOSED)
class _File:
    """A profile as its file has it."""

    scenarios: Annotated[Mapping[Annotated[str, Field(min_length=1)], Times], Field(min_length=1)]


_FORM = TypeAdapter(_File)


def read_profile(path: Path) -> ProfileRecord:
    """The profile in a TOML file. Raises UsageProblem, in one line, where it is none."""
    return ProfileRecord(path.stem, read_toml(path, _FORM).scenarios)
