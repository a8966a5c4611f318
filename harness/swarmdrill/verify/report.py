"""What a verification found, as JSON has it and as people read it."""

from collections.abc import Iterator, Sequence
from datetime import datetime
from enum import StrEnum

from pydantic import ConfigDict, Field, TypeAdapter, computed_field
from pydantic.dataclasses import dataclass

from swarmdrill.base.errors import ExitStatus
from swarmdrill.base.languages import localized
from swarmdrill.base.messages import said
from swarmdrill.base.stored import Text
from swarmdrill.judge.results import NotChecked
from swarmdrill.judge.wording import advice_lines, not_checked_lines

_CLOSED = ConfigDict(extra="forbid", use_attribute_docstrings=True)


class BackupVerdict(StrEnum):
    """What is known of the backups. `unknown` says nothing of them: the lab broke, or the run did not end."""

    GOOD = "good"
    FAILED = "failed"
    UNKNOWN = "unknown"

    @property
    def status(self) -> ExitStatus:
        """The exit status that says the same."""
        return {"good": ExitStatus.GOOD, "failed": ExitStatus.FAILED, "unknown": ExitStatus.LAB_BROKE}[self.value]


@dataclass(frozen=True, config=_CLOSED)
class LookedAt:
    """A backup of one manager, by its files alone.

    Args:
        objects: how many it holds, None where its state cannot be opened.
        cluster: the id of its swarm; empty, like the dates, where its certificate cannot be read.
        engine: the version of Docker that its manager ran, empty where that is not known.
    """

    backup: Text
    node: Text
    address: Text
    written: datetime
    hot: bool
    locked: bool
    objects: int | None
    cluster: Text
    engine: Text
    certificate_from: datetime | None
    certificate_until: datetime | None

    def describe(self) -> Iterator[str]:
        """Lines for people."""
        node = said("{node_id} at {address}", node_id=self.node, address=self.address) if self.address else self.node
        day = f"{self.written:%Y-%m-%d %H:%M}"
        copy = said("hot copy from {day}", day=day) if self.hot else said("cold copy from {day}", day=day)
        held = (
            said("{objects} objects", objects=self.objects)
            if self.objects is not None
            else said("no readable contents")
        )
        held = said("locked") if self.locked and self.objects is None else held
        yield said("{backup}: {what:,}", backup=self.backup, what=(node, copy, held))
        if self.certificate_from and self.certificate_until:
            swarm = [self.cluster, f"Docker {self.engine}"] if self.engine else [self.cluster]
            yield said(
                "  swarm {swarm:,}, certificate valid from {first} until {last}",
                swarm=swarm,
                first=f"{self.certificate_from:%Y-%m-%d}",
                last=f"{self.certificate_until:%Y-%m-%d}",
            )


class LackKind(StrEnum):
    """Why a service that came back does not run here as it did; docs/certify.md says what each means."""

    IMAGE = "image"
    STAND_IN = "stand-in"
    BIND_PATH = "bind-path"
    VOLUME_PLUGIN = "volume-plugin"
    NETWORK_PLUGIN = "network-plugin"
    LOG_DRIVER = "log-driver"
    GENERIC_RESOURCE = "generic-resource"
    RESOURCES = "resources"
    PLATFORM = "platform"
    AVAILABILITY = "availability"
    CONSTRAINT_HERE = "constraint-here"
    CONSTRAINT_IN_BACKUP = "constraint-in-backup"
    OTHER = "other"


@dataclass(frozen=True, config=_CLOSED)
class Lack:
    """Something that a service lacks here. It fails no backup."""

    kind: LackKind
    what: Text


class RestoredAs(StrEnum):
    """How an object of the backup came back."""

    SAME = "same"
    CHANGED = "changed"
    LOST = "lost"


@dataclass(frozen=True, config=_CLOSED)
class Restored:
    """What came back of one object.

    Args:
        problem: how it differs from the backup, empty where it does not.
        runs: whether a service runs a task here. None where none is expected: a job, no replicas, another kind.
        lacks: what a service lacks here.
    """

    kind: str
    name: Text
    id: Text
    state: RestoredAs
    problem: Text = ""
    runs: bool | None = None
    lacks: Sequence[Lack] = ()


@dataclass(frozen=True, config=_CLOSED)
class Verification:
    """All that was found.

    Args:
        verdict: good where the backup brings a swarm back that has everything in it.
        offline: whether nothing was booted: then only the files were looked at.
        engine: the version of Docker that it is restored with, empty where none is.
        problems: what stands in the way, or was not back.
        notes: what a reader should know that fails no backup.
        objects: what came back, by kind and name.
        tried: addresses outside of the lab that its machines tried to reach; nothing got there.
        passed: how many of them packets went to all the same: none, or the lab is broken.
    """

    verdict: BackupVerdict
    offline: bool
    looked: datetime
    engine: str
    backups: Sequence[LookedAt] = ()
    problems: Sequence[Text] = ()
    notes: Sequence[Text] = ()
    objects: Sequence[Restored] = ()
    tried: Sequence[Text] = ()
    passed: int = 0
    seconds: float = 0.0
    not_checked: Sequence[NotChecked] = ()
    unknown_causes: Sequence[Text] = ()
    advice: dict[str, Text] = Field(default_factory=dict)

    @computed_field  # type: ignore[prop-decorator]  # mypy does not support a decorated property
    @property
    def good(self) -> bool:
        """Whether that is the verdict."""
        return self.verdict is BackupVerdict.GOOD


STORED: TypeAdapter[Verification] = TypeAdapter(Verification)


def lines(found: Verification) -> Iterator[str]:
    """For a terminal."""
    yield from (f"  {localized(line)}" for each in found.backups for line in each.describe())
    if found.engine:
        yield (
            said("a restore would use Docker {engine}", engine=found.engine)
            if found.offline
            else f"Docker {found.engine}"
        )
    if found.objects:
        kinds: dict[str, list[str]] = {}
        for each in found.objects:
            kinds.setdefault(each.kind, []).append(
                f"{each.name} ({localized(each.problem)})" if each.problem else each.name
            )
        yield said("restored objects:")
        yield from (f"  {kind:8} {', '.join(names)}" for kind, names in kinds.items())
    if idle := [each for each in found.objects if each.runs is False]:
        yield said("restored, but cannot run in this lab:")
        yield from (f"  {each.name}: {lack.kind}: {localized(lack.what)}" for each in idle for lack in each.lacks)
    if not found.offline:
        left = said("packets that left the lab: {passed}", passed=found.passed)
        yield said("{left}; attempted destinations: {tried:,}", left=left, tried=found.tried) if found.tried else left
    yield from (said("· {note}", note=note) for note in found.notes)
    yield from (said("· {note}", note=line) for line in not_checked_lines(found.not_checked))
    yield from (f"{'?' if each in found.unknown_causes else '✗'} {localized(each)}" for each in found.problems)
    yield from (f"  {localized(line)}" for line in advice_lines(found.advice))
    if found.good:
        yield (
            said("✓ the files are good; omit --offline to test a restore")
            if found.offline
            else said("✓ the restore succeeded")
        )
