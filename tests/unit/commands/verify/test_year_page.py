"""The page that shows a year of `verify --drill`."""

import re
from datetime import UTC, datetime, timedelta

import pytest

from swarmdrill._internal.base.messages import message
from swarmdrill._internal.commands.verify.history.records import Origin, StoreSize, Unit
from swarmdrill._internal.commands.verify.year import charts, document
from swarmdrill._internal.commands.verify.year.nights import Night, find_gaps, group_by_drill
from swarmdrill._internal.reports.result_chain import Chain, ChainProblem

NOW = datetime(2027, 1, 9, 12, tzinfo=UTC)


def night(days_ago, verdict="good", name="shop", **fields):
    issued = NOW - timedelta(days=days_ago)
    return Night(name=name, verdict=verdict, issued=issued, backup=fields.pop("backup", "copy"), **fields)


def render(*nights, problems=()):
    results = {str(number): night for number, night in enumerate(nights)}
    return document.render(Chain(results, [*problems]), "0" * 64, NOW)


def read_calendar(page):
    return dict(re.findall(r"<title>(\d{4}-\d\d-\d\d): ([^<]+)</title>", page))


def test_calendar_has_the_worst_verdict_of_each_day_and_the_missed_nights():
    accepted = night(1, missing_proof=[{"name": "app_uploads"}])
    page = render(night(400), night(5), night(4.1, "failed"), night(4), night(2, "unknown"), accepted, night(0))
    assert read_calendar(page) == {
        "2027-01-04": "good",
        "2027-01-05": "failed",
        "2027-01-06": "no result",
        "2027-01-07": "unknown",
        "2027-01-08": "good, with data accepted without proof",
        "2027-01-09": "good",
    }
    assert "Accepted without proof: app_uploads" in page


def test_run_that_accepted_a_change_is_marked_and_listed():
    accepting = night(1, sizes=[StoreSize("db", Unit.ROWS, 5, ruling="accepted")])
    page = render(accepting, night(0))
    assert read_calendar(page) == {"2027-01-08": "good, after a change was accepted", "2027-01-09": "good"}
    assert re.search("Runs that accepted a change.*was accepted: database db.*Every run", page, re.DOTALL)
    assert "accepted a change" not in render(night(0))


def test_job_that_has_stopped_is_not_shown_as_good():
    page = render(night(4))
    assert "There has been no result since 2027-01-05" in page
    assert "Latest result" not in page
    assert "no result from the last year" in render(night(400))


def test_job_that_runs_around_midnight_misses_no_night():
    assert not [*find_gaps([night(2.51), night(1.49), night(0.51)], NOW)]


def test_page_shows_ages_times_and_a_chart_of_each_store():
    def measured(days_ago, hours, seconds, files):
        sizes = [StoreSize("db", Unit.ROWS, None), StoreSize("uploads", Unit.FILES, files)]
        written = NOW - timedelta(days=days_ago, hours=hours)
        return night(days_ago, oldest_part_written=written, recovery_seconds=seconds, sizes=sizes)

    page = render(measured(2, 3, 50, 1000), measured(1, 4, 60, 500), measured(0, 20, 90, 0))
    assert "median 4 h, highest 20 h" in page
    assert "median 60 s, highest 90 s" in page
    (points,) = re.findall(r'aria-label="uploads: files".*?<polyline points="([^"]+)"', page, re.DOTALL)
    heights = [float(point.split(",")[1]) for point in points.split()]
    assert heights == [charts.TOP, (charts.TOP + charts.BOTTOM) / 2, charts.BOTTOM]


@pytest.mark.parametrize("amount", [0, 1, 3, 99, 1001, 10**15])
def test_single_reading_is_inside_its_chart(amount):
    chart = charts.plot("size", [charts.Reading(NOW, amount, "good")], (NOW, NOW), str)
    assert charts.TOP <= chart.points[0].y <= charts.BOTTOM


def test_users_text_stays_text_and_nothing_is_loaded():
    text = '"><script>alert(1)</script>'
    fields = {"name": text, "backup": text, "sizes": [StoreSize(text, Unit.BYTES, 5)]}
    failed = night(1, "failed", findings=[{"text": f"`{text}`"}], unknown_causes=[text], **fields)
    problem = ChainProblem(message("{file} has no signature file", file=text), NOW)
    page = render(failed, night(0, missing_proof=[{"name": text}], **fields), problems=[problem])
    assert "altered or are missing" in page
    assert "&lt;script&gt;" in page
    assert not re.search(r"<script|<link|src=|href=|url\(|@import", page)


def test_renamed_drill_keeps_its_nights_and_other_swarms_get_their_own():
    runs = {
        "a1": night(3, name="old", origin=Origin("drill.yaml", "a")),
        "b1": night(2, origin=Origin("drill.yaml", "b")),
        "a2": night(1, follows="a1", origin=Origin("drill.yaml", "a")),
    }
    assert group_by_drill(runs, NOW) == [[runs["a1"], runs["a2"]], [runs["b1"]]]
