"""Apply the rules for earlier nights and the user's waivers to each restored store, and word the results."""

import shlex
import statistics
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.verify.history.records import PastRun, SizeRules, SizeRuling, StoreSize, Unit
from swarmdrill._internal.commands.verify.history.rules import Anomalies, Loss, Night, Standstill, find_anomalies
from swarmdrill._internal.commands.verify.history.store import History
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.judge.proof import MissingProof, Ruling

_RECENT_RUNS = 7  # the damage of a result before these is left to `certificates`


@dataclass
class Comparison:
    """The result of comparing a night with the earlier ones.

    Args:
        losses: those of single tables, by the store's name. Their names are sealed.
        alarms: a phrase for each measured loss or standstill that is not waived.
        to_accept: the names that `--accept-size` needs for this night to pass.
    """

    sizes: list[StoreSize] = field(default_factory=list)
    missing_proof: list[MissingProof] = field(default_factory=list)
    notes: list[Message] = field(default_factory=list)
    losses: dict[str, Sequence[Loss]] = field(default_factory=dict)
    alarms: list[Message] = field(default_factory=list)
    to_accept: list[str] = field(default_factory=list)

    def list_lost_parts(self, open_name: Callable[[str], str]) -> Iterator[str]:
        """Yield a line for the private log about each table that has vanished or shrunk."""
        for store, losses in self.losses.items():
            for loss in losses:
                now = "vanished" if loss.amount is None else f"rows: {loss.amount}"
                yield f"{store}: {open_name(loss.part)}: {now}, before: {loss.usual:.0f}"


def rule_on_anomalies(anomalies: Anomalies) -> SizeRuling:
    if any(loss.amount is None for loss in anomalies.losses):
        return SizeRuling.VANISHED
    if anomalies.losses:
        return SizeRuling.SHRUNK
    if anomalies.standstill:
        return SizeRuling.FROZEN
    return SizeRuling.USUAL if anomalies.recent else SizeRuling.FIRST


def compare_with_earlier(
    tonight: PastRun, earlier: Mapping[str, PastRun], rules: SizeRules, history: History
) -> Comparison:
    """Judge tonight's sealed sizes by the same drill's `earlier` runs, which are by digest, the oldest first."""
    verified = {digest: run for digest, run in earlier.items() if digest not in history.unverified}
    comparison = Comparison()
    doubts: dict[tuple[str, bool], tuple[StoreSize, Anomalies]] = {}  # the first for each store
    for measured in tonight.sizes:
        night = Night(_time_of(tonight), measured)
        anomalies = find_anomalies(_list_nights(measured, verified, history), night)
        if len(verified) < len(earlier) and not anomalies.losses:
            # A result that another key signed may be forged, so it can add a loss but never excuse one.
            by_all = find_anomalies(_list_nights(measured, earlier, history), night)
            anomalies = replace(anomalies, recent=by_all.recent, losses=by_all.losses)
        median = statistics.median(anomalies.recent) if anomalies.recent else None
        if measured.amount == 0 and not median and measured.unit is not Unit.ROWS:
            continue  # it has never held other files than a database's
        size = replace(measured, median=median, runs=len(anomalies.recent))
        anomalies = _without_waived(anomalies, size, rules)
        damage = _list_damage(size, verified.values(), history)
        comparison.sizes.append(replace(size, ruling=_rule_on(size, anomalies, rules, is_damaged=bool(damage))))
        if size.amount is None or anomalies.losses or anomalies.standstill or damage:
            doubts.setdefault((size.name, size.unit is Unit.ROWS), (comparison.sizes[-1], anomalies))
        if table_losses := [loss for loss in anomalies.losses if loss.part]:
            comparison.losses[size.name] = table_losses
    for size, anomalies in doubts.values():
        damage = _list_damage(size, verified.values(), history)
        comparison.missing_proof += _list_missing_proof(size, anomalies, damage, rules)
        needs_proof = not _is_named(size, rules.need_no_proof)
        if anomalies.losses and needs_proof:
            comparison.alarms.append(message("{name} has shrunk", name=label_store(size)))
        if anomalies.standstill:
            comparison.alarms.append(message("{name} has stopped changing", name=label_store(size)))
        is_refused = anomalies.standstill or (needs_proof and size.amount is not None)
        if is_refused and size.ruling is not SizeRuling.ACCEPTED and size.name not in comparison.to_accept:
            comparison.to_accept.append(size.name)
    comparison.notes += _list_notes(comparison.sizes)
    if comparison.sizes and not history.unverified.isdisjoint([*earlier][-_RECENT_RUNS:]):
        text = message("Earlier results were signed with another key, so their sizes could not be authenticated.")
        comparison.notes.append(text)
    return comparison


def _time_of(run: PastRun) -> datetime:
    """Return the backup's time, so that testing one backup again is no standstill."""
    return run.backup_written or run.issued


def _find_same_store(size: StoreSize, run: PastRun) -> StoreSize | None:
    if run.verdict is BackupVerdict.FAILED:
        return None
    return next((other for other in run.sizes if (other.name, other.unit) == (size.name, size.unit)), None)


def _list_nights(size: StoreSize, runs: Mapping[str, PastRun], history: History) -> list[Night]:
    nights = []
    for digest, run in runs.items():
        if store := _find_same_store(size, run):
            if digest in history.unverified:  # that key has sealed its parts differently
                store = replace(store, parts=None, fingerprints=())
            nights.append(Night(_time_of(run), store))
    return nights


def _list_damage(size: StoreSize, runs: Collection[PastRun], history: History) -> list[Message]:
    """Return the problems of the chain that could hide the store's recent size."""
    if not history.problems:
        return []
    since, proven = None, 0
    for run in reversed([*runs]):
        store = _find_same_store(size, run)
        if store and store.ruling not in (SizeRuling.UNKNOWN, SizeRuling.SHRUNK, SizeRuling.VANISHED):
            proven += 1
            if store.ruling is SizeRuling.ACCEPTED or proven == _RECENT_RUNS:
                since = run.issued
                break
    return [problem.text for problem in history.problems if not since or problem.time > since]


def _is_named(size: StoreSize, names: Collection[str]) -> bool:
    service = size.name.partition(":")[0] if size.unit is Unit.ROWS else size.name  # SQLite's is SERVICE:/file
    return any(name in names for name in (size.name, service, *size.volumes))


def _without_waived(anomalies: Anomalies, size: StoreSize, rules: SizeRules) -> Anomalies:
    if _is_named(size, (*rules.accepted, *rules.may_shrink)):
        anomalies = replace(anomalies, losses=())
    if _is_named(size, (*rules.accepted, *rules.any_age)):
        anomalies = replace(anomalies, standstill=None)
    return anomalies


def _rule_on(size: StoreSize, anomalies: Anomalies, rules: SizeRules, *, is_damaged: bool) -> SizeRuling:
    if _is_named(size, rules.accepted):
        return SizeRuling.ACCEPTED
    if _is_named(size, rules.may_shrink) and not anomalies.standstill:
        return SizeRuling.EXEMPT
    if size.amount is None or (is_damaged and not anomalies.losses and not anomalies.standstill):
        return SizeRuling.UNKNOWN
    return rule_on_anomalies(anomalies)


def _list_missing_proof(
    size: StoreSize, anomalies: Anomalies, damage: Sequence[Message], rules: SizeRules
) -> Iterator[MissingProof]:
    name, option = label_store(size), shlex.quote(f"--accept-size={size.name}")
    if anomalies.losses:
        why = _describe_losses(size, anomalies.losses)
        next_step = message(
            "Check that the backup job still saves everything. If the new size is right, run once with "
            "`{options}`. List a store that shrinks by nature, such as a queue, under `data.may_shrink`.",
            options=option,
        )
    elif size.ruling is not SizeRuling.UNKNOWN:
        why = next_step = NO_MESSAGE
    elif size.amount is None:
        why, next_step = message("Its size could not be measured. The private log says why."), NO_MESSAGE
    else:
        why = message("Its size cannot be compared, because an earlier result is damaged: {why}", why=damage[0])
        next_step = message(
            "Put the earlier result back from a copy. If you have none, check the sizes yourself, and run once "
            "with `{options}`.",
            options=option,
        )
    if why and _is_named(size, rules.need_no_proof):
        yield MissingProof(name, why, accept_as=(size.name,), ruling=Ruling.ACCEPTED)
    elif why:
        yield MissingProof(name, why, next_step)
    if anomalies.standstill:  # this is its age, which `accept_unproven` does not waive
        next_step = message(
            "Check that the backup job reads the live data. If nobody has used it since then, run once with "
            "`{options}`. List a store that can be idle for any time under `data.any_age`.",
            options=option,
        )
        yield MissingProof(name, _describe_standstill(anomalies.standstill), next_step)


def _describe_losses(size: StoreSize, losses: Sequence[Loss]) -> Message:
    if vanished := [loss for loss in losses if loss.amount is None]:
        return message(
            "Tables of the earlier nights have vanished (tables: {tables}, rows: {rows}). The private log names them.",
            tables=len(vanished),
            rows=format_amount(sum(loss.usual for loss in vanished)),
        )
    worst = max(losses, key=lambda loss: loss.usual - (loss.amount or 0))
    counts = message(
        "{unit}: {amount}, before: {usual}",
        unit=label_unit(size.unit),
        amount=format_amount(worst.amount or 0),
        usual=format_amount(worst.usual),
    )
    if worst.part:
        return message("A table has shrunk more than usual ({counts}). The private log names it.", counts=counts)
    return message("It has shrunk more than usual ({counts})", counts=counts)


def _describe_standstill(standstill: Standstill) -> Message:
    return message(
        "Its contents have not changed since the backup of {day} (longest earlier pause, in days: {days})",
        day=f"{standstill.since:%Y-%m-%d}",
        days=round(standstill.longest_before / timedelta(days=1)),
    )


def _list_notes(sizes: Sequence[StoreSize]) -> Iterator[Message]:
    def names_with(ruling: SizeRuling) -> list[str]:
        return [*dict.fromkeys(label_store(size) for size in sizes if size.ruling is ruling)]

    if names := names_with(SizeRuling.FIRST):
        yield message(
            "There was nothing to compare the size of {names:,} with, because this drill has no earlier good run with "
            "that data in this reports directory.",
            names=names,
        )
    if names := names_with(SizeRuling.ACCEPTED):
        yield message(
            "The size of {names:,} was accepted without a comparison. Leave out --accept-size from now on.", names=names
        )
    if names := names_with(SizeRuling.EXEMPT):
        yield message("The size of {names:,} is not judged, because data.may_shrink lists it.", names=names)
    for size in sizes:
        if size.ruling is SizeRuling.USUAL and size.unit is not Unit.BYTES:
            yield message("{name}: {why}", name=label_store(size), why=_describe_comparison(size)).with_kind(
                NoteKind.ROUTINE
            )


def label_store(size: StoreSize) -> str:
    return message("database {name}", name=size.name) if size.unit is Unit.ROWS else size.name


def label_unit(unit: Unit) -> Message:
    return {Unit.ROWS: message("rows"), Unit.FILES: message("files"), Unit.BYTES: message("bytes")}[unit]


def format_amount(amount: float) -> str:
    return f"{amount:,.1f}".removesuffix(".0")  # a median can end in a half


def _describe_comparison(size: StoreSize) -> Message:
    return message(
        "{unit}: {amount}, median of earlier good runs: {median}",
        unit=label_unit(size.unit),
        amount=format_amount(size.amount or 0),
        median=format_amount(size.median or 0),
    )
