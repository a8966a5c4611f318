"""Reduce what a scan recorded about a group of files to one condition."""

from enum import Enum, auto

from swarmdrill._internal.judge.data_model import FileGroup


class Condition(Enum):
    """The condition of a file's content, compared with the last backup."""

    SAME = auto()
    CHANGING = auto()  # the application writes to it, so it cannot be compared
    MISSING = auto()
    TRUNCATED = auto()
    STALE = auto()
    DIFFERENT = auto()


def condition_of(group: FileGroup) -> Condition:
    """Return the first condition that applies. Files that the application writes to may differ, but not shrink."""
    is_file = group.kind == "file"
    is_updated_since_restore = group.inherited and group.rewritten
    match group.content:
        case "same":
            return Condition.SAME
        case "absent":
            return Condition.MISSING
        case "emptied" | "shrunk":
            return Condition.TRUNCATED
        case _ if is_file and group.busy:
            return Condition.CHANGING
        case "earlier" | "returned":
            return Condition.STALE
        case "shorter":
            return Condition.TRUNCATED
        case _:
            return Condition.CHANGING if is_file and is_updated_since_restore else Condition.DIFFERENT
