"""Compare the backups of several managers: are they consistent, which one is newest, and which managers have none?

A backup is good if nothing prevents its restore. Its state is the swarm's objects and members, rebuilt from its Raft
log. A backup is locked if the swarm had autolock on: reading its state needs the unlock key, but its log's length and
terms are unencrypted. `RaftLog.newness` is the pair (last term, last index), by which Raft decides which log is newer.
"""

from collections import Counter
from collections.abc import Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from itertools import combinations

from swarmdrill._internal.backup.inspector.inspection import Inspection, state_at
from swarmdrill._internal.backup.inspector.objects import ObjectKind, StoredObject
from swarmdrill._internal.backup.inspector.replay import StoredState, parse_snapshots
from swarmdrill._internal.backup.inspector.state_files import StateFiles
from swarmdrill._internal.backup.layout import SNAPSHOTS
from swarmdrill._internal.backup.log_comparison import common_entries
from swarmdrill._internal.backup.log_entries import EntryKind, RaftLog
from swarmdrill._internal.backup.raft.model import LogPosition, predict
from swarmdrill._internal.base.messages import message

# With more managers, there are too many majorities to list the outcome of each.
_MAX_MANAGERS = 5


@dataclass(frozen=True)
class BackupSet:
    """The assessment of several managers' backups, assuming that all are restored together.

    Args:
        newest: the name of the backup with the most up-to-date log.
        twice: the managers that have more than one backup, which rules out a prediction.
        of_one_moment: whether they are consistent, so that it does not matter who is elected: the logs and states
            agree, and each has every entry that any of them knows to be committed.
        pending: the number of further entries in the newest log, which may or may not survive.
        managers: the number of managers according to the newest backup; 0 if that needs its unlock key.
        without_backup: the managers without a good backup, by name or else by Raft id.
        compared: whether the contents were compared and not only the logs' extents. Locked backups cannot be.
        outcomes: if they are inconsistent, the possible results of restoring all (`backup.raft.model.predict`).
        of_majorities: the same for restoring each minimal majority, by the names of its backups.
        differing: if they are inconsistent, the objects in which each backup differs from the newest.
    """

    newest: str
    twice: tuple[str, ...]  # the managers with more than one backup
    of_one_swarm: bool  # all backups come from the same swarm
    of_one_moment: bool  # the backups are consistent with each other
    pending: int
    managers: int
    without_backup: tuple[str, ...]
    compared: bool
    outcomes: tuple[str, ...]
    of_majorities: Mapping[str, tuple[str, ...]]
    differing: Mapping[str, tuple[str, ...]]

    @property
    def is_restorable_together(self) -> bool:
        """Whether restoring all the backups gives the same swarm state, whichever manager is elected."""
        return self.of_one_swarm and self.of_one_moment and not self.twice

    @property
    def has_quorum(self) -> bool:
        """Whether the good backups form a quorum. True if the number of managers is unknown."""
        return not self.managers or self.managers - len(self.without_backup) > self.managers // 2


def assess_backup_set(
    inspected_backups: Sequence[tuple[StateFiles, Inspection]], unlock_keys: Sequence[bytes] = ()
) -> BackupSet | None:
    """Assess whether the inspected backups can be restored together. Return None if none has a readable log."""
    readable = [(files, each) for files, each in inspected_backups if each.identity and each.log]
    if not readable:
        return None
    by_node_id = {each.identity.node_id: each for _, each in readable if each.identity}
    logs = {files.log.node_id: files.log for files, _ in readable}
    newest_files, newest = max(readable, key=lambda pair: pair[0].log.newness)
    highest_commit = max(log.state.commit for log in logs.values())
    duplicates = [node for node, number in Counter(files.log.node_id for files, _ in readable).items() if number > 1]
    swarm_ids = {each.identity.cluster_id for _, each in readable if each.identity}
    newest_state = newest.state
    manager_ids = newest_state.manager_ids if newest_state else set(by_node_id)
    # Without a readable state, as in a locked backup, only the snapshot's unencrypted Raft ids show the managers.
    voter_ids = set() if newest_state else _voter_ids(newest_files)
    nodes_without_backup = {node for node in manager_ids if node not in by_node_id or not by_node_id[node].is_good}
    voters_without_backup = {
        f"the manager with Raft id {id_:x}" for id_ in voter_ids - {files.log.raft_id for files, _ in readable}
    }
    is_consistent = (
        _logs_are_prefixes(newest_files.log, logs.values())
        and all(log.last_index >= highest_commit for log in logs.values())
        and _states_match([(files, each.state) for files, each in readable if each.state], unlock_keys)
    )
    should_predict = not (is_consistent or duplicates or len(swarm_ids) > 1)
    model_logs = _log_positions(readable, unlock_keys) if should_predict else {}
    names_without_backup = [_node_name(node, newest_state) for node in nodes_without_backup]
    return BackupSet(
        newest=newest.name,
        twice=tuple(sorted(_node_name(node, newest_state) for node in duplicates)),
        of_one_swarm=len(swarm_ids) == 1,
        of_one_moment=is_consistent,
        pending=newest_files.log.last_index - min(log.last_index for log in logs.values()) if is_consistent else 0,
        managers=len(manager_ids) if newest_state else len(voter_ids),
        without_backup=tuple(sorted([*names_without_backup, *voters_without_backup])),
        compared=len(readable) < 2 or all(each.state for _, each in readable),
        outcomes=_predict_outcomes(model_logs),
        of_majorities=_outcomes_by_majority(model_logs, len(manager_ids)),
        differing={
            each.name: _differing_objects(each.state, newest_state)
            for _, each in readable
            if model_logs and newest_state and each is not newest  # no `model_logs`: nothing to predict
        },
    )


def _voter_ids(files: StateFiles) -> frozenset[int]:
    """Return the voters' Raft ids from the snapshot of a backup that autolock protects.

    The set is empty if there is no snapshot, or if the membership changed after it.
    """
    snapshots, _ = parse_snapshots(files.below(SNAPSHOTS))
    if not snapshots:
        return frozenset()
    later_entries = (each for each in files.log.entries if each.index > snapshots[0].index)
    return snapshots[0].voter_ids if all(each.kind is EntryKind.STATE for each in later_entries) else frozenset()


def _logs_are_prefixes(newest: RaftLog, logs: Iterable[RaftLog]) -> bool:
    """Return whether each log is a prefix of the newest, judged by the entries that both still have."""
    return all(one == other for log in logs for one, other in common_entries(log, newest))


def _states_match(states: Sequence[tuple[StateFiles, StoredState]], unlock_keys: Sequence[bytes]) -> bool:
    """Return whether the backups have the same state at the last entry that all know to be committed.

    A log that begins after that entry is skipped. Comparing logs is not enough: two managers that were forced into new
    clusters from one backup can have entries with the same indexes, terms and sizes, but different contents.
    """
    common_index = min((state.index for _, state in states), default=0)
    rewound = []
    for files, state in states:
        with suppress(LookupError):
            at_index = state if state.index == common_index else state_at(files, common_index, unlock_keys=unlock_keys)
            rewound += [at_index] if at_index else []
    return all(not diff_states(rewound[0], each) and each.manager_ids == rewound[0].manager_ids for each in rewound[1:])


def _differing_objects(state: StoredState | None, newest: StoredState) -> tuple[str, ...]:
    """Return the kind and name of each object, other than tasks, that differs from the newest state."""
    objects = [each.object for each in diff_states(state, newest)] if state else []
    return tuple(f"{each.kind} {each.name or each.id}" for each in objects if each.kind is not ObjectKind.TASK)


def _node_name(node: str, state: StoredState | None) -> str:
    nodes = state.of_kind(ObjectKind.NODE) if state else ()
    return next((each.name for each in nodes if each.id == node and each.name), node)


def _log_positions(
    readable_backups: Sequence[tuple[StateFiles, Inspection]], unlock_keys: Sequence[bytes]
) -> dict[str, LogPosition]:
    """Return each log's position by backup name, as the input for predicting who wins the election after a restore."""
    # Group the backups whose logs end at the same entry and hold the same state. A prediction names the winning group.
    groups: list[list[tuple[StateFiles, Inspection]]] = []
    for files, each in readable_backups:
        for group in groups:
            first_files, _ = group[0]
            states = [(copy, inspection.state) for copy, inspection in (group[0], (files, each)) if inspection.state]
            if first_files.log.newness == files.log.newness and _states_match(states, unlock_keys):
                group.append((files, each))
                break
        else:
            groups.append([(files, each)])
    positions = {}
    for group in groups:
        state_name = str(message("the state of {names}", names=[each.name for _, each in group]))
        for files, each in group:
            log = files.log
            positions[each.name] = LogPosition(log.state.term, *log.newness, log.state.commit, state_name)
    return positions


def _predict_outcomes(logs: Mapping[str, LogPosition]) -> tuple[str, ...]:
    return tuple(sorted(outcome.describe() for outcome in predict(logs).usual_outcomes)) if logs else ()


def _outcomes_by_majority(logs: Mapping[str, LogPosition], managers: int) -> dict[str, tuple[str, ...]]:
    """Predict the outcome of restoring each minimal majority alone, for up to five managers."""
    quorum = managers // 2 + 1
    if not quorum < len(logs) <= _MAX_MANAGERS:
        return {}
    return {
        ", ".join(majority): _predict_outcomes({name: logs[name] for name in majority})
        for majority in combinations(logs, quorum)
    }


@dataclass(frozen=True)
class ChangedObject:
    """An object that differs between two backups. `before` or `after` is None if that backup lacks it."""

    before: StoredObject | None
    after: StoredObject | None

    @property
    def object(self) -> StoredObject:
        """The later version of the object if it exists, otherwise the earlier one."""
        version = self.after or self.before
        assert version is not None, "a difference has one of them"
        return version

    def changed(self) -> tuple[str, ...]:
        """Describe each changed field. The version always differs, even if no other shown field does."""
        if self.before is None or self.after is None:
            return ()
        old, new = (
            {"version": each.version, "name": each.name, **each.labels, **each.details}
            for each in (self.before, self.after)
        )
        return tuple(
            f"{key}: {old.get(key, '-')} → {new.get(key, '-')}" for key in old | new if old.get(key) != new.get(key)
        )


def diff_states(before: StoredState, after: StoredState) -> tuple[ChangedObject, ...]:
    """Return the objects that differ between two states, sorted by kind and name.

    Only the version and update time are compared, because a CA rotation changes the digests of unchanged objects.
    """
    old, new = ({(each.kind, each.id): each for each in state.objects} for state in (before, after))
    pairs = (ChangedObject(old.get(key), new.get(key)) for key in old | new)
    changes = [each for each in pairs if _version_and_update_time(each.before) != _version_and_update_time(each.after)]
    return tuple(sorted(changes, key=lambda each: (each.object.kind, each.object.name, each.object.id)))


def _version_and_update_time(stored_object: StoredObject | None) -> object:
    return stored_object and (stored_object.version, stored_object.updated)
