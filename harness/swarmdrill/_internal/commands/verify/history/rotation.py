"""Tell a rotation, in which the oldest tables of a family go as new ones come, from the loss of some of them.

A table goes when it is dropped or emptied. TimescaleDB, for example, empties a chunk when it compresses it.
"""

from collections import defaultdict
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from datetime import timedelta
from itertools import pairwise

from swarmdrill._internal.commands.verify.history.lessons import Lesson, Night, Standing
from swarmdrill._internal.commands.verify.history.records import StoreSize

_TABLES_PER_SPARE = 7  # a monthly job that has dropped 28 daily tables may drop 31, and leave three fewer


@dataclass
class _Rotation:
    """The fewest tables that an accepted rotation has left, and the most that one has taken.

    It `has_idle_days` if one took tables although no new one had come, as when a weekend's partitions stay empty.
    """

    fewest_left: int
    most_gone: int
    has_idle_days: bool = False


def list_rotated(trusted: Sequence[Lesson], tonight: Night) -> set[str]:
    """Return the tables that have gone since the last of the `trusted` nights, in a rotation like an accepted one."""
    last_night, families = _list_families(trusted[-1].store), _list_families(tonight.store)
    changed = {family for family, before in last_night.items() if _list_gone(before, families[family])}
    if not changed:
        return set()
    earlier = [(_list_families(lesson.store, changed), lesson.standing) for lesson in trusted]
    nights = max(1, round((tonight.time - trusted[-1].time) / timedelta(days=1)))
    rotated: set[str] = set()
    for family in changed:
        history = [(past[family], standing) for past, standing in earlier]
        if _is_usual_turn(history, families[family], nights):
            rotated.update(_list_gone(last_night[family], families[family]))
    return rotated


def _is_usual_turn(history: Sequence[tuple[list[str], Standing]], members: list[str], nights: int) -> bool:
    """Whether a family has come to have these `members` as it rotated before, in so many `nights`."""
    rotation: _Rotation | None = None
    after_last_turn, last_gone = list[str](), 0
    for (before, _), (after, standing) in pairwise(history):
        if not (gone := _list_gone(before, after)):
            continue
        if standing is Standing.ACCEPTED and after and _are_oldest(gone, before):
            rotation = rotation or _Rotation(len(after), len(gone))
            rotation.fewest_left = min(rotation.fewest_left, len(after))
            rotation.most_gone = max(rotation.most_gone, len(gone))
            rotation.has_idle_days |= after[-1] in after_last_turn
        after_last_turn, last_gone = after, len(gone)
    before, _ = history[-1]
    gone = _list_gone(before, members)
    has_new_table = bool(members) and members[-1] not in after_last_turn
    if not rotation or not (has_new_table or rotation.has_idle_days) or not _are_oldest(gone, before):
        return False
    spare = min(last_gone, rotation.most_gone, rotation.fewest_left) // _TABLES_PER_SPARE
    return len(members) >= rotation.fewest_left - spare and len(gone) <= rotation.most_gone * nights + spare


def _list_families(store: StoreSize, wanted: Collection[str] | None = None) -> defaultdict[str, list[str]]:
    """Return each family's tables that have rows, the oldest first."""
    tables = store.parts or {}
    families = defaultdict[str, list[str]](list)
    for name, part in tables.items():
        if part.family and part.rows and (wanted is None or part.family in wanted):
            families[part.family].append(name)
    for members in families.values():
        members.sort(key=lambda name: tables[name].position)
    return families


def _list_gone(before: Sequence[str], members: Sequence[str]) -> list[str]:
    remaining = set(members)
    return [name for name in before if name not in remaining]


def _are_oldest(gone: list[str], before: list[str]) -> bool:
    return gone == before[: len(gone)]
