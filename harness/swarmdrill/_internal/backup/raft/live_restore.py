"""Predict the outcome of restoring some managers while the others keep running."""

from collections.abc import Collection, Mapping

from swarmdrill._internal.backup.raft.model import LogPosition, Prediction, ReplicaFate, StartOutcome, predict
from swarmdrill._internal.base.messages import message


def predict_live_restore(
    logs: Mapping[str, LogPosition], leader: str, restored: Collection[str], match_indexes: Mapping[str, int]
) -> Prediction:
    """Predict the outcomes of restoring the managers in `restored` while all others keep running.

    A leader remembers how far each follower's log matches its own, and its heartbeats say that everything up to there
    is committed. A follower that no longer has that entry panics, which terminates dockerd (`raft.go` sendHeartbeat,
    handleHeartbeat; `log.go` commitTo). The leader keeps its record, so the panic recurs at the first heartbeat after
    each start, within a second. A new leader starts without such records (`raft.go` reset), so the follower reports
    what it lacks and receives it. A follower can also report that if a new entry reaches it before the first heartbeat
    (`tracker/progress.go` MaybeDecrTo). This is rare: once one entry is lost during the downtime, the leader sends no
    more until a heartbeat is answered.

    A restored leader lost its leadership when it stopped. The others elect a new one, at once or when it is back.
    Nobody has a record of its log, so the rules of `predict` apply. Source: etcd raft 3.3 to 3.5.

    Args:
        logs: every manager's log, after the restore.
        leader: the leader at the time the restored managers were stopped.
        match_indexes: each restored follower's last index before the restore, as acknowledged by the leader.
    Raises:
        ValueError: if a restored follower is not in `match_indexes`, or the leader not in `logs`.
    """
    if leader not in logs:
        raise ValueError(f"{leader}, the leader, is none of {', '.join(logs)}")
    if leader in restored:
        after_election = predict(logs)
        reasoning = message(
            "{leader} was the leader. The others elect a new one, which has no record of the former leader's log "
            "position.\n{after}",
            leader=leader,
            after=after_election.reasoning,
        )
        return Prediction(after_election.usual_outcomes, after_election.possible_outcomes, reasoning)
    if without_match_index := sorted(set(restored) - set(match_indexes)):
        raise ValueError(f"what {', '.join(without_match_index)} had before is not known")
    state_name = logs[leader].state_name
    # The index up to which the leader's heartbeat tells each follower to commit.
    heartbeat_commit = {name: min(match_indexes[name], logs[leader].commit) for name in restored}
    panicking = [name for name in restored if heartbeat_commit[name] > logs[name].last_index]
    converged = StartOutcome(state_name, ReplicaFate.ALIKE)
    if not panicking:
        reasoning = message("Every restored manager has the entries that {leader} expects.", leader=leader)
        return Prediction(frozenset({converged}), frozenset({converged}), reasoning)
    panic = StartOutcome(state_name, ReplicaFate.PANIC)
    panic_notes = [
        message(
            "{manager}: panics at each start, at the first heartbeat of {leader}: tocommit({told}) is out of range "
            "[lastIndex({last})].",
            manager=name,
            leader=leader,
            told=heartbeat_commit[name],
            last=logs[name].last_index,
        )
        for name in panicking
    ]
    quorum = len(logs) // 2 + 1
    if len(logs) - len(panicking) >= quorum:
        reasoning = message(
            "{panics:lines}\nThe others have a majority, so {leader} remains the leader. The panics continue until "
            "the leader changes.",
            panics=panic_notes,
            leader=leader,
        )
        return Prediction(frozenset({panic}), frozenset({panic, converged}), reasoning)
    after_election = predict(logs)
    reasoning = message(
        "{panics:lines}\nThe others have no majority, so {leader} steps down within 20 s. Then all elect a leader:\n"
        "{after}",
        panics=panic_notes,
        leader=leader,
        after=after_election.reasoning,
    )
    usual_outcomes = after_election.usual_outcomes | {panic}
    return Prediction(usual_outcomes, after_election.possible_outcomes | {panic, converged}, reasoning)
