"""The pure rules that compare a store with its earlier nights."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from swarmdrill._internal.agent.protocol import Table
from swarmdrill._internal.commands.verify.drill.sizes import group_tables
from swarmdrill._internal.commands.verify.history.baseline import rule_on_anomalies
from swarmdrill._internal.commands.verify.history.records import Part, SizeRuling, StoreSize, Unit
from swarmdrill._internal.commands.verify.history.rules import Night, find_anomalies

FIRST_NIGHT = datetime(2027, 1, 5, 3, tzinfo=UTC)
MARKS = {"first": ".", "usual": ".", "accepted": "a", "shrunk": "S", "vanished": "V", "frozen": "F"}


def judge(stores, interval=timedelta(days=1)):
    """Return a mark for each night."""
    nights = []
    for number, store in enumerate(stores):
        time = FIRST_NIGHT + number * interval
        ruling = rule_on_anomalies(find_anomalies(nights, Night(time, store)))
        nights.append(Night(time, store if store.ruling is SizeRuling.ACCEPTED else replace(store, ruling=ruling)))
    return "".join(MARKS[night.store.ruling] for night in nights)


def database(**rows):
    """Return a database whose large table keeps the whole above half of its size."""
    parts = {name: Part(count, f"{name} {count}") for name, count in {"large": 10**6, **rows}.items()}
    return StoreSize("db", Unit.ROWS, sum(part.rows for part in parts.values()), parts=parts)


def table(*counts):
    return [database(orders=count) for count in counts]


def files(*counts, unit=Unit.FILES):
    return [StoreSize("uploads", unit, count) for count in counts]


def contents(versions):
    return [StoreSize("uploads", Unit.FILES, 9, fingerprints=(version,)) for version in versions]


def accepted(store):
    return replace(store, ruling=SizeRuling.ACCEPTED)


class TestLosses:
    def test_dump_that_was_cut_after_one_good_night(self):
        whole = database(text=20000, user=200, watchlist=1000)
        assert judge([whole, database(text=6591), whole, database(text=6591)]) == ".V.V"

    def test_night_with_a_vanished_table_teaches_no_range(self):
        whole = database(text=20000, user=200)
        assert judge([whole, database(text=6591), whole, database(text=6591, user=200)]) == ".V.S"

    def test_even_an_empty_table_must_stay_until_its_absence_is_accepted(self):
        assert judge([database(old=0), database(), database(), accepted(database()), database()]) == ".VVa."

    def test_table_that_comes_and_goes_needs_one_acceptance(self):
        with_it = database(temporary=5)
        assert judge([with_it, accepted(database()), with_it, database()]) == ".a.."

    def test_renamed_table_has_not_vanished(self):
        before = database(orders=500)
        renamed = replace(before, parts={"large": before.parts["large"], "sales": before.parts["orders"]})
        assert judge([before, renamed]) == ".."
        assert judge([before, database(sales=500)]) == ".V"

    @pytest.mark.parametrize(("keys", "marks"), [(20, ".."), (5000, ".S")])
    def test_absent_database_of_redis_is_an_empty_one(self, keys, marks):
        assert judge([replace(store, has_tables=False) for store in (database(db1=keys), database())]) == marks

    def test_tables_with_a_date_in_their_name_are_rotated_but_numbered_ones_are_not(self):
        def partitions(*names):
            tables = [Table(f"table {name}", 1000) for name in names]
            return StoreSize("db", Unit.ROWS, 1000 * len(names), parts=group_tables(tables, tables))

        assert judge([partitions("log_2027_01", "log_2027_02"), partitions("log_2027_02", "log_2027_03")]) == ".."
        assert judge([partitions("wp_2_posts", "wp_3_posts"), partitions("wp_2_posts")]) == ".V"

    @pytest.mark.parametrize("store", [table, files])
    @pytest.mark.parametrize(
        ("counts", "marks"),
        [
            ((200_000, 134_260), ".S"),
            ((200_000, 74_597), ".S"),
            ((1000, 900), ".."),
            ((1000, 899), ".S"),
            ((300, 201), ".."),
            ((300, 200), ".S"),
            ((1000, 2000, 3000, 2400), "...S"),
        ],
    )
    def test_part_may_lose_a_tenth_or_under_a_hundred(self, store, counts, marks):
        assert judge(store(*counts)) == marks

    def test_slow_loss_does_not_lower_the_level(self):
        assert judge(table(*[10_000] * 5, *range(9900, 8700, -100))) == "." * 15 + "SS"

    def test_loss_does_not_become_usual_by_lasting(self):
        assert judge(table(1000, *[700] * 90)) == "." + "S" * 90

    def test_part_that_recovers_teaches_its_range(self):
        assert judge(table(9000, 6000, 9000, 5000, 9000, 1000)) == ".S...S"

    def test_single_doubted_dip_is_forgotten(self):
        assert judge(table(9000, 6000, *[9000] * 70, 6000)).endswith(".S")

    def test_accepted_cleanup_teaches_no_range(self):
        assert judge([*table(9000), accepted(*table(4000)), *table(4010, 4020, 3200)]) == ".a..S"

    def test_short_backlog_sets_no_level(self):
        assert judge(table(0, 3, 1, 0, 2, 5000, 4000, 0)) == "........"

    def test_store_that_loses_half_counts_however_small_and_however_often(self):
        assert judge(files(7, 3, 7, 3, 4)) == ".S.S."

    def test_bytes_may_vary_and_learn_a_rotation(self):
        assert judge(files(9000, 9000, 5000, 2000, 9000, 2000, unit=Unit.BYTES)) == "...S.."

    @pytest.mark.parametrize(("count", "marks"), [(1000, ".S"), (25, "..")])
    def test_cut_files_count_if_the_store_has_many(self, count, marks):
        assert judge([replace(store, files=count) for store in files(20_000_000, 12_200_000, unit=Unit.BYTES)]) == marks

    def test_sum_of_an_earlier_version_counts(self):
        old = StoreSize("db", Unit.ROWS, 1_500_000)
        assert judge([old, database(orders=100_000)]) == ".S"
        assert judge([old, database(orders=450_000), database()]) == "..V"


class TestStandstill:
    def test_store_that_changed_on_five_nights_may_pause_for_four_days(self):
        assert judge(contents("abcdef" + "f" * 6 + "g")) == "......" + "....FF" + "."

    def test_store_that_rarely_changed_may_stand_still(self):
        assert judge(contents("abcde" + "e" * 30)) == "." * 35

    def test_weekends_allow_a_week(self):
        assert judge(contents("abcdeee" + "f" * 9)) == "." * 15 + "F"

    def test_long_fault_does_not_hide_a_longer_one(self):
        assert judge(contents("abcdef" + "f" * 20 + "g" * 22)).endswith("." * 21 + "F")

    def test_accepted_pause_may_go_on_but_not_for_ever(self):
        nights = contents("abcdef" + "f" * 16)
        nights[11] = accepted(nights[11])
        assert judge(nights) == "." * 10 + "Fa" + "." * 9 + "F"

    def test_runs_within_one_day_are_no_standstill(self):
        assert judge(contents("abcdef" + "f" * 20), interval=timedelta(hours=1)) == "." * 26

    def test_one_fingerprint_in_common_means_no_change(self):
        nights = contents("abcdef" + "f" * 5)
        nights = [
            replace(night, fingerprints=(str(number), *night.fingerprints)) for number, night in enumerate(nights)
        ]
        assert judge(nights).endswith(".F")
