"""The causes that only a fault drill reports."""

from swarmdrill._internal.judge.reasons import Cause

FAULT_CAUSES = {
    Cause.FALSE_SUCCESS,
    Cause.LEFT_DOWN,
    Cause.LAST_BACKUP_LOST,
    Cause.NEXT_BACKUP_FAILED,
    Cause.UNSAFE_RESTORE,
}
