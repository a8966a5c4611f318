"""The pure rules that compare a store with its earlier nights."""

from dataclasses import replace
from datetime import timedelta

import pytest

from fakes.night_series import ACCEPT, FIRST_NIGHT, contents, database, files, judge, table
from simulated_years.replay import Chain
from swarmdrill._internal.commands.verify.history.records import SizeRules, StoreSize, Unit
from swarmdrill._internal.commands.verify.report import BackupVerdict


class TestLosses:
    def test_dump_that_was_cut_after_one_good_night(self):
        whole = database(text=20000, user=200, watchlist=1000)
        assert judge([whole, database(text=6591), whole, database(text=6591)]) == ".V.V"

    def test_night_with_a_vanished_table_teaches_no_range(self):
        whole = database(text=20000, user=200)
        assert judge([whole, database(text=6591), whole, database(text=6591, user=200)]) == ".V.S"

    @pytest.mark.parametrize("store", [table, files])
    @pytest.mark.parametrize(("cleaned", "later", "mark"), [(5000, 2000, "S"), (3300, 700, "S"), (5000, 4000, ".")])
    def test_accepted_cleanup_does_not_cover_a_much_deeper_loss(self, store, cleaned, later, mark):
        nights = [store(10_000), store(cleaned), ACCEPT, *[store(10_100)] * 3, store(later)]
        assert judge(nights) == f".Sa...{mark}"

    def test_empty_table_may_vanish(self):
        assert judge([database(old=0)] * 3 + [database()] * 3) == "......"

    def test_table_that_once_vanished_while_empty_must_stay_with_its_rows(self):
        assert judge([database(old=0), database(), database(old=5), database()]) == "...V"

    def test_table_that_comes_and_goes_needs_one_acceptance(self):
        with_it = database(temporary=5)
        assert judge([with_it, database(), ACCEPT, with_it, database()]) == ".Va.."

    def test_may_shrink_does_not_excuse_vanished_tables(self):
        nights, rules = [database(users=85, events=9000)] * 3, SizeRules(may_shrink=("db",))
        assert judge([*nights, database(users=0, events=5)], rules=rules) == "...."
        assert judge([*nights, database()], rules=rules) == "...V"

    def test_renamed_table_has_not_vanished(self):
        before = database(orders=500)
        renamed = replace(before, parts={"large": before.parts["large"], "sales": before.parts["orders"]})
        assert judge([before, renamed]) == ".."
        assert judge([before, database(sales=500)]) == ".V"

    @pytest.mark.parametrize(("keys", "marks"), [((0, 20, 0), "..."), ((20, 20, 0), "..S"), ((5000, 0), ".S")])
    def test_absent_database_of_redis_is_an_empty_one(self, keys, marks):
        stores = [database(db1=count) if count else database() for count in keys]
        assert judge([replace(store, has_tables=False) for store in stores]) == marks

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

    def test_accepted_dip_that_recovers_teaches_its_range(self):
        assert judge([*table(9000, 6000), ACCEPT, *table(9000, 5000, 9000, 1000)]) == ".Sa...S"

    def test_accepted_cleanup_teaches_no_range(self):
        assert judge([*table(9000, 4000), ACCEPT, *table(4010, 4020, 3200)]) == ".Sa..S"

    def test_accepted_purge_may_halve_the_store_again(self):
        month = [replace(store, amount=store.amount - 10**6) for store in table(*range(1000, 31_000, 1000))]
        assert judge([*month, month[0], ACCEPT, *month[1:], *month]) == "." * 30 + "Sa" + "." * 59

    def test_short_backlog_sets_no_level(self):
        assert judge(table(0, 3, 1, 0, 2, 5000, 4000, 0)) == "........"

    def test_store_that_loses_half_counts_however_small_and_however_often(self):
        assert judge(files(7, 3, 7, 3, 4)) == ".S.S."

    def test_bytes_may_vary_and_learn_an_accepted_rotation(self):
        nights = files(9000, 9000, 5000, 2000, 9000, 2000, unit=Unit.BYTES)
        assert judge(nights) == "...S.S"
        assert judge([*nights[:4], ACCEPT, *nights[4:]]) == "...Sa.."

    @pytest.mark.parametrize(("count", "marks"), [(1000, ".S"), (25, "..")])
    def test_cut_files_count_if_the_store_has_many(self, count, marks):
        assert judge([replace(store, files=count) for store in files(20_000_000, 12_200_000, unit=Unit.BYTES)]) == marks

    def test_sum_of_an_earlier_version_counts(self):
        old = StoreSize("db", Unit.ROWS, 1_500_000)
        assert judge([old, database(orders=100_000)]) == ".S"
        assert judge([old, database(orders=450_000), database()]) == "..V"


class TestSmallTables:
    @pytest.mark.parametrize("rows", [1, 85])
    def test_table_that_was_never_empty_must_keep_a_row(self, rows):
        assert judge(table(rows, rows, rows, 0, 0, 0, rows, 0)) == "...SSS.S"

    def test_table_that_is_often_empty_may_be(self):
        assert judge(table(0, 3, 0, 2, 0, *[1] * 40, 0)) == "." * 46

    def test_one_acceptance_lets_a_table_be_empty(self):
        assert judge([*table(4, 0), ACCEPT, *table(0, *[7] * 40, 0)]) == ".Sa" + "." * 42

    def test_table_that_was_empty_when_installed_is_protected_after_a_month(self):
        assert judge(table(0, *[85] * 30, 0)).endswith(".S")

    @pytest.mark.parametrize(("counts", "mark"), [([85] * 5, "S"), ([85, 30, 85, 85, 85], "."), ([19] * 5, ".")])
    def test_steady_table_must_keep_a_quarter(self, counts, mark):
        assert judge(table(*counts, 1)) == "....." + mark


class TestFaultNeverBecomesUsual:
    def test_fault_that_returns_and_stays(self):
        assert judge(table(20_000, 20_000, 20_000, 0, 20_000, *[0] * 70)) == "...S." + "S" * 70

    @pytest.mark.parametrize("store", [table, files])
    def test_fault_on_every_third_night(self, store):
        assert judge(store(1595, 1595, 997) * 60) == "..S" * 60

    def test_dips_that_pass_do_not_widen_the_range_over_a_reported_loss(self):
        assert judge(table(9000, 8200, 9000, 7500)) == "...."
        assert judge(table(9000, 7500, 9000, 8200, 9000, 7500)) == ".S...S"

    def test_nights_that_led_up_to_a_report_teach_nothing(self):
        decline = table(*[9000] * 5, 8600, 8200, 7800)
        assert judge(decline * 3) == ".......S" * 3

    @pytest.mark.parametrize(("verdict", "alarms"), [(BackupVerdict.GOOD, 0), (BackupVerdict.UNKNOWN, 1)])
    def test_usual_store_of_a_run_that_did_not_pass_teaches_nothing(self, verdict, alarms):
        chain = Chain()
        for day, store in enumerate(table(9000, 8200, 9000)):
            chain.judge(FIRST_NIGHT + timedelta(days=day), [store])
        chain.runs["1"] = replace(chain.runs["1"], verdict=verdict)
        assert len(chain.judge(FIRST_NIGHT + timedelta(days=3), table(7500)).alarms) == alarms

    def test_standstill_is_reported_as_soon_each_time(self):
        assert judge(contents("abcde" + "f" * 21 + "g" * 21 + "h" * 6)) == "." * 5 + ("....." + "F" * 16) * 2 + ".....F"

    def test_pauses_that_pass_do_not_raise_the_limit_over_a_reported_standstill(self):
        assert judge(contents("abcde" + "f" * 6 + "gggg" + "h" * 6)).endswith("F" + "." * 9 + "F")

    def test_damaged_night_does_not_end_a_standstill(self):
        nights = contents("abcde" + "f" * 6 + "xf")
        nights[-2] = replace(nights[-2], amount=1)
        assert judge(nights).endswith("FSF")


class TestStandstill:
    def test_store_that_changed_on_five_nights_may_pause_for_four_days(self):
        assert judge(contents("abcdef" + "f" * 6 + "g")) == "......" + "....FF" + "."

    def test_store_that_rarely_changed_may_stand_still(self):
        assert judge(contents("abcde" + "e" * 30)) == "." * 35

    def test_weekends_allow_a_week(self):
        assert judge(contents("abcdeee" + "f" * 9)) == "." * 15 + "F"

    def test_accepted_pause_may_go_on_but_not_for_ever(self):
        nights = contents("abcdef" + "f" * 15)
        assert judge([*nights[:11], ACCEPT, *nights[11:]]) == "." * 10 + "Fa" + "." * 9 + "F"

    def test_runs_within_one_day_are_no_standstill(self):
        assert judge(contents("abcdef" + "f" * 20), interval=timedelta(hours=1)) == "." * 26

    def test_one_fingerprint_in_common_means_no_change(self):
        nights = contents("abcdef" + "f" * 5)
        nights = [
            replace(night, fingerprints=(str(number), *night.fingerprints)) for number, night in enumerate(nights)
        ]
        assert judge(nights).endswith(".F")
