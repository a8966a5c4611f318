"""What a procedure sees of its copies: their files, what the inspector reads in them, and whether that came back."""

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from swarmdrill.backup.backup import Backup
from swarmdrill.backup.inspector.inspection import Inspection, inspect, state_at
from swarmdrill.backup.inspector.state_files import StateFiles
from swarmdrill.backup.layout import SNAPSHOTS, WAL
from swarmdrill.backup.wal import DamagedLog, has_all_records
from swarmdrill.base import trace
from swarmdrill.base.errors import ClaimRefuted, ConditionNotMet
from swarmdrill.base.messages import Message, in_turn, said
from swarmdrill.base.waiting import Answer, Done, NotYet
from swarmdrill.observe.verdicts import expect, named_of
from swarmdrill.procedures.held import HeldObject, differences, held_by, objects_in
from swarmdrill.swarm import files
from swarmdrill.swarm.cluster import READY_SECONDS
from swarmdrill.swarm.machine import Machine
from swarmdrill.swarm.replies import EngineRefused
from swarmdrill.swarm.together import on_each
from swarmdrill.workload.objects import without_leader

# What a scenario that names it says of a restore of every manager: the swarm's state is in the backup, and comes back.
RESTORED = ("D1",)


def backup_in(directory: str, machines: Sequence[Machine]) -> Backup:
    """The backup whose copies lie in `directory` of these machines, read there. Raises CommandFailed, LabBroken."""
    found = on_each(lambda each: (files.read_manifest(each, directory), looked_into(each, directory)), machines)
    return Backup(
        directory,
        {name: manifest for name, (manifest, _) in found.items()},
        {name: inspection for name, (_, inspection) in found.items()},
    )


def expect_held(leader: Machine, backups: Collection[Inspection]) -> None:
    """Expect that the swarm holds what one of these backups does: all of them, where they are of one moment.

    Nothing is expected of what was copied while docker ran, and of locked ones no more than that nothing is wrong with
    them: they were restored. The scenario goes on to its own verdicts whatever this comes to, and fails in the end.
    Raises EngineError where the leader does not answer, LabBroken where a machine cannot vouch for itself.
    """
    cold = [each for each in backups if not each.hot]
    reasons = [said("{backup}: {what:,}", backup=each.name, what=each.fatal) for each in cold if each.fatal]
    _expect(
        said("inspection found nothing in the backups that prevents a restore"),
        holds=not reasons,
        observed=in_turn(reasons, none=said("no problems found")),
    )
    foretold = [objects_in(each.state.objects) for each in cold if each.state]
    if not foretold:
        trace.observe(said("backup contents"), said("the backups are locked or were copied while Docker was running"))
        return
    number, found = _held(leader, foretold)
    _expect(
        said("the restored state matches the backups"),
        holds=not found,
        observed=in_turn(found, none=said("{number} objects", number=number)),
    )


def _held(leader: Machine, foretold: Sequence[Mapping[tuple[str, str], HeldObject]]) -> tuple[int, Sequence[Message]]:
    """How many objects the swarm holds, and what of them is not as in the nearest backup for 90 s (scaled).

    Right after a restart nobody may lead for a moment, and a manager does not list what it does not know yet.
    """
    as_foretold = _HoldsAsForetold(leader, foretold)
    try:
        leader.engine.wait(said("the restored state matches the backups"), as_foretold, seconds=READY_SECONDS)
    except ConditionNotMet:
        if as_foretold.last is None:
            raise
    assert as_foretold.last is not None
    return as_foretold.last


@dataclass
class _HoldsAsForetold:
    """The swarm holds what one backup does; `last` is the latest number of objects, and what differed."""

    leader: Machine
    foretold: Sequence[Mapping[tuple[str, str], HeldObject]]
    last: tuple[int, Sequence[Message]] | None = None

    def __call__(self) -> Answer[None]:
        try:
            held = held_by(self.leader)
        except EngineRefused as problem:
            return NotYet(without_leader(self.leader, problem))
        found = [tuple(differences(each, held)) for each in self.foretold]
        fewest = min(found, key=len)
        self.last = (len(held), fewest)
        return NotYet(in_turn(fewest)) if fewest else Done(None)


def _expect(expected: Message, *, holds: bool, observed: Message) -> None:
    """That it holds is one condition of several, and no verdict on a claim; that it does not is one."""
    with suppress(ClaimRefuted):
        expect(() if holds else named_of(RESTORED), expected, holds=holds, observed=observed)


def looked_into(machine: Machine, directory: str) -> Inspection:
    """Look into a copy of a state directory on a machine, at the last entry of its log: a new leader commits all."""
    state = StateFiles(machine.name)

    def read(folder: str, ending: str, is_enough: Callable[[bytes], bool] = lambda _beginning: False) -> None:
        path, why = f"{directory}/{folder}", said("inspect the backup")
        found = files.read_enough(machine, path, ending, is_enough, needed=False, why=why)
        state.contents.update({f"{folder}/{name}".removeprefix("./"): content for name, content in found.items()})

    read(".", ".json")
    read("certificates", "")
    read(WAL, ".wal", has_all_records)
    with suppress(DamagedLog):
        if any(each.index for each in state.log.snapshots):
            read(SNAPSHOTS, ".snap")
    found = inspect(state, datetime.now(UTC))
    return replace(found, state=state_at(state, state.log.last_index)) if found.state else found
