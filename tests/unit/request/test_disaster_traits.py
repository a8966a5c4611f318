"""The table of disasters is complete."""

from swarmdrill._internal.request.disaster_traits import traits_of
from swarmdrill._internal.request.drill_file import CustomName, Disaster, OneStepDisaster


def test_every_disaster_has_traits_and_its_own_rank() -> None:
    traits = [*map(traits_of, Disaster), traits_of(CustomName("table-dropped"))]
    assert len({(each.loss, each.rank) for each in traits}) == len(traits)


def test_a_drill_may_still_call_its_own_disaster_data_damaged() -> None:
    own = OneStepDisaster.model_validate({"name": "data-damaged", "run": "true"})
    assert traits_of(CustomName(own.name)).state is None
