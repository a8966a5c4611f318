"""A batch: many certificates or upgrades in one command. A shard takes whole jobs, and records how each ended."""

import re
import time
from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from pathlib import Path
from typing import Annotated, Literal, TypeVar

from pydantic import Field, TypeAdapter, ValidationError
from pydantic.dataclasses import dataclass

from swarmdrill.base.errors import ExitStatus, UsageProblem
from swarmdrill.base.messages import Message, said
from swarmdrill.base.settings import Shard
from swarmdrill.base.stored import CLOSED, problem, read_toml
from swarmdrill.fleet import partition
from swarmdrill.report import last_run
from swarmdrill.results.planned import ShardRecord

FILE = "batch.json"
JOBS = "jobs"
_EXPECTED = "expected-drills.json"
_DOCUMENT = re.compile(r"(certificate|upgrade)\.(dsse\.json|json|html|svg|md)")
# Records come from other machines, so a name must not lead out of its directory.
FileName = Annotated[str, Field(pattern=r"^\w[^/\\]*$")]


@dataclass(frozen=True, config=CLOSED)
class BatchJob:
    """One certificate or decision: the `words` of its command, and the `seconds` that it is expected to take.

    `request` has what all shards must agree on, such as the digests of its files. `drill` is the name that its
    certificate will have; an upgrade has none.
    """

    title: str
    words: tuple[str, ...]
    seconds: int
    request: str
    drill: str = ""

    @property
    def name(self) -> str:
        """The title as the name of a directory."""
        return re.sub(r"[^\w.]+", "-", self.title).strip(".-") or "drill"


@dataclass(frozen=True, config=CLOSED)
class JobRecord:
    """How a job ended: its status, the SHA-256 of its documents by name, and the files of the runs that it stored."""

    status: ExitStatus
    documents: Mapping[FileName, str]
    runs: tuple[FileName, ...]


@dataclass(frozen=True, config=CLOSED)
class BatchRecord:
    """What one shard stores. `requests` has a digest for every job of all shards; `began` is in epoch seconds.

    `profile` names the jobs that all shards together must have. `drills` pairs jobs with their drills' names.
    """

    format: Literal["swarmdrill.batch/1"]
    version: str
    began: float
    shard: ShardRecord
    requests: Mapping[FileName, str]
    ended: Mapping[FileName, JobRecord]
    profile: tuple[FileName, ...] = ()
    drills: tuple[tuple[FileName, str], ...] = ()

    @property
    def lacking(self) -> list[Message]:
        """A sentence for each job of the profile that no shard has."""
        return [
            said("the profile requires the job {name}, which is not on the command line", name=name)
            for name in self.profile
            if name not in self.requests
        ]


@dataclass(frozen=True, config=CLOSED)
class _JobsFile:
    """The profile of a batch as its file has it."""

    jobs: Annotated[tuple[FileName, ...], Field(min_length=1)]


@dataclass(frozen=True, config=CLOSED)
class _ExpectedDrills:
    """The names of the drills that a reports directory must have certificates of, by job."""

    format: Literal["swarmdrill.expected-drills/1"]
    drills: Mapping[str, str]


_STORED = TypeAdapter(BatchRecord)
_STORED_DRILLS = TypeAdapter(_ExpectedDrills)
_Content = TypeVar("_Content")


def read_profile(path: Path) -> tuple[str, ...]:
    """The names of the jobs in a TOML file, sorted. Raises UsageProblem where it is no profile of a batch."""
    return tuple(sorted(set(read_toml(path, TypeAdapter(_JobsFile)).jobs)))


def plan(jobs: Sequence[BatchJob], shard: Shard, version: str, profile: tuple[str, ...] = ()) -> BatchRecord:
    """The record of a shard that has not begun. Raises UsageProblem for a job named twice, and for too many shards."""
    names = [job.name for job in jobs]
    if twice := [name for name, times in Counter(names).items() if times > 1]:
        raise UsageProblem(said("duplicate job name {name}: give each job a unique name", name=twice[0]))
    if len(jobs) < shard.of:
        raise UsageProblem(
            said("shard {shard}: there are more shards than jobs ({count})", shard=str(shard), count=len(jobs))
        )
    planned = partition.split_jobs({job.name: job.seconds for job in jobs}, shard.of)
    requests = {job.name: sha256(job.request.encode()).hexdigest() for job in jobs}
    own = ShardRecord(shard.number, partition.digest(planned), planned)
    drills = tuple((job.name, job.drill) for job in jobs if job.drill)
    return BatchRecord("swarmdrill.batch/1", version, time.time(), own, requests, {}, profile, drills)


def write(record: BatchRecord, reports: Path) -> None:
    """Store the record; a kill leaves the old one or the new one."""
    _store(reports / FILE, _STORED.dump_json(record, indent=1))


def _store(path: Path, content: bytes) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    unfinished = path.with_name(f"{path.name}.tmp")
    unfinished.write_bytes(content + b"\n")
    unfinished.replace(path)


def read(reports: Path) -> BatchRecord:
    """The record in a reports directory. Raises UsageProblem where it is damaged."""
    return _load(reports / FILE, _STORED)


def _load(path: Path, stored: TypeAdapter[_Content]) -> _Content:
    try:
        return stored.validate_json(path.read_bytes())
    except ValidationError as wrong:
        raise UsageProblem(said("{path}: {problem}", path=path, problem=problem(wrong))) from None


def expect(record: BatchRecord, jobs: Iterable[str], reports: Path) -> None:
    """Store that `reports` must have certificates of these jobs, and of those that only the profile has."""
    if record.drills:
        known = {**expected(reports), **dict(record.drills)}
        drills = {job: known.get(job, job) for job in (*jobs, *sorted(set(record.profile) - set(record.requests)))}
        _store(reports / _EXPECTED, _STORED_DRILLS.dump_json(_ExpectedDrills("swarmdrill.expected-drills/1", drills)))


def expected(reports: Path) -> Mapping[str, str]:
    """The drills of the last batch or merge of certificates, by job. Raises UsageProblem for a damaged file."""
    return _load(reports / _EXPECTED, _STORED_DRILLS).drills if (reports / _EXPECTED).exists() else {}


def forget(reports: Path) -> None:
    """Remove the last batch's record, documents and outcomes, so that nobody takes them for this command's."""
    last_run.remove_documents(reports, [FILE])
    last_run.remove_outcomes(reports)
    for job in (reports / JOBS).glob("*/"):
        last_run.remove_documents(job, documents(job))
        last_run.remove_outcomes(job)


def documents(directory: Path) -> dict[str, str]:
    """The SHA-256 of each file of the certificate or decision in a directory, by name."""
    found = (path for path in sorted(directory.glob("*")) if _DOCUMENT.fullmatch(path.name))
    return {path.name: sha256(path.read_bytes()).hexdigest() for path in found}


def worst(statuses: Iterable[ExitStatus]) -> ExitStatus:
    """A finding counts first, then what is not known, then what was refused."""
    found = set(statuses) - {ExitStatus.GOOD}
    return min(found, key=lambda each: (each is ExitStatus.BAD_REQUEST, each), default=ExitStatus.GOOD)


def line(name: str, status: ExitStatus) -> Message:
    """How a job ended, for the terminal."""
    return {
        ExitStatus.GOOD: said("✓ {name}: passed", name=name),
        ExitStatus.FAILED: said("✗ {name}: failed", name=name),
        ExitStatus.BAD_REQUEST: said("! {name}: the request was refused", name=name),
    }.get(status, said("? {name}: no verdict", name=name))
