"""No name merges tables, and a rotation is usual once the user has accepted it."""

import pytest

from fakes.night_series import ACCEPT, database, judge
from swarmdrill._internal.commands.verify.drill.table_families import find_family

MONTHS = [f"table shop.orders_{year}_{month:02}" for year in (2026, 2027) for month in range(1, 13)]


def tables(names, rows=50_000):
    return database(**dict.fromkeys(names, rows))


def chunks(first, count=31, without=(), emptied=0):
    numbers = [number for number in range(first, first + count) if number not in without]
    return database(**{f"table db._hyper_1_{n}_chunk": 5000 * (n >= first + emptied) for n in numbers})


ACCEPTED_ROTATION = [chunks(1), chunks(2), ACCEPT, chunks(3)]


@pytest.mark.parametrize("lost", [0, 6, 12], ids=["oldest", "middle", "current"])
def test_lost_partition_is_reported(lost):
    year = MONTHS[:13]
    assert judge([tables(year)] * 7 + [tables(year[:lost] + year[lost + 1 :])]) == ".......V"


@pytest.mark.parametrize("name", ["tenant_{}.users", "t2027{:04}.users", "db.wp_{}_posts"])
def test_three_of_forty_tenants_are_reported(name):
    tenants = [f"table {name.format(number)}" for number in range(1, 41)]
    assert judge([tables(tenants), tables(tenants[3:])]) == ".V"


def test_accepted_departure_of_a_tenant_excuses_no_other():
    tenants = [f"table db.tenant_{number}.users" for number in range(20)]
    assert judge([tables(tenants[:10]), tables(tenants[1:11]), ACCEPT, tables(tenants[2:12])]) == ".VaV"


def test_rotation_alarms_until_it_is_accepted():
    nights = [chunks(first) for first in range(1, 120)]
    assert judge([*nights[:4], ACCEPT, *nights[4:]]) == ".VVVa" + "." * 115


def test_rotation_can_be_accepted_on_the_next_night():
    assert judge([chunks(1), chunks(2), [chunks(3)], chunks(4)]) == ".Va."


@pytest.mark.parametrize(
    "damaged",
    [chunks(4, without=[33]), chunks(4, without=[20]), chunks(4, 30), chunks(5, 30), chunks(4, 0), chunks(9)],
    ids=["last night's newest", "middle", "no new one", "two oldest", "all", "too many at once"],
)
def test_accepted_rotation_hides_no_loss(damaged):
    assert judge([*ACCEPTED_ROTATION, damaged, chunks(5)]) == ".Va.V."


def test_rotation_goes_on_over_missed_nights_but_not_without_new_tables():
    assert judge([*ACCEPTED_ROTATION, chunks(3, 35), chunks(4, 34), chunks(5, 33)]) == ".Va...V"
    assert judge([*ACCEPTED_ROTATION, *[chunks(4, 1)] * 3, chunks(7)]) == ".Va.VVV."


def test_rotation_may_go_on_over_idle_days_once_that_is_accepted():
    def weekdays(first, *without):
        return chunks(first, 10, [*without, *(day for day in range(200) if day % 7 > 4)])

    first_week = [weekdays(0), weekdays(1), ACCEPT, weekdays(2), weekdays(3), ACCEPT, weekdays(4), ACCEPT]
    assert judge([*first_week, *map(weekdays, range(5, 100))]) == ".Va.VaVa" + "." * 95
    no_new_tables = [weekdays(first, *range(17, 30)) for first in range(5, 12)]
    assert judge([*first_week, *no_new_tables]) == ".Va.VaVa.....VV"  # once fewer than six are left


def test_acceptance_is_for_one_family():
    def both(first_chunk, first_month):
        rows = {name: part.rows for name, part in chunks(first_chunk).parts.items()}
        return database(**rows, **dict.fromkeys(MONTHS[first_month : first_month + 12], 9000))

    assert judge([both(1, 0), both(2, 0), ACCEPT, both(3, 0), both(4, 1), ACCEPT, both(5, 2)]) == ".Va.Va."


def test_compression_that_empties_the_oldest_chunks_is_a_rotation():
    nights = [chunks(first, emptied=24) for first in range(1, 40)]
    assert judge([*nights[:2], ACCEPT, *nights[2:]]) == ".Sa" + "." * 37


def test_monthly_job_may_drop_a_longer_month():
    assert judge([chunks(1, 120), chunks(29, 92), ACCEPT, chunks(29, 120), chunks(60, 89)]) == ".Va.."


@pytest.mark.parametrize(
    ("older", "newer"),
    [
        ("log_2026_12", "log_2027_01"),
        ("log_20261231", "log_20270101"),
        ("log_y2026m12", "log_y2027m01"),
        ("log_2026_q4", "log_2027_q1"),
        ("log_12_2026", "log_01_2027"),
        ("log_dec_2026", "log_jan_2027"),
        ("log_2027_march", "log_2027_april"),
        ("logs_202612.events", "logs_202701.events"),
        ("log_p2027_01_05_1900", "log_p2027_01_05_2000"),
        ("log_p2027_01_05_2000", "log_p2027_01_05_2100"),
        ("log_p9", "log_p10"),
        ("_hyper_1_1999_chunk", "_hyper_1_2000_chunk"),
        ("_hyper_12_2026_chunk", "_hyper_12_2027_chunk"),
        ("_hyper_12_1999_chunk", "_hyper_12_2000_chunk"),
        ("_hyper_1_99999_chunk", "_hyper_1_100000_chunk"),
    ],
)
def test_family_is_sorted_by_age(older, newer):
    (family, older_key), (newer_family, newer_key) = find_family(f"table {older}"), find_family(f"table {newer}")
    assert family
    assert (family, older_key < newer_key) == (newer_family, True)


def test_each_hypertable_is_a_family():
    assert find_family("table db._hyper_1_7_chunk")[0] != find_family("table db._hyper_2_8_chunk")[0]
