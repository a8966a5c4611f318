"""Compares sorted file manifests on disk, so that memory does not grow with the size of a volume."""

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from heapq import merge
from itertools import groupby
from pathlib import Path
from typing import NamedTuple

from swarmdrill.judge.data_model import Content, FileGroup

# PID and status files vary by less.
_SLACK_BYTES = 4096


class _Entry(NamedTuple):
    """A line of a manifest. `key` is a hash of the file's name."""

    key: str
    kind: str
    access: str
    checksum: str
    size: int
    modified: float
    born: float


@dataclass(frozen=True)
class Reference:
    """The manifests of one copy: `before` a backup, before the `earlier` backup, and at `later` times."""

    before: Path
    earlier: Path | None = None
    later: tuple[Path, ...] = ()


def compare(reference: Reference, manifest: Path, tasks_created: float) -> tuple[FileGroup, ...]:
    """Group the reference's files by their condition in `manifest`. New files do not count."""
    counts, sizes = Counter[FileGroup](), dict[FileGroup, int]()
    for was, now, earlier, *later in _aligned([reference.before, manifest, reference.earlier, *reference.later]):
        # What the application deleted during the backup need not be in it.
        if was is None or (None in later and was.kind != "marker"):
            continue
        versions = [was, *filter(None, later)]
        group = FileGroup(was.kind, "absent")
        if now:
            group = FileGroup(
                was.kind,
                _content(versions, earlier, now),
                busy=_is_busy(versions),
                inherited=now.born < tasks_created,
                rewritten=now.modified >= tasks_created,
                access=None if any(now.access == each.access for each in versions) else (was.access, now.access),
            )
        counts[group] += 1
        sizes.setdefault(group, was.size)
    return tuple(replace(group, count=count, size=sizes[group]) for group, count in counts.items())


def _is_busy(versions: Sequence[_Entry]) -> bool:
    return len({(each.checksum, each.modified) for each in versions}) > 1


def _content(versions: Sequence[_Entry], earlier: _Entry | None, now: _Entry) -> Content:
    if now.kind != versions[0].kind:
        return "absent"
    if now.checksum == versions[0].checksum:
        return "same"
    sizes = [each.size for each in (earlier, *versions) if each]
    has_shrunk = sizes == sorted(sizes) and 0 < now.size < versions[0].size - _SLACK_BYTES
    # Earlier content is tolerated in a busy file, so it must not hide the loss.
    if earlier and now.checksum == earlier.checksum and not (has_shrunk and _is_busy(versions)):
        return "earlier"
    if has_shrunk:
        return "shrunk"
    if now.size < min(each.size for each in versions):
        return "shorter" if now.size else "emptied"
    return "other"


def _aligned(manifests: Sequence[Path | None]) -> Iterator[list[_Entry | None]]:
    """Yield, for each file name, its entry in each manifest."""

    def entries(column: int, path: Path) -> Iterator[tuple[_Entry, int]]:
        with path.open(encoding="ascii") as lines:
            for key, kind, access, checksum, size, modified, born in map(str.split, lines):
                yield _Entry(key, kind, access, checksum, int(size), float(modified), float(born)), column

    merged = merge(*(entries(column, path) for column, path in enumerate(manifests) if path))
    for _, found in groupby(merged, key=lambda each: each[0].key):
        row = {column: entry for entry, column in found}
        yield [row.get(column) for column in range(len(manifests))]
