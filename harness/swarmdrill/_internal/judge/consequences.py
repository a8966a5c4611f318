"""Say which kinds of failure usually follow from which, so that a report can lead with the cause.

A failure that follows from another still counts for the verdict.
"""

from swarmdrill._internal.judge.data import DATA_CAUSES
from swarmdrill._internal.judge.provenance import BACKUP_FLAWS
from swarmdrill._internal.judge.reasons import Cause

# The other findings about data leave it in place: it is out of the application's reach, or has something added.
DATA_LOSSES = DATA_CAUSES - {Cause.DATABASE_UNUSABLE, Cause.DATA_WRONG_OWNER, Cause.DATA_WRONG_NODE, Cause.OBJECTS_LEFT}
_NO_ANSWER = {Cause.NOT_SERVING, Cause.CHANGE_FAILED, Cause.TARGET_MISSED}
_NOT_RUNNING = {Cause.SERVICE_DEGRADED, Cause.CONTAINER_DOWN}
_SERVICE_DOWN = {*_NO_ANSWER, *_NOT_RUNNING, Cause.QUERY_MISMATCH, Cause.DATABASE_UNUSABLE}
_NODE_DOWN = {*_SERVICE_DOWN, Cause.DISCOVERY_SPLIT, Cause.NETWORK_BROKEN, Cause.SWARM_UNUSABLE, Cause.DATA_WRONG_NODE}
_OBJECTS = {Cause.OBJECTS_LOST, Cause.OBJECTS_CHANGED, Cause.OBJECTS_EXTRA}
_SWARM_DAMAGED = {*_NODE_DOWN, *_OBJECTS, Cause.NODES_LOST, Cause.UNMANAGED_CONTAINER}
_SWARM_DOWN = {*_SWARM_DAMAGED, Cause.NO_LEADER, Cause.MANAGERS_DISAGREE, Cause.WRONG_ADDRESS}
_STATE_NOT_RESTORED = {*_SWARM_DOWN, Cause.NOT_RESTORED, Cause.NEW_EMPTY_SWARM}
_STEP_FAILURES = {Cause.STEP_FAILED, Cause.STEP_TIMED_OUT}
_NOT_RESTORED = {*_STATE_NOT_RESTORED, *_STEP_FAILURES, *BACKUP_FLAWS, *DATA_CAUSES, Cause.IMAGE_LOST}

_CONSEQUENCES: dict[str, set[Cause]] = {
    **dict.fromkeys(_STEP_FAILURES, _NOT_RESTORED | {Cause.ENGINE_LEFT_STOPPED, Cause.CHANGED_THE_SWARM}),
    **dict.fromkeys(BACKUP_FLAWS, _NOT_RESTORED - {Cause.LIVE_WRITES_LOST}),
    Cause.ENGINE_LEFT_STOPPED: _SWARM_DOWN | _STEP_FAILURES,
    Cause.CHANGED_THE_SWARM: _SWARM_DAMAGED,
    Cause.WRONG_MACHINE: _STATE_NOT_RESTORED,
    Cause.NESTED_COPY: _STATE_NOT_RESTORED,
    Cause.NOT_RESTORED: _STATE_NOT_RESTORED,
    Cause.NEW_EMPTY_SWARM: _SWARM_DOWN,
    Cause.DIFFERENT_SWARMS: _STATE_NOT_RESTORED,
    Cause.WRONG_ADDRESS: _NODE_DOWN | {Cause.NODES_LOST, Cause.MANAGERS_DISAGREE},
    Cause.NO_LEADER: _SWARM_DAMAGED,
    Cause.MANAGERS_DISAGREE: _SWARM_DAMAGED,
    Cause.NODES_LOST: _NODE_DOWN,
    Cause.OBJECTS_LOST: _SERVICE_DOWN,
    Cause.OBJECTS_CHANGED: _SERVICE_DOWN,
    Cause.IMAGE_LOST: _SERVICE_DOWN | {Cause.IMAGE_LOST},  # from the registry to the nodes
    Cause.DISCOVERY_SPLIT: _SERVICE_DOWN,
    Cause.NETWORK_BROKEN: _SERVICE_DOWN,
    **dict.fromkeys(DATA_CAUSES, _SERVICE_DOWN | DATA_CAUSES),
    Cause.QUERY_MISMATCH: set(),
    **dict.fromkeys(_NOT_RUNNING, _NO_ANSWER),
    Cause.NOT_SERVING: _NO_ANSWER,
}


def can_lead_to(cause_id: str, effect_id: str, *, same_subject: bool) -> bool:
    """Whether one kind of failure usually explains another. Damage to one store never explains that to another."""
    if cause_id in DATA_CAUSES and effect_id in DATA_CAUSES and not same_subject:
        return False
    return effect_id in _CONSEQUENCES.get(cause_id, ())
