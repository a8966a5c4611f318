"""Find the tables that a rotation may replace: those whose names differ only in a date or a running number.

This is a guess from names, so it excuses nothing until the user has accepted a rotation of that family.
"""

import re

_MONTHS = ("jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec")
_MONTH_NAME = re.compile(
    r"(?<![a-z])(jan(?:uary)?|feb(?:ruary)?|mar(?:ch)?|apr(?:il)?|may|june?|july?|aug(?:ust)?|sep(?:t|tember)?"
    r"|oct(?:ober)?|nov(?:ember)?|dec(?:ember)?)(?![a-z])[-_]?",
    re.IGNORECASE,
)
# Such as 2027_01_05, 20270105, y2027m01 or 2027_q1, and any numbers that follow closely.
_YEAR_FIRST = re.compile(r"(?<!\d)20\d\d(?:\d\d){0,5}(?!\d)(?:[-_]?[A-Za-z]?\d+)*")
# Such as 01_2027 or 05_01_2027, at the end of a name: `_hyper_12_2027_chunk` has no date.
# One that follows a year is a time of day, as in 2027_01_05_2000.
_NOT_AFTER_YEAR = r"(?<!20\d\d[-_])(?<!20\d\d[-_]\d\d[-_])"
_YEAR_LAST = re.compile(_NOT_AFTER_YEAR + r"(?<!\d)(?:[0-3]\d[-_])?(?:0[1-9]|1[0-2])[-_]20\d\d(?![-_]?\w)")
# A number in the name of a schema or a database is usually a tenant's, so only one in the table's own name counts.
_LAST_NUMBER = re.compile(r"\d+(?=[^\d.]*$)")


def find_family(table: str) -> tuple[str, tuple[int, ...]]:
    """Return a table's family, and a key that sorts its tables by age. The family is empty if it has none."""
    name = _MONTH_NAME.sub(_number_month, table) if _YEAR_FIRST.search(table) else table
    for pattern in (_YEAR_LAST, _YEAR_FIRST, _LAST_NUMBER):
        if matches := [*pattern.finditer(name)]:
            match = matches[-1]
            numbers = tuple(map(int, re.findall(r"\d+", match[0])))
            family = f"{name[: match.start()]}*{name[match.end() :].removeprefix('_')}"
            return family, numbers[::-1] if pattern is _YEAR_LAST else numbers
    return "", ()


def _number_month(match: re.Match[str]) -> str:
    return f"{_MONTHS.index(match[1][:3].lower()) + 1:02}_"
