"""Warn of what a restore's data and swarm suggest, but that cannot fail the drill."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.addresses import find_address_warnings
from swarmdrill._internal.judge.data import compare_store, copies_in_use, list_restored_parts
from swarmdrill._internal.judge.data_model import MARKER_FILE
from swarmdrill._internal.judge.database_objects import find_warnings
from swarmdrill._internal.judge.databases import compare_databases
from swarmdrill._internal.judge.later_changes import find_discarded_data
from swarmdrill._internal.judge.old_entries import find_old_entry_warnings
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint


def find_data_warnings(checkpoints: Sequence[Checkpoint]) -> Iterator[Reason]:
    """Yield the warnings about the last restore."""
    yield from find_failed_traffic(checkpoints)
    for checkpoint in checkpoints[-1:]:
        yield from find_address_warnings(checkpoint.observation)
        yield from find_old_entry_warnings(checkpoint.baseline, checkpoint.observation)
        parts = list_restored_parts(checkpoint.baseline, checkpoint.observation)
        yield from (each for part in parts if not part.is_listed for each in find_discarded_data(part, parts))
        yield from _find_database_warnings(checkpoint)
        yield from _find_skipped_hidden_files(checkpoint)


def find_failed_traffic(checkpoints: Sequence[Checkpoint]) -> Iterator[Reason]:
    """Warn of each traffic step that kept failing after the restore of any round."""
    for step, why in {step: why for each in checkpoints for step, why in each.failed_traffic.items()}.items():
        text = message("{step} worked before the disaster, but not after the restore: {why}", step=step, why=why)
        yield Reason(Cause.TRAFFIC_FAILED, text, evidence=(text,), subject=step)


def _find_skipped_hidden_files(checkpoint: Checkpoint) -> Iterator[Reason]:
    """Warn of each store that is back without its marker. For one that is damaged, the failure says more."""
    baseline, now = checkpoint.baseline, checkpoint.observation
    for store in () if baseline.data.ignores_marker else baseline.data.stores:
        lacks_hidden_files = any(copy.lacks_hidden_files for _, _, copy in copies_in_use(store, baseline, now))
        if lacks_hidden_files and not any(isinstance(result, Reason) for result in compare_store(store, baseline, now)):
            text = message(
                "{store} came back without the drill's hidden file {marker}, so the backup may skip all dot files",
                store=str(store),
                marker=MARKER_FILE,
            )
            yield Reason(Cause.HIDDEN_FILES_SKIPPED, text, evidence=(text,), subject=str(store))


def _find_database_warnings(checkpoint: Checkpoint) -> Iterator[Reason]:
    for each in compare_databases(checkpoint.baseline, checkpoint.observation):
        if each.database.is_listed and (contents := each.required_contents):
            yield from find_warnings(each.database, contents.objects, is_damaged=any(each.findings()))
