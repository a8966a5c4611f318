"""Decide what each earlier night of a store may teach. Only one that passed, or that the user accepted, does."""

from collections.abc import Sequence
from dataclasses import dataclass
from datetime import datetime
from enum import Enum, auto
from typing import NamedTuple

from swarmdrill._internal.commands.verify.history.records import SizeRuling, StoreSize

_REPORTED = frozenset({SizeRuling.SHRUNK, SizeRuling.VANISHED, SizeRuling.FROZEN, SizeRuling.UNKNOWN})


@dataclass(frozen=True)
class Night:
    """A store as one run restored it. `time` is that of the backup, and `run_passed` is about all of its stores."""

    time: datetime
    store: StoreSize
    run_passed: bool = True


class Standing(Enum):
    PASSED = auto()
    ACCEPTED = auto()  # whatever was unusual about it is right
    UNPROVEN = auto()  # the store was usual, but the run did not pass: it shows what exists, and excuses nothing
    REPORTED = auto()  # the store was unusual, and nobody has accepted that


class Lesson(NamedTuple):
    time: datetime
    store: StoreSize
    standing: Standing


def was_reported(store: StoreSize) -> bool:
    return store.amount is not None and store.ruling in _REPORTED


def list_lessons(earlier: Sequence[Night], tonight: Night) -> list[Lesson]:
    """Return the earlier nights on which the store was measured. An acceptance applies to the last reported one."""
    lessons = []
    is_accepted = tonight.store.accepts_earlier
    for night in reversed(earlier):
        store = night.store
        if store.amount is not None:
            if store.ruling in _REPORTED:
                standing = Standing.ACCEPTED if is_accepted else Standing.REPORTED
                is_accepted = False
            elif store.ruling is SizeRuling.ACCEPTED and not store.accepts_earlier:
                standing = Standing.ACCEPTED  # in results of earlier versions, a run accepted its own size
            else:
                standing = Standing.PASSED if night.run_passed else Standing.UNPROVEN
            lessons.append(Lesson(night.time, store, standing))
        is_accepted |= store.accepts_earlier
    return lessons[::-1]
