"""Read the one number or time that a database client prints for a query."""

import math
import re
from contextlib import suppress
from datetime import UTC, datetime, timedelta

_NUMBER = re.compile(r"[-+]?(\d+(\.\d+)?|\.\d+)([eE][-+]?\d+)?", re.ASCII)
# What clients print around a value, outermost first: MongoDB's types, those of `redis-cli --no-raw`, and quotes.
_WRAPPERS = (
    r"(?:ISODate|Long|Int32|Double|Decimal128|Number(?:Long|Int|Decimal))\((.*)\)",
    r"\((?:integer|double)\) (.*)",
    r'"(.*)"',
    r"'(.*)'",
)
_COMPACT_DATE = re.compile(r"(?P<day>(?:19|20)\d{6})(?P<time>\d{4}|\d{6}(?:\.\d+)?)?")  # 20261230, 20261230225727
_EPOCH = datetime.fromtimestamp(0, UTC)
_EPOCH_JULIAN_DAY, _LAST_JULIAN_DAY = 2_440_587.5, 2_500_000  # the years 1970 and 2132
# The years 1973 to 5138. The limits differ by a factor of 1000, so a number fits them in only one unit.
_MIN_EPOCH_SECONDS, _MAX_EPOCH_SECONDS = 1e8, 1e11
_UNITS_PER_SECOND = (1, 1e3, 1e6, 1e9)

_NULL = re.compile(r"(?i)[(<\[]?(null|nil|none)[)>\]]?|\\N|undefined|nan|-?inf(inity)?|invalid date|0000-00-00.*")
_NO_RESULT = re.compile(r"\(0 rows\)|\(empty (array|list or set)\)|\A(\[\]|\{\}|)\Z")
# Errors can come with exit code 0: from redis-cli, or from any client in a pipeline with 2>&1.
_ERROR = re.compile(
    r"^(\(error\)|ERR|ERROR|WRONG[A-Z]+|NO(AUTH|PERM|SCRIPT)|LOADING|BUSY|MISCONF|MOVED|DENIED|OOM|[A-Z]+DOWN)\s"
    r"|(?i:(error|exception|fatal|failed)(\[\w+\])?:|error near |could not connect|not found|no such |denied)",
    re.MULTILINE,
)
_DECORATION = re.compile(r"[-+\u2500-\u257f]{3,}|SET|BEGIN|COMMIT")  # a table's rules, and psql's command tags


def _unwrap(output: str) -> str:
    text = output.strip()
    for wrapper in _WRAPPERS:
        if match := re.fullmatch(wrapper, text):
            text = match[1]
    return text


def read_number(output: str) -> float | None:
    """Return the number that is the whole output; None for anything else."""
    text = _unwrap(output)
    return float(text) if _NUMBER.fullmatch(text) and math.isfinite(float(text)) else None


def read_time(output: str) -> datetime | None:
    """Return the time that is the whole output, without a zone if it shows none; None for anything else."""
    text = _unwrap(output)
    if compact := _COMPACT_DATE.fullmatch(text):
        text = f"{compact['day']}T{compact['time'] or '00'}"
    elif (number := read_number(text)) is not None:
        return _time_from_number(number)
    with suppress(ValueError):
        return datetime.fromisoformat(re.sub(r"(?: \+0000)? (?:UTC|GMT)$", "Z", text))
    return None


def _time_from_number(number: float) -> datetime | None:
    if number <= 0:  # such as coalesce(..., 0) on an empty table
        return _EPOCH
    if _EPOCH_JULIAN_DAY <= number < _LAST_JULIAN_DAY:  # SQLite's julianday(), which may be given a local time
        return _EPOCH.replace(tzinfo=None) + timedelta(days=number - _EPOCH_JULIAN_DAY)
    for units in _UNITS_PER_SECOND:
        if _MIN_EPOCH_SECONDS <= number / units < _MAX_EPOCH_SECONDS:
            return _EPOCH + timedelta(seconds=number / units)
    return None


def is_null_or_error(output: str) -> bool:
    """Return whether the output shows that there is no value, as opposed to a value in an unknown format."""
    if _ERROR.search(output) or _NO_RESULT.search(_unwrap(output)):
        return True
    lines = output.partition("(1 row)")[0].splitlines()
    cells = [line.strip("|\u2502 \t") for line in lines if not _DECORATION.fullmatch(line.strip())]
    if not cells or any(map(_NULL.fullmatch, cells)):
        return True
    # psql and sqlite3 print NULL as an empty row below the header.
    return not cells[-1] and not any(re.search(r"\b\d", each) for each in cells)
