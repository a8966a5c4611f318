"""The display width of text."""

import pytest

from swarmdrill._internal.base.text import display_width, truncate_to_width


def test_japanese_letters_take_two_columns() -> None:
    assert display_width("manager1を待つ") == 14


@pytest.mark.parametrize(
    ("width", "expected"), [(0, ""), (1, ""), (2, "待"), (5, "待つ "), (6, "待つ m"), (99, "待つ manager1")]
)
def test_truncation_cuts_no_letter_in_half(width: int, expected: str) -> None:
    assert truncate_to_width("待つ manager1", width) == expected
