"""The rules for earlier nights on a simulated system. `python -m simulated_years` measures many, for two years."""

import pytest

from simulated_years.faults import FAULTS
from simulated_years.replay import RETURNS, judge_healthy_years, plant_fault
from simulated_years.workload import YEAR, simulate

FIRST_BAD_NIGHT = 60


@pytest.fixture(scope="module")
def year():
    return judge_healthy_years(simulate(seed=1, nights=YEAR))


def test_false_alarms_end_once_each_habit_was_accepted(year):
    assert 4 <= year.count_false_alarms(slice(None)) <= 10  # three rotations and a migration must alarm
    assert year.count_false_alarms(slice(YEAR // 2, None)) <= 2


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.name)
def test_fault_is_caught_each_time(year, fault):
    delays = plant_fault(fault, year, FIRST_BAD_NIGHT)
    assert len([delay for delay in delays if delay]) == 1 + len(RETURNS), delays
