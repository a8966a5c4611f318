"""Keep output readable on a terminal whose encoding lacks some characters."""

import codecs
import sys
from io import TextIOWrapper

_ERROR_HANDLER_NAME = "swarmdrill-marks"
ASCII_MARKS = {"✓": "+", "✗": "x"}  # Python would print `?`, which in swarmdrill's output means "unknown"


def tolerate_any_encoding() -> None:
    """Make standard output and standard error replace what they cannot encode."""
    codecs.register_error(_ERROR_HANDLER_NAME, _replace_unencodable)
    for stream in (sys.stdout, sys.stderr):
        if isinstance(stream, TextIOWrapper):
            stream.reconfigure(errors=_ERROR_HANDLER_NAME)


def _replace_unencodable(error: UnicodeError) -> tuple[str | bytes, int]:
    if not isinstance(error, UnicodeEncodeError):
        return codecs.replace_errors(error)
    return "".join(ASCII_MARKS.get(each, "?") for each in error.object[error.start : error.end]), error.end
