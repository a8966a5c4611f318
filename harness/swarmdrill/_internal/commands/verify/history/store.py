"""Read the earlier results of `verify --drill` in a reports directory, and find those of one drill."""

import hashlib
import os
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PublicKey
from pydantic import TypeAdapter, ValidationError

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.history.records import Origin, PastRun
from swarmdrill._internal.reports import result_chain, signature
from swarmdrill._internal.reports.result_chain import Chain, ChainProblem
from swarmdrill._internal.reports.signed_results import VERIFICATIONS_DIRECTORY, ResultFiles

RESULT_FILE = "verification.json"
PAGE_FILE = "verification.html"
FILES = ResultFiles(signature.VERIFICATION_PREDICATE, RESULT_FILE, (PAGE_FILE,), VERIFICATIONS_DIRECTORY)
_ADAPTER = TypeAdapter(PastRun)


def read_chain(reports: Path, key: Ed25519PublicKey) -> Chain[PastRun]:
    return result_chain.read_chain(reports / VERIFICATIONS_DIRECTORY, key, RESULT_FILE, _ADAPTER.validate_python)


def walk_back(runs: Mapping[str, PastRun], digest: str) -> Iterator[tuple[str, PastRun]]:
    """Yield the run with this digest and then its drill's earlier runs, each with its digest."""
    while digest in runs:  # a result cannot hold its own digest, so this ends
        yield digest, runs[digest]
        digest = runs[digest].follows


@dataclass(frozen=True)
class History:
    """The earlier runs by their digests. Those in `unverified` were signed with another key."""

    runs: Mapping[str, PastRun]
    unverified: frozenset[str]
    problems: list[ChainProblem]

    def find_newest(self, now: datetime) -> str:
        """Return the digest of the newest readable result; empty if there is none."""
        return max(self.runs, key=lambda digest: _recency(self.runs[digest], now), default="")


def _recency(run: PastRun, now: datetime) -> tuple[bool, datetime]:
    return run.issued <= now, run.issued  # a result from a wrong clock must not stay the newest


def read_history(reports: Path, key: Ed25519PublicKey) -> History:
    chain = read_chain(reports, key)
    unverified = {}
    for path in chain.other_key_notes:
        try:
            content = path.read_bytes()
            unverified[hashlib.sha256(content).hexdigest()] = _ADAPTER.validate_json(content)
        except FileNotFoundError, ValidationError:
            problem = message("{file} is missing or damaged", file=path)
            chain.problems.append(ChainProblem(problem, result_chain.archive_time(path.with_suffix(".dsse.json"))))
    return History(unverified | chain.results, frozenset(unverified.keys() - chain.results.keys()), chain.problems)


def relative_to_reports(path: Path, reports: Path) -> str:
    """Return a path that stays the same when the project moves, and when a link in it gets another target."""
    return os.path.relpath(path, reports)


def locate(drill_file: Path, backup: Path, reports: Path) -> Origin:
    """Return the part of a run's origin that its command line gives."""
    return Origin(relative_to_reports(drill_file, reports), relative_to_reports(backup, reports))


def find_predecessor(runs: Mapping[str, PastRun], run: PastRun, reports: Path, *, has_own_name: bool) -> str:
    """Return the digest of the same drill's last run among `runs`; empty if there is none.

    The earlier run that is most like this one wins. So drills and swarms that take turns each keep to their own runs,
    whereas a drill that was renamed or moved, or a copy in a new directory, continues where it left off.
    """

    def is_same_drill(earlier: PastRun) -> bool:
        if earlier.origin.drill_file == run.origin.drill_file:
            is_in_same_place = earlier.origin.backup_directory == run.origin.backup_directory
            # A swarm that was rebuilt has a new id, and is still backed up to the same place.
            is_rebuilt = is_in_same_place and earlier.name == run.name
            return is_rebuilt or not _is_other_swarm(earlier.origin, run.origin)
        if earlier.name != run.name or _is_other_swarm(earlier.origin, run.origin):
            return False
        return has_own_name or not Path(os.path.normpath(reports / earlier.origin.drill_file)).exists()

    def likeness(digest: str) -> tuple[object, ...]:
        earlier = runs[digest]
        return (
            not _is_other_swarm(earlier.origin, run.origin),
            earlier.name == run.name,
            earlier.origin.drill_file == run.origin.drill_file,
            earlier.origin.backup_directory == run.origin.backup_directory,
            _recency(earlier, run.issued),
        )

    candidates = [digest for digest, earlier in runs.items() if is_same_drill(earlier)]
    return max(candidates, key=likeness, default="")


def _is_other_swarm(one: Origin, other: Origin) -> bool:
    if one.swarm_ids and other.swarm_ids:
        return set(one.swarm_ids).isdisjoint(other.swarm_ids)
    return bool(one.hosts and other.hosts) and set(one.hosts).isdisjoint(other.hosts)
