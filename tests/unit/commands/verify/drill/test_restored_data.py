"""`verify --drill` compares the output of a query (a command that reads the restored data) with what is expected."""

from datetime import UTC, datetime

import pytest

from swarmdrill._internal.commands.verify.drill.data import judge_output, lacks_time_zone
from swarmdrill._internal.request.drill_file import Query

# Ages are counted from this time.
RESTORE_BEGAN = datetime(2026, 3, 10, 12, tzinfo=UTC).timestamp()


@pytest.mark.parametrize(
    ("expectation", "output", "outcome"),
    [
        ({}, "1|teapot\n", "no-expectation"),
        ({}, "\n", "no-output"),
        ({"min": 5}, " 5\n", "met"),
        ({"min": 5}, "4.5", "below-minimum"),
        ({"min": 0}, "-1", "below-minimum"),
        ({"min": 5}, "inf", "not-a-number"),
        ({"min": 5}, "count\n7\n", "unknown-format"),
        ({"max_age": "26h"}, "2026-03-09 10:30:00.123456+00\n", "met"),
        ({"max_age": "26h"}, "2026-03-09 10:30:00+01", "too-old"),
        ({"max_age": "26h"}, "2026-03-09T09:59:00", "too-old"),
        pytest.param({"max_age": "26h"}, f"{RESTORE_BEGAN - 60:.0f}", "met", id="Unix time"),
        pytest.param(
            {"max_age": "26h"}, f"{(RESTORE_BEGAN - 9e6) * 1000:.0f}", "too-old", id="Unix time in milliseconds"
        ),
        ({"max_age": "26h"}, "2026-03-10T12:00:30Z", "after-restore"),
        ({"max_age": "26h"}, "NULL", "not-a-time"),
        ({"max_age": "26h"}, "0", "too-old"),
    ],
)
def test_output_is_compared_with_the_expectation(expectation, output, outcome):
    assert judge_output(Query(service="db", exec="x", **expectation), output, RESTORE_BEGAN) == outcome


def test_query_has_one_kind_of_expectation():
    with pytest.raises(ValueError, match="one query for min"):
        Query(service="db", exec="x", min=1, max_age="1h")


def judge(output, **expectation):
    return judge_output(Query(service="db", exec="x", **expectation), f"{output}\n", RESTORE_BEGAN)


@pytest.mark.parametrize("output", ["Long('1500')", "NumberLong(1500)", "1.5e+03", "(integer) 1500", '"1500"'])
def test_the_numbers_of_database_clients_are_read(output):
    assert judge(output, min=1500) == "met"
    assert judge(output, min=1501) == "below-minimum"


@pytest.mark.parametrize(
    ("midnight", "has_zone"),
    [
        ("ISODate('2026-03-10T00:00:00.000Z')", True),
        ("2026-03-10 09:00:00+09", True),
        ("2026-03-10 00:00:00 UTC", True),
        ("1773100800.000000", True),
        ("1.7731008e+09", True),
        ("Long('1773100800000')", True),
        ("1773100800000000", True),
        ("1773100800000000000", True),
        ("2026-03-10 00:00:00", False),
        ("20260310", False),
        ("20260310000000", False),
        ("2461109.5", False),
    ],
)
def test_the_times_of_database_clients_are_read(midnight, has_zone):
    assert judge(midnight, max_age="12h") == "met"
    assert judge(midnight, max_age="11h59m") == "too-old"
    assert lacks_time_zone(Query(service="db", exec="x", max_age="1h"), midnight) != has_zone


@pytest.mark.parametrize(
    "output",
    [
        "count(*)\n1500",
        " count \n-------\n  1500\n(1 row)\n",
        "SET\n1500",
        "errors\n15",
        "1,500",
        "3/10/26",
        "1e999",
    ],
)
def test_an_unknown_format_says_nothing_about_the_data(output):
    assert judge(output, min=1) == judge(output, max_age="26h") == "unknown-format"


@pytest.mark.parametrize(
    "output",
    [
        "null",
        "(nil)",
        '""',
        "0000-00-00 00:00:00",
        "max(id)\nNULL",
        "+------+\n| max  |\n+------+\n| NULL |\n+------+",
        " max \n-----\n    \n(1 row)\n",
        " id \n----\n(0 rows)\n",
        "SET\n",
        "NOAUTH Authentication required.\n",
        "LOADING Redis is loading the dataset in memory",
        'ERROR:  relation "orders" does not exist',
        "ERROR 1146 (42S02) at line 1: Table 'shop.orders' doesn't exist",
        "MongoServerError: Authentication failed.",
    ],
)
def test_null_and_errors_fail_in_any_format(output):
    assert judge(output, min=1) == "not-a-number"
    assert judge(output, max_age="26h") == "not-a-time"
