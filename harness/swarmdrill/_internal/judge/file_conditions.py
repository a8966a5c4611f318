"""Reduce what a scan recorded about a group of files to one condition."""

from enum import Enum, auto

from swarmdrill._internal.judge.data_model import FileGroup
from swarmdrill._internal.judge.moments import Fate, fate_of


class FileCondition(Enum):
    """The condition of a file's content, compared with the last backup."""

    SAME = auto()
    CHANGING = auto()  # the application writes to it, so it cannot be compared
    CHANGED_LATER = auto()  # it came back, and then the application changed or deleted it
    UNPROVEN = auto()  # it differs, but the application ran during the restore and makes such changes
    MISSING = auto()
    TRUNCATED = auto()
    STALE = auto()
    DIFFERENT = auto()


def condition_of(group: FileGroup) -> FileCondition:
    condition = _condition_in_time(group)
    return FileCondition.SAME if condition is FileCondition.CHANGING and group.matches_backup_end else condition


def _condition_in_time(group: FileGroup) -> FileCondition:
    fate = fate_of(group.moment, is_usual=group.is_usual) if group.moment else Fate.LOST
    if fate is Fate.CHANGED_LATER:
        return FileCondition.CHANGING if group.busy else FileCondition.CHANGED_LATER
    condition = _condition_of_content(group)
    if fate is Fate.UNPROVEN and condition in (FileCondition.MISSING, FileCondition.TRUNCATED, FileCondition.DIFFERENT):
        return FileCondition.UNPROVEN
    return condition


def _condition_of_content(group: FileGroup) -> FileCondition:
    """Return the first condition that applies. Files that the application writes to may differ, but not shrink."""
    is_file = group.kind == "file"
    # Where no reading came before the application, only a file's times show that the application has updated it.
    is_updated_since_restore = group.inherited and group.rewritten and group.moment in (None, "before-handover")
    match group.content:
        case "same":
            return FileCondition.SAME
        case "absent":
            return FileCondition.MISSING
        case "emptied" | "shrunk":
            return FileCondition.TRUNCATED
        case _ if is_file and group.busy:
            return FileCondition.CHANGING
        case "earlier" | "returned":
            return FileCondition.STALE
        case "shorter":
            return FileCondition.TRUNCATED
        case _:
            return FileCondition.CHANGING if is_file and is_updated_since_restore else FileCondition.DIFFERENT
