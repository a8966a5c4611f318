"""Decide where the restore of a real backup starts: on bare nodes, or on deployed stacks after a disaster."""

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.request.disaster_traits import Loss, choose_rebuild_disaster, needs_swarm_restored, traits_of
from swarmdrill._internal.request.drill_file import CustomName, DisasterName, Drill, LoadedDrill

_LOSSES_BY_PREFERENCE = (Loss.DATA, Loss.STATE, Loss.MINOR, Loss.EVERYTHING)


def starts_bare(drill: LoadedDrill, managers: int) -> bool:
    """Return whether the restore must bring back the swarm itself, in a lab with this number of managers."""
    spec = drill.spec
    if spec.verify_starts_on:
        return spec.verify_starts_on == "bare-nodes"
    return _list_lesser_disasters(spec, managers) != spec.disaster_names


def with_chosen_restore(drill: LoadedDrill, managers: int) -> LoadedDrill:
    """Return the drill whose `restore` is that of the disaster which the lab causes. Raises UsageProblem."""
    is_bare = starts_bare(drill, managers)
    return drill.for_disaster(choose_rebuild_disaster(drill.spec) if is_bare else choose_disaster(drill, managers))


def _list_lesser_disasters(spec: Drill, managers: int) -> list[DisasterName]:
    """Return the disasters after which the restore builds on a running swarm."""
    keeps_ids = spec.judge.ids == "same"
    return [name for name in spec.disaster_names if not needs_swarm_restored(name, managers, keeps_ids=keeps_ids)]


def choose_disaster(drill: LoadedDrill, managers: int) -> DisasterName:
    """Return the disaster that leaves the swarm running, and comes closest to a loss of all data.

    A custom one comes last, because it may depend on test data. Raises UsageProblem if there is none.
    """

    def preference(disaster: DisasterName) -> tuple[bool, int, int]:
        traits = traits_of(disaster)
        return isinstance(disaster, CustomName), _LOSSES_BY_PREFERENCE.index(traits.loss), traits.rank

    candidates = _list_lesser_disasters(drill.spec, managers)
    if not candidates:
        text = message(
            "After each of these disasters, the restore must bring back the swarm's state. To start on deployed "
            "stacks, add a disaster that leaves it, such as volumes-lost."
        )
        raise drill.file.error_at(("verify_starts_on",), text)
    return min(candidates, key=preference)
