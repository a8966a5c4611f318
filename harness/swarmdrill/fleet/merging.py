"""The runs of all shards as one: what is missing, what is there twice, and how it ended together."""

import time
from collections import Counter, defaultdict
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from functools import reduce
from pathlib import Path

from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import Message, said
from swarmdrill.report import attempts, last_run
from swarmdrill.results.names import id_of, label
from swarmdrill.results.planned import ProfileRecord, is_same_run
from swarmdrill.results.records import RunRecord, ScenarioRecord, StoredRun, read, too_little

# A commit is known by its first digits.
_DIGITS = 12
# The scenarios of `certify` and `upgrade`. Those commands judge more than a scenario's status says.
_JUDGED_LATER = ("procedure", "upgrade")
# pytest's exit statuses for a usage error and for too few tests. Its others do not tell failed from broken.
_PYTEST_REFUSED = (4, 5)


@dataclass(frozen=True)
class Part:
    """A reports directory, and a run of the last command in it."""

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
    """All parts together. `missing` has a sentence for each absent scenario or run, `lacking` for each low count.

    `failed` has one for each part that failed although none of its scenarios did.
    """

    parts: tuple[Part, ...]
    missing: tuple[Message, ...]
    lacking: tuple[Message, ...]
    failed: tuple[Message, ...] = ()

    @property
    def problems(self) -> tuple[Message, ...]:
        """All that is wrong beside the scenarios."""
        return *self.failed, *self.missing, *self.lacking

    @property
    def records(self) -> list[ScenarioRecord]:
        """Every scenario of every part."""
        return [record for part in self.parts for record in part.stored.scenarios]

    @property
    def status(self) -> ExitStatus:
        """What was found counts first, then that something is not known, then that less ran than was asked for."""
        statuses = {record.status for record in self.records}
        if "failed" in statuses or self.failed:
            return ExitStatus.FAILED
        if "broken" in statuses or self.missing:
            return ExitStatus.LAB_BROKE
        return ExitStatus.BAD_REQUEST if self.lacking else ExitStatus.GOOD


def merge(directories: Sequence[Path], max_age: timedelta = timedelta.max) -> Merged:
    """Add up what reports directories have. A run that began more than `max_age` ago counts as missing.

    Raises UsageProblem where none has a run, and where they are not of one run: another commit, another partition, or
    the same scenario twice.
    """
    found = [each for directory in directories for each in _parts(directory)]
    there = [each for each in found if isinstance(each, Part)]
    found = [(_too_old(each, there, max_age) or each) if isinstance(each, Part) else each for each in found]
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
        _require_one_procedure(each)
        require_once([(part.directory, part.labels) for part in each])
        missing += _missing(each)
        lacking += _lacking(each)
    return reduce(_no_better_than, parts, Merged(parts, tuple(missing), tuple(lacking)))


def _no_better_than(merged: Merged, part: Part) -> Merged:
    """Add how a part ended, where that is worse than all that the scenarios say."""
    attempt = attempts.last(part.directory)
    if attempt and attempt.status is not None:
        ended = status = attempt.status
    else:
        ended = part.stored.run.pytest_status or 0
        status = ExitStatus.BAD_REQUEST if ended in _PYTEST_REFUSED else ExitStatus.LAB_BROKE
    if not ended:
        return merged
    told = ended_badly(part.directory, ended)
    if status == ExitStatus.FAILED:
        worse = replace(merged, failed=(*merged.failed, told))
    elif status == ExitStatus.BAD_REQUEST:
        worse = replace(merged, lacking=(*merged.lacking, told))
    else:
        worse = replace(merged, missing=(*merged.missing, told))
    return merged if worse.status == merged.status else worse


def ended_badly(directory: Path, status: int) -> Message:
    """The sentence for a part whose exit status is worse than its results."""
    return said(
        "{directory}: the last command there ended with {status}; see its output", directory=directory, status=status
    )


def version_of(package: str, *, commit: str = "", clean: bool | None = None) -> str:
    """What drilled it: the commit, where it ran in a checkout, else the package's version."""
    return (commit[:_DIGITS] or package) + (" and changes" if clean is False else "")


def _asked(profile: ProfileRecord | None) -> str:
    return f"{profile.name} ({dict(sorted(profile.scenarios.items()))})" if profile else "none"


def _parts(directory: Path) -> Sequence[Part | Message]:
    """The runs of the last command in a directory, or why it has none."""
    if not attempts.stored_ids(directory):
        return [
            said("{directory}: no run is stored there; name the reports directory of each shard", directory=directory)
        ]
    parts = [Part(directory, read(directory / "results" / f"{id_}.json")) for id_ in _last_ids(directory)]
    # A run keeps its start in whole seconds, so it may have ended one later.
    began = max(last_run.beginnings(directory, merged=False), default=0)
    if all(began > part.stored.run.ended + 1 for part in parts):
        return [
            said("{directory}: a later run began there, and was ended before it stored anything", directory=directory)
        ]
    if any(id_of(record.name) in _JUDGED_LATER for part in parts for record in part.stored.scenarios):
        raise UsageProblem(said("{directory} is no shard: run certify or upgrade with --shard", directory=directory))
    return parts


def _last_ids(directory: Path) -> Sequence[str]:
    """All runs of a merge, one of a drill, and none of a command that failed early."""
    stored, attempt = attempts.stored_ids(directory), attempts.last(directory)
    if attempt is None:
        return sorted({last_run.run_of(stream) for stream in last_run.streams(directory)} - {""}) or stored[-1:]
    if attempt.command == attempts.MERGE and not last_run.beginnings(directory, merged=False):
        return attempt.runs
    return [each for each in stored if each not in attempt.earlier][-1:]


def _too_old(part: Part, parts: Sequence[Part], max_age: timedelta) -> Message | None:
    run = part.stored.run
    shards = [each.stored.run.began for each in parts if each.column == part.column and each.stored.run.shard]
    return stale(part.directory, run.began, shards if run.shard else (), max_age)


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


def stale(directory: Path, began: float, shards: Sequence[float], max_age: timedelta) -> Message | None:
    """Why a part is of an earlier night, if it is. `shards` says when all began; times are seconds since the epoch."""
    now = time.time()
    if now - began > max_age.total_seconds():
        return said(
            "{directory} began {hours:.0f} h ago: run it again, or allow that with --max-age",
            directory=directory,
            hours=(now - began) / 3600,
        )
    # One clock that is far ahead must not make all other shards old.
    hours = (min(now, max(shards, default=began)) - began) / 3600
    if is_same_run(timedelta(hours=hours)):
        return None
    return said("{directory} is {hours:.0f} h older than another shard: run it again", directory=directory, hours=hours)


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
