"""Describe each disaster once. Code that treats disasters differently asks `traits_of`."""

from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum, auto

from swarmdrill._internal.request.drill_file import Disaster, DisasterName, Drill


class StateImpact(Enum):
    """How badly a disaster harmed the swarm state: untouched, damaged or destroyed."""

    UNTOUCHED = auto()
    DAMAGED = auto()  # other managers, a rollback or a redeployment can repair it
    DESTROYED = auto()  # only a backup has the objects with their ids


class DataImpact(Enum):
    """What a disaster does to the volumes and bind mounts on the nodes."""

    SPARED = auto()
    DAMAGED = auto()  # only listed data, of which most stays in place
    PARTLY_LOST = auto()
    ALL_LOST = auto()


class LostMachines(Enum):
    """The machines that a disaster replaces with empty ones."""

    NONE = auto()
    ONE_WORKER = auto()
    SOME_MANAGERS = auto()
    ALL_MANAGERS = auto()  # with or without the workers


class Loss(Enum):
    """What a disaster mainly destroys. The fault drill chooses its disaster by this."""

    EVERYTHING = auto()
    DATA = auto()
    STATE = auto()
    MINOR = auto()


@dataclass(frozen=True, kw_only=True)
class DisasterTraits:
    """What a disaster does. No field has a default, so that a new disaster claims nothing by omission.

    Attributes:
        state: None if only an inspection of the swarm can tell.
        leaves_newer_state: the managers still run, with a changed state that the restore must replace.
        is_repeatable: it can be caused again after a failed restore, for another attempt.
        rank: its place among the disasters with the same `loss`; 1 destroys the most.
    """

    state: StateImpact | None
    data: DataImpact
    machines: LostMachines
    leaves_newer_state: bool
    is_repeatable: bool
    loss: Loss
    rank: int

    @property
    def hits_only_data(self) -> bool:
        return self.loss is Loss.DATA and self.state is StateImpact.UNTOUCHED and self.machines is LostMachines.NONE

    @property
    def may_destroy_stores(self) -> bool:
        """Whether it can destroy a whole volume or bind mount, so that only a complete backup brings that back."""
        return self.data in (DataImpact.PARTLY_LOST, DataImpact.ALL_LOST)


def traits_of(disaster: DisasterName) -> DisasterTraits:
    return _BUILT_IN[disaster] if isinstance(disaster, Disaster) else _CUSTOM


def restores_state(drill: Drill) -> bool:
    """Return whether the drill has a restore that must bring back the swarm's objects, and not only data or a node."""
    return drill.has_backup and any(traits_of(each).state is StateImpact.DESTROYED for each in drill.disaster_names)


def choose_rebuild_disaster(drill: Drill) -> DisasterName:
    """Return the disaster whose restore best suits machines without a swarm."""

    def spared(disaster: DisasterName) -> tuple[bool, ...]:
        traits = traits_of(disaster)
        return (
            traits.loss is not Loss.EVERYTHING,
            traits.machines is not LostMachines.ALL_MANAGERS,
            disaster is not Disaster.SWARM_LEFT,
            traits.state is not StateImpact.DESTROYED,
            traits.machines is not LostMachines.SOME_MANAGERS,
        )

    return min(drill.disaster_names, key=spared)


def needs_swarm_restored(disaster: DisasterName, managers: int, *, keeps_ids: bool) -> bool:
    """Return whether a restore must bring back the swarm itself after this disaster, given the number of managers."""
    traits = traits_of(disaster)
    loses_only_manager = traits.machines is LostMachines.SOME_MANAGERS and managers == 1
    if traits.machines is LostMachines.ALL_MANAGERS or loses_only_manager or disaster is Disaster.SWARM_LEFT:
        return True
    return keeps_ids and traits.state is StateImpact.DESTROYED


_CUSTOM = DisasterTraits(
    state=None,
    data=DataImpact.PARTLY_LOST,
    machines=LostMachines.NONE,
    leaves_newer_state=False,
    is_repeatable=False,
    loss=Loss.DATA,
    rank=3,
)
_BUILT_IN: Mapping[Disaster, DisasterTraits] = {
    Disaster.STACK_REMOVED: DisasterTraits(
        state=StateImpact.DESTROYED,
        data=DataImpact.SPARED,
        machines=LostMachines.NONE,
        leaves_newer_state=True,
        is_repeatable=True,
        loss=Loss.STATE,
        rank=1,
    ),
    Disaster.SECRETS_REMOVED: DisasterTraits(
        state=StateImpact.DESTROYED,
        data=DataImpact.SPARED,
        machines=LostMachines.NONE,
        leaves_newer_state=True,
        is_repeatable=False,
        loss=Loss.STATE,
        rank=4,
    ),
    Disaster.ONE_MANAGER_LOST: DisasterTraits(
        state=StateImpact.DAMAGED,
        data=DataImpact.PARTLY_LOST,
        machines=LostMachines.SOME_MANAGERS,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.MINOR,
        rank=4,
    ),
    Disaster.QUORUM_LOST: DisasterTraits(
        state=StateImpact.DAMAGED,
        data=DataImpact.PARTLY_LOST,
        machines=LostMachines.SOME_MANAGERS,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.MINOR,
        rank=3,
    ),
    Disaster.ALL_MANAGERS_LOST: DisasterTraits(
        state=StateImpact.DESTROYED,
        data=DataImpact.PARTLY_LOST,
        machines=LostMachines.ALL_MANAGERS,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.STATE,
        rank=2,
    ),
    Disaster.NEW_MACHINES: DisasterTraits(
        state=StateImpact.DESTROYED,
        data=DataImpact.PARTLY_LOST,
        machines=LostMachines.ALL_MANAGERS,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.STATE,
        rank=5,
    ),
    Disaster.BAD_UPDATE: DisasterTraits(
        state=StateImpact.DAMAGED,
        data=DataImpact.SPARED,
        machines=LostMachines.NONE,
        leaves_newer_state=True,
        is_repeatable=False,
        loss=Loss.MINOR,
        rank=2,
    ),
    Disaster.SWARM_LEFT: DisasterTraits(
        state=StateImpact.DESTROYED,
        data=DataImpact.SPARED,
        machines=LostMachines.NONE,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.STATE,
        rank=3,
    ),
    Disaster.VOLUMES_LOST: DisasterTraits(
        state=StateImpact.UNTOUCHED,
        data=DataImpact.ALL_LOST,
        machines=LostMachines.NONE,
        leaves_newer_state=False,
        is_repeatable=True,
        loss=Loss.DATA,
        rank=1,
    ),
    Disaster.DATA_DAMAGED: DisasterTraits(
        state=StateImpact.UNTOUCHED,
        data=DataImpact.DAMAGED,
        machines=LostMachines.NONE,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.DATA,
        rank=4,
    ),
    Disaster.EVERYTHING_LOST: DisasterTraits(
        state=StateImpact.DESTROYED,
        data=DataImpact.ALL_LOST,
        machines=LostMachines.ALL_MANAGERS,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.EVERYTHING,
        rank=1,
    ),
    Disaster.REGISTRY_LOST: DisasterTraits(
        state=StateImpact.UNTOUCHED,
        data=DataImpact.SPARED,
        machines=LostMachines.NONE,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.MINOR,
        rank=1,
    ),
    Disaster.WORKER_LOST: DisasterTraits(
        state=StateImpact.UNTOUCHED,
        data=DataImpact.PARTLY_LOST,
        machines=LostMachines.ONE_WORKER,
        leaves_newer_state=False,
        is_repeatable=False,
        loss=Loss.DATA,
        rank=2,
    ),
}
