"""A challenge: a swarm that is well, what breaks it, what helps, and what mends it, in a folder with one YAML file."""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from pathlib import Path
from typing import Literal

from pydantic import BaseModel, ConfigDict, Field

from swarmdrill.base.documents.form import Where, as_form
from swarmdrill.base.documents.yaml_file import read_yaml
from swarmdrill.base.errors import UsageProblem
from swarmdrill.base.messages import Message, said
from swarmdrill.base.settings import Settings
from swarmdrill.machines.build import releases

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
    MANAGER_TOKEN, WORKER_TOKEN and UNLOCK_KEY, as that manager tells them when the script begins, and
    EXPIRED_CERTIFICATE, the machine's own with dates in the past.
    """

    run: str = Field(min_length=1)
    on: str = "managers"
    """One of GROUPS, or a machine such as manager1."""
    timeout: int = Field(default=120, gt=0)
    """In seconds."""
    _place: str = FILE

    @property
    def place(self) -> str:
        """Where it is written, as `file:line`."""
        return self._place


class Deed(Script):
    """A script that changes something. Where it fails, nothing after it is done."""


class TrainingStep(Script):
    """A step for the trainee. Its script changes nothing, and ends with status 0 where the step was done right."""

    title: Text
    otherwise: Text
    """What is wrong where it was not, and why that matters."""
    timeout: int = Field(default=3, gt=0)
    """In seconds. After them the step is neither done nor undone."""


class ChallengeLab(_Part):
    """The machines."""

    managers: int = Field(default=3, gt=0)
    workers: int = Field(default=0, ge=0)
    engine: str = ""
    """The engine that they begin with, where it has to be a certain one."""
    upgrade: str = ""
    """The engine that all have to run in the end. Its packages are in /root/packages on each."""

    def shape(self, settings: Settings) -> Settings:
        """The settings that boot these machines. Challenges are written for Docker's default configuration."""
        return replace(
            settings,
            managers=self.managers,
            workers=self.workers,
            engine=self.engine or settings.engine,
            daemon_json=None,
        )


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

    def scripts(self) -> Iterator[tuple[Where, Script]]:
        """Every script, with its path in the file."""
        parts: dict[str, Sequence[Script]] = {
            "prepare": self.prepare,
            "break": self.breaks,
            "steps": self.steps,
            "not_enough": self.not_enough,
            "solve": self.solve,
        }
        return (((part, number), each) for part, own in parts.items() for number, each in enumerate(own))


def _mistakes(challenge: Challenge) -> Iterator[tuple[Where, Message]]:
    """Fields that do not fit together, each with its path in the file."""
    lab, steps, solve = challenge.lab, len(challenge.steps), len(challenge.solve)
    if bool(challenge.breaks) == bool(steps):
        yield ("steps",), said("a challenge needs exactly one of `break` and `steps`")
    if lab.managers % 2 == 0:
        yield (
            ("lab", "managers"),
            said("{even} managers are no more fault-tolerant than {odd}", even=lab.managers, odd=lab.managers - 1),
        )
    for field, engine in (("engine", lab.engine), ("upgrade", lab.upgrade)):
        if engine and engine not in (known := list(releases.releases())):
            yield ("lab", field), said("unknown Docker version {name}; available: {names:,}", name=engine, names=known)
    there = [each for each in GROUPS if {"workers": lab.workers, "followers": lab.managers - 1}.get(each, True)]
    there += [f"manager{n + 1}" for n in range(lab.managers)] + [f"worker{n + 1}" for n in range(lab.workers)]
    for where, script in challenge.scripts():
        if script.on not in there:
            yield (
                (*where, "on"),
                said("the challenge's lab has no {name}; available: {names:,}", name=script.on, names=there),
            )
    if steps and steps != solve:
        yield ("solve",), said("`solve` has {scripts} scripts for {steps} steps", scripts=solve, steps=steps)


def names() -> tuple[str, ...]:
    """The challenges that come with this, by their folders."""
    return tuple(sorted(path.parent.name for path in OWN.glob(f"*/{FILE}")))


def read(name: str) -> Challenge:
    """One that comes with this, or that of a folder. Raises UsageProblem, with line and column where it is wrong."""
    file = (OWN / name if name in names() else Path(name)) / FILE
    if file.parent.is_dir() and not file.is_file():
        raise UsageProblem(said("the folder {folder} has no {file}", folder=file.parent, file=FILE))
    if not file.is_file():
        raise UsageProblem(said("unknown challenge {name}; available: {names:,}", name=name, names=names()))
    written = read_yaml(file)
    challenge = as_form(written, Challenge, (Text, TrainingStep, ChallengeLab))
    for where, what in _mistakes(challenge):
        raise written.problem(where, what)
    for where, script in challenge.scripts():
        script._place = f"{file}:{written.places.get(where, (1, 1))[0]}"
    return challenge
