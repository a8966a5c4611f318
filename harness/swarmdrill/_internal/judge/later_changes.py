"""Judge the changes after the handover against the control, which excuses the rows and files that it changed too."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from typing import get_args

from swarmdrill._internal.base.messages import Message, message
from swarmdrill._internal.judge.control_model import ChangeKind, ControlChange
from swarmdrill._internal.judge.database_contents import describe_rows
from swarmdrill._internal.judge.database_objects import abridge, to_ignore_pattern
from swarmdrill._internal.judge.moments import Fate
from swarmdrill._internal.judge.reasons import Cause, Reason
from swarmdrill._internal.judge.restored_part import FEW, LaterChange, RestoredPart, kind_of_change
from swarmdrill._internal.judge.results import NotChecked
from swarmdrill._internal.judge.services import SETTLE_SECONDS


@dataclass(frozen=True)
class Excess:
    """A change that the control does not excuse in full."""

    change: LaterChange
    fate: Fate
    in_control: int = 0
    excused: int = 0
    problem: str = ""  # why no control counts for it
    kept_columns: tuple[str, ...] = ()

    @property
    def count(self) -> int:
        return self.change.count - self.excused


def list_excesses(part: RestoredPart) -> list[Excess]:
    control = part.in_control
    by_area = {(each.area, each.kind): each for each in (control.changes if control else ())}
    changed_areas = {each.area for each in by_area.values() if each.count}
    excesses = []
    for change in part.unexplained:
        made = by_area.get((change.area, change.kind), ControlChange(change.area, change.kind, 0))
        excused = made.count if made.shared is None else made.shared
        if part.is_initialised_anew:
            excesses.append(Excess(change, Fate.LOST))
        elif problem := _explain_missing_control(part, change.area):
            excesses.append(Excess(change, Fate.UNPROVEN, problem=problem))
        elif change.count > excused and not _is_random_update(change, made):
            in_control = max(made.count, excused)
            have_both_changed = bool(excused) or change.area in changed_areas or change.is_rotation
            is_close = have_both_changed and change.count - in_control <= FEW
            fate = Fate.UNPROVEN if is_close else Fate.LOST
            excesses.append(Excess(change, fate, in_control, excused, kept_columns=made.kept_columns))
    return excesses


def _is_random_update(change: LaterChange, made: ControlChange) -> bool:
    """Return whether the application updated rows at its measured rate, and as many other ones in the control."""
    are_rows_updated = change.kind == "updated" and change.total > 0
    return are_rows_updated and change.is_usual and made.count >= change.count and not made.kept_columns


def _explain_missing_control(part: RestoredPart, area: str) -> str:
    if not part.control or not part.control.was_tried:
        return message("none was run, because of the drill's other problems")
    control = part.in_control
    if control and area not in control.lost_areas:
        return control.problem
    return part.control.problem or message(
        "the lab's copy of its files did not bring it back, as with data that is only in memory"
    )


def find_discarded_data(part: RestoredPart, parts: Sequence[RestoredPart]) -> Iterator[Reason]:
    """Report a part that came back, and that was then lost."""
    if part.is_back and (text := _explain_loss(part, parts)):
        yield Reason(
            Cause.DATA_DISCARDED,
            text,
            part.machine,
            allowed=not part.is_listed,
            evidence=(text,),
            subject=part.name,
            final_after=SETTLE_SECONDS,
            specific_advice=_advise_on_loss(part),
        )


def _explain_loss(part: RestoredPart, parts: Sequence[RestoredPart]) -> Message | None:
    deleted = [each for each in list_excesses(part) if each.change.kind == "deleted"]
    if part.control is None and deleted and (absent := _list_lacking(part, parts)):  # recorded before controls existed
        return message(
            "{name} came back, but {absent:,} did not, and the application then discarded data: {changes:;}",
            name=part.name,
            absent=absent,
            changes=_describe(deleted),
        )
    if part.is_initialised_anew:
        files = [
            message("replaced files: {number}", number=sum(each.count for each in filter(kind_of_change, part.files)))
        ]
        return message(
            "{name} came back, but a later step or the application replaced it, as a new installation does: "
            "{changes:;}",
            name=part.name,
            changes=abridge(describe_rows(part.contents, Fate.CHANGED_LATER) if part.contents else files),
        )
    if lost := [each for each in list_excesses(part) if each.fate is Fate.LOST]:
        return message("{name} came back, but then lost data: {changes:;}", name=part.name, changes=_describe(lost))
    return None


def _advise_on_loss(part: RestoredPart) -> Message | None:
    if part.lost_schema_version:
        return message("Back up with .backup or VACUUM INTO. Unlike .dump, they keep user_version.")
    if part.is_initialised_anew:
        return None
    return message(
        "Either a later command of the restore did this, or the application did, because something that it reads was "
        "missing or outdated: another volume, an index, or an ignored file such as a lock. Restore all of that before "
        "it starts."
    )


def explain_doubt(part: RestoredPart, parts: Sequence[RestoredPart]) -> str:
    """Return why the later changes leave a part not proven; empty if they do not."""
    doubts = [each for each in list_excesses(part) if each.fate is Fate.UNPROVEN]
    if unjudged := [each for each in doubts if each.problem]:
        return _describe_unjudged(unjudged)
    if not doubts:
        return _explain_common_gap(part, parts)
    return message(
        "It came back, but then changed differently from the control: {changes:;}", changes=_describe(doubts)
    )


def _list_lacking(part: RestoredPart, parts: Sequence[RestoredPart]) -> list[str]:
    """Return the data that the part's application may read, and that neither the restore nor a control had."""
    lacking = (each for each in parts if not each.is_back and (not each.in_control or each.in_control.lost_areas))
    related = (each for each in lacking if not (each.services and part.services) or each.services & part.services)
    return sorted({each.name for each in related})


def _explain_common_gap(part: RestoredPart, parts: Sequence[RestoredPart]) -> str:
    """Doubt a control that agrees, but lacked the same data as the restore, such as an anonymous volume."""
    names = _list_lacking(part, parts)
    if not names or not part.unexplained or list_excesses(part):
        return ""
    return message(
        "It changed as much in the control, but that lacked {absent:,} too. Keep that data in a named volume and "
        "restore it, or add it to data.exclude.",
        absent=names,
    )


def find_unjudged_deletions(part: RestoredPart) -> Iterator[NotChecked]:
    """Report the unusual deletions whose control was impossible or broke. They rule out a pass in any drill."""
    unjudged = [each for each in list_excesses(part) if each.problem and each.change.kind in ("deleted", "dropped")]
    unjudged = [each for each in unjudged if not each.change.is_usual]
    if unjudged and part.is_back and part.control and part.control.was_tried:
        offer = _offer_ignore(part, [each.change.area for each in unjudged])
        why = message("{doubt}. {advice}", doubt=_describe_unjudged(unjudged), advice=offer)
        yield NotChecked(part.name, why, required=True)


def _offer_ignore(part: RestoredPart, areas: Sequence[str]) -> Message:
    if not part.database:
        return message("If you can lose these files for good, add the paths under Where to data.ignore.")
    if not all(each.startswith(("table ", "collection ", "index ")) for each in areas):  # the names of keys are private
        return message(
            "If you can lose these keys for good, add the patterns under Where to `ignore`, in the entry for {service} "
            "in data.databases.",
            service=part.database.service,
        )
    return message(
        "If you can lose these rows for good, add `ignore: [{patterns}]` to the entry for {service} in data.databases.",
        patterns=", ".join("'{}'".format(to_ignore_pattern(each).replace("'", "''")) for each in areas),
        service=part.database.service,
    )


def _describe_unjudged(excesses: Sequence[Excess]) -> Message:
    return message(
        "It came back, and then changed ({changes:;}). "
        "No control shows whether a perfect restore would end the same way: {why}",
        changes=_describe(excesses),
        why=excesses[0].problem,
    )


def _describe(excesses: Sequence[Excess]) -> list[str]:
    """Describe each table by itself, and all directories together, because their names are private."""
    descriptions = [(*_describe_rows(each), [each]) for each in excesses if each.change.total]
    for kind in get_args(ChangeKind):
        if files := [each for each in excesses if not each.change.total and each.change.kind == kind]:
            in_control = message("{text}", text=str(sum(each.in_control for each in files)))
            descriptions.append((_describe_files(kind, sum(each.change.count for each in files)), in_control, files))
    return abridge([_contrast(*each) for each in descriptions])


def _contrast(restored: Message, control: Message, excesses: Sequence[Excess]) -> Message:
    if excesses[0].problem:
        return restored
    if columns := excesses[0].kept_columns:
        control = message("{control}, but not in these columns: {names:,}", control=control, names=abridge(columns))
    elif any(each.excused < each.in_control for each in excesses):
        number = sum(each.count for each in excesses)
        control = message("{control}, but it keeps {number} that your restore does not", control=control, number=number)
    return message(
        "after your restore, {restored}; after a perfect restore, {control}", restored=restored, control=control
    )


def _describe_rows(excess: Excess) -> tuple[Message, Message]:
    table, count, total = excess.change.area, excess.change.count, excess.change.total
    if excess.change.kind == "dropped":
        return message("{object} is missing", object=table), message("it is there")
    if excess.change.kind == "deleted":
        restored = message("{table} has {number} of {all} rows", table=table, number=total - count, all=total)
        return restored, message("it has {number}", number=total - excess.in_control)
    restored = message("{table} differs in {number} of {all} rows", table=table, number=count, all=total)
    return restored, message("it differs in {number}", number=excess.in_control)


def _describe_files(kind: ChangeKind, number: int) -> Message:
    if kind == "deleted":
        return message("{number} of its files were deleted or truncated", number=number)
    if kind == "updated":
        return message("{number} of its files were rewritten", number=number)
    return message("{number} of its files got another owner or mode", number=number)
