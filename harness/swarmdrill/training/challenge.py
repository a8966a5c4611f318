"""A challenge: a swarm that is well, what breaks it, what helps, and what mends it, in a folder with one YAML file."""

from pathlib import Path
from typing import Literal

from pydantic import BaseModel, ConfigDict, Field, model_validator

from swarmdrill.base.documents.form import as_form
from swarmdrill.base.documents.yaml_file import read_yaml
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import said

FILE = "challenge.yaml"
OWN = Path(__file__).parent / "challenges"
# The targets that a deed can have, besides single machines.
GROUPS = ("managers", "workers", "all", "leader", "followers")
HINTS = 3


class _Part(BaseModel):
    """A field that is not known is a mistake, and what was read is not changed."""

    model_config = ConfigDict(strict=True, extra="forbid", frozen=True, use_attribute_docstrings=True)


class Text(_Part):
    """What a trainee reads, in both languages."""

    en: str = Field(min_length=1)
    ja: str = Field(min_length=1)

    def in_language(self, language: str) -> str:
        """The one of that language, `en` or `ja`."""
        return (self.ja if language == "ja" else self.en).strip()


class Script(_Part):
    """A shell script, run as root by bash on some of the machines at the same time.

    It finds in its environment: NODE and ADDRESS, its own; FIRST, the address of a manager; and where it names them,
    MANAGER_TOKEN, WORKER_TOKEN and UNLOCK_KEY, as that manager tells them when the script begins.
    """

    run: str = Field(min_length=1)
    on: str = "managers"
    """One of GROUPS, or a machine such as manager1."""
    timeout: int = Field(default=120, gt=0)
    """In seconds."""


class Deed(Script):
    """A script that changes something. Where it fails, nothing after it is done."""


class TrainingStep(Script):
    """A step for the trainee. Its script changes nothing, and ends with status 0 where the step was done right."""

    title: Text
    otherwise: Text
    """What is wrong where it was not, and why that matters."""


class ChallengeLab(_Part):
    """The machines."""

    managers: int = Field(default=3, gt=0)
    workers: int = Field(default=0, ge=0)


class Challenge(_Part):
    """The whole file."""

    version: Literal[1]
    title: Text
    minutes: int = Field(default=10, gt=0)
    """How long somebody takes who has learnt it."""
    lab: ChallengeLab = ChallengeLab()
    brief: Text
    prepare: list[Deed] = []
    """What has happened before it breaks, such as a backup. The swarm of after it is the one to bring back."""
    breaks: list[Deed] = Field(default=[], alias="break")
    """None where the trainee has steps to do on a swarm that is well."""
    steps: list[TrainingStep] = []
    hints: list[Text] = Field(min_length=HINTS, max_length=HINTS)
    explain: Text
    solve: list[Deed] = Field(min_length=1)
    """With steps: one for each of them, in their order."""
    not_enough: list[Deed] = []
    """What somebody tries who has not understood it; the solution has to work after it too."""

    @model_validator(mode="after")
    def _something_to_do(self) -> "Challenge":
        if bool(self.breaks) == bool(self.steps):
            raise ValueError("it has either something that breaks the swarm (`break`), or `steps` to do")
        there = [*GROUPS, *(f"manager{n}" for n in range(1, self.lab.managers + 1))]
        there += [f"worker{n}" for n in range(1, self.lab.workers + 1)]
        scripts = (*self.prepare, *self.breaks, *self.steps, *self.not_enough, *self.solve)
        if strange := [each.on for each in scripts if each.on not in there]:
            raise ValueError(f"there is no {strange[0]} in its lab; there are {', '.join(there)}")
        if self.lab.managers % 2 == 0:
            raise ValueError(f"{self.lab.managers} managers outlive no more losses than {self.lab.managers - 1}")
        if self.steps and len(self.steps) != len(self.solve):
            raise ValueError(f"`solve` has {len(self.solve)} scripts for {len(self.steps)} steps")
        return self


def names() -> tuple[str, ...]:
    """The challenges that come with this, by their folders."""
    return tuple(sorted(path.parent.name for path in OWN.glob(f"*/{FILE}")))


def read(name: str) -> Challenge:
    """One that comes with this, or that of a folder. Raises UsageProblem, with line and column where it is wrong."""
    file = (OWN / name if name in names() else Path(name)) / FILE
    if not file.is_file():
        raise UsageProblem(said("there is no challenge {name}; there are {names:,}", name=name, names=names()))
    return as_form(read_yaml(file), Challenge, (Text, TrainingStep, ChallengeLab))
