"""Find the objects and rows that a disaster added to a database, and those of them that a restore has left."""

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from itertools import pairwise
from typing import Protocol

from swarmdrill._internal.agent.protocol import DAMAGE_NAME
from swarmdrill._internal.data.databases.snapshots import Snapshot, split_by_key
from swarmdrill._internal.data.restore_timeline import usual_count


class DatabaseDamage(Protocol):
    """What a disaster did to the databases that it left running, by their keys."""

    @property
    def intact_databases(self) -> Mapping[str, Snapshot]: ...

    @property
    def is_built_in(self) -> bool: ...

    @property
    def extended_tables(self) -> Mapping[str, Collection[str]]: ...


@dataclass(frozen=True)
class DisasterReadings:
    """A database around a disaster that left its server running."""

    intact: Sequence[Snapshot]  # from the start of the last backup to the disaster
    damaged: Snapshot
    # The tables that got a row from `data-damaged`. None after a custom disaster, whose additions must be measured.
    extended_tables: Collection[str] | None = None

    def find_left_objects(self, later: Sequence[Snapshot] = ()) -> tuple[str, ...]:
        """Return the added objects that no `later` reading lacks. One that was gone meanwhile has been created anew."""
        left = (name for name in self._find_added_objects() if not any(self._lacks(each, name) for each in later))
        present = (name for name in left if not later or name in later[-1].reading.objects)
        return tuple(sorted(present, key=lambda name: (len(name.partition(" ")[2]), name)))  # a table before its parts

    def _find_added_objects(self) -> list[str]:
        names = self.damaged.reading.objects
        if self.extended_tables is not None:
            return [name for name in names if DAMAGE_NAME in name and self._lacks(self.intact[0], name)]
        # An application that keeps creating objects, such as partitions, numbers them.
        created = (second.reading.objects.keys() - first.reading.objects for first, second in pairwise(self.intact))
        usual = {_without_numbers(name) for each in created for name in each}
        new = (name for name in names if all(self._lacks(each, name) for each in self.intact))
        return [name for name in new if _without_numbers(name) not in usual]

    def _lacks(self, snapshot: Snapshot, name: str) -> bool:
        reading, damaged = snapshot.reading, self.damaged.reading
        if name in damaged.dumped and name not in damaged.definitions and not reading.is_dump_complete:
            return False
        return name not in reading.objects and not reading.could_not_read(name)

    def count_left_rows(self, later: Sequence[Snapshot]) -> dict[str, int]:
        """Count, by table, the added rows that all `later` readings have. An added table counts only as an object."""
        before, tables = self.intact[-1], self.damaged.tables.keys() & later[-1].tables.keys()
        tables -= {name for name in tables if name not in before.tables and name in self.damaged.reading.objects}
        if self.extended_tables is not None:
            tables &= {*self.extended_tables}
        changed = (name for name in sorted(tables) if before.digest(name) != self.damaged.digest(name))
        return {name: count for name in changed if (count := self._count_left_rows(name, later))}

    def _count_left_rows(self, table: str, later: Sequence[Snapshot]) -> int:
        if any(each.reading.could_not_read(table) for each in self.intact):
            return 0
        later = [each for each in later if not each.reading.could_not_read(table)]
        left = inserted = 0
        for part in split_by_key([*self.intact, self.damaged, *later], table):
            known = {key for each in self.intact for key, _, _ in part[each]}
            inserted += len(known - {key for key, _, _ in part[self.intact[0]]})
            added = {(key, value, 0) for key, value, expires in part[self.damaged] if key not in known and not expires}
            left += len(added.intersection(*(part[each] for each in later)))
        if self.extended_tables is not None:
            return min(left, 1)
        first, last = self.intact[0].taken_at, self.intact[-1].taken_at
        return left if left > usual_count(inserted, last - first, self.damaged.taken_at - last) else 0

    def count_damaged_rows(self) -> int:
        """Count the rows that stayed the same from the backup to the disaster, and that it deleted or changed."""
        before, count = self.intact[-1], 0
        for table in before.tables:
            if before.digest(table) == self.damaged.digest(table) or self.damaged.reading.could_not_read(table):
                continue
            for part in split_by_key([*self.intact, self.damaged], table):
                steady = set.intersection(*({row[:2] for row in part[each]} for each in self.intact))
                count += len(steady - {row[:2] for row in part[self.damaged]})
        return count


def _without_numbers(name: str) -> str:
    return re.sub("[0-9a-f]*[0-9][0-9a-f]*", "0", name)
