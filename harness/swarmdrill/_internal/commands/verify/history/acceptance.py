"""Decide whether `--accept-size` has anything to accept. It covers only what an earlier run has reported."""

from collections.abc import Collection, Sequence
from datetime import timedelta

from swarmdrill._internal.commands.verify.history.lessons import was_reported
from swarmdrill._internal.commands.verify.history.records import PastRun, SizeRuling, StoreSize, Unit
from swarmdrill._internal.commands.verify.report import BackupVerdict

_ANSWER_TIME = timedelta(days=7)  # in which a report can be accepted although the store has recovered


def name_to_accept(size: StoreSize) -> str:
    """Return the name that `--accept-size` knows. The measure of a store's own files goes by that of the store."""
    return size.volumes[0] if size.volumes and size.unit is not Unit.ROWS else size.name


def has_open_report(size: StoreSize, tonight: PastRun, earlier: Collection[PastRun], *, is_unusual: bool) -> bool:
    """Whether this measure was in the last report about its store, and that report still awaits an answer.

    A report from which the store has recovered, as from a weekend, may well have been a fault. So it is not taken
    for the one that the user means if it is old, or if tonight `is_unusual` again.
    """
    has_recovered = False
    for run in reversed([*earlier]):
        measures = _list_measures(size, run)
        if reported := [measure for measure in measures if was_reported(measure)]:
            if has_recovered and (is_unusual or tonight.issued - run.issued > _ANSWER_TIME):
                return False
            return any((measure.name, measure.unit) == (size.name, size.unit) for measure in reported)
        if any(measure.ruling is SizeRuling.ACCEPTED for measure in measures):
            return False
        has_recovered |= bool(measures)
    return False


def _list_measures(size: StoreSize, run: PastRun) -> Sequence[StoreSize]:
    if run.verdict is BackupVerdict.FAILED:
        return ()
    return [other for other in run.sizes if other.amount is not None and _identify(other) == _identify(size)]


def _identify(size: StoreSize) -> tuple[str, bool]:
    return name_to_accept(size), size.unit is Unit.ROWS
