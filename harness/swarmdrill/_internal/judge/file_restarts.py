"""Judge the restart of the tasks under which a store's files arrived, when nothing else shows that they use them."""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.base.serialization import Text
from swarmdrill._internal.judge.data_model import ON_SHARE
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.restored_part import FEW
from swarmdrill._internal.judge.services import SETTLE_SECONDS

STOP_FIRST = message(
    "Scale the service to 0, and wait for its tasks to stop on all nodes before you restore its files or swap their "
    "directory. Then start it again."
)


@dataclass(frozen=True)
class FileRestart:
    """What the restart did to one copy of a store. The numbers count restored files."""

    store: str  # with its kind, as in a finding's subject
    machine: str  # the copy's location
    error: Text = ""  # why a new task failed
    problem: Text = ""  # why the experiment was impossible, or may have missed something
    unread: int = 0  # a new task read or listed them, and the earlier one had not
    overwritten: int = 0  # the earlier task wrote over them without having read them, or shrank them
    destroyed: int = 0  # it had not read them, and a new task then loaded them or they lost most of their size
    deleted: int = 0  # or emptied
    updated: int = 0  # any other change
    has_lost_marker: bool = False


def find_restart_failures(restarts: Iterable[FileRestart]) -> Iterator[Reason]:
    for restart in restarts:
        if why := _explain_failure(restart):
            what = message("the restore works until the service's next restart: {why}", why=why)
            text = message("{name}: {why}", name=restart.store, why=what)
            yield Reason(
                Cause.FAILS_AT_RESTART,
                text,
                "" if restart.machine == ON_SHARE else restart.machine,
                evidence=(text,),
                subject=restart.store,
                final_after=SETTLE_SECONDS,
                specific_advice=None if restart.error else STOP_FIRST,
            )


def _explain_failure(restart: FileRestart) -> str:
    if restart.destroyed:
        return message(
            "as it stopped, the task wrote over restored files that it had never read: {number}",
            number=restart.destroyed,
        )
    if restart.deleted and restart.has_lost_marker:
        return message("the application emptied it, and deleted restored files: {number}", number=restart.deleted)
    return restart.error


def explain_restart_doubt(restart: FileRestart) -> Message | None:
    """Return why a restart that did not fail leaves the files not proven; None if they are back."""
    if restart.unread:
        return message(
            "When the lab restarted it, the new task read or listed files that the earlier one never had: {number}",
            number=restart.unread,
        )
    if restart.deleted or restart.overwritten or restart.updated > FEW:
        number = restart.deleted + restart.overwritten + restart.updated
        return message("When the lab restarted it, restored files were deleted or rewritten: {number}", number=number)
    if restart.problem:
        return message("A restart could not show whether the task uses them: {why}", why=restart.problem)
    return None
