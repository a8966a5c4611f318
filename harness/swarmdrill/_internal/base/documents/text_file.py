"""Read a text file that a user wrote, as any editor saves it and within fixed limits."""

import codecs
import json
import tomllib
from collections.abc import Callable
from itertools import chain
from pathlib import Path
from typing import Any

from swarmdrill._internal.base.errors import UsageProblem
from swarmdrill._internal.base.messages import message

MAX_BYTES = 4 << 20
MAX_DEPTH = 100
_MAX_SCRIPT_BYTES = 256 << 10
_ENCODING_BY_MARK = {codecs.BOM_UTF8: "utf-8-sig", codecs.BOM_UTF16_LE: "utf-16", codecs.BOM_UTF16_BE: "utf-16"}


def decode(content: bytes, errors: str = "strict") -> str:
    """Decode a user's file: as its byte order mark says, and otherwise as UTF-8. The mark is removed."""
    return content.decode(_ENCODING_BY_MARK.get(find_byte_order_mark(content), "utf-8"), errors)


def find_byte_order_mark(content: bytes) -> bytes:
    """Return the byte order mark at the start; empty if there is none."""
    return next(filter(content.startswith, _ENCODING_BY_MARK), b"")


def read_text(path: Path) -> str:
    """Return the text with LF line endings and no byte order mark. The file may be a pipe.

    Raises UsageProblem if it is unreadable, too large, or neither UTF-8 nor UTF-16 with a byte order mark.
    """
    try:
        with path.open("rb") as file:
            content = file.read(MAX_BYTES + 1)
    except OSError as problem:
        reason = problem.strerror or str(problem)
        raise UsageProblem(message("{file} cannot be read: {reason}", file=path, reason=reason)) from None
    if len(content) > MAX_BYTES:
        raise UsageProblem(message("{file} exceeds the size limit of {limit} MiB", file=path, limit=MAX_BYTES >> 20))
    try:
        return _with_lf(decode(content))
    except UnicodeDecodeError as problem:
        line = problem.object.count(b"\n", 0, problem.start) + 1
        error = message("{file}:{line}: invalid text encoding; save the file as UTF-8", file=path, line=line)
        raise UsageProblem(error) from None


def read_script_bytes(path: Path) -> bytes:
    """Return as much of a file as a script can be expected to have; empty if it is unreadable."""
    try:
        with path.open("rb") as file:
            return file.read(_MAX_SCRIPT_BYTES)
    except OSError:
        return b""


def read_script(path: Path) -> str:
    """Return a script's text for searching, with LF line endings; empty if the file is binary or unreadable.

    A shell accepts invalid bytes, so they are replaced and are no error.
    """
    text = decode(read_script_bytes(path), errors="replace")
    return "" if "\0" in text else _with_lf(text)


def _with_lf(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n")


def load_toml(path: Path) -> dict[str, Any]:
    """Return the content of a TOML file. Raises UsageProblem."""
    return dict(_parse(read_text(path), path, "TOML", tomllib.loads))


def parse_json(text: str, path: Path) -> Any:
    """Parse the text of a JSON file. Raises UsageProblem."""
    return _parse(text, path, "JSON", json.loads)


def nesting_error(path: Path) -> UsageProblem:
    return UsageProblem(message("{file} is nested more than {limit} levels deep", file=path, limit=MAX_DEPTH))


def _parse(text: str, path: Path, syntax: str, parse: Callable[[str], Any]) -> Any:
    try:
        data = parse(text)
    except RecursionError:
        raise nesting_error(path) from None
    except ValueError as problem:
        error = message("{file}: invalid {syntax}: {problem}", file=path, syntax=syntax, problem=problem)
        raise UsageProblem(error) from None
    # Descend one level at a time. Whatever is left at the end is nested too deeply.
    values_at_depth = [data]
    for _ in range(MAX_DEPTH + 1):
        containers = (each for each in values_at_depth if isinstance(each, dict | list))
        children = (each.values() if isinstance(each, dict) else each for each in containers)
        values_at_depth = list(chain.from_iterable(children))
    if values_at_depth:
        raise nesting_error(path)
    return data
