"""Apply the rules for earlier nights and the user's waivers to each restored store, and word the results."""

import statistics
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from datetime import datetime, timedelta

from swarmdrill._internal.base.messages import NO_MESSAGE, Message, message
from swarmdrill._internal.base.note_kinds import NoteKind
from swarmdrill._internal.commands.verify.history.acceptance import has_open_report, name_to_accept
from swarmdrill._internal.commands.verify.history.lessons import Night, was_reported
from swarmdrill._internal.commands.verify.history.lost_parts import LostPart, list_lost_parts
from swarmdrill._internal.commands.verify.history.records import PastRun, SizeRules, SizeRuling, StoreSize, Unit
from swarmdrill._internal.commands.verify.history.rules import Anomalies, Loss, find_anomalies
from swarmdrill._internal.commands.verify.history.standstill import Standstill
from swarmdrill._internal.commands.verify.history.store import History
from swarmdrill._internal.commands.verify.report import BackupVerdict
from swarmdrill._internal.judge.proof import MissingProof, Ruling

_RECENT_RUNS = 7  # the damage of a result before these is left to `certificates`


@dataclass
class Comparison:
    """The result of comparing a night with the earlier ones.

    Args:
        losses: the tables that have vanished or shrunk, and the directories in which a store has shrunk most.
        alarms: a phrase for each measured loss or standstill that is not waived.
        to_accept: the names that `--accept-size` needs for this night to pass.
    """

    sizes: list[StoreSize] = field(default_factory=list)
    missing_proof: list[MissingProof] = field(default_factory=list)
    notes: list[Message] = field(default_factory=list)
    losses: list[LostPart] = field(default_factory=list)
    alarms: list[Message] = field(default_factory=list)
    to_accept: list[str] = field(default_factory=list)

    def list_lost_parts(self, open_name: Callable[[str], str]) -> Iterator[str]:
        """Yield a line for the private log about each of the `losses`."""
        return (part.describe(open_name) for part in self.losses)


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
    doubts: dict[tuple[str, bool], tuple[StoreSize, Anomalies]] = {}  # one for each store, if possible with a loss
    for measured in tonight.sizes:
        size = replace(measured, accepts_earlier=False)
        anomalies = _compare_store(Night(_time_of(tonight), size), earlier, verified, history)
        is_unusual = bool(anomalies.losses or anomalies.standstill)
        if _is_named(size, rules.accepted) and has_open_report(size, tonight, verified.values(), is_unusual=is_unusual):
            size = replace(size, accepts_earlier=True)
            anomalies = _compare_store(Night(_time_of(tonight), size), earlier, verified, history)
        median = statistics.median(anomalies.recent) if anomalies.recent else None
        if size.amount == 0 and not median and size.unit is not Unit.ROWS and not size.accepts_earlier:
            continue  # it has never held other files than a database's
        anomalies = _without_waived(anomalies, size, rules)
        damage = _list_damage(size, verified.values(), history)
        ruling = _rule_on(size, anomalies, rules, is_damaged=bool(damage))
        size = replace(size, median=median, runs=len(anomalies.recent), ruling=ruling)
        comparison.sizes.append(size)
        comparison.losses += list_lost_parts(size, anomalies)
        if size.amount is None or anomalies.losses or anomalies.standstill or damage:
            _, first = doubts.get(key := (size.name, size.unit is Unit.ROWS), (size, Anomalies()))
            if key not in doubts or (anomalies.losses and not first.losses):
                doubts[key] = (size, replace(anomalies, standstill=anomalies.standstill or first.standstill))
    for size, anomalies in doubts.values():
        _report_doubt(comparison, size, anomalies, _list_damage(size, verified.values(), history), rules)
    comparison.notes += _list_notes(comparison.sizes, rules)
    if comparison.sizes and not history.unverified.isdisjoint([*earlier][-_RECENT_RUNS:]):
        text = message("Earlier results were signed with another key, so their sizes could not be authenticated.")
        comparison.notes.append(text)
    return comparison


def _compare_store(
    night: Night, earlier: Mapping[str, PastRun], verified: Mapping[str, PastRun], history: History
) -> Anomalies:
    anomalies = find_anomalies(_list_nights(night.store, verified, history), night)
    if len(verified) == len(earlier) or anomalies.losses:
        return anomalies
    # A result that another key signed may be forged, so it can add a loss but never excuse one.
    by_all = find_anomalies(_list_nights(night.store, earlier, history), night)
    return replace(by_all, standstill=anomalies.standstill)


def _report_doubt(
    comparison: Comparison, size: StoreSize, anomalies: Anomalies, damage: Sequence[Message], rules: SizeRules
) -> None:
    missing_proof = [*_list_missing_proof(size, anomalies, damage, rules)]
    comparison.missing_proof += missing_proof
    if anomalies.losses and not _is_named(size, rules.need_no_proof):
        comparison.alarms.append(message("{name} has shrunk", name=label_store(size)))
    if anomalies.standstill:
        comparison.alarms.append(message("{name} has stopped changing", name=label_store(size)))
    is_refused = any(proof.ruling is Ruling.REFUSED for proof in missing_proof)
    if is_refused and size.amount is not None and name_to_accept(size) not in comparison.to_accept:
        comparison.to_accept.append(name_to_accept(size))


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
                store = replace(store, parts=None, fingerprints=(), directories={})
            nights.append(Night(_time_of(run), store, run_passed=run.verdict is BackupVerdict.GOOD))
    return nights


def _list_damage(size: StoreSize, runs: Collection[PastRun], history: History) -> list[Message]:
    """Return the problems of the chain that could hide the store's recent size."""
    if not history.problems or size.accepts_earlier:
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
    if _is_named(size, rules.may_shrink):  # its tables must still be there
        anomalies = replace(anomalies, losses=[loss for loss in anomalies.losses if loss.amount is None])
    if _is_named(size, rules.any_age):
        anomalies = replace(anomalies, standstill=None)
    return anomalies


def _rule_on(size: StoreSize, anomalies: Anomalies, rules: SizeRules, *, is_damaged: bool) -> SizeRuling:
    if anomalies.losses or anomalies.standstill:
        return rule_on_anomalies(anomalies)
    if size.accepts_earlier and size.amount is not None:
        return SizeRuling.ACCEPTED
    if _is_named(size, rules.may_shrink):
        return SizeRuling.EXEMPT
    return SizeRuling.UNKNOWN if size.amount is None or is_damaged else rule_on_anomalies(anomalies)


def _list_missing_proof(
    size: StoreSize, anomalies: Anomalies, damage: Sequence[Message], rules: SizeRules
) -> Iterator[MissingProof]:
    name = label_store(size)
    if anomalies.losses:
        why, next_step = _describe_losses(size, anomalies), _advise_on_losses(size, anomalies)
    elif size.ruling is not SizeRuling.UNKNOWN:
        why = next_step = NO_MESSAGE
    elif size.amount is None:
        why, next_step = message("Its size could not be measured. The private log says why."), NO_MESSAGE
    else:
        why = message("Its size cannot be compared, because an earlier result is damaged: {why}", why=damage[0])
        next_step = message(
            "Put the earlier result back from a copy. If you have none, check the sizes yourself, and accept them."
        )
    if why and _is_named(size, rules.need_no_proof):
        yield MissingProof(name, why, accept_as=(size.name,), ruling=Ruling.ACCEPTED)
    elif why:
        yield MissingProof(name, why, next_step)
    if anomalies.standstill:  # this is its age, which `accept_unproven` does not waive
        next_step = message(
            "Check that the backup job reads the live data. If nobody has used it since then, accept the pause. "
            "List a store that can be idle for any time under `data.any_age`."
        )
        yield MissingProof(name, _describe_standstill(anomalies.standstill), next_step)


def _advise_on_losses(size: StoreSize, anomalies: Anomalies) -> Message:
    advice = message("Check that the backup job still saves everything. If the change is right, accept it.")
    losses = anomalies.losses
    known = (anomalies.last_usual and anomalies.last_usual.parts) or {}
    if all(loss.part in known and known[loss.part].family and not loss.amount for loss in losses):
        more = message("A rotation, in which the oldest tables go as new ones come, needs to be accepted only once.")
    elif any(loss.amount is None for loss in losses):
        return advice
    elif size.has_tables and any(loss.part for loss in losses):
        more = message(
            "If a table needs no backup, as one of sessions, add it to the database's `ignore`. "
            "Use `data.may_shrink` only if all of its tables shrink by nature."
        )
    else:
        more = message("List a store that shrinks by nature, such as a queue, under `data.may_shrink`.")
    return message("{first} {second}", first=advice, second=more)


def _describe_losses(size: StoreSize, anomalies: Anomalies) -> Message:
    """Mention each kind of loss, because an acceptance covers them all."""
    vanished = [loss for loss in anomalies.losses if loss.amount is None]
    shrunk = [loss for loss in anomalies.losses if loss.amount is not None]
    if not vanished:
        return _describe_shrinking(size, shrunk, anomalies)
    text = message(
        "Tables of the earlier nights have vanished (tables: {tables}, rows: {rows}). The private log names them.",
        tables=len(vanished),
        rows=format_amount(sum(loss.usual for loss in vanished)),
    )
    if not shrunk:
        return text
    return message("{first} {second}", first=text, second=_describe_shrinking(size, shrunk, anomalies))


def _describe_shrinking(size: StoreSize, losses: Sequence[Loss], anomalies: Anomalies) -> Message:
    worst = max(losses, key=lambda loss: loss.usual - (loss.amount or 0))
    counts = message(
        "{unit}: {amount}, before: {usual}",
        unit=label_unit(size.unit),
        amount=format_amount(worst.amount or 0),
        usual=format_amount(worst.usual),
    )
    if len(losses) > 1:
        return message(
            "{number} tables have shrunk more than usual (the most: {counts}). The private log names them.",
            number=len(losses),
            counts=counts,
        )
    if worst.part:
        return message("A table has shrunk more than usual ({counts}). The private log names it.", counts=counts)
    if list_lost_parts(size, anomalies):
        return message(
            "It has shrunk more than usual ({counts}). The private log names the directories.", counts=counts
        )
    return message("It has shrunk more than usual ({counts})", counts=counts)


def _describe_standstill(standstill: Standstill) -> Message:
    return message(
        "Its contents have not changed since the backup of {day} (longest earlier pause, in days: {days})",
        day=f"{standstill.since:%Y-%m-%d}",
        days=round(standstill.longest_before / timedelta(days=1)),
    )


def _list_notes(sizes: Sequence[StoreSize], rules: SizeRules) -> Iterator[Message]:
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
            "The reported change of {names:,} was accepted. Leave out --accept-size from now on.", names=names
        )
    named = [size for size in sizes if _is_named(size, rules.accepted)]
    if any(map(was_reported, named)):
        yield message("--accept-size covers only what an earlier run has reported. Accept again if the rest is right.")
    elif named and not any(size.accepts_earlier for size in named):
        yield message("--accept-size had no effect, because no reported change awaits an answer. Leave it out.")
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
