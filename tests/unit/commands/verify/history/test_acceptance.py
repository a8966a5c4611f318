"""`--accept-size` covers only the reported changes, and a report names each of them."""

from dataclasses import replace
from datetime import timedelta

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from fakes.night_series import ACCEPT, FIRST_NIGHT, contents, database, files, judge, table
from simulated_years.replay import Chain
from swarmdrill._internal.commands.verify.history.records import MAX_DIRECTORIES, SizeRules, StoreSize, Unit
from swarmdrill._internal.commands.verify.history.sealing import Seal

WHOLE, CLEANED = database(events=9000, users=5000), database(events=3000, users=5000)


def compare(*nights, rules=None):
    """Return the comparison of the last night, on which the `rules` apply. Each night is a list of stores."""
    chain = Chain()
    for day, stores in enumerate(nights[:-1]):
        chain.judge(FIRST_NIGHT + timedelta(days=day), stores)
    return chain.judge(FIRST_NIGHT + timedelta(days=len(nights)), nights[-1], rules or SizeRules())


class TestCoverage:
    def test_loss_that_nobody_has_seen_is_reported_first(self):
        assert judge([WHOLE, [CLEANED], ACCEPT, CLEANED]) == ".Sa."

    def test_new_loss_on_the_accepting_run_is_the_only_one_reported(self):
        worse = database(events=3000, users=100)
        comparison = compare([WHOLE], [CLEANED], [worse], rules=SizeRules(accepted=("db",)))
        assert [*comparison.list_lost_parts(str)] == ["db: users: rows: 100, before: 5000"]
        assert any("covers only" in note for note in comparison.notes)
        assert judge([WHOLE, CLEANED, [worse], CLEANED]) == ".SS."

    def test_deeper_loss_of_the_same_table_is_not_covered(self):
        assert judge([*table(9000, 6000), table(2000)]) == ".SS"

    def test_accepted_standstill_covers_no_loss(self):
        nights = contents("abcdef" + "f" * 5)
        assert judge([*nights, [replace(nights[-1], amount=1)]]).endswith("FS")

    def test_other_tables_keep_their_level(self):
        declining = [database(events=3000, users=users) for users in (4600, 4400)]
        assert judge([*[WHOLE] * 5, declining[0], ACCEPT, declining[1]]) == ".....SaS"

    def test_earlier_fault_of_another_table_stays_a_fault(self):
        fault = database(events=9000, users=3000)
        assert judge([WHOLE, fault, WHOLE, CLEANED, ACCEPT, database(events=3000, users=3000)]) == ".S.SaS"

    def test_weekends_dip_can_be_accepted_after_it_has_recovered(self):
        assert judge([WHOLE, CLEANED, WHOLE, ACCEPT, CLEANED]) == ".S.a."

    def test_repaired_fault_is_not_accepted_by_mistake(self):
        assert judge([WHOLE, CLEANED, *[WHOLE] * 8, ACCEPT, CLEANED]) == ".S" + "." * 9 + "S"
        assert judge([WHOLE, CLEANED, WHOLE, [database(events=9000)], CLEANED]) == ".S.VS"

    def test_option_that_stays_in_the_job_accepts_nothing_unseen(self):
        assert judge([WHOLE, [WHOLE], [CLEANED], [CLEANED], [CLEANED], [database(events=3000)]]) == "..Sa.V"
        assert any("no effect" in note for note in compare([WHOLE], [WHOLE], rules=SizeRules(("db",))).notes)

    def test_emptied_volume_can_be_accepted(self):
        assert judge([*files(500, 0), ACCEPT]) == ".Sa"
        assert not compare(files(500), files(0), files(0), rules=SizeRules(("uploads",))).to_accept


class TestReport:
    def test_alarms_say_what_has_shrunk_or_stopped(self):
        nights = [[WHOLE, store] for store in contents("abcdef" + "f" * 5)]
        comparison = compare(*nights, [CLEANED, nights[-1][1]])
        assert comparison.alarms == ["database db has shrunk", "uploads has stopped changing"]
        assert comparison.to_accept == ["db", "uploads"]

    def test_waived_loss_and_unmeasured_store_need_no_acceptance(self):
        waived = compare([WHOLE], [CLEANED], rules=SizeRules(need_no_proof=("db",)))
        unmeasured = compare([WHOLE], [replace(WHOLE, amount=None)])
        for comparison in (waived, unmeasured):
            assert (len(comparison.missing_proof), comparison.alarms, comparison.to_accept) == (1, [], [])

    def test_own_files_of_a_store_are_accepted_by_its_name(self):
        before, after = (StoreSize("data (own files)", Unit.FILES, count, ("data",)) for count in (900, 1))
        assert compare([before], [after]).to_accept == ["data"]

    def test_rotation_does_not_distract_from_an_emptied_table(self):
        (rotated,) = compare([database(log_1=200, users=85)], [database(log_2=210, users=85)]).missing_proof
        (both,) = compare([database(log_1=200, users=85)], [database(log_2=210, users=0)]).missing_proof
        assert "rotation" in rotated.next_step
        assert "rotation" not in both.next_step
        assert "have vanished (tables: 1, rows: 200)" in both.describe()
        assert "rows: 0, before: 85" in both.describe()

    @pytest.mark.parametrize(("rest", "now"), [({}, "vanished"), ({"log_3": 0}, "rows: 0")])
    def test_table_that_came_and_went_while_a_report_was_open_is_named(self, rest, now):
        first, rotated = database(log_1=200, log_2=210), database(log_2=210, log_3=900)
        damaged = [database(log_2=210, **rest)]
        comparison = compare([first], [rotated], damaged, damaged)
        assert [*comparison.list_lost_parts(str)][1:] == [f"db: log_3: {now}, before: 900"]
        assert "rotation" not in comparison.missing_proof[0].next_step

    def test_tables_of_a_wrong_dump_need_not_stay(self):
        assert judge([WHOLE, database(other=700), WHOLE]) == ".V."

    def test_ignore_is_advised_before_may_shrink(self):
        (missing,) = compare([WHOLE], [CLEANED]).missing_proof
        assert missing.next_step.index("`ignore`") < missing.next_step.index("may_shrink")

    def test_private_log_names_the_directories_that_shrank_most(self):
        seal = Seal(Ed25519PrivateKey.generate())
        before = StoreSize("uploads", Unit.FILES, 1590, directories={"acme/": 600, "avatars/": 90, "scans/": 900})
        after = StoreSize("uploads", Unit.FILES, 997, directories={"avatars/": 85, "scans/": 912})
        comparison = compare([seal.apply(before)], [seal.apply(after)])
        assert [*comparison.list_lost_parts(seal.open_name)] == [
            "uploads: acme/: files: 0, before: 600",
            "uploads: avatars/: files: 85, before: 90",
        ]
        assert "acme" not in repr(comparison)

    def test_directory_that_is_no_longer_among_the_largest_is_not_called_empty(self):
        others = {f"{number}/": 20 for number in range(MAX_DIRECTORIES)}
        before = StoreSize("uploads", Unit.FILES, 1400, directories={"acme/": 600})
        comparison = compare([before], [replace(before, amount=810, directories=others)])
        assert [*comparison.list_lost_parts(str)] == ["uploads: acme/: files: at most 20, before: 600"]
