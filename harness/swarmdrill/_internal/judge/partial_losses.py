"""Find the losses that the lab measures in a restore that otherwise works. `judge.accept` can accept each by name."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.judge.data import copies_in_use, is_missing_directory, list_restored_parts
from swarmdrill._internal.judge.data_model import Store
from swarmdrill._internal.judge.database_objects import abridge, find_lost_details
from swarmdrill._internal.judge.databases import compare_databases
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.recording import Checkpoint
from swarmdrill._internal.judge.swarm_settings import find_lost_settings


def find_partial_losses(checkpoints: Sequence[Checkpoint], accepted: Collection[str] = ()) -> list[Reason]:
    """Return the losses of every round, because a later round starts from whatever an earlier one restored."""
    losses: list[Reason] = []
    for checkpoint in checkpoints:
        losses += find_lost_settings(checkpoint.baseline, checkpoint.observation)
        if checkpoint.baseline.data.restore_has_begun:
            losses += _find_in_databases(checkpoint)
            losses += _find_in_stores(checkpoint)
    return apply_acceptance({loss.text: loss for loss in losses}.values(), accepted)


def apply_acceptance(losses: Iterable[Reason], accepted: Collection[str]) -> list[Reason]:
    """Turn the `accepted` losses into warnings, and add to the others' advice how to accept them.

    An entry is a finding's id, optionally followed by the name in its subject, as in `directory-missing app_uploads`.
    """
    judged = []
    for loss in losses:
        name = loss.subject.partition(" ")[2]  # a subject begins with its kind, such as `volume`
        entry = f"{loss.id} {name}".strip()
        if loss.id in accepted or entry in accepted:
            judged.append(replace(loss, allowed=True))
        else:
            advice = message(
                '{advice} To accept this loss, add this to judge.accept: `["{entry}"]`', advice=loss.advice, entry=entry
            )
            judged.append(replace(loss, specific_advice=advice))
    return judged


def _find_in_databases(checkpoint: Checkpoint) -> Iterator[Reason]:
    for comparison in compare_databases(checkpoint.baseline, checkpoint.observation):
        database, is_damaged = comparison.database, any(comparison.findings())
        if database.is_listed and (contents := comparison.required_contents):
            yield from find_lost_details(database, contents.objects, is_damaged=is_damaged)
        if (rows := comparison.state.left_rows) and not is_damaged:
            text = message(
                "{database} still has rows that the disaster added: {number}, in {tables:,}",
                database=str(database),
                number=sum(rows.values()),
                tables=abridge([*rows]),
            )
            yield Reason(Cause.DATA_LEFT, text, comparison.state.machine, evidence=(text,), subject=str(database))


def _find_in_stores(checkpoint: Checkpoint) -> Iterator[Reason]:
    """Skip a store that is not back, since its loss says more."""
    back = {part.name for part in list_restored_parts(checkpoint.baseline, checkpoint.observation) if part.is_back}
    for store in checkpoint.baseline.data.stores:
        if str(store) in back:
            yield from _find_missing_directories(store, checkpoint)
            yield from _find_left_files(store, checkpoint)
            yield from _find_newer_databases(store, checkpoint)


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
