"""Compare the objects of a restored database, such as its tables and accounts, with those at a backup.

A property must be back if it was the same in every reading around the backup.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from swarmdrill._internal.agent.protocol import Definition, Reading
from swarmdrill._internal.data.databases.snapshots import Snapshot
from swarmdrill._internal.judge.database_model import Contents
from swarmdrill._internal.judge.database_object_model import LeftOut, Objects

_Result = Literal["matched", "missing", "changed", "corrupt", "unread", "unstable", "reworded"]
_Group = Literal["exact", "printed", "minor"]
# The application's writes move these levels both ways, but a flawed restore takes them to about zero.
_FLUCTUATING_LEVELS = ("float-digits", "indexed-share")


def compare_objects(window: Sequence[Snapshot], older: Sequence[Snapshot], current: Snapshot) -> Contents:
    """Compare with the objects that all of `window` have. Those that only `older` snapshots have must not be back."""
    baseline, now = [each.reading for each in window], current.reading
    earlier = [each.reading for each in older]
    comparison = _ObjectComparison(baseline, now)
    names = {name for each in baseline for name in each.objects}
    names |= {name for each in baseline for name in each.skipped if name.startswith("database ")}
    results: dict[_Result, list[str]] = defaultdict(list)
    for name in _containers_first(names):
        results[comparison.classify(name)].append(name)
    deleted = {name for each in earlier for name in each.objects} - names
    returned = [name for name in deleted & now.objects.keys() if comparison.was_surely_absent(name)]
    behind = {*now.counters_behind}.difference(*(each.counters_behind for each in baseline))
    minor = {name: comparison.differing(name, "minor") for name in results["matched"] if comparison.is_same_version}
    unmatched = set.intersection(*({*each.unmatched_patterns} for each in (*earlier, *baseline, now)))
    objects = Objects(
        matched=len(results["matched"]),
        different=len(results["missing"]) + len(results["changed"]) + len(results["corrupt"]),
        properties={name: _most_specific(comparison.lost_properties(name)) for name in results["changed"]},
        minor_properties={name: tuple(sorted(labels)) for name, labels in minor.items() if labels},
        lowered=tuple(each for each in comparison.lowered_levels() if each[0] not in behind),
        unread=tuple(results["unread"]),
        unstable=tuple(results["unstable"]),
        reworded=tuple(results["reworded"]),
        versions=(baseline[-1].version, now.version),
        omitted=tuple(dict.fromkeys(_list_omitted(baseline))),
        left_out=list_left_out(window),
        unmatched_patterns=() if results["unread"] else tuple(sorted(unmatched)),
        is_all_ignored=all(map(_is_all_ignored, baseline)),
    )
    return Contents(
        missing=tuple(results["missing"]),
        changed=tuple(results["changed"]),
        returned=_containers_first(returned),
        counters_behind=tuple(sorted(behind)),
        objects=objects,
    )


def has_lower_schema_version(window: Sequence[Snapshot], snapshot: Snapshot) -> bool:
    comparison = _ObjectComparison([each.reading for each in window], snapshot.reading)
    return any(kind == "schema-version" for _, kind in comparison.lowered_levels())


@dataclass(frozen=True)
class _ObjectComparison:
    baseline: Sequence[Reading]
    now: Reading

    @property
    def is_same_version(self) -> bool:
        return all(each.version == self.now.version for each in self.baseline)

    def classify(self, name: str) -> _Result:
        if name in self.now.corrupt:
            return "corrupt"
        without = [each for each in self.baseline if name not in each.objects]
        if not all(self._may_overlook(each, name) for each in without):
            return "unstable"
        if all(name in each.skipped or name not in each.objects for each in self.baseline):
            return "unread"
        if name not in self.now.objects:
            return "unread" if without or self._may_overlook(self.now, name) else "missing"
        if self.lost_properties(name):
            return "unread" if without else "changed"
        if not self.is_same_version and self.differing(name, "printed") | self.differing(name, "minor"):
            return "reworded"
        was_altered = any(after not in before for before, after in self._digests(name, "exact"))
        was_altered |= any(after not in before for before, after in self._digests(name, "printed"))
        return "unstable" if was_altered else "matched"

    def was_surely_absent(self, name: str) -> bool:
        return not any(self._may_overlook(each, name) for each in self.baseline)

    def _may_overlook(self, reading: Reading, name: str) -> bool:
        """Return whether the object can have existed, although this reading lacks it."""
        readings = (*self.baseline, self.now)
        is_only_in_dump = any(name in each.dumped and name not in each.definitions for each in readings)
        return reading.could_not_read(name) or (is_only_in_dump and not reading.is_dump_complete)

    def lost_properties(self, name: str) -> set[str]:
        return self.differing(name, "exact") | (self.differing(name, "printed") if self.is_same_version else set())

    def differing(self, name: str, group: _Group) -> set[str]:
        """Return the properties that had one value throughout the backup, and have another now."""
        labels = set()
        for before, after in self._digests(name, group):
            for label in {*after, *before[0]}:
                values = {each.get(label) for each in before}
                if len(values) == 1 and after.get(label) not in values:
                    labels.add(label)
        return labels

    def _digests(self, name: str, group: _Group) -> Iterator[tuple[list[Mapping[str, str]], Mapping[str, str]]]:
        """Yield the digests around the backup and now: first the catalogs', then the dump's."""
        for source in (_from_catalogs, _from_dump):
            before = [getattr(found, group) for each in self.baseline if (found := source(each, name))]
            if before and (after := source(self.now, name)):
                yield before, getattr(after, group)

    def lowered_levels(self) -> Iterator[tuple[str, str]]:
        before = [{(level.name, level.kind): level.value for level in each.levels} for each in self.baseline]
        for level in self.now.levels:
            key = level.name, level.kind
            values = [each[key] for each in before if key in each]
            if not values or self.classify(level.name) == "unstable":
                continue
            floor = min(values) / 2 if level.kind in _FLUCTUATING_LEVELS else min(values)
            if level.value < floor:
                yield key


def _from_catalogs(reading: Reading, name: str) -> Definition | None:
    if name in reading.objects and name not in reading.definitions and name not in reading.dumped:
        return Definition(exact={"definition": reading.objects[name]})
    return reading.definitions.get(name)


def _from_dump(reading: Reading, name: str) -> Definition | None:
    return reading.dumped.get(name) if name in reading.objects else None


def _most_specific(labels: set[str]) -> tuple[str, ...]:
    """Leave out the whole definition, which differs whenever one of its parts does."""
    return tuple(sorted(label for label in labels if not label.startswith("definition")))


def _containers_first(names: Iterable[str]) -> tuple[str, ...]:
    """Sort by the length of the name without its kind, so that a database or table precedes its parts."""
    return tuple(sorted(names, key=lambda name: (len(name.partition(" ")[2]), name)))


def _list_omitted(baseline: Sequence[Reading]) -> Iterator[str]:
    for reading in baseline:
        yield from reading.omitted
    for part in ("accounts", "definitions"):
        if all(part in each.skipped for each in baseline):
            yield f"{part} ({baseline[-1].skipped[part]})"


def list_left_out(window: Sequence[Snapshot]) -> tuple[LeftOut, ...]:
    """Return what each pattern left out of any reading around a backup."""
    objects: dict[str, set[str]] = defaultdict(set)
    rows: dict[str, dict[str, int | None]] = defaultdict(dict)
    for snapshot in reversed(window):
        for pattern, ignored in snapshot.reading.ignored.items():
            objects[pattern].update(ignored.objects)
            rows[pattern].update(ignored.rows)
    return tuple(
        LeftOut(
            pattern,
            objects=len(objects[pattern]),
            rows=sum(filter(None, counts.values())),
            tables=tuple(counts),
            is_counted=None not in counts.values(),
        )
        for pattern, counts in rows.items()
    )


def _is_all_ignored(reading: Reading) -> bool:
    if not reading.tables:
        return bool(reading.ignored)
    has_ignored_rows = any(rows != 0 for each in reading.ignored.values() for rows in each.rows.values())
    return has_ignored_rows and not any(table.rows for table in reading.tables)
