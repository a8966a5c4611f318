"""What stored runs say of one claim in one scenario: how often it held, when last, and the command to see it again."""

import shlex
from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, fields

from swarmdrill.base import places
from swarmdrill.base.events import Outcome
from swarmdrill.base.settings import OPTIONS
from swarmdrill.base.statistics import fisher_p, wilson
from swarmdrill.results.precedence import mended_before, verdict_on
from swarmdrill.results.records import RunRecord, ScenarioRecord

# A claim that was seen a hundred times needs no hundred texts: the newest of each kind, the rest is a number.
SHOWN = 3
# At most this share of comparisons calls two equal shares different. A cell has up to two comparisons.
FALSE_ALARMS = 0.05
# When the runs of the first campaign began, after the verdicts were mended. All of them count, whatever they found.
REFERENCE_FROM, REFERENCE_UNTIL = "2026-12-25T18:00:00Z", "2026-12-27T00:00:00Z"
Records = Sequence[tuple[RunRecord, ScenarioRecord]]
_DEFAULTS = {option.name: option.default for option in OPTIONS}


@dataclass(frozen=True)
class Counts:
    """How many times a scenario said what of a claim; one trial of a scenario is one time.

    `unknown` are also trials that failed before they came to the claim.
    `broken` and `skipped` are trials that say nothing: the lab broke, or the machines cannot do what is needed.
    """

    held: int = 0
    refuted: int = 0
    varied: int = 0
    unknown: int = 0
    broken: int = 0
    skipped: int = 0

    def __add__(self, other: "Counts") -> "Counts":
        return Counts(*(getattr(self, field.name) + getattr(other, field.name) for field in fields(Counts)))

    @property
    def seen(self) -> int:
        """How many trials are evidence."""
        return self.held + self.refuted + self.varied

    @property
    def unanimous(self) -> bool:
        """Whether every trial that is evidence said the same, and none that it varies."""
        return self.seen > 0 and self.seen in (self.held, self.refuted)

    @property
    def interval(self) -> tuple[float, float]:
        """Where the share of trials in which the claim holds lies, with a confidence of 95 %."""
        return wilson(self.held, self.seen)


@dataclass(frozen=True)
class Comparison:
    """What a scenario expected and what it observed, in its words."""

    expected: str
    observed: str


@dataclass(frozen=True)
class Sighting:
    """One thing that was seen: the verdicts that decided, the newest run that has them, and in how many trials."""

    outcome: Outcome
    comparisons: tuple[Comparison, ...]
    run: RunRecord
    trial: int | None
    times: int


@dataclass(frozen=True)
class ScenarioEvidence:
    """All trials of one scenario that say something of one claim, under one engine version and provider.

    `sightings` are the newest few of each outcome, `untold` is how many others there are. `reason` is why trials
    said nothing, for a scenario that never did. `mended` has the troubles that the scenario met and mended, and in how
    many of the trials in which the claim held after that.
    """

    name: str
    title: str
    counts: Counts
    sightings: tuple[Sighting, ...]
    untold: int
    reason: str
    command: str
    mended: Mapping[str, int] = field(default_factory=dict)


def has_another_share(claim: str, today: Records, stored: Records, resting: Sequence[str]) -> bool | None:
    """Whether the share of today's trials in which the claim holds is another one than in the runs of `resting`.

    It is where Fisher's exact test tells them apart. Today's bare share is not compared with the stored interval: the
    share of one trial is 0 or 1, which is outside the interval of everything that varies. None where the trials with a
    verdict are too few: the test would accept any share of today's.

    Many expectations rest on few trials. So trials after the first campaign are also compared with that campaign's.
    """
    before = [(run, record) for run, record in stored if run.id in resting]
    others = [(run, record) for run, record in today if run.id not in resting]
    reference = [(run, record) for run, record in stored if REFERENCE_FROM <= run.started < REFERENCE_UNTIL]
    later = [(run, record) for run, record in today if run.started >= REFERENCE_UNTIL]
    found = {_differs(claim, before, others), _differs(claim, reference, later)} - {None}
    return any(found) if found else None


def _differs(claim: str, before: Records, others: Records) -> bool | None:
    if not before or not others:
        return None
    then, now = gather(claim, before).counts, gather(claim, others).counts
    if not then.seen or not now.seen:
        return None

    def differs(held: int) -> bool:
        return fisher_p(then.held, then.seen, held, now.seen) < FALSE_ALARMS

    return differs(now.held) if differs(0) or differs(now.seen) else None


def gather(claim: str, records: Records) -> ScenarioEvidence:
    """The evidence for the claim in all records of one scenario, which come in order of time; at least one."""
    counts = Counts()
    seen: dict[tuple[Outcome, tuple[Comparison, ...]], Sighting] = {}
    reasons: list[str] = []
    mended = Counter[str]()
    for run, record in records:
        outcome = verdict_on(claim, record, run.engine)
        counts += _count(record, outcome)
        if outcome is Outcome.HELD:
            mended.update(mended_before(claim, record))
        if outcome is None or outcome is Outcome.UNKNOWN:
            reasons.append(_reason(claim, record))
        if outcome is not None:
            comparisons = tuple(
                Comparison(verdict.expected, verdict.observed)
                for verdict in record.verdicts
                if verdict.claim == claim and verdict.outcome is outcome
            ) or (Comparison("a verdict", f"the scenario failed before this check: {record.reason}"),)
            # Taken out and put in again: the order is that of the newest time that it was seen.
            before = seen.pop((outcome, comparisons), None)
            times = before.times + 1 if before else 1
            seen[outcome, comparisons] = Sighting(outcome, comparisons, run, record.trial, times)
    shown = _newest(seen.values())
    run, record = records[-1]
    return ScenarioEvidence(
        name=record.name,
        title=record.title,
        counts=counts,
        sightings=shown,
        untold=sum(sighting.times for sighting in seen.values()) - sum(sighting.times for sighting in shown),
        reason="" if counts.seen else next((reason for reason in reversed(reasons) if reason), ""),
        command=repeat_command(run, record.name, record.procedure),
        mended=dict(sorted(mended.items())),
    )


def _count(record: ScenarioRecord, outcome: Outcome | None) -> Counts:
    if outcome is not None:
        return Counts(**{outcome.value: 1})
    return Counts(broken=int(record.status == "broken"), skipped=int(record.status == "skipped"))


def _reason(claim: str, record: ScenarioRecord) -> str:
    unknown = [
        verdict.observed
        for verdict in record.verdicts
        if verdict.claim == claim and verdict.outcome is Outcome.UNKNOWN and record.status != "broken"
    ]
    return record.reason or next(iter(unknown), "")


def _newest(sightings: Iterable[Sighting]) -> tuple[Sighting, ...]:
    """The newest few of each outcome, those that contradict the claim first."""
    by_outcome: Mapping[Outcome, list[Sighting]] = defaultdict(list)
    for sighting in sightings:
        by_outcome[sighting.outcome].append(sighting)
    order = (Outcome.REFUTED, Outcome.VARIED, Outcome.HELD, Outcome.UNKNOWN)
    return tuple(sighting for outcome in order for sighting in by_outcome[outcome][: -SHOWN - 1 : -1])


def repeat_command(run: RunRecord, name: str, procedure: str = "") -> str:
    """The command that runs exactly this scenario on machines like those of the run.

    It is for a shell in the checkout, or where this product was installed.
    """
    wanted = {"provider": run.provider, "managers": str(run.managers), "workers": str(run.workers)}
    wanted |= {"procedure": procedure or _DEFAULTS["procedure"]}
    options = [f"--engine={run.engine}"]
    options += [f"--{option}={value}" for option, value in wanted.items() if value != _DEFAULTS[option]]
    options += ["--daemon-json=daemon.json"] if run.daemon_json else []
    drill = ["swarmdrill", "drill"] if places.CHECKOUT is None else [".venv/bin/pytest", "scenarios"]
    return shlex.join([*drill, f"--scenario={name}", *options])
