"""Notice a drill whose databases and volumes held nothing of the user's, so that its pass says little."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.data import files_in_use
from swarmdrill._internal.judge.database_results import account_for_rows
from swarmdrill._internal.judge.databases import compare_databases
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.request.drill_file import Data


def describe_missing_seed(data: Data, checkpoints: Sequence[Checkpoint]) -> Iterator[Message]:
    """Yield a remark if the drill lists data, but no step writes any, or the steps left no row and no file."""
    if not checkpoints or not any(each.is_listed for each in checkpoints[-1].baseline.data.stores):
        return
    if not (data.seed or data.change or data.traffic):
        yield message(
            "The databases and volumes held no test data of yours, only what the stack creates by itself. "
            "Add some under data.seed."
        )
    elif _was_empty(checkpoints[-1]):
        yield message("The databases and volumes held nothing of yours. Check that data.seed writes to them.")


def _was_empty(checkpoint: Checkpoint) -> bool:
    """Return whether every listed store was read, and had only swarmdrill's own data or a server's own files."""
    baseline, now = checkpoint.baseline, checkpoint.observation
    for store in (each for each in baseline.data.stores if each.is_listed):
        databases = compare_databases(baseline, now, store)
        for contents in (each.state.contents for each in databases):
            if contents is None or any(account_for_rows(contents).values()):
                return False
        if any(each.database.has_server for each in databases):
            continue
        groups = files_in_use(store, baseline, now)  # if the store was read, they include its marker
        if not (groups or databases) or any(each.kind == "file" and not each.database for each in groups):
            return False
    return True
