"""Tell a rotation, in which the oldest tables of a family go as new ones come, from the loss of some of them.

A table goes when it is dropped or emptied. TimescaleDB, for example, empties a chunk when it compresses it.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import timedelta

from swarmdrill._internal.commands.verify.history.lessons import Lesson, Night, Standing
from swarmdrill._internal.commands.verify.history.records import StoreSize

_TABLES_PER_SPARE = 7  # a monthly job that has dropped 28 daily tables may drop 31, and leave three fewer


@dataclass
class _Rotation:
    """The fewest tables that an accepted rotation has left, and the most that one has taken."""

    fewest_left: int
    most_gone: int


def list_rotated(trusted: Sequence[Lesson], tonight: Night) -> set[str]:
    """Return the tables that have gone since the last of the `trusted` nights, in a rotation like an accepted one."""
    tables = tonight.store.parts or {}
    families = set()
    for name, part in (trusted[-1].store.parts or {}).items():
        if part.family and part.rows and not (name in tables and tables[name].rows):
            families.add(part.family)
    rotated: set[str] = set()
    for family in families:
        rotated.update(_list_rotated_members(family, trusted, tonight))
    return rotated


def _list_rotated_members(family: str, trusted: Sequence[Lesson], tonight: Night) -> Sequence[str]:
    rotation: _Rotation | None = None
    members: list[str] = []
    after_last_turn: list[str] = []
    last_gone = 0
    for lesson in trusted:
        before, members = members, _list_members(family, lesson.store)
        if not (gone := _list_gone(before, members)):
            continue
        if lesson.standing is Standing.ACCEPTED and members and _are_oldest(gone, before):
            rotation = rotation or _Rotation(len(members), len(gone))
            rotation.fewest_left = min(rotation.fewest_left, len(members))
            rotation.most_gone = max(rotation.most_gone, len(gone))
        after_last_turn, last_gone = members, len(gone)
    before, members = members, _list_members(family, tonight.store)
    gone = _list_gone(before, members)
    has_new_table = bool(members) and members[-1] not in after_last_turn
    if not rotation or not has_new_table or not _are_oldest(gone, before):
        return ()
    nights = max(1, round((tonight.time - trusted[-1].time) / timedelta(days=1)))
    spare = min(last_gone, rotation.most_gone, rotation.fewest_left) // _TABLES_PER_SPARE
    is_usual = len(members) >= rotation.fewest_left - spare and len(gone) <= rotation.most_gone * nights + spare
    return gone if is_usual else ()


def _list_members(family: str, store: StoreSize) -> list[str]:
    """Return the family's tables that have rows, the oldest first."""
    tables = store.parts or {}
    members = [name for name, part in tables.items() if part.family == family and part.rows]
    return sorted(members, key=lambda name: tables[name].position)


def _list_gone(before: Sequence[str], members: Sequence[str]) -> list[str]:
    remaining = set(members)
    return [name for name in before if name not in remaining]


def _are_oldest(gone: list[str], before: list[str]) -> bool:
    return gone == before[: len(gone)]
