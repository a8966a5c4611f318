"""The application's own writes account for only as many damaged rows as it can have written."""

import pytest

from swarmdrill._internal.judge.database_contents import list_damage
from swarmdrill._internal.judge.database_model import Contents, RowChange, TableDifference

LOSS = ["orders lacks 90 of 100 rows"]


def damage(**fields):
    return list_damage(Contents(tables=(TableDifference("orders", 100, **fields),)))


@pytest.mark.parametrize(
    ("usual", "possible", "expected"), [(1, 0, LOSS), (0, 1, LOSS), (89, 89, LOSS), (90, 0, []), (0, 90, [])]
)
def test_few_writes_do_not_excuse_many_lost_rows(usual, possible, expected):
    assert damage(changes=(RowChange("missing", 90, "before-handover", usual, possible),)) == expected


def test_rows_of_a_recording_without_moments_are_lost():
    assert damage(missing=90) == LOSS
