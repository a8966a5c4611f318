"""The runs of all shards as one: what is missing, what is there twice, and how it ended together."""

from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path

from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import Message, said
from swarmdrill.report import last_run
from swarmdrill.results.names import id_of, label
from swarmdrill.results.planned import ProfileRecord, is_same_run
from swarmdrill.results.records import RunRecord, ScenarioRecord, StoredRun, read, too_little

# A commit is known by its first digits.
_DIGITS = 12
# The scenarios of `certify` and `upgrade`. Those commands judge more than a scenario's status says.
_JUDGED_LATER = ("procedure", "upgrade")


@dataclass(frozen=True)
class Part:
    """A reports directory, and the newest run that is stored in it."""

    directory: Path
    stored: StoredRun

    @property
    def labels(self) -> list[str]:
        """What ran, as a partition calls it."""
        return [label(record.name, record.trial) for record in self.stored.scenarios]

    @property
    def column(self) -> tuple[object, ...]:
        """On what it was drilled: the same scenario on another engine is another result."""
        run = self.stored.run
        return run.provider, run.engine, run.managers, run.workers


@dataclass(frozen=True)
class Merged:
    """All parts together. `missing` has a sentence for each absent scenario or run, `lacking` for each low count."""

    parts: tuple[Part, ...]
    missing: tuple[Message, ...]
    lacking: tuple[Message, ...]

    @property
    def records(self) -> list[ScenarioRecord]:
        """Every scenario of every part."""
        return [record for part in self.parts for record in part.stored.scenarios]

    @property
    def status(self) -> ExitStatus:
        """What was found counts first, then that something is not known, then that less ran than was asked for."""
        statuses = {record.status for record in self.records}
        if "failed" in statuses:
            return ExitStatus.FAILED
        if "broken" in statuses or self.missing:
            return ExitStatus.LAB_BROKE
        return ExitStatus.BAD_REQUEST if self.lacking else ExitStatus.GOOD


def merge(directories: Sequence[Path]) -> Merged:
    """Add up what reports directories have.

    Raises UsageProblem where none has a run, and where they are not of one run: another commit, another partition, or
    the same scenario twice.
    """
    found = [_part(directory) for directory in directories]
    parts = tuple(each for each in found if isinstance(each, Part))
    # A shard that died hides nothing that the others found. It is red by itself: it may be the only one of its engine.
    missing = [each for each in found if not isinstance(each, Part)]
    if not parts:
        raise UsageProblem(missing[0])
    _require_one(parts, "version", lambda run: version_of(run.swarmdrill, commit=run.commit, clean=run.clean))
    columns: defaultdict[tuple[object, ...], list[Part]] = defaultdict(list)
    for part in parts:
        columns[part.column].append(part)
    lacking: list[Message] = []
    for each in columns.values():
        _require_one(each, "partition", lambda run: run.shard.partition if run.shard else "none")
        _require_one(each, "profile", lambda run: _asked(run.profile))
        require_one_night([(part.directory, part.stored.run.began) for part in each if part.stored.run.shard])
        _require_one_procedure(each)
        require_once([(part.directory, part.labels) for part in each])
        missing += _missing(each)
        lacking += _lacking(each)
    return Merged(parts, tuple(missing), tuple(lacking))


def version_of(package: str, *, commit: str = "", clean: bool | None = None) -> str:
    """What drilled it: the commit, where it ran in a checkout, else the package's version."""
    return (commit[:_DIGITS] or package) + (" and changes" if clean is False else "")


def _asked(profile: ProfileRecord | None) -> str:
    return f"{profile.name} ({dict(sorted(profile.scenarios.items()))})" if profile else "none"


def _part(directory: Path) -> Part | Message:
    """The newest run of a directory, or why it has none."""
    stored = sorted((directory / "results").glob("*Z-*.json"))
    if not stored:
        return said(
            "{directory}: no run is stored there; name the reports directory of each shard", directory=directory
        )
    part = Part(directory, read(stored[-1]))
    # A run keeps its start in whole seconds, so it may have ended one later.
    if any(began > part.stored.run.ended + 1 for began in last_run.beginnings(directory)):
        return said(
            "{directory}: a later run began there, and was ended before it stored anything", directory=directory
        )
    if any(id_of(record.name) in _JUDGED_LATER for record in part.stored.scenarios):
        raise UsageProblem(said("{directory} is no shard: run certify or upgrade with --shard", directory=directory))
    return part


def _require_one(parts: Sequence[Part], what: str, value: Callable[[RunRecord], str]) -> None:
    require_same(what, [(part.directory, value(part.stored.run)) for part in parts])


def require_same(what: str, values: Sequence[tuple[Path, str]]) -> None:
    """Raise UsageProblem unless all directories have the same value."""
    (first, one), *others = values
    for other, another in others:
        if another != one:
            raise UsageProblem(
                said(
                    "{first} and {other} are not of one run: their {what} is {one} and {another}",
                    first=first,
                    other=other,
                    what=what,
                    one=one,
                    another=another,
                )
            )


def require_once(drilled: Sequence[tuple[Path, Sequence[str]]]) -> None:
    """Refuse what more than one directory has drilled: nobody can say which of them counts."""
    where: dict[str, Path] = {}
    for directory, names in drilled:
        for name in dict.fromkeys(names):
            if name in where:
                raise UsageProblem(
                    said("{name} is there twice, in {one} and {another}", name=name, one=where[name], another=directory)
                )
            where[name] = directory


def require_one_night(began: Sequence[tuple[Path, float]]) -> None:
    """Raise UsageProblem where a shard began long before the newest one; times are in seconds since the epoch."""
    for place, at in began:
        hours = (max(each for _, each in began) - at) / 3600
        if not is_same_run(timedelta(hours=hours)):
            raise UsageProblem(
                said(
                    "{directory} is {hours:.0f} h older than another shard: run it again", directory=place, hours=hours
                )
            )


def _require_one_procedure(parts: Sequence[Part]) -> None:
    """Refuse what was drilled with several: each is another experiment."""
    found = sorted({record.procedure for part in parts for record in part.stored.scenarios if record.procedure})
    if len(found) > 1:
        raise UsageProblem(said("the shards drilled several procedures: {found:,}", found=found))


def _missing(parts: Sequence[Part]) -> Iterator[Message]:
    """What some part was to drill, and none has."""
    there = Counter(name for part in parts for name in part.labels)
    shard = parts[0].stored.run.shard
    for part in () if shard else parts:
        for name in Counter(part.stored.run.selected) - there:
            yield said("missing: {name}, which {directory} had selected", name=name, directory=part.directory)
    for number, planned in enumerate(shard.planned if shard else (), start=1):
        for name, times in Counter(planned).items():
            if there[name] < times:
                yield said(
                    "missing: {name}, of shard {number}/{of}, on {engine}",
                    name=name,
                    number=number,
                    of=shard.of if shard else 0,
                    engine=parts[0].stored.run.engine,
                )


def _lacking(parts: Sequence[Part]) -> list[Message]:
    """Of what was asked for, all parts counted."""
    run = parts[0].stored.run
    nothing = said("nothing was drilled on {engine}: every scenario was skipped", engine=run.engine)
    return too_little((record for part in parts for record in part.stored.scenarios), run.profile, nothing)
