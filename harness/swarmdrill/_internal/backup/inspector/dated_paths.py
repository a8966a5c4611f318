"""Read the dates in backups' paths. A job is a set of backups whose paths differ only in their dates."""

import re

# 2026-12-29, 20261229 or 29.12.2026, with an optional time of day; or Unix time.
_DATE = re.compile(
    r"(?<!\d)(?:(?:20\d\d[-_./]?[01]\d[-_./]?[0-3]\d|[0-3]\d[-_.][0-3]\d[-_.]20\d\d)"
    r"(?:[-_T /]?[0-2]\d[-_:.h]?[0-5]\d(?:[-_:.m]?[0-5]\d)?)?|[12]\d{9})(?!\d)"
)


def job_of(path: str) -> tuple[str, ...]:
    """Return the parts of a path around its dates."""
    return tuple(_DATE.split(path))


def sortable_dates(path: str) -> tuple[str, ...]:
    """Return the digits of each date in a path, to order one job's backups.

    A date that ends with its year is left out, because it may start with the day or with the month.
    """
    return tuple(re.sub(r"\D", "", each) for each in _DATE.findall(path) if each[:4].isdigit())


def is_dated_before(path: str, other: str) -> bool:
    """Whether a path has an earlier date than another. False unless both have sortable dates in the same format."""
    dates, other_dates = sortable_dates(path), sortable_dates(other)
    return list(map(len, dates)) == list(map(len, other_dates)) and dates < other_dates
