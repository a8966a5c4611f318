"""Inspect backups on the machines, and check that a restored swarm has the objects that they contain."""

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace
from datetime import UTC, datetime

from swarmdrill._internal.backup.backup import Backup
from swarmdrill._internal.backup.inspector.inspection import Inspection, inspect, state_at
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.backup.layout import SNAPSHOTS, WAL
from swarmdrill._internal.backup.wal import DamagedLog, has_all_records
from swarmdrill._internal.base import trace
from swarmdrill._internal.base.errors import ClaimRefuted, ConditionNotMet
from swarmdrill._internal.base.messages import Message, join_messages, message
from swarmdrill._internal.base.waiting import Answer, Done, NotYet
from swarmdrill._internal.lab.swarm import files
from swarmdrill._internal.lab.swarm.cluster import READY_SECONDS
from swarmdrill._internal.lab.swarm.machine import Machine
from swarmdrill._internal.lab.swarm.parallel import on_each
from swarmdrill._internal.lab.swarm.replies import EngineRefused
from swarmdrill._internal.lab.workload.objects import describe_if_leaderless
from swarmdrill._internal.observe.assertions import declared_claims, expect
from swarmdrill._internal.procedures import object_listing
from swarmdrill._internal.procedures.object_listing import ObjectListing

# Claim D1 (docs/claims.md): a backup brings back the swarm's state. A failed full restore refutes this claim, provided
# that the running scenario declares that it tests D1.
RESTORE_CLAIMS = ("D1",)
_BACKUPS_ARE_USABLE = message("inspection found nothing in the backups that prevents a restore")
_STATE_MATCHES = message("the restored state matches the backups")
RESTORE_CHECKS = (_BACKUPS_ARE_USABLE, _STATE_MATCHES)  # what a procedure checks by itself, in any test


def read_backup_from(directory: str, machines: Sequence[Machine]) -> Backup:
    """Read the manifest and inspection of the copy in `directory` on each machine. Raises CommandFailed, LabBroken."""
    copies = on_each(lambda each: (files.read_manifest(each, directory), inspect_copy(each, directory)), machines)
    manifests = {name: manifest for name, (manifest, _) in copies.items()}
    return Backup(directory, manifests, {name: inspection for name, (_, inspection) in copies.items()})


def expect_restored_objects(leader: Machine, backups: Collection[Inspection]) -> None:
    """Check that the swarm's objects match one of the backups, and record the verdict.

    Backups that were copied while Docker ran (hot copies) are not checked. Locked backups cannot be read, so they only
    need to have no fatal finding. A mismatch does not stop the scenario, but fails it at the end. Raises DaemonError if
    the leader does not answer, and LabBroken if a machine fails its health check.
    """
    cold_copies = [each for each in backups if not each.hot]
    reasons = [message("{backup}: {what:,}", backup=each.name, what=each.fatal) for each in cold_copies if each.fatal]
    _record_verdict(
        _BACKUPS_ARE_USABLE,
        holds=not reasons,
        observed=join_messages(reasons, if_empty=message("no problems found")),
    )
    expected = [object_listing.list_backup_objects(each.state.objects) for each in cold_copies if each.state]
    if not expected:
        trace.observe(
            message("backup contents"), message("the backups are locked or were copied while Docker was running")
        )
        return
    object_count, differences = _wait_for_objects(leader, expected)
    observed = join_messages(differences, if_empty=message("{number} objects", number=object_count))
    _record_verdict(_STATE_MATCHES, holds=not differences, observed=observed)


def _wait_for_objects(leader: Machine, backup_listings: Sequence[ObjectListing]) -> tuple[int, Sequence[Message]]:
    """Wait for the swarm to match a backup. Return its object count and its differences from the closest backup.

    Right after a restart there may briefly be no leader, and a manager's lists may still be incomplete.
    """
    comparisons: list[tuple[int, Sequence[Message]]] = []  # one for each poll that the leader answered

    def poll_match() -> Answer[None]:
        try:
            live = object_listing.list_live_objects(leader)
        except EngineRefused as problem:
            return NotYet(describe_if_leaderless(leader, problem))
        differences_per_backup = [tuple(object_listing.describe_differences(each, live)) for each in backup_listings]
        differences = min(differences_per_backup, key=len)
        comparisons.append((len(live), differences))
        return NotYet(join_messages(differences)) if differences else Done(None)

    try:
        leader.engine.wait(_STATE_MATCHES, poll_match, seconds=READY_SECONDS)
    except ConditionNotMet:
        if not comparisons:
            raise
    return comparisons[-1]


def _record_verdict(expected: Message, *, holds: bool, observed: Message) -> None:
    """Record a verdict without raising. A failure refutes the claim; a success alone does not prove it."""
    with suppress(ClaimRefuted):
        expect(() if holds else declared_claims(RESTORE_CLAIMS), expected, holds=holds, observed=observed)


def inspect_copy(machine: Machine, directory: str) -> Inspection:
    """Inspect a backup on a machine, replaying its log to the last entry because a new leader commits them all."""
    state = StateFiles(machine.name)

    def download(folder: str, suffix: str, is_enough: Callable[[bytes], bool] = lambda _beginning: False) -> None:
        path, why = f"{directory}/{folder}", message("inspect the backup")
        contents = files.read_file_prefixes(machine, path, suffix, is_enough, required=False, why=why)
        state.contents.update({f"{folder}/{name}".removeprefix("./"): content for name, content in contents.items()})

    download(".", suffix=".json")
    download("certificates", suffix="")
    download(WAL, suffix=".wal", is_enough=has_all_records)  # skips the preallocated rest of each file
    with suppress(DamagedLog):
        # A snapshot record with index 0 only marks the start of the log, and has no file.
        if any(each.index for each in state.log.snapshots):
            download(SNAPSHOTS, suffix=".snap")
    result = inspect(state, datetime.now(UTC))
    return replace(result, state=state_at(state, state.log.last_index)) if result.state else result
