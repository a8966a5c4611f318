"""The rules for earlier nights on a simulated year. `python -m simulated_years` measures many."""

import pytest

from simulated_years.faults import FAULTS
from simulated_years.replay import count_nights_to_catch, judge_healthy_year
from simulated_years.workload import simulate_year


@pytest.fixture(scope="module")
def year():
    return judge_healthy_year(simulate_year(seed=1))


def test_healthy_year_has_at_most_six_false_alarms(year):
    assert 1 <= year.false_alarms <= 6  # the migration drops a table, which no rule can tell from a loss


@pytest.mark.parametrize("fault", FAULTS, ids=lambda fault: fault.name)
def test_fault_is_caught(year, fault):
    assert count_nights_to_catch(fault, year, first_bad_night=100)
