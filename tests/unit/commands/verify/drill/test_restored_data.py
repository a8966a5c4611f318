"""`verify --drill` compares the output of a query (a command that reads the restored data) with what is expected."""

from datetime import UTC, datetime

import pytest

from swarmdrill._internal.commands.verify.drill.data import judge_output
from swarmdrill._internal.pipeline.request.drill_file import Query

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
        ({"min": 5}, "count\n7\n", "not-a-number"),
        ({"max_age": "26h"}, "2026-03-09 10:30:00.123456+00\n", "met"),
        ({"max_age": "26h"}, "2026-03-09 10:30:00+01", "too-old"),
        ({"max_age": "26h"}, "2026-03-09T09:59:00", "too-old"),
        pytest.param({"max_age": "26h"}, f"{RESTORE_BEGAN - 60:.0f}", "met", id="Unix time"),
        # An old time in milliseconds is read as seconds, so it lies far in the future.
        pytest.param(
            {"max_age": "26h"}, f"{(RESTORE_BEGAN - 9e6) * 1000:.0f}", "after-restore", id="Unix time in milliseconds"
        ),
        ({"max_age": "26h"}, "2026-03-10T12:00:30Z", "after-restore"),
        ({"max_age": "26h"}, "NULL", "not-a-time"),
    ],
)
def test_output_is_compared_with_the_expectation(expectation, output, outcome):
    assert judge_output(Query(service="db", exec="x", **expectation), output, RESTORE_BEGAN) == outcome


def test_query_has_one_kind_of_expectation():
    with pytest.raises(ValueError, match="one query for min"):
        Query(service="db", exec="x", min=1, max_age="1h")
