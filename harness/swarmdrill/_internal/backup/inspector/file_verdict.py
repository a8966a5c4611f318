"""Decide the exit status of `inspect` and `verify --offline`, which judge backups by their files alone."""

from collections.abc import Sequence

from swarmdrill._internal.backup.inspector.backup_set import BackupSet
from swarmdrill._internal.backup.inspector.formats import UnsupportedFormat
from swarmdrill._internal.backup.inspector.inspection import Inspection
from swarmdrill._internal.base.errors import ExitStatus, UsageProblem
from swarmdrill._internal.base.messages import Message

# It loads pydantic.
lazy from swarmdrill._internal.backup.inspector.policy import is_unchecked


def is_only_unread(errors: Sequence[UsageProblem]) -> bool:
    """Whether there are errors, but none shows that a backup is bad. There is then no verdict."""
    return bool(errors) and all(isinstance(each, UnsupportedFormat) for each in errors)


def judge_files(
    backups: Sequence[Inspection],
    backup_set: BackupSet | None,
    read_errors: Sequence[UsageProblem],
    violations: Sequence[Message],
) -> ExitStatus:
    """Return FAILED only for a bad backup or an unmet requirement, and BAD_REQUEST if they could not be judged."""
    if is_only_unread(read_errors) or (backup_set and not backup_set.is_one_per_manager):
        return ExitStatus.BAD_REQUEST
    is_bad_set = backup_set and (backup_set.has_diverged or backup_set.lacks_locked_quorum)
    if read_errors or is_bad_set or not all(backup.is_good for backup in backups):
        return ExitStatus.FAILED
    if not violations:
        return ExitStatus.GOOD
    return ExitStatus.BAD_REQUEST if all(map(is_unchecked, violations)) else ExitStatus.FAILED
