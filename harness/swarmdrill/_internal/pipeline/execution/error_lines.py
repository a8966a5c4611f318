"""Pick the error messages out of a step's output, and make them safe to show in a report.

A step's standard output and standard error share one file, and tools such as Ansible print errors on either. So the
lines are chosen by their words. They explain a failure, and never decide a verdict.
"""

import re

from swarmdrill._internal.base.redaction import redact
from swarmdrill._internal.base.text import strip_terminal_codes

MAX_LINES, MAX_LINE_LENGTH = 5, 200
# An extended regular expression that means the same to Python and to GNU grep. Case is ignored.
ERROR_PATTERN = (
    r"\b(error|fatal|panic|warning|failed|failure|cannot|can't|could not|couldn't|unable to|denied|refused|invalid"
    r"|no such|no space|not found|not exist|not permitted|missing|unexpected|timed out|abort(ed|ing)|skipping"
    r"|not a tty|noauth|wrongpass|insufficient)\b"
)
_ERROR = re.compile(ERROR_PATTERN, re.IGNORECASE)
# Commands traced by `set -x`, file names on their own, and counts of zero such as Ansible's `failed=0`.
_HARMLESS = re.compile(r"^\++ .*|^\S*/\S*$|\b(0|no) (error|warning|fail|missing)\w*|\b\w+=0\b", re.IGNORECASE)
# What correct dumps and restores print too. A new server already has the image's own role and database.
_EXPECTED_ERRORS = re.compile(
    r'(role|database) "[^"]+" already exists|schema "public" already exists|current user cannot be dropped'
    r"|cannot drop the currently open database|does not exist, skipping"
    r"|Using a password (on|with) .*command line|\b0 document\(s\) failed"
)
_PASSWORD_IN_URL = re.compile(r"(://[^\s:/@]*:)\S+@")
_ASSIGNED_SECRET = re.compile(r"((?:pass(?:word|wd|phrase)|secret|token|key)=)(\"[^\"]*\"|'[^']*'|\S+)", re.IGNORECASE)


def find_error_lines(output: str) -> tuple[str, ...]:
    """Return the first distinct error messages in `output`: redacted, shortened and without control characters."""
    lines = redact(strip_terminal_codes(output)).splitlines()
    errors = (_make_safe(line) for line in lines if _ERROR.search(_HARMLESS.sub("", line)))
    return tuple(sorted(dict.fromkeys(errors), key=is_harmless))[:MAX_LINES]  # harmless ones must not crowd others out


def is_harmless(line: str) -> bool:
    """Whether a correct procedure prints this error too."""
    return bool(_EXPECTED_ERRORS.search(line))


def safe_lines(output: str) -> list[str]:
    """Return all non-empty lines of `output`, made safe in the same way."""
    return [*filter(None, map(_make_safe, redact(strip_terminal_codes(output)).splitlines()))]


def _make_safe(line: str) -> str:
    line = "".join(filter(str.isprintable, " ".join(line.split())))
    line = _ASSIGNED_SECRET.sub(r"\1[redacted]", _PASSWORD_IN_URL.sub(r"\1[redacted]@", line))
    return line if len(line) <= MAX_LINE_LENGTH else f"{line[: MAX_LINE_LENGTH - 3]}..."
