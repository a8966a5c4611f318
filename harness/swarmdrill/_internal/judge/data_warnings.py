"""Warn of what a restore's data and swarm suggest, but that cannot fail the drill."""

from collections.abc import Iterator, Sequence

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.addresses import find_address_warnings
from swarmdrill._internal.judge.data import copies_in_use, is_missing_directory, list_restored_parts
from swarmdrill._internal.judge.data_model import Store
from swarmdrill._internal.judge.database_objects import abridge, find_warnings
from swarmdrill._internal.judge.databases import compare_databases
from swarmdrill._internal.judge.later_changes import find_discarded_data
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.swarm_settings import find_lost_settings


def find_data_warnings(checkpoints: Sequence[Checkpoint]) -> Iterator[Reason]:
    """Yield the warnings about the last restore. A store that is not back gets none, since its loss says more."""
    yield from find_failed_traffic(checkpoints)
    # Cover all rounds, because a later one starts from the rebuilt swarm.
    lost_settings = (each for one in checkpoints for each in find_lost_settings(one.baseline, one.observation))
    yield from {each.text: each for each in lost_settings}.values()
    for checkpoint in checkpoints[-1:]:
        yield from find_address_warnings(checkpoint.observation)
        parts = list_restored_parts(checkpoint.baseline, checkpoint.observation)
        yield from (each for part in parts if not part.is_listed for each in find_discarded_data(part, parts))
        yield from _find_database_warnings(checkpoint)
        back = {each.name for each in parts if each.is_back}
        for store in (each for each in checkpoint.baseline.data.stores if str(each) in back):
            yield from _find_missing_directories(store, checkpoint)
            yield from _find_left_files(store, checkpoint)
            yield from _find_newer_databases(store, checkpoint)


def find_failed_traffic(checkpoints: Sequence[Checkpoint]) -> Iterator[Reason]:
    """Warn of each traffic step that kept failing after the restore of any round."""
    for step, why in {step: why for each in checkpoints for step, why in each.failed_traffic.items()}.items():
        text = message("{step} worked before the disaster, but not after the restore: {why}", step=step, why=why)
        yield Reason(Cause.TRAFFIC_FAILED, text, evidence=(text,), subject=step)


def _find_database_warnings(checkpoint: Checkpoint) -> Iterator[Reason]:
    for each in compare_databases(checkpoint.baseline, checkpoint.observation):
        if each.database.is_listed and (contents := each.required_contents):
            yield from find_warnings(each.database, contents.objects, is_damaged=any(each.findings()))
        if (rows := each.state.left_rows) and not any(each.findings()):
            name = str(each.database)
            text = message(
                "{database} still has rows that the disaster added: {number}, in {tables:,}",
                database=name,
                number=sum(rows.values()),
                tables=abridge([*rows]),
            )
            yield Reason(Cause.DATA_LEFT, text, each.state.machine, evidence=(text,), subject=name)


def _find_left_files(store: Store, checkpoint: Checkpoint) -> Iterator[Reason]:
    in_use = copies_in_use(store, checkpoint.baseline, checkpoint.observation)
    for machine, number in {copy.machine: copy.left_files for _, _, copy in in_use if copy.left_files}.items():
        text = message("{store} still has files that the disaster added: {number}", store=str(store), number=number)
        yield Reason(Cause.DATA_LEFT, text, machine, evidence=(text,), subject=str(store))


def _find_missing_directories(store: Store, checkpoint: Checkpoint) -> Iterator[Reason]:
    in_use = copies_in_use(store, checkpoint.baseline, checkpoint.observation) if store.policy == "files" else ()
    for node, copy in {original.machine: copy for original, _, copy in in_use}.items():
        if number := sum(each.count for each in copy.files.get(node, ()) if is_missing_directory(each)):
            text = message("{store} lacks directories that were empty: {number}", store=str(store), number=number)
            yield Reason(Cause.DIRECTORY_MISSING, text, copy.machine, evidence=(text,), subject=str(store))


def _find_newer_databases(store: Store, checkpoint: Checkpoint) -> Iterator[Reason]:
    for each in compare_databases(checkpoint.baseline, checkpoint.observation):
        if number := each.state.missed_files.get(store.name):
            text = message(
                "{database} came back from a later moment than {store}, so its rows may refer to files that are not "
                "back. Files created in between: {number}. Back up the database first, and then the files.",
                database=str(each.database),
                store=str(store),
                number=number,
            )
            yield Reason(Cause.STORES_OUT_OF_STEP, text, evidence=(text,), subject=str(store))
