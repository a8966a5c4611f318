"""`upgrade.json`: what an upgrade came to in a lab, and the decision."""

from collections.abc import Sequence
from datetime import datetime
from enum import StrEnum

from pydantic import ConfigDict, Field, TypeAdapter
from pydantic.dataclasses import dataclass

from swarmdrill.base.stored import Text
from swarmdrill.judge.results import BeforeAfter, NotChecked
from swarmdrill.upgrade.preflight.checks import Check, CheckResult

_CLOSED = ConfigDict(extra="forbid", use_attribute_docstrings=True)


class Decision(StrEnum):
    """Whether to upgrade; UNKNOWN where the lab broke, or this run cannot say."""

    GO = "go"
    NO_GO = "no-go"
    UNKNOWN = "unknown"


@dataclass(frozen=True, config=_CLOSED)
class StoredCheck:
    """A check before the upgrade; `of` is what was looked at: the lab, a context, a backup, an engine."""

    id: str
    result: CheckResult
    found: Text
    advice: Text
    of: Text

    @classmethod
    def stored(cls, check: Check) -> "StoredCheck":
        """The same as it is stored."""
        return cls(check.id, check.result, check.found, check.advice, check.of)


@dataclass(frozen=True, config=_CLOSED)
class Requests:
    """Requests at fixed times from outside, whether earlier ones were answered or not.

    Args:
        sent, failed: how many.
        elsewhere: of the failed, those to machines that were not upgraded at the time.
        outages: for how many seconds at a time nobody answered at the longest, by what was asked for.
        late: by how many seconds a request was late, of 99 in 100; it says whether the rest can be believed.
        median, slow: seconds from when it was due until a good answer came: of half of them, and of 99 in 100.
        failures: how many failed, by what was asked for.
        histogram: all those times in microseconds, as HdrHistogram encodes them (V2, compressed, base64).
        latest: by how many seconds the latest one was late: for so long nobody looked.
        gap: the most seconds between two requests for the same: an outage that is shorter can be missed.
    """

    sent: int = 0
    failed: int = 0
    outages: dict[str, float] | None = None
    late: float = 0.0
    median: float = 0.0
    slow: float = 0.0
    elsewhere: int = 0
    failures: dict[str, int] = Field(default_factory=dict)
    histogram: str = ""
    latest: float = 0.0
    gap: float = 0.0

    @property
    def longest(self) -> float:
        """The longest outage of any."""
        return max((self.outages or {}).values(), default=0.0)


@dataclass(frozen=True, config=_CLOSED)
class Call:
    """What an administrator does while versions are mixed: through which machine, and the words where it is refused."""

    name: str
    through: str
    problem: Text = ""


@dataclass(frozen=True, config=_CLOSED)
class UpgradeStep:
    """Machines that got a version at the same time.

    Args:
        seconds: until every manager was ready again.
        leaderless: seconds until the others had another leader; None where they held no election.
        problem: why it did not come back; empty where it did.
        unmanaged: for how many seconds at a time nobody could manage the swarm, at the longest.
        discovery: which tasks do not find each other; empty where all do.
        serving: which probe is no good after it, or which task does not run; empty where all is well.
        moved: how many tasks run on another machine than before, by service.
        exchanged: why the machines were exchanged for others with their state; empty where packages were replaced.
        back: whether they were taken back to an earlier version, as the plan said.
        members: which members are not listed under their ids after it; empty where all are.
        ingress: which of them have not joined the ingress network again; None where none had joined it before.
        led: whether one of them was the leader when the step began.
        failures: the checks that failed after it, by reason id.
    """

    machines: Sequence[str]
    version: str
    seconds: float
    leaderless: float | None
    problem: Text
    unmanaged: float
    requests: Requests
    discovery: Text = ""
    calls: Sequence[Call] = ()
    serving: Text = ""
    moved: dict[str, int] = Field(default_factory=dict)
    exchanged: Text = ""
    back: bool = False
    members: Text = ""
    ingress: Text | None = None
    led: bool = False
    failures: dict[str, Text] = Field(default_factory=dict)

    @property
    def is_mixed(self) -> bool:
        """Whether managers of two versions were asked after it."""
        return len({call.through for call in self.calls}) > 1

    @property
    def findings(self) -> dict[str, str]:
        """What is wrong after it, by the id of each cause."""
        found = {
            "not-back": self.problem,
            "discovery-split": self.discovery,
            "not-serving": self.serving,
            "members-changed": self.members,
            "no-ingress": self.ingress,
            **self.failures,
        }
        return {cause: text for cause, text in found.items() if text}


class Way(StrEnum):
    """A way back to the old engines: with what the new ones left, by the backup of before, by one of afterwards."""

    ENGINES = "engines"
    BACKUP = "backup"
    LATER_BACKUP = "later-backup"


@dataclass(frozen=True, config=_CLOSED)
class TriedWayBack:
    """A way back that was tried `after` so many steps, whether it leads there, and what was seen where it does not.

    Of the engines alone `read` says whether they came up with every object of before the upgrade, even if users are
    not served then; it is None for the other ways, and where that could not be told.
    """

    way: Way
    after: int
    works: bool
    found: Text
    seconds: float = 0.0
    read: bool | None = None


@dataclass(frozen=True, config=_CLOSED)
class Interruption:
    """An upgrade of one machine that did not go through: what was `left`, and the `repair` that was tried.

    `problem` is what is not as before after that; empty where all is.
    """

    name: Text
    machine: str
    left: Text
    repair: Text
    problem: Text
    seconds: float


@dataclass(frozen=True, config=_CLOSED)
class UpgradeOutcome:
    """The whole file.

    Args:
        reasons: why the verdict is none but GO; `causes` has the ids of those that speak against the upgrade.
        engines: where each of the `versions` is from.
        moves: the plan, as `--moves` takes it.
        files: the SHA-256 of what was drilled, by name.
        previous: that of the upgrade.json that lay here before; empty without one.
        elections: how many there were.
        compared: whether all that the swarm held was compared with before.
        changes: what is not as before, by kind and name, and changes that were acknowledged and lost.
        crowded: the services whose tasks are on fewer machines than before.
        docker: lines of engines that say that Docker itself failed.
        not_covered: what this run says nothing of.
    """

    format: str
    name: Text
    verdict: Decision
    reasons: Sequence[Text]
    causes: Sequence[str]
    issued: datetime
    swarmdrill: str
    versions: Sequence[str]
    engines: dict[str, str]
    order: str
    seed: int
    moves: str
    depth: str
    lab: dict[str, str]
    files: dict[str, str]
    previous: str
    checks: Sequence[StoredCheck]
    steps: Sequence[UpgradeStep]
    elections: int
    requests: Requests
    compared: bool
    changes: Sequence[Text]
    crowded: Sequence[Text]
    way_back: Sequence[TriedWayBack]
    interruptions: Sequence[Interruption]
    docker: Sequence[Text]
    not_covered: Sequence[Text]
    repeat: Text
    seconds: float
    not_checked: Sequence[NotChecked] = Field(default_factory=list)
    unknown_causes: Sequence[Text] = Field(default_factory=list)
    services: Sequence[BeforeAfter] = Field(default_factory=list)
    nodes: Sequence[BeforeAfter] = Field(default_factory=list)
    advice: dict[str, Text] = Field(default_factory=dict)

    @property
    def no_return(self) -> int | None:
        """The first step after which no way back works, not even by the backup; None where there is no such step."""
        steps = sorted({each.after for each in self.way_back if each.way is Way.BACKUP})
        return next((n for n in steps if not any(each.works for each in self.way_back if each.after == n)), None)

    @property
    def tried(self) -> int:
        """How many calls administrators made after the steps."""
        return sum(len(step.calls) for step in self.steps)

    @property
    def mixed(self) -> bool:
        """Whether managers of two versions were asked in one step: not where all were upgraded at the same time."""
        return any(step.is_mixed for step in self.steps)

    @property
    def refused(self) -> Sequence[Call]:
        """What administrators could not do while versions were mixed."""
        return [call for step in self.steps for call in step.calls if call.problem]


FORMAT = "swarmdrill.upgrade/1"
STORED: TypeAdapter[UpgradeOutcome] = TypeAdapter(UpgradeOutcome)
