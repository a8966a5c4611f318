"""A timeline says who could write between the readings of one store."""

from dataclasses import replace

import pytest

from swarmdrill._internal.data.restore_record import DataReading, RestoreRecord
from swarmdrill._internal.data.restore_timeline import Interval, Period, Timeline, usual_count

WEB, OTHER = frozenset({"web"}), frozenset({"other"})
RESTORE, APPLICATION, BOTH = Period(1, restore_worked=True), Period(10, WEB), Period(100, WEB, restore_worked=True)
STOP = replace(APPLICATION, stopped_services=WEB)


def timeline_of(*periods, impact="erased"):
    return Timeline.of(periods, range(len(periods)), WEB, impact)


def moments(timeline):
    return [each.moment for each in timeline.intervals]


def test_moment_depends_on_who_ran_and_on_the_handover():
    timeline = timeline_of(RESTORE, APPLICATION, BOTH, APPLICATION, BOTH, RESTORE).with_arrival([0, 0, 9, 9, 9, 9])
    assert moments(timeline) == ["restore", *["before-handover"] * 2, "application", "application", "restore"]
    assert timeline.indexes_of("restore") == [0, 5]
    assert timeline.seconds_of([0, 1, 2]) == 110


def test_periods_without_a_reading_are_merged():
    periods = [RESTORE, replace(BOTH, started_services=WEB), RESTORE, STOP, APPLICATION]
    _, merged, last = Timeline.of(periods, [0, 3, 4], WEB, "erased").intervals
    assert merged == Interval(
        seconds=110, application_started=True, application_stopped=True, follows_handover=True, restore_worked=True
    )
    assert last == Interval(seconds=10, follows_handover=True)


@pytest.mark.parametrize(("services", "has_run"), [(OTHER, False), (OTHER | WEB, True)])
def test_only_the_stores_writers_count(services, has_run):
    (interval,) = timeline_of(Period(1, services, started_services=OTHER, stopped_services=OTHER)).intervals
    assert interval == Interval(application_ran=has_run, seconds=int(has_run))


def test_nobody_but_the_restore_can_have_written_while_no_user_ran():
    assert moments(timeline_of(RESTORE, RESTORE, Period(1, OTHER))) == ["restore"] * 3


def test_handover_follows_the_arrival_of_most_data():
    timeline = timeline_of(*[APPLICATION] * 4).with_arrival([0, 1, 9, 10])
    assert moments(timeline) == [*["before-handover"] * 3, "application"]


@pytest.mark.parametrize(
    ("periods", "expected"),
    [
        ((STOP, BOTH, STOP, STOP), [1, 2]),
        ((BOTH, STOP, BOTH, BOTH), [1]),
        ((STOP, BOTH, BOTH, BOTH), []),
        ((STOP, RESTORE, STOP, STOP), []),
    ],
)
def test_task_is_outdated_from_the_arrival_of_the_data_to_its_stop(periods, expected):
    assert timeline_of(*periods).find_outdated_stop([0, 9, 9, 9]) == expected


def test_usual_writes_are_measured_later_while_the_application_runs():
    timeline = timeline_of(RESTORE, APPLICATION, RESTORE, BOTH)
    assert [timeline.following([index]) for index in range(4)] == [[1, 3], [3], [3], []]


@pytest.mark.parametrize(("impact", "handover"), [("damaged", 2), ("erased", 2), ("spared", 0)])
def test_what_the_disaster_left_is_no_arrival(impact, handover):
    assert timeline_of(*[BOTH] * 4, impact=impact).with_arrival([90, 90, 99, 99]).handover == handover


@pytest.mark.parametrize(("had_traffic", "expected"), [(False, 30), (True, 0)])
def test_traffic_that_has_ended_explains_no_later_change(had_traffic, expected):
    timeline = replace(timeline_of(RESTORE, APPLICATION), had_traffic=had_traffic)
    assert timeline.usual_count_in([1], 10, 10) == expected


@pytest.mark.parametrize(
    ("impact", "matching", "expected"),
    [
        ("erased", [1, 1, 9, 9], [2]),
        ("erased", [0, 9, 9, 9], []),
        ("erased", [0, 0, 0, 0], [3]),
        ("damaged", [1, 5, 9, 9], [0, 2]),
        ("spared", [1, 9, 9, 9], [0]),
        ("damaged", [0, 0, 5, 5], [2]),  # the disaster left nothing of this table
    ],
)
def test_data_is_exposed_only_while_it_is_there_and_the_application_runs(impact, matching, expected):
    assert timeline_of(BOTH, RESTORE, BOTH, BOTH, impact=impact).exposure(matching, [0, 9, 9, 99]) == expected


@pytest.mark.parametrize(
    ("measured", "measured_seconds", "seconds", "expected"),
    [(0, 10, 99, 0), (100, 10, 3, 70), (3, 10, 0, 3), (1, 100, 1, 2), (2, 0, 1, 6)],
)
def test_usual_count_is_twice_the_rate_and_one_batch(measured, measured_seconds, seconds, expected):
    assert usual_count(measured, measured_seconds, seconds) == expected


@pytest.mark.parametrize("kind", ["manifests", "snapshots"])
def test_record_selects_the_readings_of_one_place(kind):
    here, elsewhere = ("data", "manager1"), ("data", "worker1")
    contents = [(RESTORE, {here: "first"}), (BOTH, {elsewhere: "other"}), (RESTORE, {here: "second"})]
    record = RestoreRecord([DataReading(period, **{kind: found}) for period, found in contents], APPLICATION)
    found, timeline = getattr(record, f"{kind}_of")(here, WEB, "spared")
    assert (found, timeline.impact) == (["first", "second"], "spared")
    assert moments(timeline) == ["restore", "application", "application"]
